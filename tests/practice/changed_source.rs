//! kubeasz keeps etcd's files in /etc/kubernetes, so a resumed run cannot replace that directory on a master that has joined.

use banister::{
    engine::{Outcome, Phase},
    procedures::{Masters, Renew, Task, Undo},
};

use super::{renew_limits::put, restore::outage::Outage};

const NOTES: &str = "/etc/kubernetes/notes.txt";

async fn stopped_after_etcd() -> Outage {
    let mut outage = Outage::with_empty_hosts("kubeasz", 1);
    outage.has_referee = false;
    outage.run(Task { goal: Masters.into(), stop_after: Some(Phase::ETCD) }).await.ends(Outcome::Done);
    assert_eq!(outage.voters(), 4);
    outage
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_add_continues_after_a_renewal() {
    let mut outage = stopped_after_etcd().await;
    outage.run(Task::whole(Renew::ALL)).await.ends(Outcome::Done);
    Box::pin(outage.finish(Masters)).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_new_file_is_copied_and_the_add_can_still_be_undone() {
    let mut outage = stopped_after_etcd().await;
    put(&outage.desk, "master01", NOTES, "new");
    Box::pin(outage.finish(Masters)).await;
    assert_eq!(outage.desk.host("master04", |host| host.files.text(NOTES)).as_deref(), Some("new"));
    outage.run(Task::whole(Undo)).await.ends(Outcome::Done);
    assert_eq!(outage.voters(), 3);
    assert!(outage.desk.host("master04", |host| host.files.children("/etc/kubernetes".as_ref()).is_empty()));
}

#[tokio::test(start_paused = true)]
async fn a_file_that_only_the_new_master_has_is_left_to_the_operator() {
    let mut outage = stopped_after_etcd().await;
    put(&outage.desk, "master04", NOTES, "extra");
    outage.run_in_vain(Masters).await.ends(Outcome::Refused).says(NOTES).says("Create or remove these paths");
}
