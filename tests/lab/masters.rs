//! Adding, replacing and removing masters of clusters that kubeadm has created.

use super::{
    banister::Ran,
    discover::Operator,
    hosts::{Host, Lab},
    reader::Reader,
    renew::{KUBECTL, PAUSE, succeeds},
    writer::Writer,
};

const APPLY: [&str; 4] = ["apply", "--no-tui", "--auto-approve", "all"];

const KUBEADM_AGREES: &str =
    "kubeadm certs check-expiration && kubeadm upgrade node --dry-run --ignore-preflight-errors all";

/// Gives master02 a pod, and makes it the leader of etcd.
const MAKE_BUSY: &str = r#"set -e
$k taint node master02 node-role.kubernetes.io/control-plane-
$k cordon node01
$k create deployment moved --image "$image"
$k wait --for=condition=Available deployment/moved --timeout 3m --request-timeout 0
$k uncordon node01
cd /etc/kubernetes/pki/etcd
etcdctl="/proc/$(pidof etcd)/root/usr/local/bin/etcdctl --cacert ca.crt --cert server.crt --key server.key"
$etcdctl --endpoints "127.0.0.1:2379,$endpoints" move-leader "$($etcdctl member list | grep master02 | cut -d , -f 1)""#;

/// An operator who has saved the cluster as `prod`.
fn operator(lab: &Lab) -> Operator {
    let operator = Operator::of(lab);
    operator.check(&format!("ops@{}:2222", lab.masters[0].address), &["--save", "prod"]);
    operator
}

fn add(operator: &Operator, Host { name, address }: &Host) {
    operator.edit("prod", |text| {
        text.replace("workers:", &format!("  - {{ name: {name}, address: {address} }}\nworkers:"))
    });
}

fn remove(operator: &Operator, Host { name, .. }: &Host) {
    operator.edit("prod", |text| text.replace(&format!("{name},"), &format!("{name}, remove: true,")));
}

/// Edits the file in place, because the container has mounted it.
fn edit_balancer(lab: &Lab, from: &str, to: &str) {
    let path = lab.state().join("kube/balancer.conf");
    let text = std::fs::read_to_string(&path).expect("its settings");
    std::fs::write(path, text.replace(from, to)).expect("a file");
    lab.lab(["exec", "balancer", "/usr/sbin/nginx", "-s", "reload"]);
}

fn assert_done(lab: &Lab, operator: &Operator, masters: &[&str]) {
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0).saying("nothing to do");
    let nodes = lab.on(masters[0], &format!("{KUBECTL} get nodes -l node-role.kubernetes.io/control-plane -o name"));
    assert_eq!(nodes.replace("node/", "").lines().collect::<Vec<_>>(), masters);
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

#[test]
#[ignore = "too long for CI on a bare machine; tests/lab/run --all-faults runs it"]
fn the_first_master_is_replaced_and_then_a_living_one_leaves() {
    let lab = Lab::kubeadm();
    let ([dead, living, staying], [new]) = (&lab.masters[..], &lab.new_masters[..]) else { panic!("other hosts") };
    let (operator, writer) = (operator(&lab), Writer::start(&lab));
    lab.lab(["kill", &dead.name]);
    writer.goes_on(10);
    remove(&operator, dead);
    add(&operator, new);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(4).saying("add --powered-off master01");
    let apply_and_edit = |from: String, to: String| -> Ran {
        operator.desk.until(&[&APPLY[..], &["--powered-off", "master01"]].concat(), "prod".as_ref(), |line| {
            if line.contains("wait for you") {
                edit_balancer(&lab, &from, &to);
            }
            false
        })
    };
    let replaced = apply_and_edit(dead.address.to_string(), new.address.to_string()).with_code(0);
    replaced.saying("balancer.update@master04: done");
    assert_done(&lab, &operator, &["master02", "master03", "master04"]);
    lab.on(&new.name, KUBEADM_AGREES);

    operator.edit("prod", |text| text.split_inclusive('\n').filter(|line| !line.contains("remove: true")).collect());
    remove(&operator, living);
    lab.on(
        &living.name,
        &format!("k='{KUBECTL}' image={PAUSE} endpoints={}:2379,{}:2379\n{MAKE_BUSY}", staying.address, new.address),
    );
    let reader = Reader::start(&lab, "node01");
    let removed = apply_and_edit(format!("server {}:6443;", living.address), String::new()).with_code(0);
    removed.saying("balancer.update@master02: done").saying("default/moved-").saying("master.retire@master02: done");
    assert_eq!(reader.end(), Vec::<String>::new(), "requests that failed");
    assert_done(&lab, &operator, &["master03", "master04"]);
    assert_eq!(lab.on(&living.name, "ls -A /etc/kubernetes; pidof etcd kubelet kube-apiserver; true"), "");
    writer.end().assert_on_each(&lab, &[staying, new]);
}

#[test]
#[ignore = "too long for CI on a bare machine; tests/lab/run --all-faults runs it"]
fn one_master_without_an_endpoint_becomes_three_despite_crashes_and_one_again() {
    let lab = Lab::fresh(&["--kubeadm", "--no-endpoint", "--bare", "2", "--workers", "1"]);
    let (operator, writer) = (operator(&lab), Writer::start(&lab));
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
    apply().with_code(4).saying("leads to no apiserver of this cluster");
    operator.edit("prod", |text| text.replace("com:6444", "com:6443"));
    for moment in [
        "kubeadm.endpoint: action 4/",
        "update configmap kube-proxy",
        "kubeadm.files@master02: action 2/",
        "kubeadm.files@master03: verifying",
        "kubeadm.kubelet@master02: verifying",
        "kubeadm.etcd@master02: action 2/",
        "kubeadm.ready@master02: action 1/",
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

    operator.desk.run(&["undo", "--no-tui", "--auto-approve", "all"], "prod".as_ref()).with_code(0);
    assert_eq!(lab.members(), (vec!["master01".to_owned()], 0));
    assert_eq!(files(), before);
    writer.end().assert_on_each(&lab, &[&lab.masters[0]]);
}
