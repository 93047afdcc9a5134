//! Copies directory trees between hosts, and compares them. A tree is first unpacked in a directory next to its
//! destination ([`staging`]) and compared there. A rename then moves it into place, so that a broken connection leaves
//! nothing half-written.

use std::{
    collections::BTreeMap,
    fmt::Write as _,
    path::{Path, PathBuf},
};

use super::{
    files::REAL,
    shell::{NOT_THERE, deep_enough, q, qp, refuse},
};
use crate::remote::clean;

/// Directory to unpack a tree in before it is moved into place. It is next to the destination, so that a rename is
/// enough.
pub fn staging(root: &Path) -> PathBuf {
    let name = root.file_name().unwrap_or_default().to_string_lossy();
    root.with_file_name(format!(".{name}.banister"))
}

/// Sets `$x` to the options for extended attributes, if this version of tar has them.
const XATTRS: &str = "x=; if tar --xattrs --version >/dev/null 2>&1; then x='--xattrs --xattrs-include=*'; fi";

/// Returns `find` arguments that leave out the paths `except` below `at`, which `find` shows as `as_seen`. Special
/// characters in the paths are escaped. Names with a newline are left out too, because they would break the listing;
/// the trees that banister copies have none.
pub(super) fn pruned(at: &Path, as_seen: &str, except: &[PathBuf]) -> String {
    let mut out = String::from("-xdev \\( -type s -o -type p -o -type b -o -type c -o -name '*\n*'");
    for path in except.iter().filter_map(|p| p.strip_prefix(at).ok()) {
        let mut pattern = format!("{as_seen}/");
        for c in path.to_string_lossy().chars() {
            if "*?[]\\".contains(c) {
                pattern.push('\\');
            }
            pattern.push(c);
        }
        let _ = write!(out, " -o -path {}", q(&pattern));
    }
    out + " \\) -prune -o"
}

pub fn pack(root: &Path, except: &[PathBuf]) -> String {
    // tar exits with 1 if a file changed or was removed while tar read it. The comparison after that shows whether it
    // matters.
    let r = qp(root);
    let p = pruned(root, ".", except);
    format!(
        "set -eu\n[ -d {r} ] || exit {NOT_THERE}\ncd {r}\n{XATTRS}\nset -f\nfind . {p} -print0 | tar --null --no-recursion --ignore-failed-read --format=posix $x -cf - -T - || [ $? = 1 ]"
    )
}

pub fn unpack(root: &Path) -> String {
    if !deep_enough(root) {
        return refuse(root);
    }
    let s = qp(&staging(root));
    let d = root.parent().map(qp).unwrap_or_default();
    format!(
        "set -eu\numask 022\ns={s}\nrm -rf --one-file-system -- \"$s\"\nmkdir -p -- {d}\nmkdir -m 0700 -- \"$s\"\ntrap 'rm -rf -- \"$s\"' EXIT\n{XATTRS}\nset -f\ntar $x --same-owner -xpf - -C \"$s\"\nsync\ntrap - EXIT"
    )
}

/// Turns `/USER/GROUP/` into two words, with a colon for each space in a name.
const OWNERS: &str = r"sed -e :a -e 's|^\(S [0-9a-f]* /\([^/]*/\)\{0,1\}[^/ ]*\) |\1:|;ta' -e 's,^\(S [0-9a-f]* \)/\([^/]*\)/\([^/]*\)/,\1\2 \3,'";

pub fn list(dir: &Path, except: &[PathBuf]) -> String {
    let d = qp(dir);
    let p = pruned(dir, ".", except);
    format!(
        "[ -d {d} ] || exit 0\nset -e\ncd {d}\nfind . {p} -exec stat -c 'S %f /%U/%G/ %s %Y %n' {{}} + | {OWNERS}\nfind . {p} -type f -exec sha256sum {{}} + | sed 's/^/H /'\nfind . {p} -type l -exec sh -c 'for l; do printf \"L %s\\n%s\\n\" \"$l\" \"$(readlink -- \"$l\")\"; done' sh {{}} +"
    )
}

/// Returns the script [`PLACE`] or [`RESTORE`], after the variables and functions that both use. A directory that is a
/// mount point cannot be renamed or removed, only its content.
pub fn swap(root: &Path, kept: &Path, then: &str) -> String {
    if !deep_enough(root) || !deep_enough(kept) {
        return refuse(root);
    }
    let staged = qp(&staging(root));
    let root = qp(root);
    let kept = qp(kept);
    format!(
        r#"set -eu
umask 077
{REAL}
real {root}
r=$f
s={staged}
o=${{r%/*}}/.${{r##*/}}.banister-old
k={kept}
mounted() {{ mountpoint -q -- "$r" 2>/dev/null; }}
clear() {{
  if mounted; then find "$r" -mindepth 1 -maxdepth 1 ! -name lost+found -exec rm -rf --one-file-system -- {{}} +
  else rm -rf --one-file-system -- "$r"; fi
}}
same_disk() {{ [ "$(stat -c %d -- "$1")" = "$(stat -c %d -- "${{2%/*}}")" ]; }}
{then}"#
    )
}

/// Moves the old tree aside first, and backs it up when the new tree is in place: the backup may be a slow copy to
/// another disk. The copy gets its name only when it is complete, and the old tree is removed last.
pub const PLACE: &str = r#"keep() {
  if [ -e "$k" ] || [ -e "$k.absent" ]; then return; fi
  if [ "$1" = "$o" ] && same_disk "$o" "$k"; then mv -T -- "$o" "$k"; return; fi
  rm -rf -- "$k.part"
  cp -a -- "$1" "$k.part" || { rm -rf -- "$k.part"; exit 1; }
  sync
  mv -T -- "$k.part" "$k"
}
mkdir -p -- "${k%/*}"
[ -d "$s" ] || { echo "nothing is staged at $s" >&2; exit 44; }
if [ -e "$o" ] && [ ! -e "$r" ]; then mv -T -- "$o" "$r"; fi
if [ -e "$o" ]; then keep "$o"; rm -rf --one-file-system -- "$o"; fi
if mounted; then
  keep "$r"
  clear
  cp -a -- "$s/." "$r/"
  rm -rf -- "$s"
elif [ -e "$r" ]; then
  mv -T -- "$r" "$o"
  mv -T -- "$s" "$r"
  keep "$o"
  rm -rf --one-file-system -- "$o"
else
  [ -e "$k" ] || : > "$k.absent"
  mv -T -- "$s" "$r"
fi
sync"#;

/// The backup stays until the tree is complete, and is renamed before it is removed: half a backup must never look like
/// a complete one.
pub const RESTORE: &str = r#"rm -rf -- "$k.part"
if [ -e "$k" ]; then
  clear
  if [ ! -e "$r" ] && same_disk "$k" "$r"; then mv -T -- "$k" "$r"; else
    mkdir -p -- "$r"
    cp -a -- "$k/." "$r/"
    sync
    mv -T -- "$k" "$k.part"
  fi
elif [ -e "$k.absent" ]; then
  clear
  rm -f -- "$k.absent"
elif [ -e "$o" ]; then
  if mounted; then cp -a -- "$o/." "$r/"; else clear; mv -T -- "$o" "$r"; fi
else
  echo "$r was never replaced" >&2
fi
rm -rf --one-file-system -- "$s" "$o" "$k.part"
sync"#;

pub fn mentions(roots: &[PathBuf], except: &[PathBuf], words: &[String]) -> String {
    let words = words.iter().fold(String::new(), |out, w| out + " -e " + &q(w));
    let mut script = String::from("set -e\n");
    for root in roots {
        // grep exits with 1 if it finds nothing.
        let _ = writeln!(
            script,
            "[ ! -d {r} ] || find -H {r} {p} -type f -exec sh -c 'grep -lIF{words_in} -- \"$@\" || [ $? = 1 ]' sh {{}} +",
            r = qp(root),
            p = pruned(root, &root.to_string_lossy(), except),
            words_in = words.replace('\'', "'\\''"),
        );
    }
    script
}

/// An entry of a listing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    /// Type and permission bits, as in stat(2).
    pub mode: u32,
    pub user: String,
    pub group: String,
    /// In bytes; 0 for anything but a file.
    pub size: u64,
    /// In seconds since the epoch.
    pub mtime: i64,
    /// Lower-case hex; only for files.
    pub sha256: Option<String>,
    /// Target of a link.
    pub target: Option<String>,
}

impl Entry {
    pub fn is_file(&self) -> bool {
        self.mode & 0o170_000 == 0o100_000
    }

    /// Whether both are the same except for their times. Ignores the mode of links, which have none of their own.
    pub fn same(&self, other: &Self) -> bool {
        let mode = |e: &Self| if e.target.is_some() { 0 } else { e.mode };
        (mode(self), &self.user, &self.group, &self.sha256, &self.target)
            == (mode(other), &other.user, &other.group, &other.sha256, &other.target)
    }
}

/// Entries of a directory, by relative path; the directory itself has an empty path.
pub type Listing = BTreeMap<PathBuf, Entry>;

/// Parses the output of [`Look::ListEntries`](crate::remote::Look::ListEntries); returns `None` if it is invalid or incomplete.
pub fn parse_listing(stdout: &str) -> Option<Listing> {
    let mut listing = Listing::new();
    let below = |shown: &str| -> PathBuf {
        let shown = clean::line(shown);
        Path::new(&shown).strip_prefix(".").map_or_else(|_| PathBuf::from(&shown), Path::to_owned)
    };
    let mut lines = stdout.lines();
    while let Some(line) = lines.next() {
        match line.split_at_checked(2)? {
            ("S ", rest) => {
                let fields: Vec<_> = rest.splitn(6, ' ').collect();
                let [mode, user, group, size, mtime, path] = fields.try_into().ok()?;
                let mode = u32::from_str_radix(mode, 16).ok()?;
                let user = clean::line(user);
                let group = clean::line(group);
                let size = size.parse().ok()?;
                let mtime = mtime.parse().ok()?;
                let mut entry = Entry { mode, user, group, size, mtime, sha256: None, target: None };
                entry.size *= u64::from(entry.is_file());
                listing.insert(below(path), entry);
            }
            ("H ", rest) => {
                // sha256sum starts a line with a backslash if backslashes in the name are doubled.
                let (rest, odd) = rest.strip_prefix('\\').map_or((rest, false), |r| (r, true));
                let (sum, path) = rest.split_at_checked(66)?;
                let path = if odd { path.replace("\\\\", "\\") } else { path.to_owned() };
                listing.get_mut(&below(&path))?.sha256 = Some(sum.trim_end_matches([' ', '*']).to_owned());
            }
            ("L ", rest) => listing.get_mut(&below(rest))?.target = Some(clean::line(lines.next()?)),
            _ => return None,
        }
    }
    Some(listing)
}

#[cfg(test)]
mod tests;
