//! A scheduled backup that meets a running change.

use std::{sync::Mutex, time::Duration};

use banister::{
    actions::{Lease, lock::Claim},
    app::{Session, Start},
    cluster::Node,
    practice::Fault,
    procedures::{BackUp, Task},
    remote::script::lock::Lock,
};
use tokio::time::sleep;

use super::restore::outage::Outage;

async fn lock_of_ann(outage: &Outage, run: &str) -> Lease {
    let claim = |host: &Node| Claim::new(outage.desk.remote(), host.name.clone(), "ann@jump01", run);
    let mut lease = Lease::of(outage.file.by_address().map(claim));
    lease.take(|_| async { false }).await.unwrap();
    lease
}

/// Also returns the runs that the backup has waited for.
async fn start_backup(session: &Session, minutes: u64) -> (Result<Start, Lock>, Vec<String>) {
    let told = Mutex::new(Vec::new());
    let waits = |lock: &Lock| told.lock().unwrap().push(format!("{} {}", lock.holder.who, lock.holder.run));
    let task = Task::whole(BackUp::default());
    let start = Box::pin(session.start_when_unlocked(&task, Duration::from_mins(minutes), &waits, &|_| ())).await;
    (start, told.into_inner().unwrap())
}

#[tokio::test(start_paused = true)]
async fn a_backup_waits_for_all_stages_of_a_change_and_checks_the_cluster_afterward() {
    let mut outage = Outage::new("kubeadm");
    let session = outage.session();
    let mut first = lock_of_ann(&outage, "first").await;
    let change = async {
        sleep(Duration::from_secs(40)).await;
        first.release().await.unwrap();
        sleep(Duration::from_secs(12)).await;
        let mut second = lock_of_ann(&outage, "second").await;
        sleep(Duration::from_secs(20)).await;
        outage.strike(&["master03"], |host| Fault::HostDown { host });
        let _ = second.release().await;
    };
    let ((start, told), ()) = tokio::join!(start_backup(&session, 60), change);
    assert_eq!(told, ["ann@jump01 first", "ann@jump01 second"]);
    let start = start.unwrap();
    assert!(start.checked.observed.host(&outage.file.masters.keep[2].name).is_none());
    assert!(start.prepared.is_some_and(|prepared| prepared.is_ok()));
}

#[tokio::test(start_paused = true)]
async fn a_backup_gives_up_at_its_limit_and_does_not_wait_for_an_expired_lock() {
    let mut outage = Outage::new("kubeadm");
    let session = outage.session();
    let lease = lock_of_ann(&outage, "long").await;
    let (start, told) = start_backup(&session, 2).await;
    assert_eq!((start.err().unwrap().holder.who.as_str(), told.len()), ("ann@jump01", 1));

    drop(lease);
    outage.desk.lapse();
    let (start, told) = start_backup(&session, 2).await;
    assert!(start.is_ok() && told.is_empty());
}
