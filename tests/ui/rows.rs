//! Selecting hosts, members, nodes, findings and certificates.

use std::time::Duration;

use banister::{
    cluster::EtcdPair,
    inspect::{NodeSeen, NodesSeen, Ready},
    ui::Msg,
};

use crate::{
    support::{fixtures::host, harness::TestCluster, live},
    ui::small::{small, small_with},
};

#[test]
fn enter_leads_from_a_member_to_its_details_and_logs_and_esc_leads_back() {
    let mut seat = small("etcd");
    seat.types("j\r")
        .has_row(&["etcd member master02"])
        .has_row(&["peer URL", "10.10.33.38:2380"])
        .has_row(&["compact"]);
    seat.types("\r").has_row(&["[Logs]"]).has_row(&["master02 · etcd"]).omits("SyncLoop");
    seat.types("\x1b").has_row(&["etcd member master02"]).types("\x1b").has_row(&["▶", "master02"]);
    assert_eq!(seat.types("\r\t\t\t\t").has_row(&["all hosts · all components"]).did(), []);
}

#[test]
fn one_cursor_reaches_the_menu_the_hosts_and_the_findings() {
    let mut seat = small("cluster-blocked");
    seat.types("k").has_row(&["▶✓ node01"]).omits("▶ 1").types("j").has_row(&["▶ 1"]);
    seat.types("kkkkkk\r").has_row(&["Host master03"]).has_row(&["no route to host"]).has_row(&["Logs · master03"]);
    seat.types("\x1bg\r").has_row(&["banister cannot check"]);
    seat.types("\x1bdj\r").has_row(&["With old data"]).has_row(&["Logs · master04"]);
    seat.types("\x1b").has_row(&["▶✗ master04"]);
}

#[test]
fn the_details_of_a_host_do_not_reveal_the_findings_of_a_drill() {
    let mut seat = small("drill");
    seat.types("\t\tg\rG").has_row(&["Host master03"]).omits("Start the host");
}

#[test]
fn the_cursor_stays_on_its_node_among_thousands() {
    let model = live::nodes(false).remove(3);
    let mut nodes: Vec<_> = (0..3000).map(|n| NodeSeen { name: format!("node{n:04}"), ..model.clone() }).collect();
    let list = |nodes: &[NodeSeen]| {
        Msg::Nodes(Ok(NodesSeen { asked: host("master01"), nodes: nodes.to_vec() }), Duration::from_secs(44))
    };
    let mut seat = small("nodes");
    seat.types("\r").has_row(&["Kubelet stopped posting"]).has_row(&["Logs · master03 · kubelet"]).types("\x1b");
    seat.send(list(&nodes)).types("/node2500\r").has_row(&["▶✓ node2500"]).has_row(&["status", "version"]);
    nodes[2999].ready = Ready::No("down".into());
    seat.send(list(&nodes)).types("\r").has_row(&["Node node2500"]).types("\x1bg").has_row(&["▶✗ node2999", "down"]);
}

#[test]
fn a_san_goes_from_planned_to_on_disk_to_served_on_the_first_screen() {
    let mut seat = small("cluster");
    seat.types("\t\t\t").has_row(&["+ 10.10.33.40 (master04)  10.10.33.41 (master05)"]);
    seat.has_row(&["not on disk yet", "master01-03", "etcd server, etcd peer"]).omits("missing").omits("warning");
    live::all(&mut seat.model, false);
    seat.has_row(&["! on disk, not served", "master01 "]).has_row(&["not on disk yet", "master02-03"]);
    let etcd = live::masters(false).remove(0).seen.unwrap().etcd.unwrap();
    let mut port = live::ports(false).remove(0);
    port.served.as_mut().unwrap().cert = etcd.certs[&EtcdPair::Server].cert.clone().unwrap();
    seat.send(Msg::Served(port)).has_row(&["✓ on disk and served", "master01 ", "etcd server"]);
    live::all(&mut seat.model, true);
    seat.types("/33.39\r").has_row(&["- 10.10.33.39 (master03)"]);
}

#[tokio::test(start_paused = true)]
async fn certificates_have_roles_users_and_the_expiry_of_the_cluster_view() {
    let mut seat = small_with(TestCluster::new("kubeadm").look().await);
    let page = seat.types("/master03\r").small_page();
    let days = regex::Regex::new(r"\d+ days").unwrap().find(&page).unwrap().as_str();
    seat.types("\t\t\t").has_row(&["Certificates", days]).has_row(&["▶", days]).omits("/etc/");
    seat.types("/kubelet client\r").has_row(&["kubelet client", "kubelet rotates it"]);
    seat.types("/apiserver kubelet\r").has_row(&["▶✓ apiserver → kubelet", "master01-03"]).types("\r");
    seat.has_row(&["path", "/etc/kubernetes/pki/apiserver-kubelet-client.crt"]).has_row(&["issuer", "CN=kubernetes"]);
    seat.has_row(&["used by", "kube-apiserver --kubelet-client-certificate"]);
}
