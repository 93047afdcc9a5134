//! The scripts of a restore.

use std::{fmt::Write, path::Path};

use super::{
    files::REAL,
    processes::Program,
    shell::{deep_enough, q, qp, refuse},
};
use crate::remote::op::{FirstMember, RestoreOp, TRIAL_DEADLINE, staged};

/// Seconds for etcd to end by itself. Its log has each write that it has confirmed.
const ETCD_ENDS: u32 = 3;

/// Seconds after which a script with a temporary etcd stops itself. banister waits a little longer, to get its message.
const TIME_LIMIT: u64 = TRIAL_DEADLINE - 60;
/// Seconds for a temporary etcd to respond. It first reads every key, which takes minutes in a large database.
const START_LIMIT: u64 = 600;

const SUPERVISED: &str = include_str!("../../../assets/scripts/supervised.sh");
const TEMPORARY_ETCD: &str = include_str!("../../../assets/scripts/temporary-etcd.sh");
const SNAPSHOT_OF_DATA: &str = include_str!("../../../assets/scripts/snapshot-of-data.sh");
const SNAPSHOT_TRIAL: &str = include_str!("../../../assets/scripts/snapshot-trial.sh");
const STAGE: &str = include_str!("../../../assets/scripts/stage.sh");
const TEST_STAGED: &str = include_str!("../../../assets/scripts/test-staged.sh");

const COPY_TOOLS: &str = r#"[ ! -e "$bin/etcd" ] || exit 0
rm -rf -- "$bin.partial"
mkdir -p -- "$bin.partial" "$bin.image"
take() {
  for n in etcdutl etcdctl etcd; do cp -- "$1/usr/local/bin/$n" "$bin.partial/" 2>/dev/null || [ $n = etcdutl ] || return 1; done
}
from_containerd() {
  ctr -n k8s.io images mount "$image" "$bin.image" >/dev/null || return 1
  r=0; take "$bin.image" || r=1
  ctr -n k8s.io images unmount --rm "$bin.image" >/dev/null
  return $r
}
from_image() {
  $1 image inspect -- "$image" >/dev/null && c=$($1 create -- "$image" etcd) || return 1
  r=0; for n in etcdutl etcdctl etcd; do $1 cp "$c:/usr/local/bin/$n" "$bin.partial/" || [ $n = etcdutl ] || r=1; done
  $1 rm -v "$c" >/dev/null
  return $r
}
from_process() { [ -n "$pid" ] && [ "$(stat -c %u "/proc/$pid")" = 0 ] && take "/proc/$pid/root"; }
if ! { from_containerd || from_image docker || from_image podman || from_process || take ''; } 2>/dev/null; then
  echo "cannot read $image: pull it, or install etcd, etcdctl and etcdutl of that version in /usr/local/bin" >&2
  exit 1
fi
rmdir -- "$bin.image"
mv -T -- "$bin.partial" "$bin""#;

const MOVES: &str = r#"put_away() {
  [ ! -e "$m" ] || mv -T -- "$m" "$1"
  if [ -e "$w" ]; then mkdir -p -m 0700 -- "$1"; mv -T --backup=numbered -- "$w" "$1/wal"; fi
}
use() {
  if [ -n "$w" ] && [ -e "$1/wal" ]; then mv -T -- "$1/wal" "$w"; restorecon -R -- "$w" 2>/dev/null || :; fi
  [ ! -e "$1" ] || mv -T -- "$1" "$m"
  sync
}"#;

impl RestoreOp {
    pub fn script(&self) -> String {
        match self {
            Self::Stage { data, .. } | Self::DropStaged { data } if !deep_enough(&staged(data)) => refuse(data),
            Self::CopyTools { image, pid, bin } => {
                let pid = pid.map(|pid| pid.to_string()).unwrap_or_default();
                format!("set -e\numask 077\nbin={}\nimage={}\npid={pid}\n{COPY_TOOLS}", qp(bin), q(image))
            }
            Self::SnapshotOfData { bin, member, wal, path, commit } => {
                let commit = commit.clone().unwrap_or_default();
                let variables = [
                    ("from", qp(member)),
                    ("wal", wal.as_deref().map(qp).unwrap_or_default()),
                    ("to", qp(path)),
                    ("segment", q(&commit.segment)),
                    ("offset", commit.offset.to_string()),
                    ("commit", q(&octal(&commit.frame))),
                ];
                with_temporary_etcd(bin, &variables, SNAPSHOT_OF_DATA)
            }
            Self::Stage { bin, snapshot, data, member, count, quota, clears_corrupt } => {
                let mut variables = staging_variables(data, member, count);
                variables.extend([
                    ("from", qp(snapshot)),
                    ("quota", quota.map(|bytes| bytes.to_string()).unwrap_or_default()),
                    ("clears_corrupt", clears_corrupt.to_string()),
                ]);
                with_temporary_etcd(bin, &variables, STAGE)
            }
            Self::TestStaged { bin, data, member, count } => {
                with_temporary_etcd(bin, &staging_variables(data, member, count), TEST_STAGED)
            }
            Self::WriteRevision { data, offset, revision } => write_revision(data, &offset.to_string(), *revision),
            Self::DropStaged { data } => format!("rm -rf --one-file-system -- {}", qp(&staged(data))),
            Self::Place { data, wal, kept } => {
                places(data, wal.as_deref(), kept)
                    + "\n[ -d \"$s/member\" ]\nput_away \"$k\"\nuse \"$s/member\"\nrmdir -- \"$s\""
            }
            Self::Unplace { data, wal, kept } => {
                places(data, wal.as_deref(), kept) + "\nmkdir -p -m 0700 -- \"$s\"\nput_away \"$s/member\"\nuse \"$k\""
            }
            Self::EndProcess { program, pid, start } => end_process(*program, &pid.to_string(), &start.to_string()),
            Self::KillUnit { unit } => format!(
                "exec 2>/dev/null\nu={}.service\nsystemctl disable \"$u\"\nsystemctl stop --no-block \"$u\"\nsystemctl kill -s KILL \"$u\"\nsystemctl stop \"$u\"\nsystemctl reset-failed \"$u\"\nexit 0",
                q(unit)
            ),
            Self::LaunchUnit { unit } => {
                format!(
                    "systemctl reset-failed {u}.service 2>/dev/null\nsystemctl start --no-block {u}.service",
                    u = q(unit)
                )
            }
        }
    }
}

/// The name of a shell variable, and its quoted value.
type Variable = (&'static str, String);

/// Puts the variables and the shared functions before a script that runs a temporary etcd.
fn with_temporary_etcd(bin: &Path, variables: &[Variable], body: &str) -> String {
    let mut script = format!("set -e\numask 077\nlimit={TIME_LIMIT}\nstart_limit={START_LIMIT}\nbin={}\n", qp(bin));
    for (name, value) in variables {
        let _ = writeln!(script, "{name}={value}");
    }
    [&script, REAL, SUPERVISED, TEMPORARY_ETCD, body].join("\n")
}

fn staging_variables(data: &Path, member: &FirstMember, count: &Path) -> Vec<Variable> {
    let FirstMember { name, peer_urls, token, revision, owner } = member;
    let members: Vec<_> = peer_urls.iter().map(|url| format!("{name}={url}")).collect();
    vec![
        ("staged", qp(&staged(data))),
        ("count", qp(count)),
        ("name", q(name)),
        ("peers", q(&peer_urls.join(","))),
        ("members", q(&members.join(","))),
        ("token", q(token)),
        ("revision", revision.to_string()),
        ("owner", q(&owner.to_string())),
    ]
}

pub(super) fn snapshot_trial(bin: &Path, path: &Path, scratch: &Path) -> String {
    if !deep_enough(scratch) {
        return refuse(scratch);
    }
    with_temporary_etcd(bin, &[("from", qp(path)), ("scratch", qp(scratch))], SNAPSHOT_TRIAL)
}

/// Escapes bytes for `printf %b`.
fn octal(bytes: &[u8]) -> String {
    let mut text = String::new();
    for byte in bytes {
        let _ = write!(text, "\\0{byte:03o}");
    }
    text
}

fn places(data: &Path, wal: Option<&Path>, kept: &Path) -> String {
    let wal = wal.map(qp).unwrap_or_default();
    format!("set -e\nm={}\nw={wal}\ns={}\nk={}\n{MOVES}", qp(&data.join("member")), qp(&staged(data)), qp(kept))
}

/// A preview has a word in place of the offset.
pub fn write_revision(data: &Path, offset: &str, revision: i64) -> String {
    let bytes = octal(&revision.to_be_bytes());
    format!(
        "set -e\n{REAL}\nreal {dir}\nenter \"$f\"\nours . || stop \"$f does not belong to root\"\nprintf %b '{bytes}' | dd of=member/snap/db bs=1 seek={offset} conv=notrunc,nocreat,fsync 2>/dev/null",
        dir = qp(&staged(data))
    )
}

/// A preview has words in place of the numbers.
pub fn end_process(program: Program, pid: &str, start: &str) -> String {
    let runs =
        format!("runs() {{ [ \"$(cut -d' ' -f22 /proc/{pid}/stat 2>/dev/null)\" = {start} ]; }}\nruns || exit 0");
    let gently = if program == Program::Etcd {
        format!("kill {pid}\nfor _ in $(seq {}); do sleep 0.1; runs || exit 0; done\n", ETCD_ENDS * 10)
    } else {
        String::new()
    };
    format!("{runs}\n{gently}kill -KILL {pid} || :")
}
