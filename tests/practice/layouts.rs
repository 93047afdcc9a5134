//! Masters whose paths differ from the defaults, and from each other.

use std::{path::Path, sync::Arc};

use banister::{
    cluster::{EtcdPair, EtcdRuns, HostName, Installed, file},
    engine::{Phase, event::Outcome},
    inspect::{Code, FlagSource, Severity},
    practice::units::{daemon_reload, systemctl},
    procedures::{Extend, Goal, Repair},
    remote::{op::UnitVerb, script::processes::Program},
};

use super::{
    matrix::{in_still_time, shapes},
    remove::{self, apply},
};
use crate::support::harness::{SPEED, TestCluster};

const PKI: &str = "/srv/etcd-pki";
const DATA: &str = "/srv/etcd-data";
const CONFIG: &str = "/etc/etcd.env";
const MANIFEST: &str = "/etc/kubernetes/manifests/10-api.json";

pub fn edit(desk: &TestCluster, host: &str, path: &str, old: &str, new: &str) {
    let place = format!("{host}:{path}");
    let text = desk.practice.read_text(&place).unwrap();
    assert!(text.contains(old), "{place} lacks {old}");
    desk.practice.write_text(&place, &text.replace(old, new)).unwrap();
}

pub fn etcd(desk: &TestCluster, host: &str, verb: UnitVerb) {
    assert_eq!(desk.practice.with(|world| systemctl(world, &HostName::new(host), verb, "etcd")).0, 0);
}

fn exists(desk: &TestCluster, host: &str, path: impl AsRef<Path>) -> bool {
    desk.host(host, |host| host.files.entry(path.as_ref()).is_some())
}

/// Whether a backup directory of a host has this path.
fn is_kept(desk: &TestCluster, host: &str, path: &str) -> bool {
    desk.host(host, |host| host.files.below(Path::new("/root/backup")).any(|(kept, _)| kept.ends_with(path)))
}

/// Gives etcd's certificates, data and flags and the apiserver's manifest other paths on one master.
pub async fn relocate(desk: &TestCluster, host: &str) {
    etcd(desk, host, UnitVerb::Stop);
    let moves = [
        ("/etc/etcd/ssl", PKI),
        ("/var/lib/etcd", DATA),
        ("/etc/etcd/etcd.conf", CONFIG),
        ("/etc/kubernetes/manifests/kube-apiserver.json", MANIFEST),
    ];
    desk.host(host, |host| {
        host.files.make_dirs(Path::new("/srv"), 0o755).unwrap();
        for (old, new) in moves {
            host.files.rename(Path::new(old), Path::new(new)).unwrap();
        }
    });
    let unit = "/etc/systemd/system/etcd.service";
    edit(desk, host, unit, "/etc/etcd/etcd.conf", CONFIG);
    edit(desk, host, unit, "/var/lib/etcd", DATA);
    edit(desk, host, CONFIG, "/etc/etcd/ssl", PKI);
    edit(desk, host, CONFIG, "/var/lib/etcd", DATA);
    edit(desk, host, MANIFEST, "/etc/etcd/ssl", PKI);
    desk.host(host, daemon_reload);
    etcd(desk, host, UnitVerb::Start);
    desk.rest().await;
}

#[test]
#[ignore = "gate"]
fn each_master_is_changed_at_its_own_paths() {
    in_still_time(async {
        // master04 replaces master01, and master02 is its source.
        let desk = TestCluster::of(&remove::scenario(false), SPEED);
        let ca_key = desk.host("master01", |host| host.files.entry(Path::new("/etc/etcd/ssl/ca.key")).unwrap().clone());
        desk.host("master02", |host| host.files.lay(Path::new("/etc/etcd/ssl/ca.key"), ca_key));
        relocate(&desk, "master01").await;
        relocate(&desk, "master02").await;
        apply(&desk).await;

        let after = desk.look().await;
        for (host, is_moved) in [("master02", true), ("master03", false), ("master04", true)] {
            let layout = after.cluster.layout(&HostName::new(host));
            assert_eq!(layout.etcd.data == Path::new(DATA), is_moved, "{host}");
            assert!(exists(&desk, host, layout.etcd.data.join("member")), "{host}");
            assert!(exists(&desk, host, layout.etcd.cert(EtcdPair::Peer)), "{host}");
            for path in [PKI, CONFIG, MANIFEST] {
                assert_eq!(exists(&desk, host, path), is_moved, "{host}:{path}");
            }
            assert_eq!(exists(&desk, host, "/etc/etcd/ssl"), !is_moved, "{host}");
            let config = desk.practice.read_text(&format!("{host}:{}", layout.etcd.config.display())).unwrap();
            assert!(config.contains("master04=") && !config.contains("master01="), "{host}: {config}");
        }
        assert!(!exists(&desk, "master01", format!("{DATA}/member")) && !is_kept(&desk, "master01", "etcd/member"));
        assert!(after.observed.blocking().is_empty(), "{:#?}", after.observed.blocking());
    });
}

#[test]
fn a_backup_has_the_files_that_the_flags_name() {
    in_still_time(async {
        let desk = TestCluster::of(&shapes::scenario("3+1 3.4.23"), SPEED);
        relocate(&desk, "master03").await;
        let ran = desk.add_through(Phase::BACKUP).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        for path in ["files/etc/etcd.env", "files/srv/etcd-pki/peer.key", "files/etc/systemd/system/etcd.service"] {
            assert!(is_kept(&desk, "master03", path), "{path}");
        }
        assert!(is_kept(&desk, "master02", "files/etc/etcd/etcd.conf"));
    });
}

#[test]
fn a_stopped_unit_still_tells_its_flags_and_paths() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        relocate(&desk, "master03").await;
        etcd(&desk, "master03", UnitVerb::Stop);
        let checked = desk.look().await;
        let host = HostName::new("master03");
        let etcd = checked.observed.host(&host).unwrap().components.get(Program::Etcd).unwrap();
        assert_eq!((&etcd.process, &etcd.source), (&None, &Some(FlagSource::EnvFile(CONFIG.into()))));
        assert_eq!(checked.cluster.layout(&host).etcd.pki, Path::new(PKI));
    });
}

#[test]
fn a_key_counts_where_its_path_exists_and_is_never_lost() {
    in_still_time(async {
        let mut desk = TestCluster::new("kubeadm");
        desk.host("master02", |host| host.files.make_dirs(Path::new(DATA), 0o700).unwrap());
        let layout = format!("layout: {{ etcd: {{ data: {DATA} }}, kubernetes: {{ nginx_conf: /etc/lb.conf }} }}\n");
        let given = file::parse(&(file::write(desk.cluster()) + &layout), "file".as_ref(), None).unwrap();
        Arc::make_mut(&mut desk.practice.cluster).layouts = given.layouts;
        let cluster = desk.look().await.cluster;
        let data = |host: &str| cluster.layout(&HostName::new(host)).etcd.data.display().to_string();
        assert_eq!([data("master01"), data("master02")], ["/var/lib/etcd", DATA]);
        assert_eq!(cluster.layout(&cluster.workers[0]).kube.nginx_conf, Path::new("/etc/lb.conf"));
    });
}

#[test]
fn how_etcd_runs_does_not_tell_how_kubernetes_is_installed() {
    in_still_time(async {
        for (scenario, runs, installed) in [
            ("etcd-3.4", EtcdRuns::Unit, Installed::Copies),
            ("kubeadm", EtcdRuns::StaticPod, Installed::Kubeadm),
            ("kubespray", EtcdRuns::Unit, Installed::Kubeadm),
            ("kubeasz", EtcdRuns::Unit, Installed::Copies),
        ] {
            let cluster = TestCluster::new(scenario).look().await.cluster;
            assert_eq!((cluster.etcd_runs(), cluster.installed()), (runs, installed), "{scenario}");
        }
    });
}

#[test]
fn the_check_compares_the_same_shared_files_as_the_steps() {
    in_still_time(async {
        let desk = TestCluster::new("etcd-3.4");
        let manifest = "/etc/kubernetes/manifests/kube-controller-manager.json";
        edit(
            &desk,
            "master03",
            manifest,
            "--root-ca-file=/etc/kubernetes/pki/ca.pem",
            "--root-ca-file=/etc/kubernetes/other-ca.crt",
        );
        // The pod mounts only /etc/kubernetes.
        desk.host("master03", |host| {
            host.files.copy("/etc/etcd/ssl/ca.crt".as_ref(), "/etc/kubernetes/other-ca.crt".as_ref(), None).unwrap();
        });
        let observed = desk.look().await.observed;
        let found: Vec<_> = observed.findings.iter().filter(|finding| finding.code == Code::KeysDiffer).collect();
        assert!(
            matches!(found[..], [only] if only.headline().starts_with("master03: the CA in /etc/kubernetes/other-ca.crt differs")),
            "{found:#?}"
        );
    });
}

#[test]
fn the_only_master_cannot_be_replaced_in_one_run() {
    in_still_time(async {
        let mut scenario = shapes::scenario("1+1 3.4.23");
        scenario.cluster["masters"][0]["remove"] = true.into();
        let desk = TestCluster::of(&scenario, SPEED);
        let observed = desk.look().await.observed;
        let blockers = observed.findings.iter().filter(|finding| finding.severity == Severity::Block);
        let codes: Vec<_> = blockers.map(|finding| finding.code).collect();
        assert_eq!(codes, [Code::ClusterOrder], "{:#?}", observed.findings);

        // The cluster can still be maintained.
        for goal in [Goal::from(Repair::default()), Extend::default().into()] {
            let blockers = Box::pin(desk.examine(&goal)).await.0.observed.blocking();
            assert!(blockers.iter().all(|finding| finding.code != Code::ClusterOrder), "{blockers:#?}");
        }
    });
}
