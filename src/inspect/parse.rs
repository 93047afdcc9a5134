//! Parses the output of read-only operations, and removes control characters because the text comes from a host.

use super::{FileKind, FileState, UnitState};
use crate::remote::{clean, etcd::Version};

/// Error about a line of a host's answer.
pub(super) fn bad_line(raw: &str, why: &str) -> String {
    let shown: String = clean::line(raw).chars().take(120).collect();
    tr!(
        "line {shown} cannot be parsed: {why}; run the same command on the host and compare",
        shown = format_args!("{shown:?}"),
        why
    )
}

/// Parses the output of [`Look::Stat`](crate::remote::Look::Stat) and [`Look::ListTree`](crate::remote::Look::ListTree). Each
/// line is `type mode user group size mtime sha256 path`, with `-` for a field that does not apply. The mode is octal,
/// and the path can contain spaces.
pub fn file_states(stdout: &str) -> Result<Vec<FileState>, String> {
    stdout.lines().filter(|l| !l.is_empty()).map(file_state).collect()
}

fn file_state(raw: &str) -> Result<FileState, String> {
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
    let [user, group] = [user, group].map(|name| if name == "-" { String::new() } else { clean::line(name) });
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

/// Parses the output of [`Look::UnitState`](crate::remote::Look::UnitState). Missing values stay empty or 0: `NRestarts`
/// exists since systemd 235.
pub fn unit_state(stdout: &str) -> UnitState {
    let mut unit = UnitState::default();
    for (key, value) in stdout.lines().filter_map(|l| l.split_once('=')) {
        let value = clean::line(value.trim());
        match key.trim() {
            "LoadState" => unit.load = value,
            "ActiveState" => unit.active = value,
            // `is-enabled` prints this since systemd 253 if there is no unit file.
            "UnitFileState" if value == "not-found" => {}
            "UnitFileState" => unit.enabled = value,
            "MainPID" => unit.main_pid = value.parse().unwrap_or(0),
            "NRestarts" => unit.restarts = value.parse().unwrap_or(0),
            _ => {}
        }
    }
    unit
}

/// Parses `etcd --version` (`etcd Version: 3.4.23`), the output of [`Look::EtcdVersion`](crate::remote::Look::EtcdVersion).
pub fn etcd_version(stdout: &str) -> Option<Version> {
    stdout.lines().find_map(|l| l.split_once("etcd Version:")).and_then(|(_, v)| Version::parse(v))
}

#[cfg(test)]
mod tests {
    use std::path::PathBuf;

    use super::*;

    const SUM: &str = "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855";

    #[test]
    fn stat_lines_become_file_states() {
        let text = format!(
            "file 600 etcd etcd 1679 1700000000 {SUM} /etc/etcd/ssl/peer.key\n\
             dir 1777 root root 4096 1700000001.25 - /tmp/with a blank\n\
             absent - - - - - - /nope\n\
             link:dir 755 root root 4096 1 - /etc/etcd\n"
        );
        let files = file_states(&text).unwrap();
        let file = &files[0];
        assert_eq!((file.kind, file.link, file.mode, file.size), (FileKind::File, false, 0o600, 1679));
        assert_eq!((file.user.as_str(), file.group.as_str(), file.sha256.as_deref()), ("etcd", "etcd", Some(SUM)));
        assert_eq!(file.path, PathBuf::from("/etc/etcd/ssl/peer.key"));
        assert_eq!((files[1].kind, files[1].mode), (FileKind::Dir, 0o1777));
        assert_eq!(files[1].path, PathBuf::from("/tmp/with a blank"));
        assert_eq!((files[2].kind, files[2].size, files[2].user.as_str()), (FileKind::Absent, 0, ""));
        assert_eq!((files[3].kind, files[3].link), (FileKind::Dir, true));
        assert_eq!(file_states("").unwrap(), []);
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
            let error = file_states(line).unwrap_err();
            assert!(error.contains(why), "{line}: {error}");
        }
        let error = file_states("\u{1b}]0;owned\u{7}bad").unwrap_err();
        assert!(error.contains("\"bad\"") && !error.contains('\u{1b}'), "{error}");
    }

    #[test]
    fn systemctl_show_becomes_a_unit_state() {
        let text =
            "LoadState=loaded\nActiveState=active\nMainPID=742\nNRestarts=2\nUnitFileState=enabled\nResult=success\n";
        let load = "loaded".into();
        let active = "active".into();
        let enabled = "enabled".into();
        assert_eq!(unit_state(text), UnitState { load, active, enabled, main_pid: 742, restarts: 2 });
        assert_eq!(unit_state("LoadState=not-found\nMainPID=\n").main_pid, 0);
        assert_eq!(unit_state("LoadState=not-found\nUnitFileState=not-found\n").enabled, "");
    }

    #[test]
    fn the_version_line_is_found_in_etcds_output() {
        let text =
            "etcd Version: 3.4.23\nGit SHA: Not provided (use ./build instead of go build)\nGo Version: go1.19.5\n";
        assert_eq!(etcd_version(text), Some(Version(3, 4, 23)));
        assert_eq!(etcd_version("etcd Version: 3.6.0-rc.1\n"), Some(Version(3, 6, 0)));
        assert_eq!(etcd_version("bash: etcd: command not found"), None);
    }
}
