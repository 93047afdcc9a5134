//! A new master is never more open than the existing ones.

use banister::{
    engine::{Outcome, Phase},
    inspect::{Code, Finding},
    practice::Scenario,
};

use super::joining::MASTERS;
use crate::support::harness::{SPEED, TestCluster};

const NEW: &str = "master04";

/// What Kubernetes, Calico, Docker and fail2ban put on a master.
const MAINTAINED: &str = r#"*filter
:INPUT ACCEPT [0:0]
:FORWARD DROP [0:0]
:f2b-sshd - [0:0]
:guard - [0:0]
-A INPUT -m comment --comment "cali:Cz_u1IQiXIMmKD4c" -j cali-INPUT
-A INPUT -m conntrack --ctstate NEW -m comment --comment "kubernetes load balancer firewall" -j KUBE-PROXY-FIREWALL
-A INPUT -p tcp -m multiport --dports 22 -j f2b-sshd
-A INPUT -p tcp -m set --match-set f2b-sshd src -j REJECT
-A FORWARD -j DROP
-A f2b-sshd -s 192.0.2.7/32 -j REJECT --reject-with icmp-port-unreachable"#;

const ALLOW: &str = "-A guard -s 10.10.33.0/24 -j ACCEPT";
const DENY: &str = "-A guard -j DROP";

fn add_lines(desk: &TestCluster, hosts: &[&str], tool: &str, text: &str) {
    for name in hosts {
        desk.host(name, |host| {
            let text = text.replace("OWN", &host.address.to_string());
            host.filter_lines.extend(text.lines().map(|line| format!("{tool} {line}")));
        });
    }
}

async fn blockers(desk: &TestCluster) -> Vec<Finding> {
    let all = desk.blocking().await;
    assert!(all.iter().all(|finding| finding.code == Code::HostFirewallOpen), "{all:#?}");
    all
}

async fn assert_blocked(desk: &TestCluster, what: &str, fix: &str) {
    let all = blockers(desk).await;
    assert!(all.iter().any(|one| one.what.contains(what) && one.fix.contains(fix)), "{all:#?}");
}

fn with_ufw(hosts: &[&str]) -> TestCluster {
    let mut scenario = Scenario::find("kubeadm").unwrap();
    for host in hosts {
        scenario.hosts.entry((*host).into()).or_default().ufw = Some(true);
    }
    let desk = TestCluster::of(&scenario, SPEED);
    for master in MASTERS {
        desk.host(master, |host| host.ufw.as_mut().unwrap().1.extend([2379, 2380, 6443]));
    }
    desk
}

#[tokio::test(start_paused = true)]
async fn iptables_rules_must_be_copied_unless_a_program_maintains_them() {
    let desk = TestCluster::new("kubeadm");
    add_lines(&desk, &MASTERS, "iptables", MAINTAINED);
    assert_eq!(blockers(&desk).await, []);

    let jump = "-A INPUT -d OWN/32 -p tcp -m tcp --dport 2379 -m comment --comment \"kubernetes etcd\" -j guard";
    add_lines(&desk, &MASTERS, "iptables", &[jump, ALLOW, DENY].join("\n"));
    assert_blocked(
        &desk,
        "lacks iptables rules",
        "iptables -t filter -N guard; iptables -t filter -A INPUT -d 10.10.33.40 ",
    )
    .await;

    let copy = |rules: &[&str]| {
        desk.host(NEW, |host| host.filter_lines.clear());
        add_lines(
            &desk,
            &[NEW],
            "iptables",
            &[&["*filter", ":INPUT ACCEPT [0:0]", ":guard - [0:0]"], rules].concat().join("\n"),
        );
    };
    copy(&["-A INPUT -j ACCEPT", jump, ALLOW, DENY]);
    assert_blocked(&desk, "allow more", "-D INPUT -j ACCEPT").await;
    copy(&[jump, ALLOW, DENY]);
    assert_eq!(blockers(&desk).await, []);
}

#[tokio::test(start_paused = true)]
async fn an_nftables_policy_must_be_copied_and_unreadable_rules_block() {
    let desk = TestCluster::new("kubeadm");
    let table = "table inet filter {\n\tchain input {\n\t\ttype filter hook input priority filter; policy drop;\n\
                 \t\tip saddr 10.10.33.0/24 accept\n\t}\n}";
    add_lines(&desk, &MASTERS, "nft", table);
    assert_blocked(&desk, "policy drop", "ssh 10.10.33.37 nft list table inet filter").await;
    add_lines(&desk, &[NEW], "nft", table);
    assert_eq!(blockers(&desk).await, []);
    add_lines(&desk, &["master02"], "unreadable", "nft list tables");
    assert_blocked(&desk, "rules of master02 cannot be read", "nft list tables").await;
}

#[tokio::test(start_paused = true)]
async fn a_new_master_needs_ufw_with_the_same_denials_and_no_further_ports() {
    assert_blocked(&with_ufw(&MASTERS), "lacks ufw", "Install").await;

    let desk = with_ufw(&[&MASTERS[..], &[NEW]].concat());
    let deny = "deny from 10.20.0.0/16 to any port 2379";
    add_lines(&desk, &MASTERS, "ufw", deny);
    assert_blocked(&desk, deny, &format!("ufw {deny}; ufw allow 22/tcp")).await;
    add_lines(&desk, &[NEW], "ufw", &format!("allow 2379/tcp\n{deny}"));
    assert_blocked(&desk, deny, "ufw delete allow 2379/tcp").await;

    desk.host(NEW, |host| host.filter_lines = vec![format!("ufw {deny}"), "ufw allow 2381/tcp".into()]);
    assert_blocked(
        &desk,
        "allow more than those of the existing hosts: \"allow 2381/tcp\"",
        "ufw delete allow 2381/tcp",
    )
    .await;
    desk.host(NEW, |host| host.filter_lines.truncate(1));
    let ran = desk.add_through(Phase::ETCD).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    assert_eq!(desk.host(NEW, |host| host.ufw.clone()), desk.host("master01", |host| host.ufw.clone()));
}
