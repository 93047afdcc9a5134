//! Type, mode, owner and checksum of files: the scripts that list them, and their parser.

use std::path::{Path, PathBuf};

use super::{Script, as_words, script, shell::bad_line};
use crate::remote::{clean, op::Owner};

/// A file or directory on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FileState {
    pub path: PathBuf,
    /// If the path is a link, this and all fields below describe its target.
    pub kind: FileKind,
    pub link: bool,
    pub mode: u32,
    pub user: String,
    pub group: String,
    /// In bytes.
    pub size: u64,
    /// Time of the last change of its content, in seconds since the epoch.
    pub changed: i64,
    /// sha256 of a regular file's content, in lowercase hex.
    pub sha256: Option<String>,
}

impl FileState {
    /// Whether it is a file that everyone can write.
    pub fn is_open_to_all(&self) -> bool {
        self.kind == FileKind::File && self.mode & 0o002 != 0
    }

    pub fn owner(&self) -> Owner {
        Owner { user: self.user.clone(), group: self.group.clone() }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FileKind {
    Absent,
    File,
    Dir,
    /// A symbolic link without a target.
    Link,
    Other,
}

/// Defines the shell function `describe`. Files with more than `largest` bytes get no checksum.
fn describer(largest: Option<u64>) -> Script {
    script!("lib/describe.sh").optional("largest", largest)
}

pub fn stat(paths: &[PathBuf]) -> String {
    describer(None).then(script!("stat.sh")).args(as_words(paths)).render()
}

pub fn list_tree(dir: &Path) -> String {
    describer(None).then(script!("list-tree.sh")).path("dir", dir).render()
}

/// Limits of [`Look::StatSmall`](crate::remote::Look::StatSmall): the entries of a directory, and the bytes of a file.
pub const MOST_ENTRIES: usize = 200;
pub const LARGEST_FILE: u64 = 1 << 20;

pub fn stat_small(paths: &[PathBuf], trees: &[PathBuf]) -> String {
    describer(Some(LARGEST_FILE))
        .then(script!("stat.sh", "list-small-trees.sh"))
        .args(as_words(paths))
        .each("each_tree", as_words(trees).map(|tree| [tree]))
        .word("most_entries", MOST_ENTRIES + 1)
        .render()
}

/// Parses the output of [`Look::Stat`](crate::remote::Look::Stat) and [`Look::ListTree`](crate::remote::Look::ListTree). Each
/// line is `type mode user group size mtime sha256 path`, with `-` for a field that does not apply. The mode is octal,
/// and the path can contain spaces. A user or group without a name is a number. In a name, a colon is a space.
pub fn parse(stdout: &str) -> Result<Vec<FileState>, String> {
    stdout.lines().filter(|l| !l.is_empty()).map(parse_line).collect()
}

fn parse_line(raw: &str) -> Result<FileState, String> {
    let bad = |why| bad_line(raw, why);
    let fields: Vec<&str> = raw.splitn(8, ' ').collect();
    let [kind, mode, user, group, size, changed, sha256, path] =
        <[&str; 8]>::try_from(fields).map_err(|_| bad(trs!("too few fields")))?;
    let (link, kind) = kind.strip_prefix("link:").map_or((false, kind), |kind| (true, kind));
    let kind = match kind {
        "file" => FileKind::File,
        "dir" => FileKind::Dir,
        "link" => FileKind::Link,
        "absent" => FileKind::Absent,
        "other" => FileKind::Other,
        _ => return Err(bad(trs!("unknown file type"))),
    };
    let [mode, size] = [mode, size].map(|number| if number == "-" { "0" } else { number });
    let mode = u32::from_str_radix(mode, 8).map_err(|_| bad(trs!("mode is not octal")))?;
    let changed = changed.parse().unwrap_or_default();
    let size = size.parse().map_err(|_| bad(trs!("size is not a number")))?;
    let [user, group] =
        [user, group].map(|name| if name == "-" { String::new() } else { clean::line(name).replace(':', " ") });
    let sha256 = match sha256 {
        "-" => None,
        sum if sum.len() == 64 && sum.bytes().all(|b| b.is_ascii_hexdigit()) => Some(sum.to_ascii_lowercase()),
        _ => return Err(bad(trs!("checksum is not 64 hex digits"))),
    };
    let path = clean::line(path);
    if path.is_empty() {
        return Err(bad(trs!("no path")));
    }
    Ok(FileState { path: path.into(), kind, link, mode, user, group, size, changed, sha256 })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    const SUM: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

    #[test]
    fn stat_lines_become_file_states() {
        let text = format!(
            "file 600 etcd etcd 1679 1700000000 {SUM} /etc/etcd/ssl/peer.key\n\
             dir 1777 root root 4096 1700000001.25 - /tmp/with a blank\n\
             absent - - - - - - /nope\n\
             link:dir 755 root root 4096 1 - /etc/etcd\n"
        );
        let files = parse(&text).unwrap();
        let file = &files[0];
        assert_eq!((file.kind, file.link, file.mode, file.size), (FileKind::File, false, 0o600, 1679));
        assert_eq!((file.user.as_str(), file.group.as_str(), file.sha256.as_deref()), ("etcd", "etcd", Some(SUM)));
        assert_eq!(file.path, PathBuf::from("/etc/etcd/ssl/peer.key"));
        assert_eq!((files[1].kind, files[1].mode), (FileKind::Dir, 0o1777));
        assert_eq!(files[1].path, PathBuf::from("/tmp/with a blank"));
        assert_eq!((files[2].kind, files[2].size, files[2].user.as_str()), (FileKind::Absent, 0, ""));
        assert_eq!((files[3].kind, files[3].link), (FileKind::Dir, true));
        assert_eq!(parse("").unwrap(), []);
    }

    #[test]
    fn both_scripts_give_owners_by_name() {
        let place = Place::new();
        let paths = [place.put("manifest", "", 0o600)];
        let fields = "s/%a/600/;s/%U/kube/;s/%G/kube-cert/;s/%[ug]/999/g;s/%[sY]/0/g";
        place.program("stat", &format!("echo \"$3\" | sed '{fields}'"));
        for script in [stat(&paths), stat_small(&paths, &[])] {
            let out = String::from_utf8(place.shell(&script).output().unwrap().stdout).unwrap();
            let file = parse(&out).unwrap().remove(0);
            assert_eq!(file.owner().to_string(), "kube:kube-cert");
            assert_eq!(file.sha256.as_deref(), Some(SUM));
        }
    }

    #[test]
    fn paths_that_are_read_together_get_the_same_lines_as_alone() {
        let place = Place::new();
        let odd = ["a b", "a:b", "a  b", "back\\slash", "*", "-n", "中文"].map(String::from);
        let names = odd.into_iter().chain((0..70).map(|number| format!("file{number}")));
        let mut paths: Vec<_> = names.map(|name| place.put(&format!("tree/{name}"), &name, 0o640)).collect();
        paths.insert(1, place.put("tree/large", &"x".repeat(2 << 20), 0o600));
        for (link, target) in [("tree/dangling", "missing"), ("tree/link", "file1"), ("tree/here", ".")] {
            paths.insert(3, place.link(link, target));
        }
        paths.insert(2, place.path("tree/missing"));
        let run =
            |script: String| parse(&String::from_utf8(place.shell(&script).output().unwrap().stdout).unwrap()).unwrap();

        let mut alone: Vec<_> = paths.chunks(1).flat_map(|path| run(stat(path))).collect();
        assert_eq!(alone.len(), paths.len());
        assert_eq!(run(stat(&paths)), alone);
        let listed = run(list_tree(&place.path("tree")));
        assert_eq!(listed.len(), alone.len() - 1);
        assert!(listed.iter().all(|file| alone.contains(file)), "{listed:#?}");
        alone[1].sha256 = None;
        assert_eq!(run(stat_small(&paths, &[])), alone);
    }

    #[test]
    fn a_line_that_makes_no_sense_is_refused_and_shown_harmless() {
        for (line, why) in [
            ("socket 600 a b 1 1 - /x", "unknown file type"),
            ("file 698 a b 1 1 - /x", "octal"),
            ("file 600 a b many 1 - /x", "size"),
            ("file 600 a b 1 1 abc /x", "checksum"),
            ("file 600 a b 1 1 -", "too few"),
            ("file 600 a b 1 1 - ", "no path"),
        ] {
            let error = parse(line).unwrap_err();
            assert!(error.contains(why), "{line}: {error}");
        }
        let error = parse("\u{1b}]0;owned\u{7}bad").unwrap_err();
        assert!(error.contains("\"bad\"") && !error.contains('\u{1b}'), "{error}");
    }
}
