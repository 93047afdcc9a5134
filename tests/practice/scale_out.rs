//! Three masters to five, and back.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::{Duration, Instant},
};

use banister::{
    cluster::{EtcdPair, HostName, Voters},
    engine::{Phase, Probe, confirm::Choice, event::Outcome},
    practice::{Fault, Scenario, files::Kind},
    remote::{Do, Remote as _, Target, etcd::client_of, run_ok},
};
use etcd_client::{Channel, Client, proto::PbRangeRequest};
use hyper_util::rt::TokioIo;
use tonic::transport::{Endpoint, Uri};
use tower::service_fn;

use crate::support::harness::{SPEED, TestCluster, differences};
use crate::support::sample::sample;

const FIVE: Voters = Voters { total: 5, healthy: 5, learners: 0 };

/// Writes to the first member until it is told to stop; the keys that were acknowledged.
async fn write_until(desk: Arc<TestCluster>, stop: Arc<AtomicBool>) -> Vec<String> {
    let first = desk.cluster().masters.keep[0].clone();
    let tls = client_of(desk.cluster(), &desk.reader(), &first, EtcdPair::Client).await.unwrap();
    let stream = desk.practice.dial(&first.name, Target { address: first.address, port: 2379 }).await.unwrap();
    let (stream, _) = tls.connect(stream, first.address, &[b"h2"]).await.unwrap();
    let mut stream = Some(TokioIo::new(stream));
    let connector = service_fn(move |_: Uri| {
        let stream = stream.take();
        async move { stream.ok_or_else(|| std::io::Error::other("closed")) }
    });
    let channel = Endpoint::from_static("http://etcd").connect_with_connector(connector).await.unwrap();
    let mut client = Client::from_channel(Channel::Tonic(channel), None).await.unwrap();
    let mut written = Vec::new();
    while !stop.load(Ordering::SeqCst) {
        let key = format!("/writer/{:06}", written.len());
        client.put(key.clone(), "x", None).await.unwrap();
        written.push(key);
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    written
}

async fn adds(scenario: &str, version: &str) {
    let began = Instant::now();
    let desk = Arc::new(TestCluster::new(scenario));
    let pids = |desk: &TestCluster| ["master01", "master02", "master03"].map(|m| desk.host(m, |h| h.units["etcd"].pid));
    let before = pids(&desk);
    let stop = Arc::new(AtomicBool::new(false));
    let writer = tokio::spawn(write_until(desk.clone(), stop.clone()));
    let ran = desk.add().await;
    stop.store(true, Ordering::SeqCst);
    let written = writer.await.unwrap();
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);

    let seen = desk.members().await;
    assert_eq!(seen.voters(), FIVE);
    assert_eq!(seen.lowest_version().unwrap().to_string(), version);
    let mut names: Vec<_> = seen.members.iter().map(|m| m.name.as_str()).collect();
    names.sort_unstable();
    assert_eq!(names, ["master01", "master02", "master03", "master04", "master05"]);
    assert_eq!(pids(&desk), before, "no original's etcd was restarted");
    assert!(!written.is_empty());
    desk.practice.with(|w| {
        let cluster = w.etcd.clusters.values().next().unwrap();
        for key in &written {
            let request = PbRangeRequest { key: key.clone().into_bytes(), ..PbRangeRequest::default() };
            assert_eq!(cluster.store.range(&request).count, 1, "{key} was acknowledged");
        }
    });
    let list: Vec<_> = (37..=41).zip(1..).map(|(end, n)| format!("master0{n}=https://10.10.33.{end}:2380")).collect();
    for host in ["master01", "master04", "master05"] {
        let text = desk.host(host, |h| h.files.text("/etc/etcd/etcd.conf").unwrap());
        assert!(text.contains(&list.join(",")), "{host} does not list all of them in their order: {text}");
        desk.host(host, |h| assert_eq!(h.files.entry("/etc/etcd/ssl/peer.key".as_ref()).unwrap().mode, 0o600));
    }

    let added = desk.state();
    let again = desk.add().await;
    assert_eq!(again.done(), Vec::<String>::new(), "a second run has nothing to do");
    assert!(again.why.starts_with("nothing to do"), "{}", again.why);
    assert_eq!(differences(&added, &desk.state()), Vec::<String>::new());
    println!("{scenario}: {:?}", began.elapsed());
}

#[tokio::test(start_paused = true)]
async fn three_become_five_with_learners() {
    adds("etcd-3.4", "3.4.23").await;
}

#[tokio::test(start_paused = true)]
async fn three_become_five_without_learners() {
    adds("etcd-3.3", "3.3.25").await;
}

#[tokio::test(start_paused = true)]
async fn three_become_five_with_json_journals() {
    adds("etcd-3.5", "3.5.16").await;
}

/// etcd's `--name` need not be the host's, and is written into every list as etcd has it.
#[tokio::test(start_paused = true)]
async fn members_keep_their_own_names_in_every_list() {
    for name in sample(["etcd-3.4", "etcd-3.3"]) {
        let mut scenario = Scenario::find(name).unwrap();
        for (host, member) in [("master01", "etcd-a"), ("master02", "infra1"), ("master03", "default")] {
            scenario.hosts.entry(host.to_owned()).or_default().member = Some(member.to_owned());
        }
        let desk = TestCluster::of(&scenario, SPEED);
        let ran = desk.add().await;
        assert_eq!(ran.outcome, Outcome::Done, "{name}: {}\n{:?}", ran.why, ran.failures());
        let names = ["etcd-a", "infra1", "default", "master04", "master05"];
        let list: Vec<_> = names.iter().zip(37..).map(|(n, end)| format!("{n}=https://10.10.33.{end}:2380")).collect();
        for host in ["master01", "master02", "master03", "master04", "master05"] {
            let text = desk.host(host, |h| h.files.text("/etc/etcd/etcd.conf").unwrap());
            assert!(text.contains(&format!("--initial-cluster {} ", list.join(","))), "{name}: {host}: {text}");
        }
        let again = desk.add().await;
        assert!(again.why.starts_with("nothing to do"), "{name}: {}: {:?}", again.why, again.done());
    }
}

/// Members that have other names than their hosts, and DNS names in all their URLs, as after `etcdctl member update`.
#[tokio::test(start_paused = true)]
async fn members_with_dns_names_in_their_urls_keep_them() {
    let mut scenario = Scenario::find("etcd-3.4").unwrap();
    for (host, member) in [("master01", "infra1"), ("master02", "infra2"), ("master03", "infra3")] {
        scenario.hosts.entry(host.to_owned()).or_default().member = Some(member.to_owned());
    }
    let desk = TestCluster::of(&scenario, SPEED);
    let url = |member: &str, port| format!("https://{member}.internal:{port}");
    desk.practice.with(|w| {
        for member in w.etcd.clusters.values_mut().flat_map(|c| c.members.values_mut()) {
            (member.peer_urls, member.client_urls) = (vec![url(&member.name, 2380)], vec![url(&member.name, 2379)]);
        }
    });
    let conf = "/etc/etcd/etcd.conf";
    desk.host("master01", |h| {
        let text = h.files.text(conf).unwrap();
        let own = "advertise-peer-urls https://10.10.33.37:2380";
        let mut entry = h.files.entry(conf.as_ref()).unwrap().clone();
        entry.kind = Kind::File(text.replace(own, "advertise-peer-urls https://infra1.internal:2380").into());
        h.files.lay(conf.as_ref(), entry);
    });
    let ran = desk.add().await;
    assert_eq!(ran.outcome, Outcome::Done, "{}\n{:?}", ran.why, ran.failures());
    let old = ["infra1", "infra2", "infra3"].map(|m| format!("{m}={}", url(m, 2380)));
    for host in ["master01", "master03", "master04", "master05"] {
        let text = desk.host(host, |h| h.files.text(conf).unwrap());
        let new = "master05=https://10.10.33.41:2380";
        assert!(old.iter().all(|m| text.contains(m)) && text.contains(new), "{host}: {text}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn taken_back_everything_is_as_it_was() {
    for scenario in sample(["etcd-3.4", "etcd-3.3"]) {
        let desk = TestCluster::new(scenario);
        let before = desk.state();
        assert_eq!(desk.add().await.outcome, Outcome::Done);
        let back = desk.undo_step().await;
        assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
        assert_eq!(desk.members().await.voters(), Voters { total: 3, healthy: 3, learners: 0 });
        let left: Vec<_> = differences(&before, &desk.state())
            .into_iter()
            // systemd already knows the new masters' etcd unit.
            .filter(|d| !d.contains("unit etcd: None → Some(\"false\")"))
            .collect();
        assert_eq!(left, Vec::<String>::new(), "{scenario}");
    }
}

/// New masters of the plainest kind: no firewall, and one of them has had the user of etcd for long.
#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn undo_removes_only_the_user_that_was_made_for_it() {
    let mut scenario = Scenario::find("etcd-3.4").unwrap();
    scenario.hosts.clear();
    let desk = TestCluster::of(&scenario, SPEED);
    let user = Do::AddUser { name: "etcd".into(), home: "/home/etcd".into() };
    run_ok(&desk.practice, &HostName::new("master04"), &user.into()).await.unwrap();
    let users = || ["master04", "master05"].map(|m| desk.host(m, |h| h.users.contains("etcd")));
    let ran = desk.add().await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    assert_eq!(users(), [true, true]);
    let back = desk.undo_step().await;
    assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
    assert_eq!(users(), [true, false]);
}

#[tokio::test(start_paused = true)]
async fn a_snapshot_of_two_hours_ago_is_no_backup() {
    let desk = TestCluster::new("etcd-3.4");
    assert_eq!(desk.add_through(Phase::BACKUP).await.done(), ["backup.files", "backup.snapshot"]);
    assert_eq!(desk.add_through(Phase::BACKUP).await.done(), Vec::<String>::new());
    let (prepared, _) = desk.steps().await;
    let mut files =
        std::fs::read_dir(prepared.cx.local_dir.join(&prepared.cx.backup_name)).unwrap().map(|e| e.unwrap().path());
    let snapshot = files.next().unwrap();
    let more = files.next();
    assert_eq!(more, None);
    let file = std::fs::File::options().write(true).open(&snapshot).unwrap();
    file.set_modified(std::time::SystemTime::now() - Duration::from_hours(2)).unwrap();
    assert_eq!(desk.add_through(Phase::BACKUP).await.done(), ["backup.snapshot"]);
    assert_eq!(desk.add_through(Phase::BACKUP).await.done(), Vec::<String>::new());
}

/// The preflight check reports a dead master. Steps copy from another one, and ask only those that answer.
#[tokio::test(start_paused = true)]
async fn no_step_needs_a_master_that_is_dead() {
    let desk = TestCluster::new("etcd-3.4");
    let fault = Fault::HostDown { host: "master01".into() };
    desk.practice.with(|w| fault.strike(w, &desk.practice.cluster));
    let (_, steps) = desk.steps_for(desk.look().await).await;
    assert!(!steps.is_empty());
    for step in &steps {
        assert_ne!(step.host().map(HostName::as_str), Some("master01"), "{}", step.id());
        if let Err(e) = step.probe().await {
            panic!("{}: {e}", step.id());
        }
    }
}

/// The cluster file lists five masters. A check from any machine, also days later, shows which of them are still
/// being added.
#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn masters_count_as_new_until_everything_is_done() {
    let desk = TestCluster::new("etcd-3.4");
    let new = async || {
        desk.look().await.cluster.resuming().masters.add.iter().map(|n| n.name.to_string()).collect::<Vec<_>>()
    };
    assert_eq!(new().await, ["master04", "master05"]);
    assert_eq!(desk.add_through(Phase::START).await.outcome, Outcome::Done);
    assert_eq!(new().await, ["master04", "master05"], "the workers do not use them yet");
    let (prepared, steps) = desk.steps().await;
    let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    assert_eq!(new().await, Vec::<String>::new());
    // The usual way to stop an apiserver, and backups that were deleted.
    desk.practice.with(|w| {
        let manifest = desk.practice.cluster.usual_layout().kube.manifests.join("kube-apiserver.json");
        w.hosts.get_mut(&HostName::new("master02")).unwrap().files.remove(&manifest).unwrap();
        for host in ["master01", "master02", "master03"] {
            let _ = w.hosts.get_mut(&HostName::new(host)).unwrap().files.remove(&desk.practice.cluster.backup_dir);
        }
    });
    assert_eq!(new().await, Vec::<String>::new(), "a master that serves is never a new one");
    let mark = prepared.cx.complete_mark();
    for host in ["master04", "master05"] {
        desk.host(host, |host| host.files.remove(&mark)).unwrap();
    }
    assert_eq!(new().await, ["master04", "master05"], "an undo has begun");
    desk.host("master04", |host| host.files.make_dirs(&mark, 0o700)).unwrap();
    for step in desk.steps().await.1 {
        assert!(matches!(step.probe().await, Ok(Probe::Done(_))), "{}", step.id());
    }
}
