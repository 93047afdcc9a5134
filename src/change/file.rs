//! New content for one file on one host.

use std::path::Path;

use crate::{
    cluster::HostName,
    formats::{hosts_file, pem::Block},
    inspect::{Holds, transition::Document},
    pki::{CertInfo, sha256_hex},
    remote::{FileState, Program, SecretBytes, op::Balancer},
};

/// It has no `Debug`, because its diff is not masked yet.
#[derive(Clone)]
pub struct FileChange {
    pub host: HostName,
    /// The file as its planner has read it. A rollout never overwrites any other content.
    pub old: Document,
    pub new: Document,
    /// What changes, which decides who has to restart.
    pub holds: Holds,
    pub certs: Vec<NewCert>,
    pub diff: Diff,
    /// Where the content comes from, for the operator.
    pub origin: Option<String>,
    /// The proxy or load balancer that has to reload it.
    pub balancer: Option<Balancer>,
    /// Whether an undo puts the old file back.
    pub is_restorable: bool,
    /// Whether it is a user's own copy. A user's directory must not be able to stop a run, so a failure is only reported.
    pub is_optional: bool,
    /// Whether a process may predate the current content, even if no run has written that.
    pub may_be_unread: bool,
    /// The component whose unit includes it, if that is not already known from the component's flags.
    pub defines: Option<Program>,
}

/// A certificate that a change brings.
#[derive(Clone)]
pub struct NewCert {
    pub old: Option<CertInfo>,
    pub new: CertInfo,
    pub notes: Vec<String>,
}

/// What a plan shows of a file, besides its certificates.
#[derive(Clone, PartialEq, Eq)]
pub enum Diff {
    ChangedLines,
    Whole,
    /// These lines, before and after. The others can hold keys.
    Only([String; 2]),
    Hidden,
}

impl FileChange {
    /// The file keeps its mode and its owner. The content may be the same, if only its readers can be outdated.
    pub fn new(host: &HostName, old: Document, content: SecretBytes) -> Self {
        let file = FileState { sha256: Some(sha256_hex(content.expose())), ..old.file.clone() };
        let new = Document::of_bytes(file, content);
        Self {
            host: host.clone(),
            holds: difference(&old, &new),
            certs: successors(&old, &new),
            old,
            new,
            diff: Diff::ChangedLines,
            origin: None,
            balancer: None,
            is_restorable: true,
            is_optional: false,
            may_be_unread: false,
            defines: None,
        }
    }

    pub fn path(&self) -> &Path {
        &self.new.file.path
    }

    /// Whether a file in this state is the wanted one.
    pub fn is_written(&self, now: &FileState) -> bool {
        let access = |file: &FileState| (file.mode, file.owner());
        let [old, new] = [&self.old.file, &self.new.file];
        now.sha256 == new.sha256 && (access(old) == access(new) || access(now) == access(new))
    }

    /// When the first of the replaced certificates expires.
    pub fn old_expiry(&self) -> Option<i64> {
        self.certs.iter().filter_map(|cert| Some(cert.old.as_ref()?.not_after)).min()
    }
}

fn difference(old: &Document, new: &Document) -> Holds {
    // The order of the CAs does not matter to a reader.
    let has_more =
        |one: &Document, other: &Document| one.certs().any(|ca| ca.is_ca && other.certs().all(|own| own != ca));
    let keys = |one: &Document| -> Vec<_> {
        one.blocks.iter().filter_map(Block::key).map(|key| key.public_key_fingerprint()).collect()
    };
    if new.file.path == Path::new(hosts_file::PATH) {
        Holds::HostNames
    } else if has_more(old, new) || has_more(new, old) {
        Holds::Cas
    } else if new.text().contains("certificate-data") {
        Holds::Kubeconfig
    } else if new.blocks.is_empty() || old.settings().trim() != new.settings().trim() {
        Holds::Settings
    } else if new.certs().next().is_some() && keys(old) == keys(new) {
        Holds::Certificate
    } else {
        Holds::Key
    }
}

fn successors(old: &Document, new: &Document) -> Vec<NewCert> {
    let leaves = |document: &Document| -> Vec<_> { document.certs().filter(|cert| !cert.is_ca).cloned().collect() };
    let former = leaves(old).into_iter().map(Some).chain(std::iter::repeat(None));
    let cas =
        old.certs().filter_map(|old| Some((Some(old.clone()), new.certs().find(|new| new.is_same_ca(old))?.clone())));
    let changed = former.zip(leaves(new)).chain(cas).filter(|(old, new)| old.as_ref() != Some(new));
    changed.map(|(old, new)| NewCert { old, new, notes: Vec::new() }).collect()
}
