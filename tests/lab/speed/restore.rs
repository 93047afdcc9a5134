//! A restore after the loss of two masters, until the API responds.

use std::time::Instant;

use crate::{
    banister::Desk,
    hosts::{Lab, say},
    restore::judge::{BOTH_OFF, RESTORE, wait_for_api},
};

/// The commands of an expert, without any check.
const BY_HAND: &str = r"set -e
cd /etc/kubernetes
cp /proc/$(pidof etcd)/root/usr/local/bin/etcd{ctl,utl} /root
/root/etcdctl --cacert pki/etcd/ca.crt --cert pki/etcd/peer.crt --key pki/etcd/peer.key snapshot save /root/etcd.db
mkdir /root/stopped
mv manifests/* /root/stopped
while crictl ps --name 'etcd|kube-(apiserver|scheduler|controller)' -q | grep -q .; do sleep 1; done
mv /var/lib/etcd /var/lib/etcd.old
/root/etcdutl snapshot restore /root/etcd.db --data-dir /var/lib/etcd --name master01 --initial-cluster master01=$peer \
  --initial-advertise-peer-urls $peer --initial-cluster-token by-hand --bump-revision 1000000000 --mark-compacted
mv /root/stopped/* manifests";

fn without_two_masters() -> Lab {
    let lab = Lab::fresh(&["--kubeadm", "--bare", "0", "--workers", "1"]);
    for lost in &lab.masters[1..] {
        lab.lab(["kill", &lost.name]);
    }
    lab
}

pub fn a_restore_beside_a_script() {
    let by_hand = {
        let lab = without_two_masters();
        let began = Instant::now();
        lab.on("master01", &format!("peer=https://{}:2380\n{BY_HAND}", lab.masters[0].address));
        wait_for_api(&lab, &lab.masters[0]);
        began.elapsed()
    };
    let lab = without_two_masters();
    let ran = Desk::new()
        .until(&[&RESTORE[..], &BOTH_OFF].concat(), &lab.cluster_file(), |line| line.contains("the API responds on"));
    let took = ran.saying("the API responds on").took;
    say(format!("until the API answers: banister {took:.1?}, the script {by_hand:.1?}"));
}
