//! The files, key pairs and units that the components of one host depend on.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use super::{Damage, Format, KeyId, Parsed};
use crate::{
    cluster::{Node, Role},
    inspect::{ApiOfNode, Component, Holds},
    pki::CertInfo,
    remote::{FileKind, FileState, Program},
};

/// A kind of TLS identity. Every [`Anchor`] of a channel must accept every certificate of that channel, on any host.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Channel {
    KubeletClient,
    FrontProxy,
    ApiClient,
    ApiServer,
    EtcdClient,
    EtcdServer,
    EtcdPeer,
    /// The CA with which the controller-manager signs.
    Signing,
    /// Its clients are unknown, so only the key is compared with the certificate.
    Unverified,
}

impl Channel {
    /// The extended key usages that its certificates need, if they list any.
    pub const fn usages(self) -> &'static [&'static str] {
        match self {
            Self::ApiServer | Self::EtcdServer | Self::EtcdPeer => &["serverAuth"],
            Self::ApiClient | Self::KubeletClient | Self::FrontProxy | Self::EtcdClient => &["clientAuth"],
            Self::Signing | Self::Unverified => &[],
        }
    }
}

/// A certificate with its private key. Both paths are the same for a kubeconfig that embeds them.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Pair {
    pub channel: Channel,
    pub cert: PathBuf,
    pub key: PathBuf,
}

/// A file with the CAs that one side of a connection trusts.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Anchor {
    pub channel: Channel,
    pub path: PathBuf,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NeededFile {
    /// One file can serve several purposes, such as a certificate followed by its key.
    pub formats: BTreeSet<Format>,
    /// Empty for a file that only administrators use.
    pub readers: BTreeSet<Program>,
    /// The user of a reader that does not run as root.
    pub user: Option<String>,
    /// `None` until the file has been read.
    pub state: Option<FileState>,
    pub parsed: Parsed,
    pub damage: Option<Damage>,
}

impl NeededFile {
    pub fn is(&self, format: Format) -> bool {
        self.formats.contains(&format)
    }

    pub fn existing(&self) -> Option<&FileState> {
        self.state.as_ref().filter(|state| state.kind == FileKind::File)
    }
}

/// The server that a kubeconfig names.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Server {
    pub api: ApiOfNode,
    /// Whether a connection from this host failed. An apiserver's own address and port are not tested.
    pub is_closed: bool,
}

/// It holds no secrets: of a key, it keeps only the fingerprint.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Needs {
    /// The components with the flags of their next start.
    pub components: Vec<Component>,
    pub files: BTreeMap<PathBuf, NeededFile>,
    pub pairs: BTreeSet<Pair>,
    pub anchors: BTreeSet<Anchor>,
    /// The CA file that each key of a CA lies beside.
    pub ca_of_key: BTreeMap<PathBuf, PathBuf>,
    /// The files with the key that signs service account tokens, and those with the keys that verify them.
    pub token_signers: BTreeSet<PathBuf>,
    pub token_verifiers: BTreeSet<PathBuf>,
    /// By the path of the kubeconfig.
    pub servers: BTreeMap<PathBuf, Server>,
    /// The units that do not start at boot.
    pub disabled: Vec<String>,
}

impl Needs {
    pub fn component(&self, program: Program) -> Option<&Component> {
        self.components.iter().find(|component| component.program == program)
    }

    /// The content of a file. `None` if it is missing or invalid.
    pub fn parsed(&self, path: &Path) -> Option<&Parsed> {
        let file = self.files.get(path)?;
        matches!(file.damage, None | Some(Damage::Denied)).then_some(&file.parsed)
    }

    pub fn cert(&self, path: &Path) -> Option<&CertInfo> {
        self.parsed(path)?.certs.first()
    }

    /// The CAs in a CA file or a kubeconfig.
    pub fn cas(&self, path: &Path) -> &[CertInfo] {
        self.parsed(path).map_or(&[], |parsed| &parsed.cas)
    }

    /// Whether the key of a CA is damaged, or belongs to none of the CAs beside it.
    pub fn has_wrong_ca_key(&self, key: &Path) -> bool {
        let Some(cas) = self.ca_of_key.get(key).map(|ca| self.cas(ca)) else { return false };
        self.parsed(key).is_none_or(|file| {
            matches!(file.key, Some(KeyId::Known(_)))
                && !cas.is_empty()
                && !cas.iter().any(|ca| file.has_key(&ca.key_fingerprint))
        })
    }

    /// What a file with certificates or keys holds. `None` for any other file.
    pub fn holds(&self, path: &Path) -> Option<Holds> {
        let file = self.files.get(path)?;
        let pair = self.pairs.iter().find(|pair| pair.cert == path);
        Some(match pair {
            _ if file.is(Format::Kubeconfig) => Holds::Kubeconfig,
            _ if self.token_signers.contains(path) || self.token_verifiers.contains(path) => Holds::TokenKey,
            _ if self.is_anchor(path) => Holds::Cas,
            Some(pair) if pair.channel == Channel::ApiServer => Holds::ServingCertificate,
            _ => pair.map(|_| Holds::Certificate)?,
        })
    }

    pub fn is_anchor(&self, path: &Path) -> bool {
        self.anchors.iter().any(|anchor| anchor.path == path)
    }
}

#[derive(Clone, Copy)]
pub struct HostNeeds<'a> {
    pub node: &'a Node,
    pub needs: &'a Needs,
}

impl HostNeeds<'_> {
    /// Whether its files are evidence of what is right. A worker never decides which keys the cluster has.
    pub fn is_witness(&self) -> bool {
        self.node.role != Role::Worker
    }
}
