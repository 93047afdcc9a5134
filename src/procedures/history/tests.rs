use std::path::Path;

use super::{
    FullReport,
    runs::{latest_in, read_runs},
};
use crate::{
    actions::UndoAction,
    cluster::{BackupName, Cluster, HostName},
    engine::{Risk, RunLog, run_log::Record},
    guard::Identity,
    procedures::RunLogDir,
    remote::Do,
    steps::verify,
};

fn intent(step: &str) -> Record {
    Record::Intent {
        step: step.into(),
        risk: Risk::Reversible,
        confirmed_by: "operator".into(),
        actions: Vec::new(),
        undo: vec![UndoAction::run(&HostName::new("m2"), Do::DaemonReload)],
        changes: Vec::new(),
        pace: None,
    }
}

fn write(dir: &Path, day: u8, stamp: &str, records: Vec<Record>) {
    let mut run_log = RunLog::create(&dir.join(format!("202611{day}T180000.000Z-1.jsonl"))).unwrap();
    let run = Record::Run {
        cluster: "c".into(),
        file: "c.yaml".into(),
        operator: "ops@jump".into(),
        banister: "0".into(),
        stamp: stamp.into(),
        has_all_phases: None,
    };
    for record in std::iter::once(run).chain(records) {
        run_log.write(record).unwrap();
    }
}

#[test]
fn the_report_has_every_change_of_its_cluster_and_none_of_another() {
    let dir = tempfile::tempdir().unwrap();
    let of = |ca: &str, address: &str| {
        let hosts = [("m1".to_owned(), address.parse().unwrap())].into();
        Record::Cluster(Identity { ca: [ca.to_owned()].into(), etcd: None, hosts })
    };
    write(dir.path(), 10, "in-an-old-format", vec![intent("etcd.host@m2")]);
    write(dir.path(), 11, "replace", vec![of("ours", "10.0.0.9"), intent("master.remove@m3")]);
    write(dir.path(), 12, "renew", vec![of("ours", "10.0.0.1"), intent("certs.renew")]);
    write(dir.path(), 13, "elsewhere", vec![of("theirs", "10.9.0.1"), intent("etcd.host@m7")]);
    write(dir.path(), 14, "replace", vec![of("ours", "10.0.0.9"), intent("etcd.host@m4")]);
    let text = "cluster: c\nmasters: [{name: m1, address: 10.0.0.1}]\n";
    let cluster = crate::cluster::file::parse(text, Path::new("c.yaml"), None).unwrap();
    let run_logs = RunLogDir(dir.path().into());
    let report = FullReport::open(&run_logs, &cluster, Path::new("backups")).unwrap().unwrap();
    let mut steps = Vec::new();
    let listed = report.for_each_run(|run| {
        steps.extend(run.steps.iter().map(|step| step.step.clone()));
        Ok(())
    });
    listed.unwrap();
    assert_eq!(steps, ["etcd.host@m2", "master.remove@m3", "certs.renew", "etcd.host@m4"]);
    assert_eq!((report.frame.stamp.as_str(), report.frame.undo.len()), ("renew", 1));
    let mut markdown = String::new();
    let written = report.markdown(|part| {
        markdown += part;
        Ok(())
    });
    written.unwrap();
    assert!(["`replace`", "### master.remove@m3", "`renew`"].iter().all(|text| markdown.contains(text)), "{markdown}");
}

#[test]
fn a_later_run_hides_nothing_that_can_be_undone() {
    let dir = tempfile::tempdir().unwrap();
    let latest = || {
        let mut all = read_runs(&RunLogDir(dir.path().into()), &Cluster::default()).unwrap();
        latest_in(&all).map(|at| all.remove(at))
    };
    assert!(latest().is_none());
    write(dir.path(), 10, "old", vec![intent("etcd.host@m2"), intent("etcd.install@m2")]);
    write(dir.path(), 12, "new", Vec::new());
    let runs = latest().unwrap();
    assert_eq!((&*runs.backup_name, runs.undoable), ("old", 2));
    write(dir.path(), 13, "newest", vec![intent("backup.files")]);
    assert_eq!(latest().unwrap().backup_name, "old", "a backup is never undone");
    write(dir.path(), 14, "old", vec![intent("etcd.join@m2")]);
    assert_eq!(latest().unwrap().undoable, 3, "a change was continued after other runs");
    write(dir.path(), 15, "other", vec![intent("etcd.host@m3")]);
    assert_eq!(latest().unwrap().backup_name, "other");
}

#[test]
fn masters_that_were_begun_keep_their_directory_until_the_end() {
    let continues = |name: &str, records: Vec<Record>| {
        let dir = tempfile::tempdir().unwrap();
        write(dir.path(), 10, name, records);
        let all = read_runs(&RunLogDir(dir.path().into()), &Cluster::default()).unwrap();
        let new = BackupName::parse("banister-20261210T180000Z-add-m2").unwrap();
        all[0].is_unfinished(&new, &verify::ABOUT, &Cluster::default())
    };
    let name = "banister-20261110T180000Z-add-m2";
    assert!(continues(name, vec![intent("etcd.host@m2")]));
    assert!(!continues("banister-20261110T180000Z-add-m3", vec![intent("etcd.host@m2")]), "other masters");
    assert!(!continues(name, vec![intent("backup.files")]), "nothing was changed");
    let ended = Record::Found { step: "verify.final".into(), seen: "all".into() };
    assert!(!continues(name, vec![intent("etcd.host@m2"), ended]));
}
