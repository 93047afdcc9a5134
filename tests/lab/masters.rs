//! Masters are added, replaced and removed on kubeadm and hand-built clusters, also with `kill -9` at random moments.

use std::{
    collections::BTreeMap,
    hash::{BuildHasher as _, RandomState},
    time::Duration,
};

use super::{
    banister::Ran,
    discover::Operator,
    hosts::{Host, LONG_NAME, Lab, say, wait_for},
    matrix::ScaleOut,
    reader::Reader,
    renew::{KUBECTL, succeeds},
    results::differences,
    writer::Writer,
};

/// The flags that run any change without a prompt.
pub const APPROVED: [&str; 3] = ["--no-tui", "--auto-approve", "all"];

pub const APPLY: [&str; 4] = ["apply", "--no-tui", "--auto-approve", "all"];

pub const UNDO: [&str; 4] = ["undo", "--no-tui", "--auto-approve", "all"];

const REPLACE: [&str; 6] = ["apply", "--no-tui", "--auto-approve", "all", "--powered-off", "master01"];

/// Prints what is left of a master.
pub const LEFT: &str = "ls -A /etc/kubernetes; pidof etcd kubelet kube-apiserver; true";

pub const KUBEADM_AGREES: &str =
    "kubeadm certs check-expiration && kubeadm upgrade node --dry-run --ignore-preflight-errors all";

const MAKE_LEADER: &str = r#"set -e
cd /etc/kubernetes/pki/etcd
etcdctl="/proc/$(pidof etcd)/root/usr/local/bin/etcdctl --cacert ca.crt --cert server.crt --key server.key"
$etcdctl --endpoints "127.0.0.1:2379,$endpoints" move-leader "$($etcdctl member list | grep master02 | cut -d , -f 1)""#;

/// An operator who has saved the cluster as `prod`.
pub fn operator(lab: &Lab) -> Operator {
    let operator = Operator::of(lab);
    operator.check(&format!("ops@{}:2222", lab.masters[0].address), &["--save", "prod"]);
    operator
}

pub fn add(operator: &Operator, Host { name, address }: &Host) {
    operator.edit("prod", |text| {
        let (before, masters) = text.split_once("masters:\n").expect("masters");
        let end: usize = masters.split_inclusive('\n').take_while(|line| line.starts_with(' ')).map(str::len).sum();
        let (masters, after) = masters.split_at(end);
        format!("{before}masters:\n{masters}  - {{ name: {name}, address: {address} }}\n{after}")
    });
}

pub fn remove(operator: &Operator, Host { name, .. }: &Host) {
    operator.edit("prod", |text| text.replace(&format!("{name},"), &format!("{name}, remove: true,")));
}

pub fn assert_done(lab: &Lab, operator: &Operator, masters: &[&str]) {
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("nothing to do");
    let nodes = lab.on(masters[0], &format!("{KUBECTL} get nodes -l node-role.kubernetes.io/control-plane -o name"));
    assert_eq!(nodes.replace("node/", "").replace(LONG_NAME, "master02").lines().collect::<Vec<_>>(), masters);
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

/// Applies the file. banister edits haproxy and keepalived itself, so it must not wait for the operator.
pub fn apply_alone(operator: &Operator, more: &[&str]) -> Ran {
    operator
        .desk
        .until(&[&APPLY[..], more].concat(), "prod".as_ref(), |line| line.contains("wait for you"))
        .with_code(0)
}

/// An empty host replaces a master of kubeadm that was killed.
pub fn replace(operator: &Operator, dead: &Host, new: &Host) {
    remove(operator, dead);
    add(operator, new);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(4).saying(&format!("add --powered-off {}", dead.name));
    apply_alone(operator, &["--powered-off", &dead.name]);
}

/// Makes master02 of kubeadm the leader of etcd.
pub fn make_leader(lab: &Lab, other_masters: &[&Host]) {
    let endpoints: Vec<_> = other_masters.iter().map(|master| format!("{}:2379", master.address)).collect();
    lab.on("master02", &format!("endpoints={}\n{MAKE_LEADER}", endpoints.join(",")));
}

/// Takes the entries of removed masters out of the cluster file.
pub fn delete_old_entries(operator: &Operator) {
    operator.edit("prod", |text| text.split_inclusive('\n').filter(|line| !line.contains("remove: true")).collect());
}

/// Kills ten runs, each at a random time in one of its first `actions` actions.
fn crash_ten_times(operator: &Operator, arguments: &[&str], actions: u64) {
    for run in 0..10 {
        let chance = RandomState::new().hash_one(run);
        let mut left = 1 + chance % actions;
        let delay = Duration::from_millis((chance >> 32) % 600);
        let ran = operator.desk.until(arguments, "prod".as_ref(), |line| {
            if left == 0 || !(line.contains(": action ") && line.contains(" done in ")) {
                return false;
            }
            left -= 1;
            if left == 0 {
                say(format!("banister is killed {delay:?} after {line}"));
                std::thread::sleep(delay);
            }
            left == 0
        });
        assert_eq!(ran.code, None, "{}", ran.last());
    }
}

/// Kills the first master. Then an empty machine has its address, this name in the file, and another host key.
pub fn rebuild_the_first(lab: &Lab, operator: &Operator, name: &str) {
    let old = &lab.masters[0];
    let empty = &lab.new_masters[0];
    lab.lab(["kill", &old.name]);
    lab.on(&empty.name, &format!("set -e; way=$(ip route show default); ip addr flush dev eth0; ip addr add {}/24 dev eth0; [ -z \"$way\" ] || ip route add $way", old.address));
    // The others have the hardware address of the old machine.
    for host in lab.nodes().into_iter().skip(1) {
        lab.on(&host.name, "ip neigh flush all");
    }
    lab.on(&empty.name, &format!("echo >/dev/udp/{}.1/9", old.address.to_string().rsplit_once('.').expect("IPv4").0));
    remove(operator, old);
    add(operator, &Host { name: name.into(), ..*old });
    wait_for("the new machine", Duration::from_mins(2), || {
        let ran = operator.desk.run(&APPLY, "prod".as_ref()).with_code(4);
        if ran.said.contains("has CHANGED") { Ok(()) } else { Err(ran.last()) }
    });
    let known = operator.desk.path().join("state/banister/known_hosts");
    let old = old.address.to_string();
    let text = std::fs::read_to_string(&known).expect("host keys");
    let others: String = text.split_inclusive('\n').filter(|line| !line.contains(&old)).collect();
    std::fs::write(known, others.replace(&empty.address.to_string(), &old)).expect("a file");
}

/// No file or process on these hosts has a port of the removed master. Only etcd keeps the flags of its start.
fn assert_forgotten(lab: &Lab, hosts: &[&str], removed: &Host) {
    for host in hosts {
        let places =
            "/etc/etcd /etc/kubernetes /etc/calico /etc/cni /opt/nginx /proc/[0-9]*/cmdline /proc/[0-9]*/environ";
        let found = lab.on(
            host,
            &format!("grep -rlsE '{}:(2379|2380|6443)' {places} | grep -v /$(pidof etcd)/; true", removed.address),
        );
        assert_eq!(found, "", "{host} still names {}", removed.name);
    }
}

/// Kills the first master of a new hand-built cluster, and gives its name to the empty host.
fn replace_hand_built(crashes: bool) -> (Lab, Operator, BTreeMap<String, String>) {
    let mut lab = Lab::kubernetes(3, 1, 1);
    let operator = Operator::of(&lab);
    let writer = Writer::start(&lab);
    operator.check(&format!("root@{}", lab.masters[2].address), &["--save", "prod"]);
    let dead = lab.masters.remove(0);
    lab.lab(["kill", &dead.name]);
    remove(&operator, &dead);
    add(&operator, &Host { address: lab.new_masters[0].address, ..dead.clone() });
    let client = Reader::writing(&lab, "node01");
    if crashes {
        crash_ten_times(&operator, &REPLACE, 8);
    }
    for said in ["verify.final", "nothing to do"] {
        operator.desk.run(&REPLACE, "prod".as_ref()).with_code(0).saying(said);
    }
    assert_eq!(lab.members().0, ["master01", "master02", "master03"]);
    // Its own proxy restarts, to end the connections to the dead master. So only acknowledged requests count.
    client.assert_written("master04");
    client.stop();
    writer.end().assert_on_each(&lab, &lab.all_masters());
    assert_forgotten(&lab, &["master02", "master03", "master04", "node01"], &dead);
    let mut state = ScaleOut::Kubernetes.shape(&lab);
    // A run that continues after the join shortens the lists again, which makes more backups.
    for text in state.values_mut() {
        *text = text.split_inclusive('\n').filter(|line| !line.contains("/root/backup/")).collect();
    }
    (lab, operator, state)
}

#[test]
#[ignore = "on request"]
fn a_hand_built_replacement_ends_the_same_despite_crashes_and_a_living_master_leaves_unnoticed() {
    let (_, _, crashed) = replace_hand_built(true);
    let (lab, operator, undisturbed) = replace_hand_built(false);
    assert_eq!(differences(&undisturbed, &crashed), [""; 0]);
    let apply = || operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);

    let writer = Writer::start(&lab);
    let client = Reader::writing(&lab, "node01");
    lab.lab(["start", "master01"]);
    succeeds(&lab, "pidof kube-apiserver && journalctl -u etcd | grep 'permanently removed'");
    apply().saying("master.retire@master01.old: done");
    assert_eq!(lab.on("master01", LEFT), "");

    remove(&operator, &lab.masters[0]);
    apply().saying("master.retire@master02: done");
    client.assert_written("master04");
    writer.end().assert_on_each(&lab, &lab.all_masters()[1..]);
    assert_forgotten(&lab, &["master03", "master04", "node01"], &lab.masters[0]);
    assert_eq!(client.end(), [""; 0], "requests that failed");
}

/// Gives master02 of the hand-built cluster a pod.
const START_POD: &str = r#"set -e
$k uncordon master02.example.com
$k create deployment moved --image lab/pause:3.2 --replicas 0
$k patch deployment moved -p '{"spec": {"replicas": 1, "template": {"spec": {"hostNetwork": true,
  "nodeSelector": {"kubernetes.io/hostname": "master02.example.com"},
  "tolerations": [{"key": "node-role.kubernetes.io/master", "operator": "Exists"}]}}}}'"#;

#[test]
#[ignore = "release tier"]
fn one_run_replaces_a_dead_master_at_its_address_and_a_living_one() {
    let lab = Lab::kubernetes(3, 2, 2);
    let ([first, living, staying], [empty, new]) = (&lab.masters[..], &lab.new_masters[..]) else {
        panic!("other hosts")
    };
    let operator = Operator::of(&lab);
    let writer = Writer::start(&lab);
    operator.check(&format!("root@{}", staying.address), &["--save", "prod"]);
    lab.on(&living.name, &format!("k='{KUBECTL}'\n{START_POD}"));
    rebuild_the_first(&lab, &operator, &empty.name);
    let client = Reader::writing(&lab, "node01");
    remove(&operator, living);
    add(&operator, new);
    // For node02, the proxy of node01 is a load balancer.
    lab.on("node02", &format!("echo {} kubernetes >>/etc/hosts", lab.workers[0].address));
    lab.on("node02", "sed -i s/127.0.0.1/kubernetes/ /etc/kubernetes/kubeconfig");
    let edit = format!("cd /opt/nginx; text=$(grep -vF {} nginx.conf); echo \"$text\" >nginx.conf", living.address);
    let replace = [&REPLACE[..], &["--evict", "default/moved-*"]].concat();
    let ran = operator.desk.until(&replace, "prod".as_ref(), |line| {
        if line.contains("wait for you") {
            lab.on("node01", &format!("{edit}; docker kill -s HUP nginx-proxy"));
        }
        false
    });
    ran.with_code(0).saying("balancer.update@master02: done").saying("default/moved-");
    operator.edit("prod", |text| text.split_inclusive('\n').filter(|line| !line.contains(&staying.name)).collect());
    operator
        .desk
        .run(&APPLY, "prod".as_ref())
        .saying("not in the cluster file; it will be kept")
        .saying("nothing to do");
    assert_eq!(lab.members().0, ["master03", "master04", "master05"]);
    assert_eq!(lab.on(&living.name, LEFT), "");
    client.assert_written(&new.name);
    writer.end().assert_on_each(&lab, &[first, staying, new]);
    assert_forgotten(&lab, &[&empty.name, &staying.name, &new.name, "node01", "node02"], living);
}

#[test]
#[ignore = "on request"]
fn three_masters_of_kubeadm_become_five_despite_crashes_and_kubeadm_adds_a_sixth() {
    let lab = Lab::fresh(&["--kubeadm", "--masters", "3", "--bare", "3", "--workers", "1"]);
    let operator = operator(&lab);
    let writer = Writer::start(&lab);
    let client = Reader::writing(&lab, "node01");
    let new = &lab.new_masters[..2];
    for host in new {
        add(&operator, host);
    }
    let apply = || {
        operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
        assert_done(&lab, &operator, &["master01", "master02", "master03", "master04", "master05"]);
        // etcd lists its members in the order of their random IDs.
        let state = format!(
            "find /etc/kubernetes -type f -printf '%p %m %u\\n' | sort; find /root/backup -name admin.conf; grep -hv initial-cluster= /etc/kubernetes/manifests/*; {KUBECTL} get node $(hostname) -o jsonpath='{{.metadata.labels}} {{.spec.taints}}'"
        );
        (lab.members(), new.iter().map(|host| lab.on(&host.name, &state)).collect::<Vec<_>>())
    };
    let undisturbed = apply();
    operator.desk.run(&UNDO, "prod".as_ref()).with_code(0);
    assert_eq!(lab.members().0.len(), 3);
    crash_ten_times(&operator, &APPLY, 2);
    assert_eq!(apply(), undisturbed);

    let join = lab.on("master05", "kubeadm token create --print-join-command --certificate-key $(kubeadm init phase upload-certs --upload-certs | tail -n 1)");
    lab.on("master06", &format!("hostnamectl set-hostname master06 && {} --skip-phases preflight", join.trim()));
    assert_eq!((lab.members().0.len(), lab.members().1), (6, 0));
    for master in &lab.all_masters()[..5] {
        lab.on(&master.name, KUBEADM_AGREES);
    }
    operator
        .desk
        .run(&APPLY, "prod".as_ref())
        .with_code(0)
        .saying("master06: is a master, but not in the cluster file");
    client.assert_written("master05");
    client.end();
    writer.end().assert_on_each(&lab, &lab.all_masters());
}

#[test]
#[ignore = "on request"]
fn a_master_of_kubeadm_gets_the_old_name_and_address() {
    let lab = Lab::production(1);
    let operator = operator(&lab);
    let writer = Writer::start(&lab);
    rebuild_the_first(&lab, &operator, "master01");
    for said in ["master.remove@master01.old: done", "nothing to do"] {
        operator.desk.run(&REPLACE, "prod".as_ref()).with_code(0).saying(said);
    }
    assert_eq!(operator.check("prod", &[]), (Some(0), vec!["warning cluster.old-entry master01".into()]));
    lab.on("master04", KUBEADM_AGREES);
    writer.end().assert_on_each(&lab, &lab.all_masters()[..3]);
}

#[test]
#[ignore = "on request"]
fn the_first_master_is_replaced_and_then_a_living_one_leaves() {
    let lab = Lab::production(1);
    let ([dead, living, staying], [new]) = (&lab.masters[..], &lab.new_masters[..]) else { panic!("other hosts") };
    let operator = operator(&lab);
    let writer = Writer::start(&lab);
    lab.lab(["kill", &dead.name]);
    writer.goes_on(10);
    let client = Reader::writing(&lab, "node01");
    replace(&operator, dead, new);
    assert_done(&lab, &operator, &["master02", "master03", "master04"]);
    lab.on(&new.name, KUBEADM_AGREES);
    client.assert_written(&new.name);
    client.end();

    operator.edit("prod", |text| text + "restart_etcd: true\n");
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("leave.etcd-pod@master03: done");
    assert_forgotten(&lab, &["master02", "master03", "master04", "node01"], dead);
    operator.edit("prod", |text| text.replace("restart_etcd: true\n", ""));

    lab.lab(["start", &dead.name]);
    succeeds(&lab, "grep -r 'permanently removed' /var/log/pods/*etcd*");
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("master.retire@master01: done");
    assert_done(&lab, &operator, &["master02", "master03", "master04"]);

    delete_old_entries(&operator);
    remove(&operator, living);
    make_leader(&lab, &[staying, new]);
    let reader = Reader::writing(&lab, "node01");
    let removed = apply_alone(&operator, &["--powered-off", &dead.name]);
    reader.assert_written(&new.name);
    removed.saying("default/web-").saying("master.retire@master02: done");
    assert_eq!(reader.end(), Vec::<String>::new(), "requests that failed");
    assert_done(&lab, &operator, &["master03", "master04"]);
    assert_eq!(lab.on(&living.name, LEFT), "");
    lab.check_masters(&["master03", "master04"]);
    writer.end().assert_on_each(&lab, &[staying, new]);
}

#[test]
#[ignore = "on request"]
fn one_master_without_an_endpoint_becomes_three_despite_crashes_and_one_again() {
    let lab = Lab::fresh(&["--kubeadm", "--no-endpoint", "--bare", "2", "--workers", "1"]);
    let operator = operator(&lab);
    let writer = Writer::start(&lab);
    let apply = || operator.desk.run(&APPLY, "prod".as_ref());
    let files = || lab.on("node01", "cat /etc/kubernetes/kubelet.conf");
    let before = files();
    for new in &lab.new_masters {
        add(&operator, new);
    }
    apply().with_code(4).saying("add `endpoint: NAME:6443` to the cluster file");
    operator.edit("prod", |text| text + "endpoint: api.example.com:6444\n");
    for host in lab.all() {
        lab.on(&host.name, &format!("echo {} api.example.com >>/etc/hosts", lab.masters[0].address));
    }
    apply().with_code(4).saying("does not reach any apiserver of this cluster");
    operator.edit("prod", |text| text.replace("com:6444", "com:6443"));
    for moment in [
        "kubeadm.endpoint: action 4/",
        "update configmap kube-proxy",
        "kubeadm.files@master02: action 2/",
        "kubeadm.files@master03: verifying",
        "kubeadm.kubelet@master02: verifying",
        "kubeadm.etcd@master02: action 2/",
        "kubeadm.ready@master02: action 3/",
        "kubeadm.etcd@master03: action 1/",
    ] {
        let ran = operator.desk.until(&APPLY, "prod".as_ref(), |line| line.contains(moment));
        assert_eq!(ran.code, None, "{moment}: {}", ran.last());
    }
    apply().with_code(0);
    assert_done(&lab, &operator, &["master01", "master02", "master03"]);
    assert!(files().contains("https://api.example.com:6443"));
    for master in lab.all_masters() {
        lab.on(&master.name, KUBEADM_AGREES);
    }
    succeeds(&lab, &format!("[ $({KUBECTL} get configmaps -A -o yaml | grep -c api.example.com:6443) = 3 ]"));

    operator.desk.run(&UNDO, "prod".as_ref()).with_code(0);
    assert_eq!(lab.members(), (vec!["master01".to_owned()], 0));
    assert_eq!(files(), before);
    writer.end().assert_on_each(&lab, &[&lab.masters[0]]);
}
