//! The scripts of a restore.

use std::{fmt::Write, path::Path};

use super::{
    files::REAL,
    processes::Program,
    shell::{deep_enough, q, qp, refuse, snapshot_tool},
};
use crate::remote::op::{FirstMember, RestoreOp, staged};

/// Seconds for etcd to end by itself. Its log has each write that it has confirmed.
const ETCD_ENDS: u32 = 3;

/// `up FLAGS` starts an etcd on the current directory. It has only sockets in that directory, so no member and no other user
/// reaches it. If it does not start, only its log's messages are shown: other fields can have values.
const TEMPORARY_ETCD: &str = r#"p=
ctl() { ETCDCTL_API=3 "$bin/etcdctl" --endpoints unix://localhost:1 "$@"; }
down() { if [ -n "$p" ]; then kill $p 2>/dev/null || :; wait $p 2>/dev/null || :; p=; fi; rm -f localhost:1 localhost:2; }
up() {
  "$bin/etcd" --data-dir . --listen-client-urls unix://localhost:1 --advertise-client-urls unix://localhost:1 \
    --listen-peer-urls unix://localhost:2 --heartbeat-interval 10 --election-timeout 100 \
    --quota-backend-bytes 107374182400 "$@" </dev/null >log 2>&1 & p=$!
  until [ -S localhost:1 ] && ctl endpoint health >/dev/null 2>&1; do
    if ! kill -0 $p 2>/dev/null; then
      { grep -iE 'panic|fatal| C \|' log || tail -n 1 log; } | head -n 2 | sed 's/.*"msg":"\([^"]*\)".*/\1/' | cut -c1-200 >&2
      return 1
    fi
    sleep 0.1
  done
}"#;

const COPY_TOOLS: &str = r#"[ ! -x "$bin/etcd" ] || exit 0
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

/// A snapshot is a database with its SHA-256 at the end.
const SNAPSHOT_OF_DATA: &str = r#"rm -rf -- "$to.copy" "$to.part"
mkdir -p -- "$to.copy"
cd -- "$to.copy"
trap 'down; rm -rf -- "$to.copy" "$to.part"' EXIT
cp -RH -- "$from" member
if [ -d "$wal" ]; then rm -rf member/wal; cp -RH -- "$wal" member/wal; fi
if ! { ls member/wal/*.wal >/dev/null && up --force-new-cluster && ctl snapshot save "$to" >&2; }; then
  echo "the write-ahead log cannot be used, so the snapshot has only $from/snap/db" >&2
  down
  rm -rf member
  cp -- "$from/snap/db" "$to.part"
  for b in $(sha256sum < "$to.part" | cut -c1-64 | sed 's/../& /g'); do printf "\\$(printf %o "0x$b")" >> "$to.part"; done
  mv -- "$to.part" "$to"
fi"#;

/// etcd's user can own the data directory, so all happens in a directory of root that the script has entered. With users in
/// etcd, the temporary one refuses the requests.
const STAGE: &str = r#"real "${s%/*}"
[ -d "$f" ] || { mkdir -p -- "$f"; chown -- "$owner" "$f"; }
s=$f/${s##*/}
rm -rf -- "$s"
mkdir -p -- "$s" "${count%/*}"
enter "$s"
ours . || stop "$s does not belong to root"
trap 'down; rm -rf -- "$s"' EXIT
rev=$("$tool" snapshot status "$from" -w json 2>log | sed -n 's/.*"revision":\([0-9]*\).*/\1/p')
[ -n "$rev" ] || stop "$from is damaged; choose another one with --snapshot"
raise=
if "$tool" snapshot restore --help 2>&1 | grep -q bump-revision; then raise="--bump-revision $((revision - rev)) --mark-compacted"; fi
if ! "$tool" snapshot restore "$from" --data-dir new --name "$name" --initial-cluster "$members" \
  --initial-advertise-peer-urls "$peers" --initial-cluster-token "$token" $raise >log 2>&1; then
  ! grep -q sha256 log || stop "$from is damaged: its checksum is wrong; choose another one with --snapshot"
  stop "$(tail -n 1 log | cut -c1-300)"
fi
mv new/member member
up --name "$name" || stop 'etcd does not start with this data; choose another snapshot with --snapshot'
if ctl get '' --from-key --keys-only --limit 1 --command-timeout 10m -w fields >fields 2>/dev/null; then
  sed -n 's/^"Count" : //p' fields > "$count"
  ctl compact --physical --command-timeout 20m "$(sed -n 's/^"Revision" : //p' fields)" >/dev/null 2>&1 || :
  if [ -n "$(ctl alarm list 2>/dev/null)" ]; then ctl defrag --command-timeout 20m >&2; ctl alarm disarm >&2; fi
fi
down
rm -rf new log fields
chown -hR -- "$owner" member
trap - EXIT"#;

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
            Self::SnapshotOfData { bin, member, wal, path } => {
                let wal = wal.as_deref().map(qp).unwrap_or_default();
                let [bin, from, to] = [bin, member, path].map(|path| qp(path));
                format!(
                    "set -e\numask 077\nbin={bin}\nfrom={from}\nwal={wal}\nto={to}\n{TEMPORARY_ETCD}\n{SNAPSHOT_OF_DATA}"
                )
            }
            Self::Stage { bin, snapshot, data, member, count } => {
                let tool = snapshot_tool(bin);
                let [bin, from, dir, count] = [bin, snapshot, &staged(data), count].map(|path| qp(path));
                let member = variables(member);
                format!(
                    "{tool}\numask 077\nbin={bin}\nfrom={from}\ns={dir}\ncount={count}\n{member}\n{REAL}\n{TEMPORARY_ETCD}\n{STAGE}"
                )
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

fn variables(FirstMember { name, peer_urls, token, revision, owner }: &FirstMember) -> String {
    let members: Vec<_> = peer_urls.iter().map(|url| format!("{name}={url}")).collect();
    let [name, peers, members, token, owner] =
        [name, &peer_urls.join(","), &members.join(","), token, &owner.to_string()].map(|word| q(word));
    format!("name={name}\npeers={peers}\nmembers={members}\ntoken={token}\nrevision={revision}\nowner={owner}")
}

fn places(data: &Path, wal: Option<&Path>, kept: &Path) -> String {
    let wal = wal.map(qp).unwrap_or_default();
    format!("set -e\nm={}\nw={wal}\ns={}\nk={}\n{MOVES}", qp(&data.join("member")), qp(&staged(data)), qp(kept))
}

/// A preview has a word in place of the offset.
pub fn write_revision(data: &Path, offset: &str, revision: i64) -> String {
    let mut bytes = String::new();
    for byte in revision.to_be_bytes() {
        let _ = write!(bytes, "\\{byte:03o}");
    }
    format!(
        "set -e\n{REAL}\nreal {dir}\nenter \"$f\"\nours . || stop \"$f does not belong to root\"\nprintf '{bytes}' | dd of=member/snap/db bs=1 seek={offset} conv=notrunc,nocreat,fsync 2>/dev/null",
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
