//! Short commands for etcd's own tools, and for the operations of a restore.

use std::path::Path;

use super::quote::{file, files, operand, word};
use crate::remote::{
    Do,
    op::{EtcdctlAccess, FirstMember, RestoreOp, staged},
};

/// The line after which `etcdctl` needs no flags to connect.
pub fn etcdctl_variables(access: &EtcdctlAccess) -> String {
    format!(
        "export ETCDCTL_API=3 ETCDCTL_ENDPOINTS={} ETCDCTL_CACERT={} ETCDCTL_CERT={} ETCDCTL_KEY={}",
        word(&access.endpoint),
        file(&access.ca),
        file(&access.cert),
        file(&access.key)
    )
}

/// `etcdutl snapshot`, or `etcdctl snapshot` in versions that have no `etcdutl`.
pub(super) fn snapshot_tool(bin: &Path) -> String {
    format!(r#"ETCDCTL_API=3 "$(ls {}/etcd?tl | tail -1)" snapshot"#, binary(bin))
}

/// Quotes the path of etcd's binaries. If they are in its container, it looks up the process, whose ID changes with each restart.
pub(super) fn binary(path: &Path) -> String {
    match path.to_str().and_then(|path| path.strip_prefix("/proc/")?.split_once("/root/")) {
        Some((_, inside)) => format!("/proc/$(pgrep -oxu root etcd)/root/{}", word(inside)),
        None => file(path),
    }
}

impl RestoreOp {
    pub fn short(&self) -> Vec<String> {
        let line = match self {
            Self::CopyTools { image, bin, .. } => {
                tr!("# copy etcd's binaries from the image {image} to {dir}", image = word(image), dir = file(bin))
            }
            Self::SnapshotOfData { member, path, .. } => tr!(
                "# start etcd with --force-new-cluster on a copy of {dir}, and save its snapshot as {path}",
                dir = file(member),
                path = file(path)
            ),
            Self::Stage { bin, snapshot, data, member, .. } => {
                let restore = format!("{} restore {}", snapshot_tool(bin), file(snapshot));
                format!("{restore} --data-dir {} {}", file(staged(data)), member_flags(member))
            }
            Self::TestStaged { data, member, .. } => {
                let chown = format!("chown -hR {} {}", operand(&member.owner.to_string()), file(staged(data)));
                return vec![format!("# {}", Do::from(self.clone()).summary()), chown];
            }
            Self::WriteRevision { revision, .. } => {
                tr!("# raise the revision to {revision}, as --bump-revision and --mark-compacted do", revision)
            }
            Self::DropStaged { data } => return Do::RemoveTree { path: staged(data) }.short(),
            Self::Place { data, wal, kept } => return swap(data, wal.as_deref(), kept, &staged(data).join("member")),
            Self::Unplace { data, wal, kept } => {
                let make = format!("install -d -m 700 {}", file(staged(data)));
                return [vec![make], swap(data, wal.as_deref(), &staged(data).join("member"), kept)].concat();
            }
            Self::EndProcess { pid, .. } => format!("kill {pid}"),
            Self::KillUnit { unit } => return Do::StopUnit { unit: unit.clone() }.short(),
            Self::LaunchUnit { unit } => format!("systemctl start --no-block {}", operand(unit)),
        };
        vec![line]
    }
}

fn member_flags(FirstMember { name, peer_urls, token, .. }: &FirstMember) -> String {
    let members: Vec<_> = peer_urls.iter().map(|url| format!("{name}={url}")).collect();
    format!(
        "--name {} --initial-cluster {} --initial-advertise-peer-urls {} --initial-cluster-token {}",
        word(name),
        word(&members.join(",")),
        word(&peer_urls.join(",")),
        word(token)
    )
}

/// Moves the current data to `old`, and `new` into its place.
fn swap(data: &Path, wal: Option<&Path>, old: &Path, new: &Path) -> Vec<String> {
    let member = data.join("member");
    let rename = |from: &Path, to: &Path| format!("mv -T {}", files([from, to]));
    let mut lines = vec![rename(&member, old), rename(new, &member)];
    if let Some(wal) = wal {
        lines.extend([rename(wal, &old.join("wal")), rename(&member.join("wal"), wal)]);
    }
    lines
}
