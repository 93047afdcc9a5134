//! Every drill: its fault shows, typing a wrong fix does not help, typing the right one does, and then adding masters works.

use std::time::Duration;

use banister::{
    actions::ActionProgress,
    cluster::HostName,
    engine::{Ending, Event, Phase, confirm::Choice, event::Outcome},
    inspect::{HostObserved, Ready, inspect_host, inspect_kube},
    practice::{
        Options,
        checks::Check,
        shell::{Exchange, NOT_FOUND, Shell, UNSUPPORTED},
    },
    training::{
        drill::{Drill, Sign},
        variant::Layout,
    },
    ui::comparison::Matrix,
    watch::{self, LogMsg, Source},
};
use tokio::sync::mpsc;

use crate::support::harness::{Ran, SPEED, TestCluster};

fn drill(name: &str) -> Drill {
    Drill::find(name).unwrap().unwrap()
}

fn begun(drill: &Drill) -> TestCluster {
    TestCluster::at(drill.build(Options { speed: SPEED, ..Options::default() }).unwrap())
}

/// Looks until the drill's fault is no longer seen, for a while.
async fn cleared(drill: &Drill, desk: &TestCluster, looks: u32) -> bool {
    for _ in 0..looks {
        if drill.cleared(&desk.look().await.observed, &desk.practice) {
            return true;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    false
}

/// Whether the fault shows, and as what else; `None` when it does.
async fn hidden(drill: &Drill, desk: &TestCluster) -> Option<String> {
    for sign in std::iter::once(&drill.sign).chain(&drill.also) {
        if let Some(seen) = not_shown(sign, desk).await {
            return Some(format!("{sign:?}: {seen}"));
        }
    }
    None
}

/// Most time for a log to say it, or for a node to be lost.
const PATIENCE: Duration = Duration::from_secs(30);

/// The masters as the panel compares them.
async fn compared(desk: &TestCluster) -> Matrix {
    let cluster = desk.cluster();
    let remote = desk.reader();
    let mut hosts: Vec<HostObserved> = Vec::new();
    for node in cluster.masters.target() {
        let mut host = inspect_host(cluster, node, &remote).await;
        if let Ok(seen) = &mut host.seen {
            seen.kube = inspect_kube(cluster, node, &remote).await.unwrap().map(Box::new);
        }
        hosts.push(host);
    }
    Matrix::new(cluster, &hosts.iter().collect::<Vec<_>>(), &[])
}

async fn not_shown(sign: &Sign, desk: &TestCluster) -> Option<String> {
    match sign {
        Sign::Compared { row, host } => {
            let matrix = compared(desk).await;
            let column = matrix.hosts.iter().position(|h| h.as_str() == host).unwrap();
            let rows: Vec<_> = matrix.parts.iter().flat_map(|p| &p.rows).filter(|r| r.differs()).collect();
            // The host alone is marked: it is the one to look at.
            let marked = |r: &&&banister::ui::comparison::Row| {
                r.label == *row && r.cells.iter().enumerate().all(|(at, cell)| cell.differs == (at == column))
            };
            rows.iter().find(marked).is_none().then(|| format!("{rows:#?}"))
        }
        Sign::Log { host, of, says } => {
            let name = HostName::new(host);
            let pod = of.starts_with("kube-");
            let source = if pod { Source::pod(&name, of) } else { Source::unit(&name, of) };
            let (to, mut arriving) = mpsc::channel(16);
            let following = tokio::spawn(watch::logs(desk.reader(), vec![source], to));
            let mut all = Vec::new();
            let said = async {
                while let Some(msg) = arriving.recv().await {
                    let LogMsg::Lines(_, lines) = msg else { continue };
                    all.extend(lines.into_iter().map(|l| l.text.to_string()));
                    if all.iter().any(|l| l.contains(says.as_str())) {
                        return;
                    }
                }
            };
            let said = tokio::time::timeout(PATIENCE, said).await.is_ok();
            following.abort();
            (!said).then(|| all.join("\n"))
        }
        Sign::Member { host } => {
            let members = desk.members().await.members;
            (!members.iter().any(|m| m.name == *host && !m.healthy())).then(|| format!("{members:#?}"))
        }
        Sign::Node { host } => {
            let node = desk.cluster().node_name(desk.cluster().node(&HostName::new(host)).unwrap());
            let (to, mut arriving) = mpsc::unbounded_channel();
            let looking = tokio::spawn(watch::nodes(desk.cluster().clone(), desk.reader(), to));
            let look = tokio::time::timeout(PATIENCE, arriving.recv()).await.unwrap().unwrap();
            looking.abort();
            let nodes = look.map(|l| l.nodes).map_err(|e| format!("{e:?}"));
            // It alone is lost: it is the one to look at.
            let lost: Vec<_> =
                nodes.iter().flatten().filter(|n| n.ready != Ready::Yes).map(|n| n.name.as_str()).collect();
            (lost != [node.as_str()]).then(|| format!("{nodes:#?}"))
        }
        Sign::Finding { host, says } => {
            let findings = desk.look().await.observed.findings.clone();
            let is_it = |f: &&banister::inspect::Finding| {
                f.severity == banister::inspect::Severity::Block
                    && f.what.contains(says.as_str())
                    && host.as_ref().is_none_or(|h| f.host.as_ref().is_some_and(|at| at.as_str() == h))
            };
            let mut all = findings.iter().flat_map(banister::inspect::Finding::with_causes);
            all.find(is_it).is_none().then(|| format!("{findings:#?}"))
        }
        Sign::Step { step, says } => {
            let shows = |ran: &Ran| {
                ran.failures().last().is_some_and(|f| {
                    f.step.to_string().starts_with(step.as_str())
                        && format!("{}\n{}", f.error, f.output.join("\n")).contains(says.as_str())
                })
            };
            let ran = added(desk, Phase::ETCD, shows).await;
            (ran.outcome == Outcome::Done || !shows(&ran))
                .then(|| format!("{:?} {} {:#?}", ran.outcome, ran.why, ran.failures()))
        }
        Sign::Waits { step } => {
            let (prepared, steps) = desk.steps().await;
            let (events, mut arriving) = mpsc::unbounded_channel();
            let mut engine = desk.engine(&prepared, Choice::Stop, events);
            let seen = async {
                while let Some(event) = arriving.recv().await {
                    if let Event::ActionProgress(id, _, ActionProgress::Waiting { what, .. }) = event
                        && id.to_string() == *step
                        && what.contains("revision ")
                    {
                        return true;
                    }
                }
                false
            };
            let hidden = tokio::select! {
                Ending { why, .. } = engine.run(&steps) => Some(why),
                seen = seen => (!seen).then(|| "the run ended".to_owned()),
            };
            // The run was cut off, so the next one finds an expired lock and takes it over.
            desk.lapse();
            *desk.take_over.lock().unwrap() = true;
            hidden
        }
    }
}

/// The last phase that matters for a drill.
fn through(drill: &Drill) -> Phase {
    let kubernetes =
        matches!(drill.sign, Sign::Compared { .. } | Sign::Log { .. } | Sign::Node { .. } | Sign::Member { .. });
    if kubernetes { Phase::WORKERS } else { Phase::ETCD }
}

/// Adds masters, and tries again until a member that was just fixed is healthy, or the run fails as `expected`.
async fn added(desk: &TestCluster, through: Phase, expected: impl Fn(&Ran) -> bool) -> Ran {
    let mut ran = desk.add_through(through).await;
    for _ in 0..50 {
        if ran.outcome == Outcome::Done
            || expected(&ran)
            || !["leader", "answer", "healthy"].iter().any(|w| ran.why.contains(w))
        {
            break;
        }
        tokio::time::sleep(Duration::from_millis(20)).await;
        ran = desk.add_through(through).await;
    }
    ran
}

/// Types a script, all of whose commands the shell must support.
fn typed(desk: &TestCluster, script: &str) -> Vec<Exchange> {
    let exchanges = Shell::run_script(&desk.practice, script);
    for Exchange { prompt, command, output, status, .. } in &exchanges {
        println!("{prompt}{command}\n{}", output.trim_end());
        assert!(
            ![UNSUPPORTED, NOT_FOUND].contains(status) && !output.contains("practice shell"),
            "{command}: {output}"
        );
    }
    exchanges
}

async fn drilled(name: &str, layout: Layout) -> bool {
    let file = format!("{}/assets/practice/drills/{name}.yaml", env!("CARGO_MANIFEST_DIR"));
    let Some(drill) = Drill::parse(name, &std::fs::read_to_string(file).unwrap(), Some(layout)).unwrap() else {
        return false;
    };
    let name = format!("{name} on {layout:?}");
    let desk = begun(&drill);
    // The symptoms are described for the drill's own layout. On both, the cluster must count as broken.
    if layout == Layout::HandBuilt || drill.kubeadm.is_none() || drill.needs_a_run() {
        assert_eq!(hidden(&drill, &desk).await, None, "{name}: the fault does not show");
    }
    for cause in &drill.causes {
        assert!(typed(&desk, &cause.script).iter().all(|exchange| exchange.harms.is_empty()), "{name}");
    }
    assert!(!cleared(&drill, &desk, 1).await, "{name}: nothing is broken");

    let mistakes: Vec<_> = drill.repairs.iter().filter(|repair| repair.mistake.is_some()).collect();
    assert!(!mistakes.is_empty(), "{name}");
    // A beginner can choose every wrong fix before the right one.
    let beginner = TestCluster::at(desk.practice.fork());
    for mistake in mistakes {
        typed(&beginner, &mistake.script);
        beginner.practice.pass(Duration::from_mins(1));
        assert!(!cleared(&drill, &beginner, 1).await, "{name}: \"{}\" fixes it", mistake.text.en);
    }
    let solution = &drill.solution().unwrap().script;
    for exchange in typed(&desk, solution) {
        assert!(!exchange.harms.iter().any(|harm| harm.is_outage()), "{name}: {exchange:?}");
    }
    assert!(recovers(&drill, &desk).await, "{name}: {:#?}", desk.blocking().await);
    typed(&beginner, solution);
    assert!(recovers(&drill, &beginner).await, "{name}, after the mistakes: {:#?}", beginner.blocking().await);

    if drill.destroyed.is_empty() && layout == Layout::HandBuilt {
        let ran = added(&desk, through(&drill), |_| false).await;
        assert_eq!(ran.outcome, Outcome::Done, "{name}: {}", ran.why);
    }
    true
}

async fn recovers(drill: &Drill, desk: &TestCluster) -> bool {
    desk.practice.pass(Duration::from_mins(1));
    cleared(drill, desk, 10).await
}

macro_rules! each {
    ($($test:ident $name:literal)*) => {
        $(#[tokio::test(start_paused = true)]
        #[ignore = "gate"]
        async fn $test() {
            assert!(drilled($name, Layout::HandBuilt).await | drilled($name, Layout::Kubeadm).await);
        })*

        #[test]
        fn every_drill_is_tested() {
            let mut tested = vec![$($name),*];
            tested.sort_unstable();
            let mut all: Vec<_> = Drill::names().collect();
            all.sort_unstable();
            assert_eq!(tested, all);
        }
    };
}

each! {
    host_down "host-down"
    member_down "member-down"
    clocks_apart "clocks-apart"
    old_data "old-data"
    disk_full "disk-full"
    read_only "read-only"
    san_missing "san-missing"
    expired "expired"
    foreign_ca "foreign-ca"
    no_space "no-space"
    alarm_returns "alarm-returns"
    typo_2378 "typo-2378"
    key_owner "key-owner"
    stranger "stranger"
    second_member "second-member"
    unit_fails "unit-fails"
    stuck_learner "stuck-learner"
    stray_manifest "stray-manifest"
    nodename_newline "nodename-newline"
    proxy_not_restarted "proxy-not-restarted"
    stale_etcd_servers "stale-etcd-servers"
    service_account_keys "service-account-keys"
    lost_key "lost-key"
    fresh_ca "fresh-ca"
    lost_master "lost-master"
    burned_rack "burned-rack"
    monday_morning "monday-morning"
    kubelet_disabled "kubelet-disabled"
    deleted_cert "deleted-cert"
    old_edit "old-edit"
    lost_flag "lost-flag"
    damaged_member "damaged-member"
    started_empty "started-empty"
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn copied_keys_help_only_after_a_restart_of_any_kind() {
    let drill = drill("service-account-keys");
    let desk = begun(&drill);
    typed(&desk, "master01$ scp /etc/kubernetes/pki/sa.* master02:/etc/kubernetes/pki/");
    assert!(!recovers(&drill, &desk).await, "the running apiserver has read the other keys");
    typed(&desk, "master02$ reboot");
    assert!(recovers(&drill, &desk).await);
}

#[tokio::test(start_paused = true)]
async fn of_a_stray_copy_the_old_flags_run() {
    let drill = drill("stray-manifest");
    let desk = begun(&drill);
    let flagged = |host: &str| {
        desk.practice.with(|w| {
            let own = w.kube.processes.iter().filter(|p| p.host.as_str() == host && p.is_apiserver() && !p.is_ending());
            own.map(|p| p.args.iter().any(|a| a == "--max-requests-inflight=800")).collect::<Vec<_>>()
        })
    };
    assert_eq!((flagged("master01"), flagged("master02"), flagged("master03")), (vec![true], vec![false], vec![true]));
    typed(&desk, &drill.solution().unwrap().script);
    assert!(cleared(&drill, &desk, 200).await);
    assert_eq!(flagged("master02"), [true]);
}

#[test]
fn a_check_of_something_that_is_not_there_does_not_hold() {
    let desk = TestCluster::new("etcd-3.4");
    let host = || "master09".to_owned();
    for check in [
        Check::Writable { host: host() },
        Check::UnitStarts { host: host() },
        Check::ManifestsInForce { host: host() },
        Check::AgentReady { host: host() },
        Check::EtcdServers { host: host() },
        Check::ProxyInForce { host: host() },
    ] {
        assert!(!desk.practice.holds(std::slice::from_ref(&check)), "{check:?}");
    }
    // And on an undisturbed cluster all of them hold.
    let master = || "master02".to_owned();
    let worker = "node01".to_owned();
    let checks = [
        Check::Writable { host: master() },
        Check::UnitStarts { host: master() },
        Check::CatchesUp,
        Check::AllStarted,
        Check::ManifestsInForce { host: master() },
        Check::AgentReady { host: master() },
        Check::AccountKeysSame,
        Check::ClusterCaSame,
        Check::EtcdServers { host: master() },
        Check::ProxyInForce { host: worker },
    ];
    for check in checks {
        assert!(desk.practice.holds(std::slice::from_ref(&check)), "{check:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_file_fixed_by_hand_and_a_restart_cure_the_typo_too() {
    let drill = drill("typo-2378");
    let desk = begun(&drill);
    let mut shell = Shell::new(&desk.practice);
    shell.run("ssh master02");
    shell.run("vi /etc/etcd/etcd.conf");
    let mut document = shell.take_document().unwrap();
    document.text = document.text.replace("2378", "2380");
    shell.save(&document);
    assert!(!cleared(&drill, &desk, 2).await, "etcd reads the file when it starts");
    shell.run("systemctl restart etcd");
    assert!(cleared(&drill, &desk, 100).await);
    let mode = desk.host("master02", |h| {
        let entry = h.files.entry("/etc/etcd/etcd.conf".as_ref()).unwrap();
        (entry.mode, entry.owner.user.clone())
    });
    assert_eq!(mode, (0o644, "etcd".to_owned()), "owner and mode stay");
}

/// Not `unit-fails` and `stuck-learner`: their faults do not exist until a new member starts.
#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_check_lists_the_cause_of_a_drill_first() {
    let causes = [
        ("host-down", "host.no-answer"),
        ("member-down", "etcd.unit-down"),
        ("clocks-apart", "host.clock-wrong"),
        ("old-data", "etcd.data-left"),
        ("disk-full", "host.disk-space-low"),
        ("kubelet-disabled", "kubelet.down"),
        ("read-only", "host.read-only"),
        ("san-missing", "cert.address-missing"),
        ("expired", "cert.expired"),
        ("foreign-ca", "ca.differs"),
        ("no-space", "etcd.alarm"),
        ("alarm-returns", "etcd.alarm"),
        ("typo-2378", "etcd.listen-port"),
        ("key-owner", "etcd.key-owner"),
        ("stranger", "etcd.member-unknown"),
        ("stray-manifest", "manifest.duplicate"),
        ("nodename-newline", "calico.name-newline"),
        ("proxy-not-restarted", "proxy.old-config"),
        ("deleted-cert", "cert.missing"),
        ("old-edit", "file.invalid"),
        ("lost-flag", "master.differs"),
        ("second-member", "etcd.member-not-started"),
        ("stale-etcd-servers", "apiserver.one-etcd"),
        ("service-account-keys", "keys.differ"),
        ("lost-key", "master.differs"),
        ("fresh-ca", "keys.differ"),
        ("monday-morning", "cert.expired"),
        ("lost-master", "etcd.dead-voter"),
        ("burned-rack", "host.no-answer"),
        ("damaged-member", "etcd.data-damaged"),
        ("started-empty", "etcd.started-empty"),
    ];
    let mut found = Vec::new();
    for name in Drill::names().filter(|name| !["unit-fails", "stuck-learner"].contains(name)) {
        found.push((name, begun(&drill(name)).look().await.observed.findings[0].code.word()));
    }
    assert_eq!(found, causes);
}
