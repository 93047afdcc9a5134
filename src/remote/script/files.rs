//! Shell scripts that write, back up and restore files. Some directories belong to other users, who can put links
//! there or swap a file while a script runs as root. So only links that root owns count, and new files are written in a
//! new directory that root owns, next to the target, and then renamed.

use std::path::{Path, PathBuf};

use super::shell::{NOT_THERE, q, qp, qps};
use crate::remote::op::Owner;

/// `real PATH` sets `$f` to the path with all links resolved. `enter DIR` changes to a directory whose path has no
/// link. Without root (in tests), the user who runs the script counts as root.
pub const REAL: &str = r#"stop() { echo "$1" >&2; exit 1; }
ours() { case $(stat -c %u -- "$1") in 0 | "$(id -u)") ;; *) return 1 ;; esac; }
enter() { cd -- "$1" 2>/dev/null && [ "$(pwd -P)" = "$1" ] || stop "$1 is not a directory"; }
real() {
  f=; r=$1/; i=0
  while [ -n "$r" ]; do
    c=${r%%/*}; r=${r#*/}
    case $c in '' | .) continue ;; ..) f=${f%/*}; continue ;; esac
    if [ ! -L "$f/$c" ]; then f=$f/$c; continue; fi
    ours "$f/$c" || stop "$f/$c is a link that does not belong to root"
    i=$((i + 1)); [ $i -le 40 ] || stop "$1 is a link to itself"
    l=$(readlink -- "$f/$c")
    case $l in /*) f= ;; esac
    r=$l/$r
  done
}"#;

/// `target PATH` changes to the directory of the real file and sets `$n` to its name there. `fresh` then changes to a
/// new directory next to the file and removes it at the end. It has a dot name, because kubelet ignores those.
pub const TARGET: &str = r#"target() { real "$1"; d=${f%/*}; n=${f##*/}; enter "${d:-/}"; }
fresh() {
  rm -rf -- ".$n.banister."*
  t=$(mktemp -d ".$n.banister.XXXXXX")
  enter "$d/$t"
  ours . || stop "$d/$t does not belong to root"
  trap 'cd ..; rm -rf -- "$t"' EXIT
}"#;

/// `inherit` gives `new` the ACL, the extended attributes and the SELinux label of the file that it replaces.
const INHERIT: &str = r#"inherit() {
  cp --attributes-only --preserve=mode,xattr -- "../$n" new 2>/dev/null || cp --attributes-only --preserve=mode -- "../$n" new
  ! selinuxenabled 2>/dev/null || chcon --reference="../$n" new 2>/dev/null || :
}"#;

/// Gives `$f` the SELinux label of its path, unless it has existed before (`$old`).
const LABEL: &str = r#"[ -n "$old" ] || restorecon -- "$f" 2>/dev/null || :"#;

pub fn make_dir(path: &Path, mode: u32, owner: &Owner) -> String {
    let p = qp(path);
    let owner = q(&owner.to_string());
    format!(
        "set -e\n{REAL}\nreal {p}\nold=; [ ! -e \"$f\" ] || old=1\nmkdir -p -- \"$f\"\nenter \"$f\"\nchown -- {owner} .\nchmod {mode:04o} .\n{LABEL}"
    )
}

pub fn link(path: &Path, target: &Path) -> String {
    let p = qp(path);
    let target = qp(target);
    format!(
        "p={p}\nif [ -e \"$p\" ] && [ ! -L \"$p\" ]; then echo \"$p is not a link\" >&2; exit 1; fi\nln -sfT -- {target} \"$p\""
    )
}

/// Backs up the old file only once: a second run must not overwrite the backup with its own changes. The backup gets
/// its name only when it is complete: on a full disk, half a copy would look like the old file.
fn keep_old(backup: Option<&Path>) -> String {
    let Some(backup) = backup else { return String::new() };
    let b = qp(backup);
    let d = backup.parent().map(qp).unwrap_or_default();
    format!(
        "if [ ! -e {b} ] && [ ! -e {b}.absent ]; then\n  mkdir -p -- {d}\n  if [ -e \"$n\" ]; then\n    cp -a -- \"$n\" {b}.part || {{ rm -f -- {b}.part; exit 1; }}\n    mv -f -- {b}.part {b}\n  else : > {b}.absent; fi\nfi\n"
    )
}

/// The checksum rejects incomplete content: a broken connection ends `cat` early. If everyone can write the old file,
/// another user may have changed it already, so the script fails and a person must check the file.
pub fn write_file(path: &Path, mode: u32, owner: &Owner, sha256: &str, backup: Option<&Path>) -> String {
    new_file(path, mode, owner, sha256, backup) + "\n" + rename(path) + "\n" + LABEL
}

/// Gives `new` its name. On a host that is a container, `/etc/hosts` is a mount, which no rename can replace.
fn rename(path: &Path) -> &'static str {
    if path == Path::new("/etc/hosts") {
        r#"if grep -q " $f " /proc/self/mounts; then cat new > "../$n"; else mv -fT -- new "../$n"; fi"#
    } else {
        r#"mv -fT -- new "../$n""#
    }
}

/// [`write_file`] before its rename: the file is `new` in the current directory.
pub fn new_file(path: &Path, mode: u32, owner: &Owner, sha256: &str, backup: Option<&Path>) -> String {
    let f = qp(path);
    let keep = keep_old(backup);
    let owner = q(&owner.to_string());
    format!(
        "set -eu\numask 077\n{REAL}\n{TARGET}\n{INHERIT}\ntarget {f}\nold=\nif [ -f \"$n\" ]; then old=1; case $(stat -c %a -- \"$n\") in *[2367]) stop \"everyone can write $f\" ;; esac; fi\n{keep}fresh\ncat > new\n[ -z \"$old\" ] || inherit\necho \"{sha256}  new\" | sha256sum -c --status - || stop 'incomplete content'\nchown -- {owner} new\nchmod {mode:04o} new\nsync"
    )
}

/// Renames the backup after the restore, so that the next procedure backs up the file again.
pub fn restore_file(path: &Path, backup: &Path) -> String {
    let f = qp(path);
    let rename = rename(path);
    let b = qp(backup);
    format!(
        "set -eu\numask 077\n{REAL}\n{TARGET}\nb={b}\nif [ -e \"$b\" ]; then\n  target {f}\n  fresh\n  cp -a -- \"$b\" new\n  sync\n  {rename}\n  mv -f -- \"$b\" \"$b.restored\"\nelif [ -e \"$b.absent\" ]; then\n  real {f}\n  if [ -d \"${{f%/*}}/\" ]; then target {f}; rm -f -- \"$n\"; fi\n  rm -f -- \"$b.absent\"\nelse\n  echo \"no backup at $b\" >&2\n  exit {NOT_THERE}\nfi"
    )
}

/// If a path is a link, copies the files of its target, under the name of the link. Calculates the checksums from the
/// source and verifies the copy with them.
pub fn backup_trees(from: &[PathBuf], except: &Path, to: &Path) -> String {
    let to = qp(to);
    let from = qps(from);
    let except = qp(except);
    format!(
        r#"set -eu
umask 077
{REAL}
d={to}
x={except}
[ ! -e "$d/SHA256SUMS" ] || exit 0
rm -rf -- "$d.partial"
mkdir -p -- "$d.partial"
for p in {from}; do
  [ -e "$p" ] || continue
  real "$p"
  if [ -d "$f" ]; then
    mkdir -p -- "$d.partial$p"
    tar -C "$f" --exclude=".${{x#"$p"}}" -cf - . | tar -C "$d.partial$p" -xpf -
  else
    mkdir -p -- "$d.partial${{p%/*}}"
    cp -a -- "$f" "$d.partial$p"
  fi
  (cd / && find -H ".$p" -path ".$x" -prune -o -type f -exec sha256sum {{}} +) >> "$d.partial/SHA256SUMS"
done
cd "$d.partial"
sha256sum -c --quiet SHA256SUMS
sync
mkdir -p -- "$d"
rmdir -- "$d"
mv -- "$d.partial" "$d""#
    )
}

#[cfg(test)]
mod tests;
