//! Run logs before format 4 have no checksums, and do not name their cluster.

use std::{path::Path, sync::Arc};

use banister::{
    cluster::HostName,
    engine::{Pace, Risk, event::Outcome, questions::Style},
    practice::{Practice, files::Entry},
    procedures::Masters,
    procedures::Renew,
    procedures::Undo,
};
use serde_json::{Value, json};

use super::{
    jump_host::{
        Approver, JumpHost,
        Kind::{HandBuilt, Kubeadm},
        cluster, everything,
    },
    undos::{done, stopped_add},
};
use crate::practice::{matrix::in_still_time, others};

/// Rewrites the run logs as an older banister would have written them. `edit` can change each undo.
fn make_old(jump_host: &JumpHost, format: u32, edit: impl Fn(&str, &mut Vec<Value>)) {
    for path in jump_host.run_logs() {
        let mut text = String::new();
        for line in std::fs::read_to_string(&path).unwrap().lines() {
            let mut line: Value = line.parse().unwrap();
            if matches!(line["record"].as_str(), Some("cluster" | "before" | "after")) {
                continue;
            }
            line["v"] = format.into();
            let step = line["step"].as_str().unwrap_or_default().to_owned();
            if let Some(actions) = line.get_mut("undo").and_then(Value::as_array_mut) {
                for action in actions.iter_mut().filter(|action| action["undo"] == "move-to-backup") {
                    *action = json!({ "host": action["host"], "undo": "remove-tree", "path": action["path"] });
                }
                edit(&step, actions);
            }
            text += &(line.to_string() + "\n");
        }
        std::fs::write(path, text).unwrap();
    }
}

/// Moves the time of a file's last change by some hours.
fn touch(practice: &Practice, host: &str, path: &str, hours: i64) {
    practice.with(|world| {
        let files = &mut world.hosts.get_mut(&HostName::new(host)).unwrap().files;
        let mtime = jiff::Timestamp::now() + jiff::SignedDuration::from_hours(hours);
        files.lay(Path::new(path), Entry { mtime, ..files.entry(Path::new(path)).unwrap().clone() });
    });
}

#[test]
#[ignore = "gate"]
fn their_undo_works_and_keeps_the_data_of_the_member() {
    in_still_time(async {
        for (format, kind) in [(1, HandBuilt), (2, Kubeadm), (3, Kubeadm)] {
            let practice = cluster(kind, "10.0.0", 2, true);
            let jump_host = JumpHost::new();
            done(&jump_host, &practice, Masters).await;
            make_old(&jump_host, format, |_, _| ());
            done(&jump_host, &practice, Undo).await;
            let after = everything(&practice);
            assert!(!after.contains_key("member master02") && !after.contains_key("master02:/var/lib/etcd/member"));
            assert!(after.keys().any(|path| path.ends_with("/removed/etcd-member/snap/db")), "format {format}");
            assert!(jump_host.run(&practice, Undo).await.why.contains("nothing to do"));
        }
    });
}

#[test]
fn they_harm_no_voter_and_no_other_cluster() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let first = stopped_add(&practice).await;
        make_old(&first, 3, |_, _| ());
        let other = cluster(Kubeadm, "10.0.0", 2, false);
        first.assert_undo_is_blocked(&other, "the run log does not identify its cluster").await;
        done(&JumpHost::unshared(), &practice, Masters).await;
        first.assert_undo_is_blocked(&practice, "master02 is an etcd member").await;
    });
}

#[test]
fn they_delete_no_file_that_is_older_than_the_run() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 2, true);
        let jump_host = stopped_add(&practice).await;
        make_old(&jump_host, 3, |step, undo| {
            if step.starts_with("kubeadm.files") {
                *undo = vec![json!({ "host": "master02", "undo": "remove-tree", "path": "/etc/kubernetes/pki" })];
            }
        });
        touch(&practice, "master02", "/etc/kubernetes/pki/ca.crt", -24);
        jump_host.assert_undo_is_blocked(&practice, "ca.crt on master02, which existed before").await;
    });
}

#[test]
fn they_restore_no_certificate_beside_another_key() {
    in_still_time(async {
        let practice = cluster(Kubeadm, "10.0.0", 1, false);
        let jump_host = JumpHost::new();
        done(&jump_host, &practice, Renew::ALL).await;
        make_old(&jump_host, 3, |_, _| ());
        practice.with(|world| others::kubeadm_certs_renew(world, &HostName::new("master01")));
        jump_host.assert_undo_is_blocked(&practice, "server.crt on master01 now has a different key").await;
    });
}

#[test]
#[ignore = "gate"]
fn a_later_edit_is_shown_and_only_a_person_can_approve_its_loss() {
    in_still_time(async {
        let practice = cluster(HandBuilt, "10.0.0", 2, true);
        let jump_host = JumpHost::new();
        let file = "node01:/opt/nginx/nginx.conf";
        let before = practice.read_text(file).unwrap();
        done(&jump_host, &practice, Masters).await;
        make_old(&jump_host, 3, |_, _| ());
        practice.write_text(file, &(practice.read_text(file).unwrap() + "# mine\n")).unwrap();
        touch(&practice, "node01", "/opt/nginx/nginx.conf", 1);
        jump_host.assert_undo_is_blocked(&practice, "run `banister undo` without --no-tui").await;

        let person = Arc::new(Approver { style: Style::Prompts(Pace::Step), ..Approver::flags(Risk::Quorum) });
        let ran = jump_host.run_with(&practice, Undo, person.clone()).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let shown = person.shown.lock().unwrap()[0].clone();
        assert!(shown.notes.iter().any(|note| note.contains("nginx.conf on node01 was changed after the run")));
        assert!(shown.diffs[0].before.as_ref().unwrap().contains("# mine") && shown.diffs[0].after == before);
        assert_eq!(practice.read_text(file).unwrap(), before);
    });
}
