//! `banister encryption enable` and `rotate`.

use std::collections::BTreeSet;

use banister::{
    app::Home,
    engine::Outcome,
    inspect::encryption::Status,
    practice::{Fault, kube::objects::Store},
    procedures::{BackUp, Encrypt},
    steps::encryption::Wanted,
};

use super::{Outage, cluster, let_timers_fire, small, stored, timers, without_referee};
use crate::{
    practice::restore::outage::{Kill, MASTERS, Meddler, from, overwriting},
    support::sample::{quick_or_full, sample},
};

const ENABLE: Encrypt = Encrypt(Wanted::Enable);
const ROTATE: Encrypt = Encrypt(Wanted::Rotate);

/// The providers under which etcd stores the Secrets. Plain text is an empty name.
fn keys_in_etcd(outage: &Outage) -> BTreeSet<String> {
    outage.objects(|store| {
        store.objects.iter().filter(|(path, _)| path.contains("/secrets/")).map(|(_, one)| one.sealed.clone()).collect()
    })
}

/// Each apiserver must read all stored Secrets, and those that any other one would write.
#[track_caller]
fn assert_readable(outage: &Outage, when: &str) {
    let mut keys = keys_in_etcd(outage);
    outage.desk.practice.with(|world| {
        let all: Vec<_> = world.kube.processes.iter().filter_map(|one| Some(&one.api.as_ref()?.providers)).collect();
        assert_eq!(all.len(), outage.file.masters.keep.len(), "{when}");
        keys.extend(all.iter().map(|one| one.first().to_owned()));
        assert!(all.iter().all(|one| keys.iter().all(|key| one.reads(key))), "{when}: {all:?} lack one of {keys:?}");
    });
}

/// All Secrets must have one new key, and no apiserver may have kept one of the `old` ones.
#[track_caller]
fn assert_replaced(outage: &Outage, old: &BTreeSet<String>, when: &str) {
    assert_readable(outage, when);
    let new = keys_in_etcd(outage);
    assert!(new.len() == 1 && new.is_disjoint(old), "{when}: {new:?}");
    outage.desk.practice.with(|world| {
        let mut all = world.kube.processes.iter().filter_map(|one| one.api.as_ref());
        assert!(all.all(|api| old.iter().all(|key| !api.providers.reads(key))), "{when}");
    });
    assert_eq!(timers(outage), 0, "{when}");
}

async fn status(outage: &mut Outage) -> String {
    let session = outage.session();
    let status = Box::pin(Status::read(&Box::pin(session.look()).await, &session.reader())).await.unwrap();
    assert!(!status.has_unreadable());
    status.lines("prod").join("\n")
}

#[tokio::test(start_paused = true)]
async fn secrets_are_encrypted_and_stay_readable_after_a_reboot() {
    let mut outage = cluster("plain-secrets");
    let old = keys_in_etcd(&outage);
    outage.assert_blocked(ROTATE, "not encrypted at rest").await;
    assert!(!status(&mut outage).await.contains("secretbox"));
    outage.finish(ENABLE).await;
    assert!(stored(&outage, "kubeadm-config").contains("encryption-provider-config"));
    assert!(status(&mut outage).await.contains("secretbox"));
    outage.strike(&MASTERS, |host| Fault::HostDown { host });
    outage.fix(&MASTERS, |host| Fault::HostDown { host });
    assert_replaced(&outage, &old, "after a reboot");
    assert_eq!(outage.run_in_vain(ENABLE).await.operations, [""; 0]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_key_is_replaced_on_each_layout() {
    for layout in sample(["etcd-3.4", "kubespray", "kubeasz", "external-etcd"]) {
        let mut outage = cluster(layout);
        outage.run_all(ENABLE).await.ends(Outcome::Done);
        let old = keys_in_etcd(&outage);
        assert!(!old.contains(""), "{old:?}");
        outage.run_all(ROTATE).await.ends(Outcome::Done);
        assert_replaced(&outage, &old, layout);
        assert!(layout != "kubespray" || keys_in_etcd(&outage).iter().all(|key| key.starts_with("secretbox/key:")));
    }
}

/// After each kill, the next run starts either at once, or after the timer has fired.
async fn kill_at_each_change(scenario: &str, goal: Encrypt) {
    let operations = cluster(scenario).finish(goal.clone()).await.operations;
    let cases = operations.iter().enumerate().flat_map(|one| [(one, false), (one, true)]);
    for ((number, operation), waits) in cases.step_by(quick_or_full(13, 1)) {
        let when = format!("killed after operation {number} ({operation}), waits: {waits}");
        let mut outage = cluster(scenario);
        let old = keys_in_etcd(&outage);
        outage.kill = Some(Kill::AfterNumber(number));
        outage.run_all(goal.clone()).await;
        assert_readable(&outage, &when);
        if waits {
            let_timers_fire(&outage).await;
            assert_readable(&outage, &when);
        }
        outage.machine = "b";
        let told = outage.run_all(goal.clone()).await;
        assert_eq!(told.outcome, Some(Outcome::Done), "{when}: {}", told.text);
        assert_replaced(&outage, &old, &when);
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn enabling_can_be_killed_at_each_change() {
    Box::pin(kill_at_each_change("plain-secrets", ENABLE)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_rotation_can_be_killed_at_each_change() {
    Box::pin(kill_at_each_change("old-key", ROTATE)).await;
}

#[tokio::test(start_paused = true)]
async fn the_old_key_stays_while_a_secret_needs_it() {
    let mut outage = cluster("old-key");
    let old = keys_in_etcd(&outage);
    let denial = Fault::ApiDenies {
        change: "PATCH /api/v1/namespaces/apps/secrets/ci".into(),
        says: "admission webhook \"policy\" denied the request".into(),
    };
    outage.desk.practice.strike(&denial);
    outage.run_all(ROTATE).await.ends(Outcome::Failed).says("the old key stays").says("admission webhook");
    assert_eq!(keys_in_etcd(&outage).len(), 2);
    assert_readable(&outage, "after the failure");
    outage.desk.practice.with(|world| denial.fix(world, &outage.file));
    outage.finish(ROTATE).await;
    assert_replaced(&outage, &old, "after the second run");
}

#[tokio::test(start_paused = true)]
async fn no_provider_is_dropped_if_a_secret_has_lost_the_new_key_since_it_was_encrypted() {
    let mut outage = cluster("old-key");
    let old = keys_in_etcd(&outage);
    let change = |store: &mut Store| {
        let path = "/api/v1/namespaces/apps/secrets/ci";
        store.put(path, store.objects[path].value.clone(), 0, "");
    };
    outage.meddler = Some(Meddler { after: "etcd defrag", change });
    outage.run_all(ROTATE).await.says("encryption.drop-keys: blocked: etcd still has objects without the new key");
    assert_readable(&outage, "after the refusal");
    outage.finish(ROTATE).await;
    assert_replaced(&outage, &old, "after the second run");
}

/// The cluster with an old key, in whose encryption config these masters have `new` in place of `old`.
fn with_config(masters: &[&str], old: &str, new: &str) -> Outage {
    let mut scenario = small("old-key");
    for (_, host) in scenario.hosts.iter_mut().filter(|(name, _)| masters.contains(&name.as_str())) {
        let text = host.files[0].text.as_mut().unwrap();
        *text = text.replace(old, new);
    }
    without_referee(&scenario)
}

#[tokio::test(start_paused = true)]
async fn a_key_is_not_replaced_where_an_object_could_lose_it() {
    let mut outage = with_config(&["master03"], "[secrets]", "[secrets, configmaps]");
    outage.assert_blocked(ROTATE, "does not match that of").await;
    let mut outage = with_config(&MASTERS, "[secrets]", "[secrets, '*.apps']");
    outage.assert_blocked(ROTATE, "also encrypts *.apps").await;
}

#[tokio::test(start_paused = true)]
async fn the_key_of_a_kms_plugin_is_left_alone() {
    let kms = "- identity: {}\n  - kms: { apiVersion: v2, name: vault, endpoint: 'unix:///run/kms.sock' }";
    with_config(&MASTERS, "- identity: {}", kms).assert_blocked(ROTATE, "Rotate the key in the KMS").await;
}

#[tokio::test(start_paused = true)]
async fn an_unused_encryption_config_is_not_overwritten() {
    let mut scenario = small("old-key");
    for host in scenario.hosts.values_mut() {
        host.flags.clear();
        host.files[0].path = "/etc/kubernetes/encryption/config.yaml".into();
        host.files.insert(0, serde_yaml::from_str("path: /etc/kubernetes/encryption").unwrap());
    }
    without_referee(&scenario).assert_blocked(ENABLE, "the only copy of a key").await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_backup_from_before_a_rotation_can_be_restored() {
    let mut outage = cluster("old-key");
    let old = keys_in_etcd(&outage);
    outage.finish(BackUp::default()).await;
    let home = outage.desk.home.path().join(outage.machine);
    let dir = Home { state: home.join("state"), data: home.join("data") }.backups(&outage.file);
    let mut files = std::fs::read_dir(dir).unwrap().map(|file| file.unwrap().path());
    let backup = files.find(|path| path.extension().is_some_and(|extension| extension == "tar")).unwrap();
    outage.finish(ROTATE).await;
    outage.finish(overwriting(from(backup))).await;
    assert_eq!(keys_in_etcd(&outage), old);
    assert_readable(&outage, "after the restore");
}
