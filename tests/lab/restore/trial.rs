//! The trial restore with alarms, users, leases and broken tools, on one master that has only etcd.

use std::time::Duration;

use super::judge::{RESTORE, etcdctl, restore};
use crate::{
    banister::{Desk, Ran},
    hosts::{Lab, wait_for},
    results::Processes,
};

const HOST: &str = "master01";
const FROM_SNAPSHOT: [&str; 3] = ["--overwrite-etcd", "--snapshot", "master01:/tmp/saved.db"];

struct Story {
    lab: Lab,
    desk: Desk,
}

impl Story {
    /// Runs a script on the master, in which `ctl` is etcdctl with the client certificate.
    fn on(&self, script: &str) -> String {
        let address = self.lab.masters[0].address;
        let start = format!(
            "set -e; cd /etc/etcd/ssl; url=https://{address}:2379; tls='--cacert ca.crt --cert client.crt --key client.key'
            ctl() {{ ETCDCTL_API=3 etcdctl --endpoints $url $tls --dial-timeout 30s --command-timeout 30s \"$@\"; }}"
        );
        self.lab.on(HOST, &format!("{start}\n{script}"))
    }

    fn restore(&self) -> Ran {
        restore(&self.lab, &self.desk, &FROM_SNAPSHOT)
    }

    /// The restore must end with this exit code and message, and leave etcd running.
    fn assert_stops_nothing(&self, code: i32, message: &str) {
        let before = Processes::of(&self.lab, &self.lab.masters);
        self.restore().with_code(code).saying(message);
        assert_eq!(before, Processes::of(&self.lab, &self.lab.masters));
    }

    fn set_quota(&self, megabytes: u64) {
        self.on(&format!(
            "sed -i /QUOTA/d /etc/etcd/etcd.conf; echo ETCD_QUOTA_BACKEND_BYTES={megabytes}000000 >>/etc/etcd/etcd.conf
            systemctl restart etcd"
        ));
    }

    /// During `work`, etcdctl first runs `action` whenever one of its arguments is `word`.
    fn with_etcdctl_that(&self, word: &str, action: &str, work: impl FnOnce()) {
        self.on(&format!(
            r#"cd /usr/local/bin; mv etcdctl etcdctl.real
            printf '%s\n' '#!/bin/sh' 'case " $* " in *" {word} "*) {action} ;; esac' 'exec "$0.real" "$@"' >etcdctl
            chmod +x etcdctl"#
        ));
        work();
        self.on("cd /usr/local/bin; mv etcdctl.real etcdctl");
    }

    fn the_last_write_before_a_crash_is_kept(&self) {
        self.on("ctl put /last acknowledged; systemctl kill -s KILL etcd; systemctl stop etcd");
        restore(&self.lab, &self.desk, &["--overwrite-etcd"]).with_code(0);
        assert!(etcdctl(&self.lab, &self.lab.masters[0], "get /last").contains("acknowledged"));
    }

    fn a_lease_can_expire_during_the_trial(&self) {
        self.on("ctl put /leased yes --lease $(ctl lease grant 4 | cut -d' ' -f2); ctl snapshot save /tmp/saved.db");
        let until_expired =
            r#"while "$0.real" --endpoints unix://localhost:1 get /leased | grep -q yes; do sleep 1; done"#;
        self.with_etcdctl_that("compact", until_expired, || {
            self.restore().with_code(0).saying("keys of the snapshot");
        });
    }

    fn a_hanging_trial_ends_with_banister(&self) {
        self.with_etcdctl_that("compact", "touch /tmp/hangs; exec sleep 3000", || {
            let command = [&RESTORE[..], &FROM_SNAPSHOT].concat();
            let killed = self.desk.until(&command, &self.lab.cluster_file(), |_| {
                self.lab.try_on(HOST, "test -e /tmp/hangs").status.success()
            });
            assert_eq!(killed.code, None, "{}", killed.last());
            wait_for("the end of the script", Duration::from_mins(1), || {
                let left = self.on("flock -n /run/banister/busy true || echo lock; pgrep -l trial-server || :");
                if left.is_empty() { Ok(()) } else { Err(left) }
            });
            self.on("test ! -e /var/lib/etcd/.banister-restore");
        });
    }

    fn a_tool_that_cannot_run_is_named(&self) {
        self.on("chmod -x /usr/local/bin/etcdctl");
        self.assert_stops_nothing(1, "Permission denied");
        self.on("chmod +x /usr/local/bin/etcdctl");
    }

    fn data_that_fills_the_quota_needs_a_larger_one(&self) {
        self.set_quota(8);
        self.on("n=0; while head -c 300000 /dev/zero | ctl put /full/$n; do n=$((n + 1)); done
            ctl alarm list | grep NOSPACE; ctl snapshot save /tmp/saved.db");
        self.set_quota(4);
        self.assert_stops_nothing(1, "set --quota-backend-bytes=");
        self.set_quota(30);
        self.restore().with_code(0).saying("NOSPACE");
        self.on("ctl put /writable yes");
    }

    fn a_corrupt_alarm_must_be_accepted(&self) {
        self.on(
            r#"curl -fsS $tls $url/v3beta/maintenance/alarm -d '{"action":"ACTIVATE","memberID":"1","alarm":"CORRUPT"}'
            ctl snapshot save /tmp/saved.db"#,
        );
        self.assert_stops_nothing(4, "has a CORRUPT alarm");
        restore(&self.lab, &self.desk, &[&FROM_SNAPSHOT[..], &["--accept", "corrupt-alarm"]].concat()).with_code(0);
    }

    fn a_full_etcd_with_users_is_restored(&self) {
        self.on(r#"user=$(openssl x509 -in client.crt -noout -subject | sed 's/.*CN *= *//')
            ctl role add root
            for name in root "$user"; do ctl user add "$name:password"; ctl user grant-role "$name" root; done
            ctl auth enable
            while head -c 1000000 /dev/zero | ctl put /rewritten; do :; done
            ctl alarm list | grep NOSPACE; ctl snapshot save /tmp/saved.db"#);
        self.restore().with_code(0).saying("keys of the snapshot");
        // A backup also works before the first write at the raised revision.
        self.desk.run(&["backup", "--quiet"], &self.lab.cluster_file()).with_code(0);
        self.on("ctl put /writable yes; ctl user list | grep -x root");
    }
}

fn story(version: &str) {
    let lab = Lab::fresh(&["--etcd", version, "--masters", "1", "--bare", "0", "--workers", "0"]);
    let story = Story { lab, desk: Desk::new() };
    story.the_last_write_before_a_crash_is_kept();
    story.a_lease_can_expire_during_the_trial();
    story.a_hanging_trial_ends_with_banister();
    story.a_tool_that_cannot_run_is_named();
    story.data_that_fills_the_quota_needs_a_larger_one();
    story.a_corrupt_alarm_must_be_accepted();
    story.a_full_etcd_with_users_is_restored();
}

#[test]
#[ignore = "release tier"]
fn alarms_users_leases_and_crashes_with_etcd_3_4() {
    story("3.4.23");
}

#[test]
#[ignore = "on request"]
fn the_same_with_3_3_and_3_5() {
    story("3.3.25");
    story("3.5.16");
}
