//! Restores of clusters that differ from their cluster file, or from the one that was backed up.

use std::sync::Arc;

use banister::{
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
