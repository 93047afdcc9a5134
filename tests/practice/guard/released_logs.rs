//! Continues and undoes runs from the run logs that released commits have written.
//!
//! Their simulated hosts were only in memory. So today's program makes the same change, and then its run log is replaced.

use std::{collections::BTreeMap, path::Path, sync::Arc};

use banister::{
    engine::{
        Risk,
        run_log::{RENAMED_KINDS, current_kind},
    },
    practice::{Options, Practice, Scenario, build},
    procedures::{Masters, Undo},
};
use serde_json::Value;

use super::{
    jump_host::{Approver, JumpHost, everything},
    undos::done,
};
use crate::{
    compatibility::{RELEASES, fixture},
    practice::matrix::in_still_time,
    support::harness::{SPEED, differences},
};

const BACKUPS: &str = "/root/backup";

fn cluster(release: &str) -> Practice {
    let text = std::fs::read_to_string(fixture(release, "scenario.yaml")).unwrap();
    let scenario = Scenario::parse("x", &text.replace("practice-3.4", "prod")).unwrap();
    build(&scenario, Options { speed: SPEED, ..Options::default() }).unwrap()
}

fn records(text: &str) -> Vec<Value> {
    text.lines().map(|line| line.parse().unwrap()).collect()
}

fn kind_of(record: &Value) -> &str {
    current_kind(record["step"].as_str().unwrap_or_default().split('@').next().unwrap())
}

/// Replaces the only run log with that of a release, which ends before the step `stops_at`. It gets the times of the replaced
/// one, and the backups get its name, which is returned.
fn replace_run_log(jump_host: &JumpHost, practice: &Practice, release: &str, stops_at: Option<&str>) -> String {
    let path = jump_host.run_logs().remove(0);
    let today = records(&std::fs::read_to_string(&path).unwrap());
    let mut old = records(&std::fs::read_to_string(fixture(release, "run.jsonl")).unwrap());
    old.truncate(old.iter().position(|record| Some(kind_of(record)) == stops_at).unwrap_or(old.len()));
    let mut at = &today[0]["at"];
    for record in &mut old {
        let same = today.iter().find(|new| new["record"] == record["record"] && kind_of(new) == kind_of(record));
        at = same.map_or(at, |new| &new["at"]);
        record["at"] = at.clone();
    }
    std::fs::write(path, old.iter().map(|record| record.to_string() + "\n").collect::<String>()).unwrap();

    let name = today[0]["stamp"].as_str().unwrap();
    let old_name = old[0]["stamp"].as_str().unwrap();
    let dir = |name: &str| Path::new(BACKUPS).join(name);
    practice.with(|world| {
        for host in world.hosts.values_mut() {
            // The releases left Calico's files on workers alone.
            for file in ["etc/calico/calicoctl.cfg", "etc/cni/net.d/10-calico.conflist"] {
                if host.name.as_str() == "node01" {
                    let kept = dir(name).join("replaced/calico.endpoints").join(file);
                    let _ = host.files.rename(&kept, &Path::new("/").join(file));
                }
            }
            // Not every host has them.
            let _ = host.files.rename(&dir(name), &dir(old_name));
            let mark = dir(&format!("{name}.complete"));
            if release != "80fa4f5" {
                let _ = host.files.rename(&mark, &dir(&format!("{old_name}.complete")));
                continue;
            }
            // That release made no mark, and its backups have the old names of the steps.
            let _ = host.files.remove(&mark);
            let replaced = dir(old_name).join("replaced");
            for (stored, current) in RENAMED_KINDS {
                let _ = host.files.rename(&replaced.join(current), &replaced.join(stored));
            }
        }
    });
    old_name.to_owned()
}

fn without_backups(practice: &Practice) -> BTreeMap<String, String> {
    let mut state = everything(practice);
    state.retain(|path, _| !path.contains(BACKUPS));
    state
}

#[test]
#[ignore = "gate"]
fn a_complete_run_is_undone() {
    in_still_time(async {
        for release in RELEASES {
            let practice = cluster(release);
            let before = without_backups(&practice);
            let jump_host = JumpHost::new();
            done(&jump_host, &practice, Masters).await;
            replace_run_log(&jump_host, &practice, release, None);
            done(&jump_host, &practice, Undo).await;
            assert_eq!(differences(&before, &without_backups(&practice)), [""; 0], "{release}");
        }
    });
}

#[test]
#[ignore = "gate"]
fn a_stopped_run_continues_in_its_backup_directory_and_one_undo_reverses_both() {
    in_still_time(async {
        for release in RELEASES {
            let practice = cluster(release);
            let before = without_backups(&practice);
            let jump_host = JumpHost::new();
            // The new master is a voter and has the files of Kubernetes, but nothing is started.
            let stops_at = Some("apiserver.openssl");
            jump_host
                .run_with(&practice, Masters, Arc::new(Approver { stops_at, ..Approver::flags(Risk::Quorum) }))
                .await;
            let name = replace_run_log(&jump_host, &practice, release, stops_at);

            done(&jump_host, &practice, Masters).await;
            let after = everything(&practice);
            assert!(after.contains_key(&format!("master01:{BACKUPS}/{name}.complete")), "{release}");
            let others: Vec<_> =
                after.keys().filter(|path| path.contains("/banister-2") && !path.contains(&name)).collect();
            assert!(others.is_empty(), "{release}: {others:?}");
            assert!(practice.read_text("node01:/opt/nginx/nginx.conf").unwrap().contains("10.10.33.38"), "{release}");

            done(&jump_host, &practice, Undo).await;
            assert_eq!(differences(&before, &without_backups(&practice)), [""; 0], "{release}");
        }
    });
}
