//! The story of a hand-built cluster as today's guides make it. Each worker has another kind of proxy.

use std::time::Duration;

use super::{
    discover::Operator,
    hosts::{Host, Lab, say, text, wait_for},
    masters::{self, APPLY, UNDO},
    writer::Writer,
};

/// Prints the masters in the file of a worker's proxy, by their addresses.
const LISTED: &str = r"cat /etc/nginx/stream.d/api.conf /etc/haproxy/haproxy.cfg 2>/dev/null | grep -o '[^ ]*:6443' |
    cut -d : -f 1 | xargs -n 1 getent ahostsv4 | cut -d ' ' -f 1 | sort -u";

fn assert_masters(lab: &Lab, operator: &Operator, masters: &[&Host]) {
    let names: Vec<_> = masters.iter().map(|master| master.name.as_str()).collect();
    assert_eq!(lab.members().0, names);
    let nodes = lab.on(names[0], "kubectl get nodes -l node-role.kubernetes.io/control-plane -o name");
    assert_eq!(nodes.replace("node/", "").lines().collect::<Vec<_>>(), names);
    let addresses: Vec<_> = masters.iter().map(|master| master.address.to_string()).collect();
    for worker in &lab.workers {
        assert_eq!(lab.on(&worker.name, LISTED).lines().collect::<Vec<_>>(), addresses, "{}", worker.name);
    }
    for name in names {
        let servers = lab.on(name, r"tr '\0' '\n' </proc/$(pidof kube-apiserver)/cmdline | grep etcd-servers");
        assert_eq!(servers.split(',').count(), masters.len(), "{name}: {servers}");
        // The apiserver verifies kubelet's certificate. It closes its connections when it loads a new one of its own.
        let ask = format!("kubectl get --raw /api/v1/nodes/{name}/proxy/healthz && pidof kube-proxy");
        wait_for(&ask, Duration::from_mins(1), || {
            let out = lab.try_on(name, &ask);
            out.status.success().then_some(()).ok_or_else(|| text(&out.stderr))
        });
    }
    assert_eq!(operator.check("prod", &[]).0, Some(0));
}

#[test]
#[ignore = "release tier"]
fn masters_change_with_containerd_units_and_dns_names() {
    let lab = Lab::fresh(&["--units", "--bare", "1", "--workers", "6"]);
    let ([first, second, third], new) = (<&[_; 3]>::try_from(&lab.masters[..]).expect("three"), &lab.new_masters[0]);
    let operator = masters::operator(&lab);
    let writer = Writer::start(&lab);

    say("=== replace a dead master");
    lab.lab(["kill", &third.name]);
    masters::remove(&operator, third);
    masters::add(&operator, new);
    let replace = [&APPLY[..], &["--powered-off", &third.name]].concat();
    operator.desk.run(&replace, "prod".as_ref()).with_code(4).saying("cannot resolve the names");
    lab.on(&new.name, &format!("echo '{}' >>/etc/hosts", lab.on(&first.name, "grep master /etc/hosts")));
    operator.desk.run(&replace, "prod".as_ref()).with_code(0);
    masters::delete_old_entries(&operator);
    assert_masters(&lab, &operator, &[first, second, new]);

    say("=== remove a living master");
    masters::remove(&operator, first);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    assert_eq!(lab.on(&first.name, "pidof etcd kubelet kube-apiserver kube-scheduler kube-proxy; true"), "");
    masters::delete_old_entries(&operator);
    assert_masters(&lab, &operator, &[second, new]);
    writer.end().assert_on_each(&lab, &[second, new]);
}

#[test]
#[ignore = "release tier"]
fn an_added_master_is_undone_and_certificates_are_renewed() {
    let lab = Lab::fresh(&["--units", "--masters", "2", "--bare", "1", "--workers", "2"]);
    let ([first, second], new) = (<&[_; 2]>::try_from(&lab.masters[..]).expect("two"), &lab.new_masters[0]);
    let operator = masters::operator(&lab);
    lab.on(&new.name, &format!("echo '{}' >>/etc/hosts", lab.on(&first.name, "grep master /etc/hosts")));
    masters::add(&operator, new);
    operator.desk.run(&APPLY, "prod".as_ref()).with_code(0);
    assert_masters(&lab, &operator, &[first, second, new]);
    operator.desk.run(&UNDO, "prod".as_ref()).with_code(0);
    assert_masters(&lab, &operator, &[first, second]);
    assert_eq!(
        lab.on(&new.name, "ls -d /opt/kubernetes /usr/local/bin/* 2>/dev/null; pidof etcd containerd; true"),
        ""
    );

    say("=== renew");
    let served = "openssl s_client -connect 127.0.0.1:6443 </dev/null 2>/dev/null | openssl x509 -noout -serial";
    let before = lab.on(&first.name, served);
    operator.desk.run(&["renew", "--all", "--no-tui", "--auto-approve", "disruptive"], "prod".as_ref()).with_code(0);
    assert_ne!(lab.on(&first.name, served), before);
    assert_masters(&lab, &operator, &[first, second]);
}
