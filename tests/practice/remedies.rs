//! The edits that findings describe, and that `banister repair` makes. `tests/lab/outages` has those that need a real kubelet.

use banister::{
    engine::event::Outcome,
    inspect::{Code, Finding, Severity},
    procedures::{Repair, Undo},
};

use super::restore::outage::{MASTERS, Outage};

const KUBELET: &str = "/var/lib/kubelet/config.yaml";

fn cluster() -> Outage {
    let mut outage = Outage::new("kubeadm");
    outage.has_referee = false;
    outage
}

fn read(outage: &Outage, host: &str, path: &str) -> Option<String> {
    outage.desk.host(host, |host| host.files.text(path))
}

fn write(outage: &Outage, host: &str, path: &str, text: &str) {
    outage.desk.practice.write_text(&format!("{host}:{path}"), text).unwrap();
}

async fn finding(outage: &mut Outage, code: Code) -> Finding {
    outage.desk.rest().await;
    let findings = Box::pin(outage.session().check()).await.observed.findings.clone();
    findings.iter().find(|one| one.code == code).unwrap_or_else(|| panic!("{findings:#?}")).clone()
}

#[tokio::test(start_paused = true)]
async fn a_copy_of_a_manifest_is_moved_aside_and_an_undo_brings_it_back() {
    let mut outage = cluster();
    let manifest = "/etc/kubernetes/manifests/kube-scheduler.yaml";
    let copy = format!("{manifest}.bak");
    let text = read(&outage, "master02", manifest).unwrap();
    write(&outage, "master02", &copy, &text.replace("--leader-elect=true", "--v=4"));
    let found = finding(&mut outage, Code::ManifestTwice).await;
    assert!(found.fix.contains("kube-scheduler.yaml stays, which differs in --leader-elect, --v"), "{found:#?}");
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!([manifest, &copy].map(|path| read(&outage, "master02", path)), [Some(text), None]);
    outage.run_all(Undo).await.ends(Outcome::Done);
    assert!(read(&outage, "master02", &copy).is_some_and(|text| text.contains("--v=4")));
}

#[tokio::test(start_paused = true)]
async fn a_copy_of_etcds_manifest_is_left_to_the_operator() {
    let mut outage = cluster();
    let manifest = "/etc/kubernetes/manifests/etcd.yaml";
    write(&outage, "master02", &format!("{manifest}.bak"), &read(&outage, "master02", manifest).unwrap());
    assert!(!finding(&mut outage, Code::ManifestTwice).await.is_repairable());
}

#[tokio::test(start_paused = true)]
async fn a_setting_that_names_a_missing_file_gets_the_value_of_the_peers() {
    let mut outage = cluster();
    let config = read(&outage, "master02", KUBELET).unwrap();
    for host in MASTERS {
        write(&outage, host, "/etc/pods.conf", "nameserver 10.0.0.2\n");
        write(&outage, host, KUBELET, &format!("{config}resolvConf: /etc/pods.conf\n"));
    }
    let broken = format!("{config}resolvConf: /run/gone.conf\n");
    write(&outage, "master02", KUBELET, &broken);
    let found = finding(&mut outage, Code::SettingWrong).await;
    assert_eq!(
        found.headline(),
        format!("master02: resolvConf in {KUBELET} names /run/gone.conf, which does not exist")
    );
    assert_eq!(found.severity, Severity::Block);
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master02", KUBELET), read(&outage, "master01", KUBELET));
    outage.run_all(Undo).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master02", KUBELET), Some(broken));
}

#[tokio::test(start_paused = true)]
async fn no_value_is_guessed_if_all_masters_have_the_same_fault() {
    let mut outage = cluster();
    for host in MASTERS {
        let config = read(&outage, host, KUBELET).unwrap();
        write(&outage, host, KUBELET, &format!("{config}resolvConf: /run/gone.conf\n"));
    }
    let found = finding(&mut outage, Code::SettingWrong).await;
    assert!(found.what.starts_with("master01, master02, master03: resolvConf") && !found.is_repairable(), "{found:#?}");
    outage.run_all(Repair::default()).await.ends(Outcome::Refused);
}

#[tokio::test(start_paused = true)]
async fn a_lost_configuration_of_kubelet_gets_the_address_of_its_own_host() {
    let mut outage = cluster();
    let config = read(&outage, "master02", KUBELET).unwrap();
    let own = |last: usize| format!("{config}address: 10.10.33.{last}\n");
    for (place, host) in MASTERS.into_iter().enumerate() {
        write(&outage, host, KUBELET, &own(37 + place));
    }
    outage.desk.host("master02", |host| host.files.remove(KUBELET.as_ref()).unwrap());
    outage.run_all(Repair::default()).await.ends(Outcome::Done);
    assert_eq!(read(&outage, "master02", KUBELET), Some(own(38)));
}
