//! Settings that are refused before the first change.

use banister::{
    practice::{Fault, Scenario},
    procedures::{Encrypt, Rotate},
};

use super::{Outage, cluster, set, unset};

#[tokio::test(start_paused = true)]
async fn a_misspelled_name_is_refused_with_a_suggestion() {
    let mut outage = cluster("kubeadm");
    for (typed, meant) in [
        ("apiserver.event-tll=2h", "apiserver.event-ttl"),
        ("etcd.quota-backend-byte=4000000000", "etcd.quota-backend-bytes"),
        ("kubelet.maxPod=200", "kubelet.maxPods"),
        // The valid setting before it must not be applied either.
        ("apiserver.event-ttl=2h scheduler.profilling=false", "scheduler.profiling"),
    ] {
        outage.assert_blocked(set(typed), &format!("Did you mean {meant}?")).await;
    }
    outage.assert_blocked(unset("apiserver.allow-priviledged"), "Did you mean apiserver.allow-privileged?").await;
    outage.assert_blocked(unset("apiserver.event-ttl apiserver.zzz"), "apiserver.zzz is not a setting").await;
}

#[tokio::test(start_paused = true)]
async fn a_wrong_value_is_refused_with_the_error_of_the_component() {
    let mut outage = cluster("kubeadm");
    for (typed, words) in [
        ("apiserver.event-ttl=2x", "unknown unit \"x\""),
        ("apiserver.max-requests-inflight=many", "--max-requests-inflight int"),
        ("etcd.quota-backend-bytes=8G", "invalid value \"8G\""),
        ("etcd.heartbeat-interval=900", "should be at least as 5 times"),
        ("kubelet.maxPods=many", "cannot unmarshal string"),
    ] {
        outage.assert_blocked(set(typed), words).await;
    }
}

#[tokio::test(start_paused = true)]
async fn an_invalid_or_missing_file_is_refused() {
    let mut outage = cluster("kubeadm");
    let policy = outage.desk.home.path().join("policy.yaml");
    for (text, words) in
        [("rules: [", "failed decoding"), ("kind: Policy\nrules: [{ level: All }]", "Unsupported value")]
    {
        std::fs::write(&policy, text).unwrap();
        outage.assert_blocked(set(&format!("apiserver.audit-policy-file=@{}", policy.display())), words).await;
    }
    std::fs::write(&policy, b"\xff\xfek\0").unwrap();
    outage.assert_blocked(set(&format!("apiserver.audit-policy-file=@{}", policy.display())), "not UTF-8").await;
    outage.assert_blocked(set("apiserver.audit-policy-file=policy.yaml"), "=@policy.yaml").await;
    outage.assert_blocked(set("apiserver.audit-policy-file=/etc/audit/none.yaml"), "does not exist").await;
}

#[tokio::test(start_paused = true)]
async fn a_dangerous_setting_is_refused_with_its_reason() {
    let mut outage = cluster("kubeadm");
    for (typed, words) in [
        ("apiserver.service-cluster-ip-range=10.0.0.0/8", "keep their addresses"),
        ("apiserver.authorization-mode=RBAC", "relies on Node"),
        ("apiserver.encryption-provider-config=/etc/keys.yaml", "banister encryption enable"),
        ("etcd.data-dir=/srv/etcd", "identifies a master or its data"),
        ("etcd.quota-backend-bytes=1000", "leaves no room"),
        ("kubelet.maxPods=1", "would no longer fit"),
        ("kubelet.evictionHard.nodefs.available=900Ti", "below the eviction threshold"),
    ] {
        outage.assert_blocked(set(typed), words).await;
    }
    outage.strike(&["master03"], |host| Fault::HostDown { host });
    outage.assert_blocked(set("apiserver.event-ttl=2h"), "master03").await;
}

#[tokio::test(start_paused = true)]
async fn nothing_changes_while_a_master_is_dead() {
    let mut outage = Outage::of(&Scenario::find("dead-master").unwrap());
    outage.assert_blocked(set("apiserver.event-ttl=2h"), "still an etcd voter").await;
    outage.assert_blocked(Encrypt::default(), "still an etcd voter").await;
}

#[tokio::test(start_paused = true)]
async fn no_key_or_setting_changes_without_a_running_master_that_is_marked_for_removal() {
    let mut outage = cluster("kubeadm");
    crate::practice::keys::remove_master(&mut outage, "master03");
    outage.assert_blocked(set("apiserver.event-ttl=2h"), "marked for removal").await;
    outage.assert_blocked(Encrypt::default(), "marked for removal").await;
    outage.assert_blocked(Rotate::default(), "marked for removal").await;
}
