//! `banister upgrade`.

use std::collections::BTreeSet;

use banister::{
    cluster::HostName,
    engine::Outcome,
    formats::flags::flag,
    practice::{Fault, Scenario},
    procedures::{BackUp, Task, Upgrade},
    remote::op::Owner,
    steps::upgrade::Request,
};

use super::{MINOR, OWN, Outage, PATCH, cluster, held, to};
use crate::{
    practice::{
        restore::outage::Kill,
        settings::{set, unset},
    },
    support::sample::quick_or_full,
};

/// The versions of the running control plane and kubelets.
fn versions(outage: &Outage) -> BTreeSet<String> {
    outage.desk.practice.with(|world| {
        let processes = world.kube.processes.iter().filter(|one| one.program().starts_with("kube-"));
        let all = processes.map(|one| &one.version).chain(world.kube.kubelets.values().map(|one| &one.version));
        all.map(|version| version.trim_start_matches('v').to_owned()).collect()
    })
}

#[track_caller]
fn assert_runs(outage: &Outage, version: &str) {
    assert_eq!(versions(outage), [version.to_owned()].into());
    assert_eq!(held(outage), [""; 0]);
    outage.desk.practice.with(|world| {
        assert!(world.timers.is_empty());
        let apiservers = world.kube.processes.iter().filter(|one| one.program() == "kube-apiserver");
        let edits: Vec<_> = apiservers.map(|one| flag(&one.args, "max-requests-inflight")).collect();
        assert_eq!(edits, [Some("800"); 3]);
    });
}

#[tokio::test(start_paused = true)]
async fn a_patch_release_keeps_manual_edits_and_has_a_way_back() {
    let mut outage = cluster("upgrade");
    outage.finish(to(PATCH)).await;
    assert_runs(&outage, PATCH);
    assert_eq!(outage.run_in_vain(to(PATCH)).await.ends(Outcome::Done).operations, [""; 0]);
    outage.finish(to(OWN)).await;
    assert_runs(&outage, OWN);
}

#[tokio::test(start_paused = true)]
async fn a_larger_jump_takes_one_minor_version_with_its_etcd() {
    let mut outage = cluster("upgrade");
    outage.finish(to("1.39")).await.says("1.36 → 1.37 → 1.38 → 1.39").says("and not yet 1.39");
    assert_runs(&outage, MINOR);
    outage.desk.practice.with(|world| assert!(world.etcd.processes.iter().all(|one| one.version.1 == 7)));
    outage.assert_blocked(to(OWN), "--snapshot").await;
    outage.assert_blocked(to("1.35.4"), "1.36 --snapshot FILE").await;
}

#[tokio::test(start_paused = true)]
async fn a_stopped_upgrade_is_reported_and_another_machine_completes_it() {
    let mut outage = cluster("upgrade");
    let stop_after = Upgrade::PHASES.into_iter().find(|phase| phase.name == "first-master");
    outage.run(Task { goal: to(MINOR).into(), stop_after }).await;
    assert_eq!(versions(&outage).len(), 2);
    outage.machine = "b";
    let checked = Box::pin(outage.session().check()).await;
    assert!(checked.observed.findings.iter().any(|one| one.code.word() == "upgrade.unfinished"));
    outage.finish(Upgrade::default()).await;
    assert_runs(&outage, MINOR);
}

#[tokio::test(start_paused = true)]
async fn a_flag_that_the_new_version_lacks_ends_the_run_before_any_restart() {
    let mut scenario = Scenario { keys: 3, ..Scenario::find("upgrade").unwrap() };
    let last = scenario.hosts.values_mut().next_back().unwrap();
    last.flags.get_mut("kube-apiserver").unwrap().push("--enable-logs-handler=false".into());
    let mut outage = super::without_budgets(Outage::of(&scenario));
    outage.has_referee = false;
    let processes = outage.processes();
    let told = outage.run(Task::whole(to(MINOR))).await;
    assert_ne!(told.says("enable-logs-handler").outcome, Some(Outcome::Done));
    assert_eq!(outage.processes(), processes);
}

#[tokio::test(start_paused = true)]
async fn a_feature_gate_that_is_known_to_be_removed_blocks_the_download_until_it_is_unset() {
    const KEY: &str = "scheduler.feature-gates";
    let mut outage = cluster("upgrade");
    outage.finish(set(&format!("{KEY}=AppArmor=true"))).await;
    outage.assert_blocked(to(MINOR), KEY).await;
    outage.finish(unset(KEY)).await;
    outage.finish(to(MINOR)).await;
    assert_runs(&outage, MINOR);
}

#[tokio::test(start_paused = true)]
async fn the_title_has_the_version_that_this_run_reaches() {
    let mut outage = cluster("upgrade");
    let session = outage.session();
    let start = Box::pin(session.start(&Task::whole(to("1.39")), Box::pin(session.check()).await)).await;
    assert_eq!(start.prepared.unwrap().unwrap().title.unwrap(), format!("Upgrade Kubernetes to {MINOR}"));
}

#[tokio::test(start_paused = true)]
async fn a_pod_whose_manifest_has_just_changed_gets_time_to_start() {
    let mut outage = cluster("upgrade");
    outage.desk.practice.with(|world| {
        let path = std::path::Path::new("/etc/kubernetes/manifests/etcd.yaml");
        let files = &mut world.hosts.get_mut(&HostName::new("master02")).unwrap().files;
        let text = files.text(path).unwrap().replace("- etcd\n", "- etcd\n    - --no-such-flag\n");
        files.put(path, text.into(), 0o600, Owner::root()).unwrap();
    });
    tokio::time::sleep(std::time::Duration::from_secs(30)).await;
    outage.assert_blocked(to(PATCH), "Repeat the command in a minute").await;
}

#[tokio::test(start_paused = true)]
async fn no_upgrade_begins_while_a_master_is_down() {
    let mut outage = cluster("upgrade");
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.assert_blocked(to(PATCH), "master03").await;
    let (_, route) = Box::pin(outage.session().survey(&Upgrade::default())).await;
    assert!(route.is_err_and(|versions| versions.hosts.len() == 3));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_upgrade_can_be_killed_at_each_change() {
    let operations = cluster("upgrade").finish(to(MINOR)).await.operations;
    let cases = operations.iter().enumerate().flat_map(|one| [(one, false), (one, true)]);
    for ((number, operation), waits) in cases.step_by(quick_or_full(19, 1)) {
        println!("killed after operation {number} ({operation}), waits: {waits}");
        let mut outage = cluster("upgrade");
        outage.kill = Some(Kill::AfterNumber(number));
        outage.run_all(to(MINOR)).await;
        if waits {
            crate::practice::settings::let_timers_fire(&outage).await;
        }
        outage.machine = "b";
        outage.finish(to(MINOR)).await;
        assert_runs(&outage, MINOR);
    }
}

#[tokio::test(start_paused = true)]
async fn a_return_accepts_only_the_backup_from_before_the_upgrade() {
    let mut outage = cluster("upgrade");
    let backups = |outage: &Outage| {
        let mut all = crate::sources::tree::files_ending(outage.desk.home.path(), "tar");
        all.sort();
        all
    };
    outage.finish(to(MINOR)).await;
    outage.write_map("later");
    outage.finish(BackUp::default()).await;
    let back = |file: &std::path::Path| Upgrade(Request { snapshot: Some(file.into()), ..to(OWN).0 });
    let [before, after] = backups(&outage).try_into().unwrap();
    outage.assert_blocked(back(&after), "after the upgrade").await;
    outage.assert_blocked(back("/no/such.tar".as_ref()), "/no/such.tar").await;
    let junk = outage.desk.home.path().join("junk");
    std::fs::write(&junk, "x").unwrap();
    outage.assert_blocked(back(&junk), "not a backup").await;
    outage.run_all(back(&before)).await.ends(Outcome::Done);
    assert_runs(&outage, OWN);
    assert!(!outage.maps().contains(&"later".to_owned()));
}
