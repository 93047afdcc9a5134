//! A restore that is not needed or not safe changes nothing.

use std::sync::Arc;

use banister::{
    cluster::HostName,
    practice::Fault,
    procedures::{Restore, Task},
};

use super::outage::{LAYOUTS, MASTERS, Outage, from, newest, overwriting};
use crate::support::sample::sample;

#[tokio::test(start_paused = true)]
async fn an_etcd_that_has_quorum_or_can_get_it_stays() {
    for layout in sample(LAYOUTS) {
        let mut outage = Outage::new(layout);
        let file = outage.save_here(&outage.snapshot());
        outage.strike(&["master03"], |host| Fault::HostDown { host });
        outage.desk.rest().await;
        for restore in [Restore::default(), from(&file)] {
            outage.assert_blocked(restore, "etcd has quorum on master01, master02").await;
        }
        for (host, fix) in [("master02", "Start etcd on master02;"), ("master01", "Start etcd on master01, master02;")]
        {
            outage.strike(&[host], |host| Fault::MemberDown { host });
            outage.assert_blocked(from(&file), fix).await;
        }
    }
}

#[tokio::test(start_paused = true)]
async fn lost_hosts_need_a_confirmation_even_if_the_file_lacks_them() {
    let mut outage = Outage::new("kubeadm");
    outage.lose_two();
    Arc::make_mut(&mut outage.file).masters.keep.pop();
    let session = outage.session();
    let task = Task::whole(newest());
    let start = Box::pin(session.start(&task, session.check().await)).await;
    assert_eq!(start.prepared.unwrap().unwrap().must_be_off, ["master02", "master03"].map(HostName::new));
}

#[tokio::test(start_paused = true)]
async fn a_master_that_runs_but_cannot_be_stopped_blocks() {
    let mut outage = Outage::new("kubeadm");
    outage.strike(&MASTERS[1..], |host| Fault::DataLost { host });
    Arc::make_mut(&mut outage.file).masters.keep.pop();
    outage.assert_blocked(overwriting(newest()), "master03 is not powered off: port 6443").await;
}

#[tokio::test(start_paused = true)]
async fn a_restore_needs_a_source_and_space_on_each_master() {
    let mut outage = Outage::new("etcd-3.4");
    let file = outage.save_here(&outage.snapshot());
    outage.lose_all_data();
    outage.assert_blocked(newest(), "no usable data directory").await;
    outage.strike(&["master03"], |host| Fault::DiskFull { host });
    outage.assert_blocked(from(file), "master03: /var/lib/etcd has 0 B free").await;
}

#[tokio::test(start_paused = true)]
async fn an_apiserver_on_a_master_without_etcd_blocks() {
    let mut outage = Outage::new("etcd-3.4");
    outage.strike(&MASTERS[1..], |host| Fault::DataLost { host });
    outage.desk.host("master03", |host| {
        for dir in ["/etc/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"] {
            host.files.remove(format!("{dir}/etcd.service").as_ref()).unwrap();
        }
        host.units.remove("etcd");
    });
    outage.assert_blocked(newest(), "master03: kube-apiserver is still running").await;
}

#[tokio::test(start_paused = true)]
async fn a_master_whose_apiserver_could_not_start_again_blocks() {
    let mut outage = Outage::new("kubeadm");
    outage.strike(&MASTERS[1..], |host| Fault::DataLost { host });
    outage.desk.host("master02", |host| host.files.remove("/etc/kubernetes/pki/sa.pub".as_ref()).unwrap());
    outage.assert_blocked(newest(), "cannot start without /etc/kubernetes/pki/sa.pub").await;
    outage.strike(&["master02"], |host| Fault::HostDown { host });
    outage.finish(newest()).await;
}

#[tokio::test(start_paused = true)]
async fn a_peer_url_that_was_edited_without_a_restart_blocks() {
    let mut outage = Outage::new("etcd-3.4");
    let file = outage.save_here(&outage.snapshot());
    let text = outage.desk.host("master02", |host| host.files.text("/etc/etcd/etcd.conf").unwrap());
    let edited = text.replace("advertise-peer-urls https://10.10.33.38", "advertise-peer-urls https://master02");
    outage.desk.practice.write_text("master02:/etc/etcd/etcd.conf", &edited).unwrap();
    outage.assert_blocked(overwriting(from(file)), "etcd runs with the peer URL https://10.10.33.38:2380").await;
}
