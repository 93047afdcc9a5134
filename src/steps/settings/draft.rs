//! The files of one host as a change is going to leave them.

use crate::{
    change::FileChange,
    cluster::Role,
    inspect::{Component, Holds, HostSeen, transition::Document},
    remote::{Program, SecretBytes},
    steps::prelude::*,
};

pub struct Draft<'a> {
    pub cx: &'a Ctx,
    pub node: &'a Node,
    pub seen: &'a HostSeen,
    /// In the order in which they are written. A file that stays as it is can be among them, because its reader may be outdated.
    pub files: Vec<FileChange>,
}

/// The hosts in the order in which they change: the masters, of which those that lead etcd or hold another address of the API come
/// last, then the etcd hosts, then the workers.
pub fn in_order(cx: &Ctx) -> Vec<&Node> {
    let leader = cx.observed.etcd.as_ref().ok().and_then(|seen| seen.by_id(seen.leader()?)?.host.as_ref());
    let used: Vec<_> = cx
        .cluster
        .hosts()
        .filter_map(|node| cx.observed.host(&node.name)?.api.as_ref())
        .flat_map(|api| &api.addresses)
        .filter(|address| !address.is_loopback())
        .collect();
    let mut nodes: Vec<_> =
        cx.cluster.hosts().filter(|node| matches!(node.role, Role::Existing | Role::Etcd | Role::Worker)).collect();
    nodes.sort_by_cached_key(|node| {
        let is_master = node.role == Role::Existing;
        let is_used = is_master
            && cx
                .observed
                .host(&node.name)
                .is_some_and(|seen| used.iter().any(|one| seen.facts.addresses.contains(one)));
        (node.role == Role::Worker, !is_master, is_used, leader == Some(&node.name))
    });
    nodes
}

impl<'a> Draft<'a> {
    /// `None` if the host is unreachable.
    pub fn new(cx: &'a Ctx, node: &'a Node) -> Option<Self> {
        Some(Self { cx, node, seen: cx.observed.host(&node.name)?, files: Vec::new() })
    }

    pub fn host(&self) -> &'a HostName {
        &self.node.name
    }

    /// The unit or static pod of a program.
    pub fn component(&self, program: Program) -> Option<&'a Component> {
        self.seen.components.get(program).filter(|one| one.is_managed())
    }

    /// A file as the draft has it so far. One that does not exist is empty.
    pub async fn read(&self, path: &Path) -> Result<Document> {
        if let Some(change) = self.files.iter().find(|change| change.path() == path) {
            return Ok(change.new.clone());
        }
        let host = self.cx.on(self.host());
        let (state, content) = tokio::try_join!(host.stat(path), host.secret(path))?;
        Ok(Document::of_bytes(state, content.unwrap_or_else(|| SecretBytes::new(Vec::new()))))
    }

    /// Like [`Self::read`], for a file that must be there to be edited.
    pub async fn read_text(&self, path: &Path) -> Result<Document> {
        let document = self.read(path).await?;
        if document.text().is_empty() {
            return fail(tr!(
                "{host}: {path} is missing, empty or not in UTF-8",
                host = self.host(),
                path = path.display()
            ));
        }
        Ok(document)
    }

    /// Replaces a file from [`Self::read`]. A new one is private to the user of its `reader`.
    pub fn put(&mut self, current: Document, content: Vec<u8>, reader: Option<&Component>) -> &mut FileChange {
        let earlier =
            self.files.iter().position(|change| change.path() == current.file.path).map(|at| self.files.remove(at));
        let old = earlier.as_ref().map_or(current, |earlier| earlier.old.clone());
        let mut change =
            FileChange { holds: Holds::Settings, ..FileChange::new(self.host(), old, SecretBytes::new(content)) };
        if change.old.file.kind == FileKind::Absent {
            // Once its flag is gone, it does no harm. Deleting it could stop a component that has not restarted yet.
            change.is_restorable = reader.is_none();
            let user = reader.and_then(|one| one.unit.as_ref()?.user.clone()).unwrap_or_else(|| "root".into());
            change.new.file =
                FileState { kind: FileKind::File, mode: 0o600, user, group: "root".into(), ..change.new.file };
        }
        change.defines = reader.map(|one| one.program);
        change.may_be_unread = earlier.is_some_and(|earlier| earlier.may_be_unread);
        self.files.push(change);
        let last = self.files.len() - 1;
        &mut self.files[last]
    }

    pub fn has_changes(&self) -> bool {
        self.files.iter().any(|change| change.old.file.sha256 != change.new.file.sha256)
    }
}
