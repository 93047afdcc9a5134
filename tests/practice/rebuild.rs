//! All masters are gone: an empty host gets the files of a backup.

use std::{io::Read, path::Path, sync::Arc};

use banister::{
    backups::{Backup, Blob, Draft, Kind, Manifest},
    engine::{Outcome, confirm::Choice},
    pki::{CertInfo, PrivateKey, Reissue, San, reissue},
    practice::Fault,
    procedures::{BackUp, Goal, Procedure, Rebuild, Restore, Undo},
    remote::SecretBytes,
};

use super::{
    backup::save,
    joining::add_flag,
    prerequisites::{add_user, chown, owner_on_new},
};
use crate::support::harness::{TestCluster, differences};

async fn lose_all_masters(scenario: &str) -> (TestCluster, Rebuild) {
    let cluster = TestCluster::new(scenario);
    let backup = save(&cluster, BackUp::default()).await.path;
    assert_eq!(instead(&cluster).await, None);
    for host in ["master01", "master02", "master03"] {
        cluster.practice.strike(&Fault::HostDown { host: host.into() });
    }
    cluster.rest().await;
    (cluster, Rebuild { backup, identity: None })
}

async fn instead(cluster: &TestCluster) -> Option<Goal> {
    Restore::default().instead(&cluster.look().await, &cluster.home.path().join("backups"))
}

/// Runs all steps but the last `left`.
async fn run(cluster: &TestCluster, goal: impl Into<Goal>, left: usize) {
    let goal = goal.into();
    let (checked, examination) = cluster.examine(&goal).await;
    assert_eq!(checked.observed.blocking(), []);
    let prepared = cluster.prepare_examined(goal, checked, &examination).await;
    let ran = cluster.run(&prepared, &prepared.steps[..prepared.steps.len() - left], Choice::Stop).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
}

/// Returns `says` if no blocker has it.
async fn unsaid(cluster: &TestCluster, rebuild: &Rebuild, says: &'static str) -> Option<&'static str> {
    let blockers = cluster.examine(&rebuild.clone().into()).await.0.observed.blocking();
    blockers.iter().all(|finding| !finding.what.contains(says)).then_some(says)
}

/// Writes a backup again, with a certificate that has expired.
fn expire(cluster: &TestCluster, path: &Path, name: &str) {
    let read =
        |name: &str| cluster.practice.read_text(&format!("master01:/etc/kubernetes/pki/{name}")).unwrap().into_bytes();
    let ca_key = &PrivateKey::from_pem(&read("ca.key")).unwrap();
    let now = jiff::Timestamp::now().as_second() - 3 * 86_400;
    let old = reissue(&Reissue {
        cert: &read(name),
        ca: &read("ca.crt"),
        ca_key,
        sans: &[],
        new_key: None,
        common_name: None,
        changes_ca: false,
        lifetime_days: Some(1),
        now,
    })
    .unwrap();
    let blob = Blob::of(old.pem.as_bytes());
    let mut backup = Backup::open(path, None).unwrap();
    backup.contents.insert(blob.sha256.clone(), SecretBytes::new(old.pem.into_bytes()));
    backup.masters[0].entries.iter_mut().find(|entry| entry.path.ends_with(name)).unwrap().kind = Kind::File(blob);
    let mut snapshot = Vec::new();
    backup.snapshot().unwrap().read_to_end(&mut snapshot).unwrap();
    std::fs::remove_file(path).unwrap();
    let manifest = Manifest { summary: backup.summary, snapshot: backup.database, masters: backup.masters };
    let mut draft = Draft::begin(path, &[], &manifest, &backup.contents).unwrap();
    draft.append(&snapshot).unwrap();
    draft.finish(path.parent().unwrap(), drop).unwrap();
}

#[tokio::test(start_paused = true)]
async fn a_stopped_rebuild_continues_to_a_parked_master_and_is_undone() {
    let (cluster, rebuild) = lose_all_masters("production").await;
    expire(&cluster, &rebuild.backup, "apiserver-kubelet-client.crt");
    let before = cluster.state();
    run(&cluster, rebuild.clone(), 1).await;
    assert_eq!(instead(&cluster).await, Some(rebuild.clone().into()));
    run(&cluster, rebuild, 0).await;
    assert_eq!(instead(&cluster).await, None);

    let read = |path: &str| cluster.practice.read_text(&format!("master04:/etc/{path}")).unwrap();
    let pods = [".etcd.yaml.banister-parked", ".kube-apiserver.yaml.banister-parked", "cluster-agent.yaml"];
    for text in
        pods.map(|name| read(&format!("kubernetes/manifests/{name}"))).into_iter().chain([read("haproxy/haproxy.cfg")])
    {
        assert!(text.contains("10.10.33.40") && !text.contains("10.10.33.37"), "{text}");
    }
    let cert = |name: &str| CertInfo::from_pem(read(&format!("kubernetes/pki/{name}.crt")).as_bytes()).unwrap();
    for name in ["apiserver", "etcd/server", "etcd/peer"] {
        assert!(cert(name).sans.contains(&San::Ip([10, 10, 33, 40].into())), "{name}");
    }
    let (renewed, now) = (cert("apiserver-kubelet-client"), jiff::Timestamp::now().as_second());
    assert!(renewed.valid_at(now));
    assert!(renewed.days_left(now) > 300, "with its old lifetime of one day, it would expire again tomorrow");

    run(&cluster, Undo, 0).await;
    let mut left = differences(&before, &cluster.state());
    left.retain(|line| line.starts_with("master04:") && !line.starts_with("master04:/run"));
    assert_eq!(left, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_rebuild_maps_owners_by_name_and_reports_what_the_host_does_not_know() {
    let cluster = TestCluster::new("production");
    let [named, numbered] = ["/etc/kubernetes/audit/policy.yaml", "/etc/kubernetes/enc/enc.yaml"];
    chown(&cluster, named, "auditor", "security");
    chown(&cluster, numbered, "1001", "root");
    add_user(&cluster, "master04", "ann", 1001);
    add_flag(&cluster, "kube-apiserver", "--oidc-issuer-url=https://login.corp");
    cluster.rest().await;
    let rebuild = Rebuild { backup: save(&cluster, BackUp::default()).await.path, identity: None };
    for host in ["master01", "master02", "master03"] {
        cluster.practice.strike(&Fault::HostDown { host: host.into() });
    }
    cluster.rest().await;
    let findings = cluster.examine(&rebuild.clone().into()).await.0.observed.findings.clone();
    for words in [numbered, "login.corp does not resolve"] {
        assert!(findings.iter().any(|finding| finding.what.contains(words)), "{findings:#?}");
    }
    run(&cluster, rebuild, 0).await;
    assert_eq!([named, numbered].map(|path| owner_on_new(&cluster, path)), ["auditor:security", "root:root"]);
}

#[tokio::test(start_paused = true)]
async fn a_wrong_backup_or_host_blocks_before_the_first_change() {
    let (cluster, rebuild) = lose_all_masters("production").await;
    let (other, foreign) = lose_all_masters("dead-endpoint").await;
    let mut missed = Vec::new();
    missed.extend(unsaid(&cluster, &foreign, "trusts a different CA").await);
    let (hand_built, unfit) = lose_all_masters("etcd-3.4").await;
    missed.extend(unsaid(&hand_built, &unfit, "no kubeadm master").await);
    missed.extend(unsaid(&cluster, &foreign, "not to master04").await);

    let ca = other.practice.read_text("master02:/etc/kubernetes/pki/ca.crt").unwrap();
    cluster.host("master04", |host| host.files.make_dirs("/etc/kubernetes/pki".as_ref(), 0o755).unwrap());
    cluster.practice.write_text("master04:/etc/kubernetes/pki/ca.crt", &ca).unwrap();
    missed.extend(unsaid(&cluster, &rebuild, "the CA of another cluster").await);
    cluster.host("master04", |host| host.files.free = 1 << 20);
    missed.extend(unsaid(&cluster, &rebuild, "but the restore needs").await);

    let mut bytes = std::fs::read(&rebuild.backup).unwrap();
    *bytes.iter_mut().nth_back(2000).unwrap() ^= 1;
    std::fs::write(&rebuild.backup, bytes).unwrap();
    missed.extend(unsaid(&cluster, &rebuild, "etcd.db does not match").await);
    assert_eq!(missed, [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn masters_that_run_block_even_if_the_cluster_file_lacks_them() {
    let mut cluster = TestCluster::new("production");
    let rebuild = Rebuild { backup: save(&cluster, BackUp::default()).await.path, identity: None };
    Arc::make_mut(&mut cluster.practice.cluster).masters.keep.retain(|node| node.name.as_str() == "master04");
    let missed =
        [unsaid(&cluster, &rebuild, "is not powered off").await, unsaid(&cluster, &rebuild, "still serves").await];
    assert_eq!(missed, [None, None]);
}
