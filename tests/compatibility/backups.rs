//! The backups, run logs and restore record that 36ba000f has written.
//!
//! The backups are of the scenario `dead-endpoint`, and the run log of the restore is of `lost-quorum`. The record comes from a
//! restore in the lab, with the addresses of the scenarios.

use std::{fs, sync::Arc};

use banister::{
    backups::{self, Backup},
    engine::Outcome,
    inspect::restore::{Record, Request},
    practice::Scenario,
    procedures::{Restore, Task},
};
use serde_json::Value;

use super::home::{Home, fixture, write};
use crate::practice::restore::{
    outage::{Outage, newest, until},
    referee,
};

const RELEASE: &str = "36ba000f";

fn read(name: &str) -> String {
    fs::read_to_string(fixture(RELEASE, name)).unwrap()
}

#[tokio::test(start_paused = true)]
async fn the_plain_and_the_encrypted_backup_are_found_and_restored() {
    let all = backups::list(&fixture(RELEASE, "backups"));
    assert_eq!(all.len(), 2);
    let identity = Some(fixture(RELEASE, "age.key"));
    for listed in all {
        assert_eq!(Backup::open(&listed.path, identity.as_deref()).unwrap().summary, listed.summary);
        let mut outage = Outage::of(&Scenario::parse("x", &read("scenario.yaml")).unwrap());
        Arc::make_mut(&mut outage.file).masters.keep.retain(|node| node.name.as_str() == "master04");
        let dir = outage.desk.home.path().join("a/data/practice-dead-endpoint");
        for file in [listed.path.with_added_extension("json"), listed.path] {
            write(&dir.join(file.file_name().unwrap()), fs::read(&file).unwrap());
        }
        let restore = Restore(Request { identity: identity.clone(), ..newest().0 });
        let session = outage.session();
        let rebuild = session.instead(&restore.into(), &session.check().await).unwrap();
        let rebuilt = outage.run(Task::whole(rebuild)).await;
        outage.finish(rebuilt.ends(Outcome::Done).then.clone().unwrap()).await;
        let keys = outage.desk.practice.with(|world| referee::current(world).store.all().count());
        assert!(keys > 400, "only {keys} keys were restored");
    }
}

fn report_of(run_log: &str, scenario: &str) -> Value {
    let home = Home::new();
    write(&home.path(&format!(".local/state/banister/practice-{scenario}/1.jsonl")), read(run_log));
    home.output(&["report", scenario, "-o", "json"]).parse().unwrap()
}

#[test]
fn the_run_logs_of_a_restore_and_a_backup_have_reports() {
    let today = report_of("restore.jsonl", "lost-quorum");
    let then: Value = read("report.json").parse().unwrap();
    for (key, value) in then["runs"][0].as_object().unwrap() {
        assert_eq!(&today["runs"][0][key], value, "{key}");
    }
    let steps = report_of("backup.jsonl", "dead-endpoint")["runs"][0]["steps"].to_string();
    assert!(steps.contains("matches its checksums"), "{steps}");
}

#[tokio::test(start_paused = true)]
async fn a_restore_continues_from_its_record() {
    let mut outage = Outage::new("kubeadm");
    outage.write_map("saved");
    outage.lose_two();
    outage.run(until("etcd", newest())).await.ends(Outcome::Done);
    let last = outage.session().check().await.observed.last_restore.clone().unwrap();
    // These values differ in each restore.
    let mut record: Value = read("restore.json").parse().unwrap();
    record["cluster"] = last.record.cluster.into();
    record["revision"] = last.record.revision.into();
    let path = Record::path(&outage.file.backup_dir.join(last.name.to_string()));
    outage.desk.practice.write_text(&format!("master01:{}", path.display()), &record.to_string()).unwrap();
    outage.finish(newest()).await.says("continues the restore");
    assert_eq!(outage.maps(), ["saved"]);
}
