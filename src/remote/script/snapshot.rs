//! Saves an etcd snapshot with the `etcdctl` of the member's host.

use std::path::Path;

use super::script;
use crate::remote::op::EtcdctlAccess;

/// Seconds without new data after which a snapshot fails.
pub(super) const STALL_LIMIT: u64 = 60;

pub(super) fn save(access: &EtcdctlAccess, path: &Path, stall_limit: u64) -> String {
    script!("lib/sync.sh", "snapshot-save.sh")
        .path("snapshot", path)
        .path("bin", &access.bin)
        .word("endpoint", &access.endpoint)
        .path("ca", &access.ca)
        .path("cert", &access.cert)
        .path("key", &access.key)
        .word("stall_limit", stall_limit)
        .render()
}

#[cfg(test)]
mod tests {
    use std::process::Output;

    use super::*;
    use crate::remote::script::testing::Place;

    /// Saves `backup/etcd.db` with a fake etcdctl, which finds that path in `$file`.
    fn save_with(place: &Place, etcdctl: &str) -> Output {
        place.program("bin/etcdctl", &format!("for file; do :; done\n{etcdctl}"));
        let access = EtcdctlAccess {
            bin: place.path("bin"),
            endpoint: "https://127.0.0.1:2379".into(),
            ca: place.path("ca"),
            cert: place.path("cert"),
            key: place.path("key"),
        };
        place.shell(&save(&access, &place.path("backup/etcd.db"), 3)).output().unwrap()
    }

    #[test]
    fn a_member_that_stops_sending_fails_the_snapshot_and_leaves_no_file() {
        for bytes in [0, 4096] {
            let place = Place::new();
            let out = save_with(&place, &format!(r#"truncate -s {bytes} "$file.part"; exec sleep 120"#));
            let error = String::from_utf8_lossy(&out.stderr);
            assert_eq!(out.status.code(), Some(1), "{error}");
            assert!(error.contains("no snapshot data from https://127.0.0.1:2379"), "{error}");
            assert!(place.names("backup").is_empty());
        }
    }

    #[test]
    fn a_slow_member_or_disk_may_take_longer_than_the_limit() {
        let slow_member = r#"for _ in $(seq 12); do truncate -s +4096 "$file.part"; sleep 0.5; done"#;
        let slow_disk = r#"truncate -s 4128 "$file.part"; sleep 5"#;
        for transfer in [slow_member, slow_disk] {
            let place = Place::new();
            let out = save_with(&place, &format!(r#"{transfer}; mv "$file.part" "$file""#));
            assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
            assert_eq!(place.names("backup"), ["etcd.db"]);
        }
    }

    #[test]
    fn an_older_snapshot_does_not_hide_a_failure_of_etcdctl() {
        let place = Place::new();
        place.put("backup/etcd.db", "older", 0o600);
        assert_eq!(save_with(&place, "exit 5").status.code(), Some(5));
    }
}
