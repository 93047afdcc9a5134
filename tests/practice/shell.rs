//! The practice shell: what it accepts, what it refuses, and what commands do to the cluster.

use std::time::Duration;

use banister::{
    practice::{
        Practice,
        checks::Check,
        consequences::Harm,
        shell::{NOT_FOUND, Shell, UNSUPPORTED},
    },
    training::drill::Drill,
};

use crate::support::harness::TestCluster;

fn logged_in(scenario: &str) -> (Practice, Shell) {
    let practice = TestCluster::new(scenario).practice.clone();
    let shell = Shell::new(&practice);
    (practice, shell)
}

#[test]
fn ssh_changes_the_host_until_exit() {
    let (_, mut shell) = logged_in("kubeadm");
    shell.run("ssh master02");
    shell.run("cd /etc; echo here >marker");
    assert_eq!(shell.prompt(), "root@master02:/etc# ");
    shell.run("exit");
    assert_eq!(shell.run("cat /etc/marker").status, 1);
    assert_eq!(shell.run("ssh master02 cat /etc/marker | grep -c here").output.trim(), "1");
}

#[test]
fn nothing_reaches_the_real_machine() {
    let (_, mut shell) = logged_in("kubeadm");
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("real");
    std::fs::write(&file, "kept").unwrap();
    for line in ["cat FILE", "echo $(cat FILE)", "echo lost >FILE", "rm -rf FILE", "sh -c 'rm FILE'", "`rm FILE`"] {
        assert!(!shell.run(&line.replace("FILE", file.to_str().unwrap())).output.contains("kept"), "{line}");
    }
    assert_eq!(std::fs::read_to_string(file).unwrap(), "kept");
}

#[test]
fn unsupported_input_says_what_works() {
    let (_, mut shell) = logged_in("kubeadm");
    for (line, status, says) in [
        ("python3", NOT_FOUND, "`help`"),
        ("kubctl get nodes", NOT_FOUND, "Did you mean `kubectl`"),
        ("etcdctl lease list", UNSUPPORTED, "`help etcdctl`"),
        ("ls --sideways", UNSUPPORTED, "--sideways"),
    ] {
        let exchange = shell.run(line);
        assert!(exchange.status == status && exchange.output.contains(says), "{exchange:?}");
    }
    for line in
        ["echo 'open", "| grep", "echo $(", "grep -E '(' /etc/hosts", "head -n x /etc/hosts", "ls >", "sed s/界"]
    {
        let exchange = shell.run(line);
        assert!(exchange.status != 0 && !exchange.output.is_empty(), "{exchange:?}");
    }
}

#[test]
fn keys_stay_hidden_and_survive_an_edit() {
    let (practice, mut shell) = logged_in("kubeadm");
    let key = practice.read_text("master01:/etc/kubernetes/pki/ca.key").unwrap();
    let secret = &key.lines().nth(1).unwrap()[40..];
    shell.run("cd /etc/kubernetes/pki");
    for line in
        ["cat ca.key", "grep -v KEY ca.key", "echo $(cat ca.key)", "diff ca.key sa.key", "head -2 ca.key | tail -1"]
    {
        assert!(!shell.run(line).output.contains(secret), "{line}");
    }
    shell.run("vi ca.key");
    let document = shell.take_document().unwrap();
    assert!(!document.text.contains(secret));
    shell.save(&document);
    assert_eq!(practice.read_text("master01:/etc/kubernetes/pki/ca.key").unwrap(), key);
}

#[test]
fn commands_hosts_and_paths_are_completed() {
    let (_, mut shell) = logged_in("kubeadm");
    assert_eq!(shell.complete("journ").addition, "alctl ");
    assert_eq!(shell.complete("etcdctl mem").addition, "ber ");
    assert_eq!(shell.complete("ls /etc/kubernetes/man").addition, "ifests/");
    assert_eq!(shell.complete("ssh node0").choices, ["node01", "node02"]);
}

#[test]
fn stopping_two_members_loses_quorum_until_they_start() {
    let (practice, mut shell) = logged_in("etcd-3.4");
    assert_eq!(shell.run("ssh master02 systemctl stop etcd").harms, [Harm::MemberDown].into());
    assert_eq!(shell.run("ssh master03 systemctl stop etcd").harms, [Harm::QuorumLost].into());
    practice.pass(Duration::from_mins(1));
    assert_eq!(shell.run("kubectl get nodes").status, 1);
    shell.run("ssh master02 systemctl start etcd; ssh master03 systemctl start etcd");
    practice.pass(Duration::from_mins(2));
    assert!(practice.holds(&[Check::Works]));
}

#[test]
fn an_empty_cluster_does_not_count_as_working() {
    let (practice, mut shell) = logged_in("kubeadm");
    let harms =
        ["master01", "master02", "master03"].map(|host| shell.run(&format!("ssh {host} rm -rf /var/lib/etcd")).harms);
    assert!(harms[2].contains(&Harm::DataLost), "{harms:?}");
    practice.pass(Duration::from_mins(5));
    assert!(!practice.holds(&[Check::Works]));
}

#[test]
fn a_seed_always_chooses_the_same_drill() {
    let chosen = || (0..12).map(|seed| Drill::random(seed, None).unwrap().unwrap().name).collect::<Vec<_>>();
    assert_eq!(chosen(), chosen());
    assert!(std::collections::BTreeSet::from_iter(chosen()).len() > 6);
}

#[tokio::test(start_paused = true)]
async fn each_component_keeps_its_own_version_until_it_restarts() {
    let (practice, mut shell) = logged_in("kubeadm");
    let versions = |shell: &mut Shell| {
        let server = shell.run("kubectl -s https://10.10.33.37:6443 version | grep Server").output;
        let kubelet = shell.run("kubectl get nodes master01 | grep master01").output;
        [server, kubelet].map(|line| line.split_whitespace().last().unwrap().to_owned())
    };
    assert_eq!(versions(&mut shell), ["v1.36.3", "v1.36.3"]);
    shell.run("sed -i s/v1.36.3/v1.37.1/ /etc/kubernetes/manifests/kube-apiserver.yaml");
    practice.pass(Duration::from_mins(1));
    assert_eq!(versions(&mut shell), ["v1.37.1", "v1.36.3"]);
    assert!(shell.run("kubectl -s https://10.10.33.38:6443 version").output.contains("Server Version: v1.36.3"));
}

#[test]
fn curl_jq_ip_and_events_show_the_state_of_the_cluster() {
    let (practice, mut shell) = logged_in("kubeadm");
    let etcd = "curl --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://10.10.33.38:2379/health";
    for (line, status, output) in [
        ("curl -k https://localhost:6443/readyz", 0, "ok"),
        ("curl https://localhost:6443/readyz", 60, "SSL certificate problem"),
        ("curl -k https://master02:2379/health", 56, "certificate required"),
        (&format!("{etcd} | jq -r .health"), 0, "true"),
        (
            r#"kubectl get nodes -o json | jq -r '.items[] | select(.metadata.name == "master02") | .status.addresses[0].address'"#,
            0,
            "10.10.33.38\n",
        ),
        ("kubectl get nodes -o json | jq '.items | sort_by(.kind)'", UNSUPPORTED, "sort_by("),
        ("kubectl get nodes -o json | jq -c '.items | map({name: .metadata.name})'", 0, r#"[{"name":"master01"},"#),
        ("ip -4 addr show dev eth0 | grep -c inet", 0, "1\n"),
        ("ip addr show eth9", 1, "does not exist"),
        ("ip -br a", 0, "10.10.33.37/24"),
        ("ip route", 0, "src 10.10.33.37"),
        ("kubectl get events -n kube-system", 0, "No resources found"),
        ("ssh master02 mv /etc/kubernetes/pki/etcd/peer.key /root; ssh master02 reboot; sleep 200", 0, ""),
        (etcd, 7, "Failed to connect"),
        ("kubectl get events -n kube-system", 0, "BackOff"),
        ("history | grep -c curl", 0, "6\n"),
        ("curl http://127.0.0.1:2381/health", 0, r#""health":"true""#),
        ("ssh master02 curl http://127.0.0.1:2381/health", 7, "Failed to connect"),
        ("ssh master02 curl -s http://127.0.0.1:2381/health 2>&1 | wc -l", 0, "0\n"),
    ] {
        let exchange = shell.run(line);
        assert!(exchange.status == status && exchange.output.contains(output), "{exchange:?}");
        practice.pass(Duration::from_secs(1));
    }
}

#[test]
fn a_random_drill_runs_on_kubeadm_and_the_help_does_not_give_it_away() {
    for seed in 0..20 {
        assert_eq!(Drill::random(seed, None).unwrap().unwrap().layout, banister::training::variant::Layout::Kubeadm);
    }
    let (_, mut shell) = logged_in("kubeadm");
    assert_eq!(["help", "help -a"].map(|line| shell.run(line).output.contains("chronyc")), [false, true]);
}
