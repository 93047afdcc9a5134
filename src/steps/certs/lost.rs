//! A kubelet that has lost `kubelet-client-current.pem` cannot ask the API for a new one. So it gets one from the CA.

use super::{identity::is_of_other_host, renew::ABOUT};
use crate::{
    actions::{
        issue::Ca,
        kubelet_cert::{IssueKubeletCert, Store},
    },
    change::signing::Lifetime,
    inspect::{
        HostSeen,
        kubelet::{Named, named},
    },
    remote::{Reader, op::Owner},
    steps::prelude::*,
};

/// Name of the new file. kubelet renews its certificate only if the path in its kubeconfig is a link.
const TARGET: &str = "kubelet-client-banister.pem";

pub struct Lost {
    issue: IssueKubeletCert,
    link: FileState,
    dir: FileState,
}

/// Name of a host's node. `None` if the host claims that of another one.
async fn node_name(cx: &Ctx, remote: &Reader, node: &Node, seen: &HostSeen) -> Result<Option<String>> {
    let registered = || cx.observed.nodes.iter().flat_map(|seen| &seen.nodes);
    let own = match named(remote, &node.name, &cx.layout(node).kube.kubelet_unit_file).await? {
        Named::Flag(name) => name.to_lowercase(),
        Named::Hostname | Named::NoUnit => seen.facts.hostname.to_lowercase(),
    };
    let at_address: Vec<_> = registered().filter(|known| known.has_address(node.address)).collect();
    let name = if let [only] = at_address[..] { only.name.clone() } else { own };
    let is_taken = registered().any(|known| known.name == name && !known.has_address(node.address));
    let is_name = !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c));
    Ok((is_name && !is_taken && !is_of_other_host(cx, node, &name)).then_some(name))
}

impl Lost {
    /// `None` if it is not certain which node the host is.
    pub(super) async fn read(
        cx: &Ctx,
        remote: &Reader,
        node: &Node,
        seen: &HostSeen,
        path: &Path,
        ca: Ca,
    ) -> Result<Option<Self>> {
        let Some(name) = node_name(cx, remote, node, seen).await? else { return Ok(None) };
        let issue = IssueKubeletCert {
            host: node.name.clone(),
            node: name,
            path: path.with_file_name(TARGET),
            // Later steps know by this backup that the link leads to a new certificate.
            backup: cx.backup_path(ABOUT.kind, path),
            store: Store::OneFile,
            sans: Vec::new(),
            ca,
            lifetime_days: Lifetime::of(&cx.cluster).when_new(),
        };
        let host = cx.on(&node.name);
        let (link, dir) = tokio::try_join!(host.stat(path), host.stat(path.parent().unwrap_or(path)))?;
        Ok(Some(Self { issue, link, dir }))
    }

    pub(super) fn plan(self, cx: &Ctx, plan: &mut Plan) {
        let host = &self.issue.host.clone();
        let path = self.link.path;
        if self.dir.kind == FileKind::Absent {
            plan.run(host, Do::MakeDir { path: self.dir.path, mode: 0o755, owner: Owner::root() });
        }
        if self.link.kind == FileKind::File && !self.link.link {
            let backup = cx.backup_dir().join("removed/kubelet-client-current.pem");
            plan.run(host, Do::MoveToBackup { path: path.clone(), backup });
        }
        // Like an expired certificate, which an undo does not restore.
        let backup = self.issue.backup.clone();
        plan.undo(UndoAction::RestoreCert { host: host.to_string(), path: path.clone(), backup, until: 0 });
        let target = self.issue.path.clone();
        plan.add(self.issue);
        plan.run(host, Do::Link { path, target });
    }
}
