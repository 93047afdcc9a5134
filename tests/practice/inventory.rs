//! A cluster from an Ansible inventory, and the advice about that inventory after a change.

use std::{path::PathBuf, sync::Arc};

use banister::{
    cluster::{Cluster, HostName, file, inventory::Inventory},
    engine::{Event, Phase, confirm::Choice, report::report, undo::begun},
    inspect::{
        discover::{for_logins, identify},
        installer::{Advice, Installer},
    },
    ui::plain::{Plain, json::Record},
};

use super::{
    matrix::{in_still_time, shapes},
    remove,
    renew_limits::assert_done,
};
use crate::support::harness::{Ran, SPEED, TestCluster};

const THREE: &str = "[etcd:children]\nkube_control_plane\n[kube_control_plane]\nmaster01 etcd_member_name=master01\n\
    master02 etcd_member_name=master02\nmaster03 etcd_member_name=master03 ansible_password=hunter2\n";

fn give_inventory(desk: &mut TestCluster, text: &str) -> PathBuf {
    let path = desk.home.path().join("hosts.ini");
    std::fs::write(&path, text).unwrap();
    Arc::make_mut(&mut desk.practice.cluster).inventory = Some(path.clone());
    path
}

fn advice(ran: &Ran) -> &Advice {
    assert_done(ran);
    let [.., Event::Inventory(advice), Event::Finished(..)] = &ran.events[..] else { panic!("no advice") };
    advice
}

#[tokio::test(start_paused = true)]
async fn the_live_cluster_tells_the_addresses_also_of_a_dead_first_master() {
    let mut desk = TestCluster::of(&remove::scenario(true), SPEED);
    let text = "[kube-master]\nmaster01 ansible_host=192.0.2.1\nmaster02 ansible_host=second.example\n\
        master03 ansible_host=10.10.33.39 ansible_user=bob\nmaster04\n[all:vars]\nansible_user=ann\n";
    let path = give_inventory(&mut desk, text);
    let hosts = Inventory::load(&path).unwrap().hosts(None).unwrap().hosts;
    let found = identify(&for_logins("prod", &hosts).unwrap(), &hosts, &desk.reader()).await.unwrap();
    let saved = file::write(&Cluster { inventory: Some("hosts.ini".into()), ..found });
    for line in [
        r#"ssh: { user: "ann", sudo: true }"#,
        r#"name: master01, address: "10.10.33.37", ssh: { host: "192.0.2.1" }"#,
        r#"name: master02, address: "10.10.33.38", ssh: { host: "second.example" }"#,
        r#"name: master03, address: "10.10.33.39", ssh: { user: "bob" }"#,
        r#"name: master04, address: "10.10.33.40""#,
    ] {
        assert!(saved.contains(line), "{line}: {saved}");
    }
    assert_eq!(file::parse(&saved, &path.with_file_name("cluster.yaml"), None).unwrap().inventory, Some(path));
}

#[tokio::test(start_paused = true)]
async fn traces_tell_the_installer() {
    for (scenario, installer) in [
        ("kubeadm", None),
        ("kubespray", Some(Installer::Kubespray)),
        ("kubekey", Some(Installer::KubeKey)),
        ("etcd-3.4", None),
        ("kubeasz", Some(Installer::Kubeasz)),
    ] {
        let reader = TestCluster::unchanged(scenario).reader();
        assert_eq!(Installer::recognize(&reader, &[&HostName::new("master02")]).await, installer, "{scenario}");
    }
}

#[test]
fn a_replacement_ends_with_the_lines_to_change_in_all_outputs() {
    in_still_time(async {
        let mut desk = TestCluster::of(&remove::scenario(true), SPEED);
        let path = give_inventory(&mut desk, THREE);
        let ran = desk.add_through(Phase::WORKERS).await;
        let event = Event::Inventory(advice(&ran).clone().into());
        let plain = Plain::default().lines(&event).join("\n");
        let report = report(&desk.run_log(), String::new(), begun).markdown();
        for text in [plain, report] {
            for words in
                ["line 4: delete master01", "after line 6: append master04", "ip=10.10.33.40 etcd_member_name=master04"]
            {
                assert!(text.contains(words) && !text.contains("hunter2"), "{words}: {text}");
            }
        }
        let json: serde_json::Value = Record::of(&event).unwrap().line(jiff::Timestamp::now()).parse().unwrap();
        assert!(json["event"] == "inventory" && json["edits"][0]["lines"][0] == 4, "{json}");
        assert_eq!(std::fs::read_to_string(path).unwrap(), THREE);
    });
}

#[test]
#[ignore = "gate"]
fn an_undo_says_to_revert_the_inventory() {
    in_still_time(async {
        let mut desk = TestCluster::of(&shapes::scenario("3+1 3.4.23"), SPEED);
        give_inventory(&mut desk, THREE);
        let ran = desk.add_through(Phase::WORKERS).await;
        give_inventory(&mut desk, &format!("{THREE}{}\n", advice(&ran).edits[0].text));
        desk.rest().await;
        let lines = advice(&desk.undo_step().await).lines().join("\n");
        assert!(lines.starts_with("Revert") && lines.contains("line 7: delete master04"), "{lines}");
    });
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn each_installer_gets_its_lines_without_an_inventory() {
    for (scenario, words) in [
        ("kubespray", "for master03, set etcd_member_name=etcd3\n  append master04 etcd_member_name=etcd4"),
        ("kubeasz", "[kube_master]\n  delete 10.10.33.37\n  append 10.10.33.40 k8s_nodename=master04"),
        ("external-etcd", "append etcd04 ansible_host=10.10.33.24 ip=10.10.33.24 etcd_member_name=etcd4"),
    ] {
        let desk = TestCluster::new(scenario);
        let (prepared, steps) = desk.steps().await;
        let lines = advice(&desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await).lines().join("\n");
        assert!(lines.contains(words), "{scenario}: {lines}");
    }
}
