//! The scripts of a restore.

use std::{fmt::Write, path::Path};

use super::{
    Script,
    processes::Program,
    script,
    shell::{deep_enough, q, qp, refuse},
};
use crate::remote::op::{FirstMember, RestoreOp, TRIAL_DEADLINE, staged};

/// Seconds for etcd to end by itself. Its log has each write that it has confirmed.
const ETCD_ENDS: u32 = 3;

/// Seconds after which a script with a temporary etcd stops itself. banister waits a little longer, to get its message.
const TIME_LIMIT: u64 = TRIAL_DEADLINE - 60;
/// Seconds for a temporary etcd to respond. It first reads every key, which takes minutes in a large database.
const START_LIMIT: u64 = 600;

impl RestoreOp {
    pub fn script(&self) -> String {
        match self {
            Self::Stage { data, .. } | Self::DropStaged { data } if !deep_enough(&staged(data)) => refuse(data),
            Self::CopyTools { image, pid, bin } => script!("lib/cri.sh", "copy-etcd-tools.sh")
                .path("bin", bin)
                .word("image", image)
                .optional("pid", *pid)
                .render(),
            Self::SnapshotOfData { bin, member, wal, path, commit, skips_log } => {
                let commit = commit.clone().unwrap_or_default();
                temporary_etcd(bin)
                    .then(script!("snapshot-of-data.sh"))
                    .path("from", member)
                    .optional("wal", wal.as_deref().map(Path::display))
                    .path("to", path)
                    .word("skips_log", skips_log)
                    .word("segment", &commit.segment)
                    .word("offset", commit.offset)
                    .word("commit", octal(&commit.frame))
                    .render()
            }
            Self::Stage { bin, snapshot, data, member, count, quota, clears_corrupt } => {
                let members: Vec<_> = member.peer_urls.iter().map(|url| format!("{}={url}", member.name)).collect();
                staging(bin, data, member, count)
                    .then(script!("stage.sh"))
                    .path("from", snapshot)
                    .word("peers", member.peer_urls.join(","))
                    .word("members", members.join(","))
                    .word("token", &member.token)
                    .optional("quota", *quota)
                    .word("clears_corrupt", clears_corrupt)
                    .render()
            }
            Self::TestStaged { bin, data, member, count } => {
                staging(bin, data, member, count).then(script!("test-staged.sh")).render()
            }
            Self::WriteRevision { data, offset, revision } => write_revision(data, &offset.to_string(), *revision),
            Self::DropStaged { data } => format!("rm -rf --one-file-system -- {}", qp(&staged(data))),
            Self::Place { data, wal, kept } => {
                places(data, wal.as_deref(), kept).then(script!("place-data.sh")).render()
            }
            Self::Unplace { data, wal, kept } => {
                places(data, wal.as_deref(), kept).then(script!("unplace-data.sh")).render()
            }
            Self::EndProcess { program, pid, start } => end_process(*program, &pid.to_string(), &start.to_string()),
            Self::KillUnit { unit } => script!("kill-unit.sh").word("unit", unit).render(),
            Self::LaunchUnit { unit } => {
                format!(
                    "systemctl reset-failed {u}.service 2>/dev/null\nsystemctl start --no-block {u}.service",
                    u = q(unit)
                )
            }
        }
    }
}

/// The start of a script that runs a temporary etcd.
fn temporary_etcd(bin: &Path) -> Script {
    script!("lib/paths.sh", "lib/supervised.sh", "lib/temporary-etcd.sh")
        .word("limit", TIME_LIMIT)
        .word("start_limit", START_LIMIT)
        .path("bin", bin)
}

/// The start of a script that runs a temporary etcd on the [`staged`] data.
fn staging(bin: &Path, data: &Path, member: &FirstMember, count: &Path) -> Script {
    temporary_etcd(bin)
        .path("staged", &staged(data))
        .path("count", count)
        .word("name", &member.name)
        .word("revision", member.revision)
        .word("owner", &member.owner)
}

pub(super) fn snapshot_trial(bin: &Path, path: &Path, scratch: &Path) -> String {
    if !deep_enough(scratch) {
        return refuse(scratch);
    }
    temporary_etcd(bin).then(script!("snapshot-trial.sh")).path("from", path).path("scratch", scratch).render()
}

/// Escapes bytes for `printf %b`.
fn octal(bytes: &[u8]) -> String {
    let mut text = String::new();
    for byte in bytes {
        let _ = write!(text, "\\0{byte:03o}");
    }
    text
}

fn places(data: &Path, wal: Option<&Path>, kept: &Path) -> Script {
    script!("lib/sync.sh", "lib/etcd-data.sh")
        .path("member", &data.join("member"))
        .optional("wal", wal.map(Path::display))
        .path("staged", &staged(data))
        .path("kept", kept)
}

/// A preview has a word in place of the offset.
pub fn write_revision(data: &Path, offset: &str, revision: i64) -> String {
    script!("lib/paths.sh", "write-revision.sh")
        .path("staged", &staged(data))
        .word("offset", offset)
        .word("bytes", octal(&revision.to_be_bytes()))
        .render()
}

/// A preview has words in place of the numbers.
pub fn end_process(program: Program, pid: &str, start: &str) -> String {
    let grace = if program == Program::Etcd { ETCD_ENDS } else { 0 };
    super::processes::restart(None, pid, start, grace)
}

#[cfg(test)]
mod tests {
    use crate::remote::{
        op::RestoreOp,
        script::testing::{Place, text},
    };

    #[test]
    fn crictl_alone_is_enough_to_copy_the_binaries_of_etcd() {
        let place = Place::new();
        for client in ["ctr", "docker", "podman"] {
            place.program(client, "exit 127");
        }
        // The first two arguments set the timeout.
        let calls = place.path("calls");
        let replies = "case $3 in runp) echo pod1 ;; create) echo container1 ;; inspect) echo 42 ;; esac";
        place.program("crictl", &format!("echo $3 >>'{}'\n{replies}", calls.display()));
        place.put("proc/42/cgroup", "0::/system.slice/crio-container1.scope\n", 0o644);
        let tools = ["etcd", "etcdctl", "etcdutl"];
        for tool in tools {
            place.put(&format!("proc/42/root/usr/local/bin/{tool}"), "from the image", 0o755);
        }
        let config = place.put("crictl.yaml", "", 0o644);
        let op = RestoreOp::CopyTools { image: "registry.k8s.io/etcd:3.6.4".into(), pid: None, bin: place.path("bin") };
        let script = op.script().replace("/etc/crictl.yaml", &config.display().to_string());
        let script = script.replace("/proc/", &format!("{}/", place.path("proc").display()));

        let output = place.shell(&script).output().unwrap();
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        assert_eq!(place.names("bin"), tools);
        assert_eq!(text(&place.path("bin/etcd")), "from the image");
        assert_eq!(text(&calls).lines().next_back(), Some("rmp"), "the temporary pod must be removed");
    }
}
