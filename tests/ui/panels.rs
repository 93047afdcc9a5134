//! The live pages when time passes and hosts do not answer.

use std::{sync::Arc, time::Duration};

use banister::{
    actions::ActionProgress,
    cluster::Node,
    engine::Event,
    inspect::{HostObserved, NodesSeen},
    procedures::history::Summary,
    remote::etcd::Vitals,
    ui::Msg,
    watch::{LogLine, LogMsg, Source},
};

use crate::{
    support::{
        fixtures::{START, cluster, degraded, healthy, host, join, observed},
        live,
    },
    ui::{
        screens::at,
        small::{small, small_with},
    },
};

#[test]
fn old_data_shows_its_age_until_the_hosts_answer_again() {
    let mut seat = at("running");
    seat.send(Msg::Etcd(Err("no answer".into()), Duration::from_secs(50))).wait(120_000).shows("STALE: 2 min old");
    seat.send(Msg::Etcd(Ok(healthy()), Duration::from_secs(163)))
        .shows("✓ etcd 3/3 healthy · quorum 2 · can lose 1 more");
    at("masters").wait(200_000).shows("master01  STALE");
}

#[test]
fn the_second_row_tells_how_many_members_can_fail() {
    let mut lost = degraded();
    lost.members[1].status = Err("connection refused".into());
    let mut seat = at("etcd");
    seat.shows("! etcd 2/3 healthy, 1 learner · quorum 2 · CAN LOSE 0 MORE").shows("NOSPACE");
    seat.send(Msg::Etcd(Ok(lost), Duration::from_secs(45)))
        .shows("✗ etcd 1/3 healthy, 1 learner · quorum 2 · QUORUM LOST");
}

#[test]
fn a_run_shows_which_members_and_nodes_have_the_new_version() {
    let (mut etcd, mut nodes) = (healthy(), live::nodes(false));
    etcd.members[0].status.as_mut().unwrap().version = "3.9.1".into();
    nodes[0].version = "v1.99.1".into();
    let (mut seat, at) = (at("running"), Duration::from_secs(45));
    seat.send(Msg::Etcd(Ok(etcd), at)).send(Msg::Nodes(Ok(NodesSeen { asked: host("master01"), nodes }), at));
    seat.has_row(&["master01", "3.9.1"]).has_row(&["master01", "v1.99.1"]);
}

#[test]
fn the_arrow_keys_reach_masters_that_do_not_fit() {
    let mut cluster = cluster();
    let mut observed = observed(false);
    for name in ["master06", "master07"].map(host) {
        cluster.masters.add.push(Node { name: name.clone(), ..cluster.masters.add[0].clone() });
        observed.hosts.push(HostObserved { name, ..live::masters(false).swap_remove(0) });
    }
    let mut seat = at("cluster");
    seat.send(Msg::Checked(Arc::new(cluster), Arc::new(observed), Summary::default())).types("\t\t\t\t");
    seat.shows("← 0 more, 2 more →").types("→→→").shows("← 2 more, 0 more →").shows("master07");
}

#[test]
fn a_search_finds_the_name_of_a_program_and_wraps() {
    let mut seat = at("running");
    seat.send(Msg::Sources(["etcd", "kube-apiserver"].map(|name| Source::pod(&host("master01"), name)).into()));
    for n in 0..90 {
        let line = LogLine { at: START * 1_000_000 + n, text: format!("line {n}.").into() };
        seat.send(Msg::Journal(LogMsg::Lines(usize::from(n % 30 > 0), vec![line])));
    }
    seat.types("/ETCD\r").shows("[Logs]").shows("match 3 of 3").shows("etcd: line 60.");
    seat.types("n").shows("match 1 of 3").shows("etcd: line 0.").types("N").shows("match 3 of 3");
}

#[test]
fn a_wait_says_for_what_since_when_and_until_when() {
    let waiting = |what: &str, seconds| {
        Event::ActionProgress(join(), 4, ActionProgress::Waiting { what: what.into(), seconds, deadline: 120 })
    };
    let mut seat = at("running");
    seat.wait(50_000 - seat.millis).event(Event::ActionStarted(join(), 4)).wait(3000).event(waiting("no leader", 0));
    seat.shows("waiting: no leader").shows("since 03:15:53, times out at 03:17:53");
    seat.wait(5000).event(waiting(&"a long reason ".repeat(40), 4)).shows("since 03:15:53").shows("…");
}

#[test]
fn the_etcd_panel_shows_a_disk_that_has_become_slow() {
    let vitals = |fast: u64, all: u64, seconds: u64, changes: u64| {
        let histograms = ["wal_fsync", "backend_commit"].map(|kind| {
            let name = format!("etcd_disk_{kind}_duration_seconds");
            format!("{name}_bucket{{le=\"0.002\"}} {fast}\n{name}_bucket{{le=\"0.256\"}} {all}\n{name}_sum {seconds}\n{name}_count {all}\n")
        });
        Vitals::parse(&format!("{}etcd_server_leader_changes_seen_total {changes}\n", histograms.concat()))
    };
    let reading = |name, vitals, second| Msg::Vitals(host(name), vitals, Duration::from_secs(second));
    let mut seat = small("etcd");
    seat.send(reading("master01", vitals(1000, 1000, 1, 3), 30)).has_row(&["master01", "1.0 ms", "<= 2.0 ms", "3"]);
    seat.send(reading("master01", vitals(1000, 1010, 3, 5), 40)).has_row(&[
        "master01",
        "200 ms",
        "<= 256 ms",
        "2 (5 in all)",
    ]);
    seat.send(reading("master01", vitals(1000, 1000, 1, 1), 45)).has_row(&["since start"]);
    seat.send(reading("master02", None, 45)).types("G").has_row(&["master02", "no metrics"]);
}

#[tokio::test(start_paused = true)]
async fn the_nodes_panel_has_the_taints_and_the_system_pods() {
    let desk = crate::support::harness::TestCluster::new("kubeadm");
    let (out, mut arriving) = tokio::sync::mpsc::unbounded_channel();
    let poller = tokio::spawn(banister::watch::system_pods(desk.cluster().clone(), desk.reader(), out));
    let mut pods = arriving.recv().await.unwrap().unwrap();
    poller.abort();
    pods.get_mut("master01").unwrap().iter_mut().find(|pod| pod.name == "etcd-master01").unwrap().ready = false;
    let count = format!("{}/{}", pods["master01"].len() - 1, pods["master01"].len());
    let mut seat = small_with(desk.look().await);
    seat.types("\t\t").has_row(&["system pods", "cannot be read"]).send(Msg::SystemPods(Some(pods)));
    seat.has_row(&["master01", &count]).has_row(&["taints", "NoSchedule"]).has_row(&["✗etcd", "kube-apiserver"]);
    seat.types("\r").has_row(&["etcd-master01", "not Ready"]);
}
