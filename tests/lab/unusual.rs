//! A cluster of kubeadm with rare settings, in the worst state: a master is dead, and all certificates have expired.

use super::{
    hosts::{Lab, say},
    masters::{self, KUBEADM_AGREES},
    renew::{KUBECTL, succeeds},
    writer::Writer,
};

const COPY: &str = "cp /etc/kubernetes/manifests/kube-scheduler.yaml{,.bak}";

/// Prints the kinds of keys in the certificates of the control plane.
const KINDS_OF_KEYS: &str =
    "for cert in /etc/kubernetes/ssl/{,etcd/}*.crt; do openssl x509 -in $cert -noout -text; done |
    sed -n 's/.*Public Key Algorithm: //p' | sort -u";

#[test]
#[ignore = "release tier"]
fn is_renewed_without_its_dead_master_which_is_then_replaced() {
    let lab = Lab::fresh(&["--kubeadm", "--unusual", "--bare", "1", "--workers", "0"]);
    let ([first, second, dead], [new]) = (&lab.masters[..], &lab.new_masters[..]) else { panic!("other hosts") };
    let operator = masters::operator(&lab);
    for master in [first, second] {
        lab.on(&master.name, COPY);
    }
    let copies = [first, second].map(|master| format!("warning manifest.duplicate {}", master.name));
    let (code, found) = operator.check("prod", &[]);
    assert!(code == Some(0) && copies.iter().all(|copy| found.contains(copy)), "{found:#?}");

    say("=== renew");
    lab.lab(["kill", &dead.name]);
    lab.lab(["expire"]);
    let renew = ["renew", "--no-tui", "--auto-approve", "disruptive"];
    operator.desk.run(&renew, "prod".as_ref()).with_code(4).saying("certs.renew: done").saying(&dead.name);
    assert_logs_work(&lab, &first.name);

    say("=== replace");
    let writer = Writer::start(&lab);
    masters::replace(&operator, dead, new);
    masters::assert_done(&lab, &operator, &[&first.name, &second.name, &new.name]);
    writer.end().assert_on_each(&lab, &[first, second, new]);
    lab.on(&new.name, &format!("{KUBECTL} --server https://{}:7443 get --raw /readyz", new.address));
    lab.on(&new.name, "[ ! -e /etc/kubernetes/pki ] && [ ! -e /etc/kubernetes/manifests/kube-scheduler.yaml.bak ]");
    lab.on(&new.name, &KUBEADM_AGREES.replace("check-expiration", "check-expiration --cert-dir /etc/kubernetes/ssl"));
    for host in [first, new] {
        assert_eq!(lab.on(&host.name, KINDS_OF_KEYS).trim(), "id-ecPublicKey", "{}", host.name);
    }

    say("=== approve the request of the new kubelet");
    let (_, found) = operator.check("prod", &[]);
    assert!(found.contains(&"warning cert.request-pending ".to_owned()), "{found:#?}");
    lab.on(&first.name, &format!("{KUBECTL} get csr -o name | xargs {KUBECTL} certificate approve"));
    succeeds(&lab, &format!("{KUBECTL} logs -n kube-system etcd-{} --tail 1", new.name));
}

fn assert_logs_work(lab: &Lab, master: &str) {
    lab.on(master, &format!("{KUBECTL} logs -n kube-system etcd-{master} --tail 1"));
}
