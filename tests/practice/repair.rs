//! `banister repair`, and the findings that lead to it. `tests/lab/outages` does the same on real hosts.

use std::{collections::BTreeSet, time::Duration};

use banister::{
    cluster::HostName,
    engine::event::Outcome,
    inspect::{Code, Finding, Severity},
    practice::Fault,
    procedures::{BackUp, Repair, Task, Undo},
    remote::{Do, Io, Program, op::Owner},
};

use super::restore::outage::{Kill, MASTERS, Outage, Told, from, overwriting};
use crate::support::sample::sample;

const PKI: &str = "/etc/kubernetes/pki";

fn cluster(layout: &str) -> Outage {
    let mut outage = Outage::new(layout);
    outage.has_referee = false;
    outage
}

async fn first_finding(outage: &mut Outage) -> Finding {
    Box::pin(outage.session().check()).await.observed.findings[0].clone()
}

async fn repair(outage: &mut Outage) -> Told {
    outage.run_all(Repair::default()).await
}

/// The operations of a run, apart from the creation and the deletion of its test pod.
fn beyond_canary(told: &Told) -> Vec<&str> {
    let own = ["deployments", "deployments/banister-canary", "replicasets", "pods"];
    let is_own = |operation: &str| operation.split_once("/kube-system/").is_some_and(|(_, end)| own.contains(&end));
    told.operations.iter().map(String::as_str).filter(|operation| !is_own(operation)).collect()
}

fn delete(outage: &Outage, host: &str, path: &str) {
    outage.desk.host(host, |host| host.files.remove(path.as_ref()).unwrap());
}

fn read(outage: &Outage, host: &str, path: &str) -> Option<String> {
    outage.desk.host(host, |host| host.files.text(path))
}

fn write(outage: &Outage, host: &str, path: &str, text: String) {
    outage.desk.host(host, |host| host.files.put(path.as_ref(), text.into(), 0o600, Owner::root()).unwrap());
}

/// The files that are written from now on are newer than every process.
fn let_processes_age(outage: &Outage) {
    for host in MASTERS {
        outage.desk.host(host, |host| {
            host.clock.advance(4);
            host.files.now = host.clock.now();
        });
    }
}

#[tokio::test(start_paused = true)]
async fn a_healthy_cluster_is_not_changed() {
    for layout in ["kubeadm", "etcd-3.4", "kubeasz"] {
        let mut outage = cluster(layout);
        let before = outage.desk.state();
        repair(&mut outage).await.ends(Outcome::Done);
        assert!(outage.desk.state() == before, "{layout}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_deleted_file_is_named_first_and_replaced_without_a_restart() {
    let mut outage = cluster("kubeadm");
    let processes = outage.processes();
    for name in ["pki/apiserver.key", "pki/apiserver.crt", "pki/sa.key", "pki/ca.crt", "admin.conf", "kubelet.conf"] {
        let path = format!("/etc/kubernetes/{name}");
        delete(&outage, "master02", &path);
        let observed = Box::pin(outage.session().check()).await.observed;
        let finding = &observed.findings[0];
        assert_eq!(finding.headline(), format!("master02: {path} is missing"));
        assert!(finding.fix.starts_with("Run `banister repair"), "{finding:?}");
        assert_eq!(observed.survives_reboot(finding.host.as_ref().unwrap()), Some(finding.severity < Severity::Block));
        repair(&mut outage).await.ends(Outcome::Done);
        assert!(read(&outage, "master02", &path).is_some());
    }
    assert_eq!(outage.processes(), processes);
}

/// No master is left that could tell the paths of the others.
#[tokio::test(start_paused = true)]
async fn manifests_that_were_moved_away_on_all_masters_are_named_first_and_put_back() {
    let all = ["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler"];
    for (layout, pods) in [("kubeadm", &all[1..2]), ("kubeadm", &all[..]), ("kubespray", &all[1..])] {
        let mut outage = cluster(layout);
        if layout == "kubespray" {
            outage.fix(&["master01"], |host| Fault::HostDown { host });
        }
        let maps = outage.maps();
        for (host, pod) in MASTERS.into_iter().flat_map(|host| pods.iter().map(move |pod| (host, pod))) {
            let path = format!("/etc/kubernetes/manifests/{pod}.yaml");
            write(&outage, host, &format!("/root/{pod}.yaml"), read(&outage, host, &path).unwrap());
            delete(&outage, host, &path);
        }
        outage.desk.practice.pass(Duration::from_mins(5));
        let blockers = Box::pin(outage.session().check()).await.observed.blocking();
        assert!(blockers[0].what.contains(&format!("manifests/{}.yaml is missing", pods[0])), "{blockers:#?}");
        assert!(blockers.iter().all(|blocker| !blocker.fix.contains("layout.")), "{blockers:#?}");
        repair(&mut outage).await.ends(Outcome::Done);
        assert_eq!(outage.maps(), maps);
    }
}

#[tokio::test(start_paused = true)]
async fn a_key_without_a_source_blocks_and_does_not_recommend_the_repair() {
    let mut outage = cluster("kubeadm");
    for host in ["master01", "master02", "master03"] {
        delete(&outage, host, &format!("{PKI}/sa.key"));
    }
    assert!(!first_finding(&mut outage).await.is_repairable());
    let told = repair(&mut outage).await;
    told.ends(Outcome::Refused).says("invalidates every service account token");
    assert_eq!(told.operations, [""; 0]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn all_keys_come_from_the_backup_even_if_the_repair_is_killed() {
    let mut outage = cluster("kubeadm");
    Box::pin(outage.run(Task::whole(BackUp::default()))).await.ends(Outcome::Done);
    outage.write_map("after-the-backup");
    let keys = |outage: &Outage| {
        ["ca.key", "sa.key", "etcd/ca.key"].map(|name| read(outage, "master03", &format!("{PKI}/{name}")))
    };
    let before = keys(&outage);
    for host in ["master01", "master02", "master03"] {
        delete(&outage, host, PKI);
    }
    assert!(first_finding(&mut outage).await.what.contains(PKI));
    outage.kill = Some(Kill::AfterNumber(8));
    assert_eq!(repair(&mut outage).await.outcome, None);
    repair(&mut outage).await.ends(Outcome::Done);
    assert!(keys(&outage) == before);
    assert!(outage.maps().iter().any(|name| name.ends_with("after-the-backup")));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_wrong_ca_key_is_a_warning_and_comes_from_another_master() {
    let mut outage = cluster("kubeadm");
    for name in ["front-proxy-ca.key", "etcd/ca.key"] {
        for wrong in [String::new(), rcgen::KeyPair::generate().unwrap().serialize_pem()] {
            let path = format!("{PKI}/{name}");
            write(&outage, "master02", &path, wrong);
            let observed = Box::pin(outage.session().check()).await.observed;
            let found: Vec<_> = observed.findings.iter().filter(|one| one.severity > Severity::Info).collect();
            let [finding] = found[..] else { panic!("{found:#?}") };
            assert_eq!((finding.code, finding.severity), (Code::CaKeyMismatch, Severity::Warn));
            assert!(finding.what.contains(&path) && finding.why.contains("cannot be renewed"), "{finding:?}");
            repair(&mut outage).await.ends(Outcome::Done);
            assert_eq!(read(&outage, "master02", &path), read(&outage, "master01", &path));
        }
    }
}

#[tokio::test(start_paused = true)]
async fn a_lost_directory_gets_all_files_of_the_backup_and_a_lost_ca_gets_no_others() {
    let mut outage = cluster("kubeadm");
    let files = |outage: &Outage| -> Vec<_> {
        outage.desk.host("master02", |host| host.files.below(PKI.as_ref()).map(|(path, _)| path.clone()).collect())
    };
    let unneeded = format!("{PKI}/etcd/healthcheck-client.key");
    write(&outage, "master02", &unneeded, rcgen::KeyPair::generate().unwrap().serialize_pem());
    let before = files(&outage);
    Box::pin(outage.run(Task::whole(BackUp::default()))).await.ends(Outcome::Done);
    delete(&outage, "master02", PKI);
    repair(&mut outage).await.ends(Outcome::Done);
    assert_eq!(files(&outage), before);

    delete(&outage, "master02", &unneeded);
    delete(&outage, "master02", &format!("{PKI}/etcd/ca.crt"));
    repair(&mut outage).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master02", &unneeded), None);
}

#[tokio::test(start_paused = true)]
async fn static_pods_restart_after_a_boot_without_the_api() {
    let outage = cluster("kubeadm");
    let host = HostName::new("master01");
    outage.strike(&MASTERS, |host| Fault::HostDown { host });
    outage.fix(&["master01"], |host| Fault::HostDown { host });
    for program in [Program::Etcd, Program::Scheduler] {
        let pid = || {
            outage.desk.practice.with(|world| {
                let mut all = world.kube.processes.iter();
                all.find(|one| one.host == host && one.program() == program.name() && one.exists()).unwrap().pid
            })
        };
        let old = pid();
        let manifest = format!("/etc/kubernetes/manifests/{}.yaml", program.name()).into();
        let restart = Do::RestartPod { manifest, program, seconds: 180 }.into();
        let output = outage.desk.remote().run(&host, &restart, Io::default()).await;
        assert_eq!(output.unwrap().stderr, "");
        outage.desk.rest().await;
        assert_ne!(pid(), old);
    }
}

#[tokio::test(start_paused = true)]
async fn the_master_with_its_own_token_key_gets_that_of_the_others_and_an_undo_returns_it() {
    let mut outage = cluster("kubeadm");
    let path = format!("{PKI}/sa.key");
    let own = rcgen::KeyPair::generate().unwrap().serialize_pem();
    write(&outage, "master01", &path, own.clone());
    assert_eq!(first_finding(&mut outage).await.code, Code::KeysDiffer);
    let told = repair(&mut outage).await;
    assert!(!told.ends(Outcome::Done).text.contains("PRIVATE KEY"));
    assert_eq!(read(&outage, "master01", &path), read(&outage, "master02", &path));
    Box::pin(outage.run(Task::whole(Undo))).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master01", &path), Some(own));
}

#[tokio::test(start_paused = true)]
async fn runs_that_start_in_the_same_second_restart_nothing_and_are_undone_separately() {
    let mut outage = cluster("kubeadm");
    outage.pause = Duration::from_millis(1);
    let_processes_age(&outage);
    let processes = outage.processes();
    let key = format!("{PKI}/sa.key");
    let own = rcgen::KeyPair::generate().unwrap().serialize_pem();
    for host in ["master02", "master03"] {
        write(&outage, host, &key, own.clone());
        repair(&mut outage).await.ends(Outcome::Done);
    }
    assert_eq!(outage.processes(), processes);
    Box::pin(outage.run(Task::whole(Undo))).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master03", &key), Some(own));
    assert_eq!(read(&outage, "master02", &key), read(&outage, "master01", &key));
}

#[tokio::test(start_paused = true)]
async fn the_restarts_of_an_interrupted_repair_follow_its_other_stages_and_precede_the_last_check() {
    let mut outage = cluster("kubeadm");
    let_processes_age(&outage);
    let processes = outage.processes();
    let (key, kubeconfig) = (format!("{PKI}/sa.key"), "/etc/kubernetes/scheduler.conf");
    write(&outage, "master02", &key, String::new());
    write(&outage, "master03", kubeconfig, String::new());
    outage.kill = Some(Kill::After("write /etc/kubernetes/pki/sa.key"));
    let killed = repair(&mut outage).await;
    assert_eq!(read(&outage, "master02", &key), read(&outage, "master01", &key), "{:?}", killed.operations);
    assert_eq!(read(&outage, "master03", kubeconfig).unwrap(), "", "{:?}", killed.operations);

    let mut round = Box::pin(outage.run(Task::whole(Repair::default()))).await;
    while let Some(next) = round.ends(Outcome::Done).then.clone() {
        round = Box::pin(outage.run(Task::whole(next))).await;
    }
    round.says("completed stages of this repair: write").says("; restart ");
    assert_eq!(beyond_canary(&round), [""; 0], "the last round only checks");
    let started = outage.processes().into_iter().filter(|process| !processes.contains(process));
    let hosts: BTreeSet<_> = started.map(|(host, _)| host.to_string()).collect();
    assert_eq!(hosts, ["master02".to_owned()].into(), "banister knows that the scheduler on master03 needs no restart");
}

#[tokio::test(start_paused = true)]
async fn an_undo_does_not_bring_back_an_unusable_file() {
    let mut outage = cluster("kubeadm");
    let path = "/etc/kubernetes/admin.conf";
    write(&outage, "master01", path, String::new());
    repair(&mut outage).await.ends(Outcome::Done);
    let repaired = read(&outage, "master01", path);
    let told = Box::pin(outage.run(Task::whole(Undo))).await;
    assert_eq!(read(&outage, "master01", path), repaired, "{}", told.text);
}

#[tokio::test(start_paused = true)]
async fn a_master_of_another_cluster_gets_no_keys() {
    let mut outage = cluster("kubeadm");
    let other = cluster("kubeadm");
    let files: Vec<_> = other.desk.host("master03", |host| {
        let all =
            ["/etc/kubernetes", "/var/lib/kubelet/pki"].into_iter().flat_map(|dir| host.files.below(dir.as_ref()));
        all.map(|(path, entry)| (path.clone(), entry.clone())).collect()
    });
    outage.desk.host("master03", |host| files.into_iter().for_each(|(path, entry)| host.files.lay(&path, entry)));
    repair(&mut outage).await.ends(Outcome::Refused);
    let key = format!("{PKI}/ca.key");
    assert_eq!(read(&outage, "master03", &key), read(&other, "master03", &key));
}

#[tokio::test(start_paused = true)]
async fn a_member_without_data_rejoins_and_nothing_is_restored() {
    for layout in sample(["kubeadm", "etcd-3.4"]) {
        let mut outage = cluster(layout);
        let id = outage.desk.members().await.cluster_id;
        outage.strike(&["master02"], |host| Fault::DataLost { host });
        outage.desk.rest().await;
        let finding = first_finding(&mut outage).await;
        assert!(finding.fix.contains("rejoin"), "{finding:?}");
        repair(&mut outage).await.ends(Outcome::Done);
        let members = outage.desk.members().await;
        assert_eq!((members.cluster_id, members.voters().healthy), (id, 3));
    }
}

#[tokio::test(start_paused = true)]
async fn etcd_is_restored_only_if_most_members_have_lost_their_data() {
    let mut outage = cluster("etcd-3.4");
    outage.write_map("saved");
    outage.save_on("master01", outage.snapshot());
    outage.lose_all_data();
    repair(&mut outage).await.ends(Outcome::Done);
    assert_eq!(outage.voters(), 3);
    assert!(outage.maps().iter().any(|name| name.ends_with("saved")));
}

#[tokio::test(start_paused = true)]
async fn an_external_etcd_is_restored_while_the_masters_are_stopped() {
    let mut outage = Outage::of(&crate::support::harness::unchanged("external-etcd"));
    outage.has_referee = false;
    let snapshot = outage.save_here(&outage.snapshot());
    let before = outage.maps();
    outage.write_map("later");
    Box::pin(outage.run(Task::whole(overwriting(from(snapshot))))).await.ends(Outcome::Done);
    assert_eq!((outage.maps(), outage.voters()), (before, 3));
    assert_eq!(beyond_canary(repair(&mut outage).await.ends(Outcome::Done)), [""; 0]);
}

#[tokio::test(start_paused = true)]
async fn a_certificate_whose_ca_has_no_key_comes_from_a_master_with_the_same_key() {
    let mut outage = cluster("etcd-3.4");
    let path = format!("{PKI}/front-proxy-client.pem");
    write(&outage, "master02", &path, String::new());
    repair(&mut outage).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master02", &path), read(&outage, "master01", &path));
}

#[tokio::test(start_paused = true)]
async fn a_repair_does_not_succeed_while_the_scheduler_has_no_leader() {
    let mut outage = cluster("kubeadm");
    delete(&outage, "master01", &format!("{PKI}/sa.pub"));
    outage.desk.practice.with(|world| world.kube.without_leader.insert("kube-scheduler".into()));
    let told = repair(&mut outage).await;
    assert!(told.ends(Outcome::Failed).text.contains("kube-scheduler has not renewed its Lease"), "{}", told.text);
}
