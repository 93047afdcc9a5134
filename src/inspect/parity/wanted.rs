//! Decides for each file of a master how a new one gets it: as a copy, with its own name and address, or from the operator.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

use super::{
    Setup, Why,
    compare::{fingerprint, has_credentials},
    inputs::{Input, Use},
    places::in_run,
};
use crate::{
    formats::renaming::{Renaming, has_word},
    inspect::kubeadm::TRUST_STORES,
    pki::CertInfo,
    remote::{FileKind, FileState, SecretBytes},
};

/// A file or directory of a new master.
#[derive(Debug, Clone)]
pub struct Wanted {
    pub path: PathBuf,
    /// Its counterpart on the existing master, with mode and owner.
    pub like: FileState,
    pub made: Made,
}

#[derive(Debug, Clone)]
pub enum Made {
    Copy,
    /// A copy, unless the new master has this file.
    CopyIfMissing,
    /// An empty file or directory, unless it exists.
    Empty,
    /// Settings that are not shown.
    Secret(SecretBytes),
    /// Settings that can be shown without their secrets.
    Text(SecretBytes),
}

impl Wanted {
    pub(super) fn new(like: &FileState, made: Made) -> Self {
        Self { path: like.path.clone(), like: like.clone(), made }
    }

    pub fn text(&self) -> &str {
        match &self.made {
            Made::Secret(text) | Made::Text(text) => std::str::from_utf8(text.expose()).unwrap_or_default(),
            Made::Copy | Made::CopyIfMissing | Made::Empty => "",
        }
    }
}

/// How a new master gets something.
pub(super) enum Way {
    Gets(Wanted),
    Needs(PathBuf, Why),
    /// A static pod creates this socket.
    Served,
    /// It is data of the existing master.
    LeftOut,
    Nothing,
}

/// The master that a new one follows, and the others.
pub(super) struct Model<'a> {
    pub setup: &'a Setup,
    pub peers: Vec<&'a Setup>,
    pub renaming: Renaming,
    /// Its further addresses for which the new master has none.
    pub unmatched: Vec<IpAddr>,
}

impl Model<'_> {
    /// A text for the new master. `peers` are those of the same file on the other masters.
    pub fn convert(&self, text: &str, peers: &[&str]) -> Result<String, Why> {
        let is_own = |address: &&IpAddr| {
            let word = address.to_string();
            has_word(text, &word) && !peers.is_empty() && !peers.iter().any(|peer| has_word(peer, &word))
        };
        if let Some(address) = self.unmatched.iter().find(is_own) {
            return Err(Why::Address(*address));
        }
        self.renaming.file(text, peers).map_err(|error| Why::NotConverted(error.to_string()))
    }

    /// Names of the further pods that serve a socket.
    pub fn servers(&self, socket: &Path) -> Vec<&String> {
        let has_it =
            |dir: &Path| dir.parent().is_some() && in_run(socket).parent().is_some_and(|p| p.starts_with(in_run(dir)));
        let pods = self.setup.pods.iter().filter(|(name, pod)| pod.program().is_none() && self.is_on_all(name));
        pods.filter(|(_, pod)| pod.mounts().any(|mount| has_it(&mount.on_host))).map(|(name, _)| name).collect()
    }

    pub fn is_on_all(&self, pod: &str) -> bool {
        self.peers.iter().all(|peer| peer.pods.contains_key(pod))
    }

    pub fn way(&self, input: &Input) -> Way {
        let state = &input.state;
        let needs = |why| Way::Needs(state.path.clone(), why);
        match (input.usage, state.kind) {
            (Use::Socket, _) if self.is_served(input) => Way::Served,
            (_, FileKind::Absent | FileKind::Link) | (Use::Unclear | Use::Mounted, FileKind::Other) => Way::Nothing,
            (Use::Socket, _) => needs(Why::Socket),
            (Use::OfHost, _) | (_, FileKind::Other) => needs(Why::OfHost),
            (Use::Output, FileKind::Dir) => Way::Gets(Wanted::new(state, Made::Empty)),
            (Use::Output, FileKind::File) if self.setup.is_mounted(&state.path) => {
                Way::Gets(Wanted::new(state, Made::Empty))
            }
            (Use::Output, FileKind::File) => Way::Nothing,
            (_, FileKind::Dir) if input.is_crowded => needs(Why::TooLarge),
            (_, FileKind::Dir) => Way::Gets(Wanted::new(state, Made::Empty)),
            (_, FileKind::File) => self.way_of_file(input),
        }
    }

    /// A pod that only uses a socket of the host also mounts its directory, so another program must name it.
    fn is_served(&self, socket: &Input) -> bool {
        let is_further_pod = |name: &String| self.setup.pods.get(name).is_some_and(|pod| pod.program().is_none());
        !self.servers(&socket.state.path).is_empty() && !socket.readers.iter().all(is_further_pod)
    }

    /// Whether a program that the new master gets reads this.
    pub fn is_used(&self, input: &Input) -> bool {
        let gets =
            |name: &String| self.setup.pods.get(name).is_none_or(|pod| pod.program().is_some() || self.is_on_all(name));
        input.readers.iter().any(gets)
    }

    fn way_of_file(&self, input: &Input) -> Way {
        let state = &input.state;
        let gets = |made| Way::Gets(Wanted::new(state, made));
        let theirs: Vec<_> = self.peers.iter().filter_map(|peer| peer.inputs.get(&state.path)).collect();
        let is_shared = theirs.iter().any(|other| other.state.sha256 == state.sha256);
        let blank = &self.renaming.blank;
        let is_alike = theirs.iter().any(|other| fingerprint(other, blank) == fingerprint(input, blank));
        let is_own = !self.peers.is_empty() && !is_shared;
        if input.usage == Use::Unclear && (state.sha256.is_none() || (is_own && !is_alike && !has_credentials(input))) {
            return Way::LeftOut;
        }
        if state.sha256.is_none() {
            return Way::Needs(state.path.clone(), Why::TooLarge);
        }
        if TRUST_STORES.iter().any(|dir| state.path.starts_with(dir)) && !has_credentials(input) {
            return gets(Made::CopyIfMissing);
        }
        // Then the new master's flags have its name there.
        let renamed = PathBuf::from(self.renaming.own(&state.path.to_string_lossy()));
        let has_own_path = is_own && theirs.is_empty() && renamed != state.path;
        let path = if has_own_path { renamed } else { state.path.clone() };
        if has_credentials(input) {
            let is_needed = is_own || self.is_for_model(input);
            return if is_needed { Way::Needs(path, Why::Credentials) } else { gets(self.copy_of_credentials(input)) };
        }
        let texts: Vec<_> = theirs.iter().filter_map(|other| other.text()).collect();
        let made = match input.text().filter(|_| is_own && is_alike).map(|text| self.convert(text, &texts)) {
            Some(Ok(text)) => Made::Secret(SecretBytes::new(text.into_bytes())),
            Some(Err(why)) => return Way::Needs(path, why),
            None => Made::Copy,
        };
        Way::Gets(Wanted { path, ..Wanted::new(state, made) })
    }

    /// Whether a certificate has the name or address of the existing master, but not that of the new one.
    fn is_for_model(&self, input: &Input) -> bool {
        let Some(cert) = input.text().and_then(|text| CertInfo::from_pem(text.as_bytes()).ok()) else { return false };
        let sans: Vec<_> = cert.sans.iter().map(ToString::to_string).collect();
        let addresses = self.renaming.addresses.iter().map(|(old, new)| (old.to_string(), new.to_string()));
        self.renaming
            .names
            .iter()
            .cloned()
            .chain(addresses)
            .any(|(old, new)| sans.contains(&old) && !sans.contains(&new))
    }

    /// A key must not replace the one that the operator has brought with a certificate.
    fn copy_of_credentials(&self, input: &Input) -> Made {
        let is_beside = |other: &&Input| other.state.path.parent() == input.state.path.parent();
        let mut others = self.setup.inputs.values().filter(is_beside);
        if others.any(|other| self.is_for_model(other)) { Made::CopyIfMissing } else { Made::Copy }
    }
}
