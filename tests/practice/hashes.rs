//! Comparing the data of etcd's members.

use crate::support::harness::TestCluster;

#[tokio::test(start_paused = true)]
async fn hashes_are_compared_also_at_the_revision_of_the_last_compaction() {
    let desk = TestCluster::new("etcd-3.4");
    let etcd = desk.etcd().await.unwrap();
    let before = etcd.same_hash().await.unwrap();
    assert!(before.agree() && before.members.len() == 3, "{before}");

    desk.practice.with(|world| {
        let cluster = world.etcd.clusters.values_mut().next().unwrap();
        cluster.store.compacted = cluster.store.revision;
        cluster.diverged.insert(before.members[1].id);
    });
    let after = etcd.same_hash().await.unwrap();
    assert!(!after.agree() && after.revision == before.revision, "{after}");
}
