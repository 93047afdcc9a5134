use Fate::{Added, Removed, Stays};
use Installer::{KubeKey, Kubeasz, Kubespray};

use super::{
    Advice, Installer, Roster,
    roster::{Fate, Host},
};
use crate::cluster::SshSettings;

/// The masters m1, m2 and so on, with the members etcd1, etcd2 and so on.
fn roster(fates: &[Fate]) -> Roster {
    let host = |(fate, number): (&Fate, u8)| Host {
        name: format!("m{number}"),
        address: [10, 0, 0, number].into(),
        ssh: SshSettings { user: Some("ann".into()), ..SshSettings::default() },
        fate: *fate,
        is_master: true,
        runs_etcd: true,
        member: (*fate != Removed).then(|| format!("etcd{number}")),
    };
    Roster { hosts: fates.iter().zip(1..).map(host).collect(), is_undo: false }
}

fn replacement() -> Roster {
    roster(&[Removed, Stays, Stays, Added])
}

/// The lines after the reason, without that of the file.
fn advice(installer: Installer, roster: &Roster, inventory: Option<&str>) -> String {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().join("hosts");
    std::fs::write(&path, inventory.unwrap_or_default()).unwrap();
    let lines = Advice::new(Some(installer), roster, inventory.map(|_| &*path)).map(|advice| advice.lines());
    lines.into_iter().flatten().skip(1).filter(|line| !line.starts_with('/')).collect::<Vec<_>>().join("\n")
}

#[test]
fn without_the_file_each_group_gets_its_lines_and_gaps_pin_the_names() {
    let expected = "\
[kube_control_plane]
  delete m1
  append m4 ansible_host=10.0.0.4 ip=10.0.0.4
[etcd]
  delete m1
  for m2, set etcd_member_name=etcd2
  for m3, set etcd_member_name=etcd3
  append m4 etcd_member_name=etcd4
Keep a running existing host first";
    let found = advice(Kubespray, &replacement(), None);
    assert!(found.starts_with(expected), "{found}");
    assert!(!advice(Kubespray, &roster(&[Stays, Stays, Added]), None).contains("set "));
    let found = advice(KubeKey, &replacement(), None);
    let start =
        "[hosts]\n  delete m1\n  append - {name: m4, address: 10.0.0.4, internalAddress: 10.0.0.4}\n[control-plane]";
    assert!(found.starts_with(start) && found.contains("[etcd]\n  delete m1\n  append - m4\n"), "{found}");
}

#[test]
fn a_child_group_gets_one_line_and_the_edited_file_needs_no_more() {
    let file = |hosts: &str| format!("[kube_control_plane]\n{hosts}\n[etcd:children]\nkube_control_plane\n");
    let before = file("m1 ip=10.0.0.1 ansible_password=hunter2\nm2 etcd_member_name=etcd2\nm3 ansible_user=ann");
    let new = "m4 ansible_host=10.0.0.4 ip=10.0.0.4 ansible_user=ann etcd_member_name=etcd4";
    let expected = format!(
        "[kube_control_plane]\n  line 2: delete m1\n  line 4: for m3, set etcd_member_name=etcd3\n  after line 4: append {new}\nKeep"
    );
    let found = advice(Kubespray, &replacement(), Some(&before));
    assert!(found.starts_with(&expected), "{found}");
    let after = file(&format!("m2 etcd_member_name=etcd2\nm3 etcd_member_name=etcd3\n{new}"));
    assert_eq!(advice(Kubespray, &replacement(), Some(&after)), "");
}

#[test]
fn yaml_has_blocks_ranges_and_aliases() {
    let file = "\
all:
  hosts:
    m2:
      ip: 10.0.0.2
      ansible_password: !vault |
        3132
    m1:
      etcd_member_name: wrong
  children:
    kube-master:
      hosts: &masters
        m[1:2]:

    etcd:
      hosts: *masters
";
    let expected = "\
[all]
  lines 3-6: delete m2
  line 8: for m1, set etcd_member_name: etcd1
[kube-master]
  line 12: take m2 out of the range
  after line 12: append m3: {ansible_host: 10.0.0.3, ip: 10.0.0.3, etcd_member_name: etcd3}
Keep";
    let found = advice(Kubespray, &roster(&[Stays, Removed, Added]), Some(file));
    assert!(found.starts_with(expected), "{found}");
}

#[test]
fn the_deploy_kubeconfig_follows_the_first_master() {
    let file = "[etcd]\n10.0.0.1\n10.0.0.2\n[kube_master]\n10.0.0.1 k8s_nodename='m1'\n10.0.0.2 k8s_nodename='m2'\n";
    let expected = "\
[etcd]
  line 2: delete 10.0.0.1
  after line 3: append 10.0.0.3
[kube_master]
  line 5: delete 10.0.0.1
  after line 6: append 10.0.0.3 k8s_nodename=m3
The first master has changed";
    let found = advice(Kubeasz, &roster(&[Removed, Stays, Added]), Some(file));
    assert!(found.starts_with(expected), "{found}");
    assert!(!advice(Kubeasz, &roster(&[Stays, Removed]), Some(file)).contains("create_kctl_cfg"));
    assert!(advice(Kubeasz, &roster(&[Stays, Removed]), None).contains("If the first master"));
}

#[test]
fn a_host_of_etcd_that_takes_an_old_name_changes_only_that_group() {
    let mut roster = roster(&[Stays, Removed, Added]);
    roster.hosts[0].runs_etcd = false;
    for host in &mut roster.hosts[1..] {
        host.is_master = false;
        host.name = "e".into();
    }
    let found = advice(Kubespray, &roster, Some("[kube_control_plane]\nm1\n[etcd]\ne ansible_host=10.0.0.2\n"));
    let expected = "[etcd]\n  line 4: delete e\n  after line 4: append e ansible_host=10.0.0.3 ip=10.0.0.3 etcd_member_name=etcd3\n";
    assert!(found.starts_with(expected), "{found}");
}

#[test]
fn a_wrong_inventory_costs_only_the_line_numbers() {
    for file in ["[", "[kube_control_plane]\nm1 ip=10.9.9.1\n"] {
        let found = advice(Kubespray, &replacement(), Some(file));
        assert!(found.contains("\n  delete m1\n") && found.contains("Line numbers are unavailable"), "{found}");
    }
}

#[test]
fn the_name_of_a_member_cannot_add_a_variable_or_a_template() {
    let mut roster = roster(&[Stays, Added]);
    roster.hosts[1].member = Some("a b={{ c }}".into());
    assert!(advice(Kubespray, &roster, None).contains("etcd_member_name=\"a b=?? c ??\"\n"));
}
