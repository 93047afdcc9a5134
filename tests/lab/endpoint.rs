//! The master that is the API's endpoint dies, twice: a new one takes its address, and then all nodes get another endpoint.

use std::time::Duration;

use super::{
    discover::Operator,
    hosts::{Host, Lab, text, wait_for},
    masters::{APPLY, UNDO, add, delete_old_entries, operator, rebuild_the_first, remove},
    renew::KUBECTL,
    writer::Writer,
};

const REPLACE: [&str; 6] = ["apply", "--no-tui", "--auto-approve", "all", "--powered-off", "master01"];

/// What banister must not change on a worker that only waits for its endpoint.
const WORKER: &str = "sha256sum /etc/kubernetes/kubelet.conf; pidof kubelet";

/// Gives the apiserver and its clients on the same host another port, as another `bindPort` would.
const OTHER_PORT: &str = r#"set -e
cd /etc/kubernetes
sed s/6443/7443/ manifests/kube-apiserver.yaml >/root/manifest
mv /root/manifest manifests/kube-apiserver.yaml
sed -i "s/$address:6443/$address:7443/" kubelet.conf controller-manager.conf scheduler.conf
kill $(pidof kube-scheduler kube-controller-manager)
systemctl restart kubelet"#;

fn cluster(version: &str) -> Lab {
    Lab::fresh(&["--kubeadm", "--kubernetes", version, "--endpoint-address", "--bare", "2", "--workers", "1"])
}

fn kubectl(master: &Host) -> String {
    format!("{KUBECTL} --server https://{}:6443", master.address)
}

fn until(lab: &Lab, host: &str, command: &str) {
    wait_for(command, Duration::from_mins(3), || {
        let out = lab.try_on(host, command);
        if out.status.success() { Ok(()) } else { Err(text(&out.stderr)) }
    });
}

/// All nodes are Ready, and a new Service reaches the rules of the worker.
fn assert_nodes_work(lab: &Lab, operator: &Operator, service: &str) {
    let master = &lab.masters[1].name;
    assert_eq!(lab.on(master, &format!("{KUBECTL} get nodes --no-headers | grep -cw Ready")).trim(), "4");
    lab.on(master, &format!("{KUBECTL} create service clusterip {service} --tcp 80"));
    until(lab, "node01", &format!("(iptables-legacy-save; iptables-nft-save) | grep default/{service}"));
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("nothing to do");
    delete_old_entries(operator);
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

/// The servers in the kubeconfigs of a host, and in all ConfigMaps.
fn servers(lab: &Lab, host: &str) -> String {
    let maps =
        format!("{} get configmaps -A -o yaml | grep -E ' (server|controlPlaneEndpoint): '", kubectl(&lab.masters[1]));
    lab.on(host, "grep -s server: /etc/kubernetes/*.conf /root/.kube/config; true") + &lab.on("master02", &maps)
}

fn with_the_same_address(lab: &Lab, operator: &Operator) {
    let worker = lab.on("node01", WORKER);
    let before = servers(lab, "node01");
    rebuild_the_first(lab, operator, "master01");
    until(lab, "master02", &format!("{} get node node01 | grep NotReady", kubectl(&lab.masters[1])));
    let killed = operator.desk.until(&REPLACE, "prod".as_ref(), |line| line.contains("kubeadm.files@master01: done"));
    assert_eq!(killed.code, None, "{}", killed.said);
    operator.desk.run(&REPLACE, "prod".as_ref()).with_code(0).saying("all 4 nodes are Ready");
    assert_eq!(lab.on("node01", WORKER), worker);
    assert_eq!(servers(lab, "node01"), before);
    let all = servers(lab, &lab.new_masters[0].name);
    assert!(all.lines().all(|line| line.contains(&lab.masters[0].address.to_string())), "{all}");
    assert_nodes_work(lab, operator, "same-address");
}

fn with_a_new_endpoint(lab: &Lab, operator: &Operator) {
    let [dead, living, _] = &lab.masters[..] else { panic!("other hosts") };
    lab.on("master03", "install -D -m 600 /etc/kubernetes/admin.conf /root/.kube/config");
    lab.lab(["kill", &lab.new_masters[0].name]);
    until(lab, "master02", &format!("{} get node node01 | grep NotReady", kubectl(living)));
    let blockers = ["blocker api.endpoint-lost ", "blocker host.no-answer master01"];
    assert_eq!(operator.check("prod", &[]), (Some(4), blockers.map(str::to_owned).into()));

    remove(operator, dead);
    add(operator, &lab.new_masters[1]);
    let line = format!("`endpoint: {}:6443`", living.address);
    operator.desk.run(&REPLACE, "prod".as_ref()).with_code(4).saying(&line).saying("Same address");
    operator.edit("prod", |text| text + "endpoint: k8s.example.com:6443\n");
    operator.desk.run(&REPLACE, "prod".as_ref()).with_code(4).saying("does not reach any apiserver of this cluster");
    let hosts = ["master02", "master03", "master05", "node01"];
    for host in hosts {
        lab.on(host, &format!("echo {} k8s.example.com >>/etc/hosts", living.address));
    }
    let killed = operator.desk.until(&REPLACE, "prod".as_ref(), |line| line.contains("kubeadm.endpoint: action 7/"));
    assert_eq!(killed.code, None, "{}", killed.said);
    operator.desk.run(&REPLACE, "prod".as_ref()).with_code(0).saying("3 of 3 kube-proxy pods report responses");
    for host in hosts {
        let all = servers(lab, host);
        assert!(!all.contains(&dead.address.to_string()), "{host}: {all}");
    }
    assert_nodes_work(lab, operator, "new-endpoint");
}

/// The endpoint moves from one master that works to another, and back.
fn with_an_undo(lab: &Lab, operator: &Operator) {
    let before = servers(lab, "node01");
    let other = format!("{}:6443", lab.masters[2].address);
    operator.edit("prod", |text| text.replace("k8s.example.com:6443", &other));
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("4 of 4 kube-proxy pods report responses");
    assert!(servers(lab, "node01").lines().all(|line| line.ends_with(&other)));
    operator.desk.run(&UNDO, "prod".as_ref()).with_code(0);
    operator.edit("prod", |text| text.replace(&other, "k8s.example.com:6443"));
    assert_eq!(servers(lab, "node01"), before);
    until(lab, "node01", "curl -s 127.0.0.1:10249/metrics | grep 'code=\"200\",host=\"k8s.example.com:6443\"'");
}

fn both_ways(version: &str) {
    let lab = cluster(version);
    let operator = operator(&lab);
    let writer = Writer::start(&lab);
    with_the_same_address(&lab, &operator);
    with_a_new_endpoint(&lab, &operator);
    with_an_undo(&lab, &operator);
    writer.end().assert_on_each(&lab, &[&lab.masters[1], &lab.masters[2], &lab.new_masters[1]]);
}

#[test]
#[ignore = "on request"]
fn both_ways_out_work_where_the_kubelets_of_masters_use_the_endpoint() {
    both_ways("1.24");
}

#[test]
#[ignore = "release tier"]
fn both_ways_out_work_where_they_use_their_own_apiserver() {
    both_ways("1.36");
}

/// The operator reaches master02 at a second address, and no host at its first.
fn move_ssh_to_another_network(lab: &Lab, operator: &Operator) -> String {
    let inside = lab.masters[1].address.to_string();
    let (network, _) = inside.rsplit_once('.').expect("IPv4");
    let outside = format!("{network}.200");
    lab.on("master02", &format!("ip addr add {outside}/24 dev eth0"));
    for host in lab.nodes() {
        lab.on(&host.name, &format!("iptables -I INPUT -s {network}.1 -d {} -p tcp -j REJECT", host.address));
    }
    let known = operator.desk.path().join("state/banister/known_hosts");
    let keys = std::fs::read_to_string(&known).expect("host keys");
    let same: String = keys.split_inclusive('\n').filter(|line| line.contains(&inside)).collect();
    std::fs::write(known, keys + &same.replace(&inside, &outside)).expect("a file");
    outside
}

#[test]
#[ignore = "on request"]
fn each_master_can_have_its_own_port_and_ssh_another_network() {
    let lab = Lab::fresh(&["--kubeadm", "--endpoint-address", "--bare", "0", "--workers", "1"]);
    let other = &lab.masters[2];
    lab.on(&other.name, &format!("address={}\n{OTHER_PORT}", other.address));
    until(&lab, &other.name, &format!("{KUBECTL} --server https://{}:7443 get --raw /readyz", other.address));
    let operator = Operator::of(&lab);
    let outside = move_ssh_to_another_network(&lab, &operator);
    operator.check(&format!("ops@{outside}:2222"), &["--save", "prod"]);
    let warnings = ["warning api.one-master ", "warning master.differs master03"];
    assert_eq!(operator.check("prod", &[]), (Some(0), warnings.map(str::to_owned).into()));

    operator.edit("prod", |text| format!("{text}endpoint: {}:7443\n", other.address));
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("4 of 4 kube-proxy pods report responses");
    assert!(servers(&lab, "node01").lines().all(|line| line.ends_with(":7443")));
}
