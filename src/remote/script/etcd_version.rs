//! Version of an etcd binary: its script and its parser.

use std::path::Path;

use super::shell::{NOT_THERE, qp};
use crate::remote::etcd::Version;

pub fn script(bin: &Path) -> String {
    format!("[ -x {b} ] || exit {NOT_THERE}\n{b} --version", b = qp(&bin.join("etcd")))
}

/// Parses `etcd --version` (`etcd Version: 3.4.23`), the output of [`Look::EtcdVersion`](crate::remote::Look::EtcdVersion).
pub fn parse(stdout: &str) -> Option<Version> {
    stdout.lines().find_map(|l| l.split_once("etcd Version:")).and_then(|(_, v)| Version::parse(v))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_line_is_found_in_etcds_output() {
        let text =
            "etcd Version: 3.4.23\nGit SHA: Not provided (use ./build instead of go build)\nGo Version: go1.19.5\n";
        assert_eq!(parse(text), Some(Version(3, 4, 23)));
        assert_eq!(parse("etcd Version: 3.6.0-rc.1\n"), Some(Version(3, 6, 0)));
        assert_eq!(parse("bash: etcd: command not found"), None);
    }
}
