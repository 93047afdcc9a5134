//! Restores of clusters that differ from their cluster file, or from the one that was backed up.

use std::sync::Arc;

use banister::{
    cluster::ApiEndpoint,
    engine::Outcome,
    practice::Fault,
    procedures::{Goal, Masters, Task},
};

use super::outage::{Outage, newest, overwriting};

#[tokio::test(start_paused = true)]
async fn lost_masters_leave_the_lists_even_if_the_file_lacks_them() {
    let mut outage = Outage::new("etcd-3.4");
    outage.lose_two();
    Arc::make_mut(&mut outage.file).masters.keep.truncate(1);
    outage.finish(newest()).await;
    let proxy = outage.desk.host("node01", |host| host.files.text("/opt/nginx/nginx.conf")).unwrap();
    assert_eq!([".37", ".38", ".39"].map(|address| proxy.contains(address)), [true, false, false], "{proxy}");
}

#[tokio::test(start_paused = true)]
async fn a_backup_is_found_under_another_name_of_the_cluster() {
    let mut outage = Outage::new("etcd-3.4");
    outage.write_map("saved");
    let backup = Goal::all().into_iter().find(|goal| goal.id() == "backup").unwrap();
    outage.finish(backup).await;
    outage.lose_all_data();
    Arc::make_mut(&mut outage.file).name.push_str("-by-address");
    outage.finish(overwriting(newest())).await.says(".tar");
    assert_eq!(outage.maps(), ["saved"]);
}

#[tokio::test(start_paused = true)]
async fn a_reinstalled_master_loses_its_old_node_before_it_joins() {
    let mut outage = Outage::new("kubeadm");
    outage.strike(&["master02"], |host| Fault::HostDown { host });
    outage.strike(&["master03"], |host| Fault::DataLost { host });
    outage.desk.host("master03", |host| host.files.remove("/etc/kubernetes".as_ref()).unwrap());
    outage.desk.practice.pass(std::time::Duration::from_mins(2));
    let told = outage.run(Task::whole(newest())).await;
    assert_eq!(told.ends(Outcome::Done).then, Some(Masters.into()));
    let checked = Box::pin(outage.session().check()).await;
    let removed: Vec<_> = checked.cluster.masters.remove.iter().map(|node| node.name.as_str()).collect();
    assert_eq!(removed, ["master02", "master03.old"]);
}

#[tokio::test(start_paused = true)]
async fn the_endpoint_can_be_a_lost_master_that_the_file_omits() {
    let mut outage = Outage::new("dead-endpoint");
    outage.strike(&["master02"], |host| Fault::HostDown { host });
    Arc::make_mut(&mut outage.file).masters.keep.drain(..2);
    let told = outage.run(Task::whole(newest())).await;
    told.ends(Outcome::Done).says("reach the API only through master01, which is lost").says("set `endpoint:`");

    outage.has_referee = false;
    Arc::make_mut(&mut outage.file).endpoint = ApiEndpoint::read("10.10.33.39", 6443);
    outage.finish(Masters).await;
    let config = outage.desk.host("node01", |host| host.files.text("/etc/kubernetes/kubelet.conf")).unwrap();
    assert!(config.contains("https://10.10.33.39:6443"));
}

#[tokio::test(start_paused = true)]
async fn only_the_entry_of_a_lost_master_is_left_to_delete_after_an_apply() {
    let mut outage = Outage::new("kubeadm");
    outage.lose_two();
    outage.finish(newest()).await;
    outage.has_referee = false;
    outage.finish(Masters).await.says("apply the cluster file to delete its node");
    let told = outage.run(Task::whole(Masters)).await;
    assert!(!told.says("Its Node is already gone").text.contains("to delete its node"), "{}", told.text);
}

#[tokio::test(start_paused = true)]
async fn a_second_restore_notices_omitted_masters_that_have_returned() {
    let lost = ["master01", "master02"];
    let mut outage = Outage::new("dead-endpoint");
    outage.strike(&lost, |host| Fault::HostDown { host });
    Arc::make_mut(&mut outage.file).masters.keep.drain(..2);
    outage.run(Task::whole(newest())).await.ends(Outcome::Done);

    outage.fix(&lost, |host| Fault::HostDown { host });
    outage.desk.rest().await;
    let told = outage.run_in_vain(overwriting(newest())).await;
    told.ends(Outcome::Refused)
        .says("Block etcd is running at 10.10.33.37")
        .says("Warn etcd is running at 10.10.33.38");

    outage.strike(&lost, |host| Fault::HostDown { host });
    outage.run(Task::whole(overwriting(newest()))).await.ends(Outcome::Done);
}
