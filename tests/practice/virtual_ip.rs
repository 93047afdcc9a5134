//! A virtual IP with keepalived and haproxy on the masters.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use banister::{
    cluster::{FirewallChoice, HostName},
    engine::{Event, Phase, confirm::Choice, event::Outcome},
    inspect::{Code, Severity},
    practice::{
        Fault, Practice, Scenario,
        balancers::{self, VirtualIp},
        hook::{Hook, Mutation, Reply},
        units,
        world::World,
    },
    remote::{op::UnitVerb, script::processes::Program},
};

use super::{
    matrix::in_still_time,
    remove::{apply, assert_order, edit_file, without},
};
use crate::support::harness::{SPEED, TestCluster, differences};

const ADDRESS: [u8; 4] = [10, 10, 33, 99];
const BOTH: &[Program] = &[Program::Haproxy, Program::Keepalived];
const HAPROXY: &str = "/etc/haproxy/haproxy.cfg";
const KEEPALIVED: &str = "/etc/keepalived/keepalived.conf";

/// master04 is new, and master01 holds the address.
fn scenario(programs: &[Program], static_pods: bool) -> Scenario {
    let virtual_ip = Some(VirtualIp { address: ADDRESS.into(), programs: programs.to_vec(), static_pods });
    Scenario { virtual_ip, keys: 4, ..Scenario::find("kubeadm").unwrap() }
}

fn replacing_the_holder(mut scenario: Scenario) -> Scenario {
    scenario.cluster["masters"][0]["remove"] = true.into();
    scenario
}

fn without_new_master(scenario: &Scenario) -> TestCluster {
    let mut desk = TestCluster::of(scenario, SPEED);
    edit_file(&mut desk, |text| without(text, "master04"));
    desk
}

fn holders(world: &World) -> Vec<String> {
    balancers::holders(world).iter().map(|(_, host)| host.to_string()).collect()
}

fn stop(desk: &TestCluster, host: &str, unit: &str) {
    desk.practice.with(|world| units::systemctl(world, &HostName::new(host), UnitVerb::Stop, unit));
}

fn edit(desk: &TestCluster, host: &str, path: &str, old: &str, new: &str) {
    let file = format!("{host}:{path}");
    let text = desk.practice.read_text(&file).unwrap();
    assert!(text.contains(old), "{text}");
    desk.practice.write_text(&file, &text.replace(old, new)).unwrap();
}

async fn findings(desk: &TestCluster) -> Vec<(Severity, &'static str, String)> {
    let all = desk.look().await.observed.findings.clone();
    let own =
        all.iter().filter(|one| ["balancer.", "virtual-ip."].iter().any(|start| one.code.word().starts_with(start)));
    own.map(|one| (one.severity, one.code.word(), format!("{}: {}", one.headline(), one.fix))).collect()
}

async fn assert_found(desk: &TestCluster, severity: Severity, code: Code, text: &str) {
    let found = findings(desk).await;
    assert!(found.iter().any(|one| (one.0, one.1) == (severity, code.word()) && one.2.contains(text)), "{found:#?}");
}

/// Notes each moment around a change at which a request through the virtual IP could fail.
struct Client {
    practice: Practice,
    failures: Mutex<Vec<String>>,
}

impl Client {
    fn of(desk: &TestCluster) -> Arc<Self> {
        let client = Arc::new(Self { practice: desk.practice.clone(), failures: Mutex::default() });
        desk.practice.set_hook(Some(client.clone()));
        client
    }

    fn try_all(&self, change: &Mutation) {
        self.practice.with(|world| {
            let servers = balancers::servers(world, (ADDRESS, 6443).into()).map(|(_, all)| all).unwrap_or_default();
            let serves = |at: &SocketAddr| {
                let mut own = world.kube.processes.iter().filter(|p| world.hosts[&p.host].address == at.ip());
                own.any(|process| process.listens(at.port(), world.clock.now()))
            };
            if holders(world).len() != 1 || servers.is_empty() || !servers.iter().all(serves) {
                self.failures.lock().unwrap().push(format!("{change:?}: {:?} {servers:?}", holders(world)));
            }
        });
    }

    fn assert_served(&self) {
        assert_eq!(*self.failures.lock().unwrap(), [""; 0]);
    }
}

#[async_trait]
impl Hook for Client {
    async fn before(&self, change: &Mutation) {
        self.try_all(change);
    }

    async fn after(&self, change: &Mutation) -> Reply {
        self.try_all(change);
        Reply::Given
    }
}

#[test]
#[ignore = "gate"]
fn a_new_master_can_hold_the_address_and_an_undo_leaves_nothing() {
    for static_pods in [false, true] {
        in_still_time(async {
            let desk = TestCluster::of(&scenario(BOTH, static_pods), SPEED);
            assert_eq!(findings(&desk).await, []);
            let before = desk.state();
            let client = Client::of(&desk);
            let ran = desk.add_through(Phase::WORKERS).await;
            assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
            assert_order(&ran.done(), &["kubeadm.ready", "balancer.lists", "balancer.start@master04"]);
            let shown = ran.events.iter().filter(|event| matches!(event, Event::Preview(..))).collect::<Vec<_>>();
            assert!(!format!("{shown:?}{:?}", desk.run_log()).contains("practice-secret"));
            assert_eq!(desk.practice.with(|world| holders(world)), ["master01"]);
            let own = desk.practice.read_text(&format!("master04:{KEEPALIVED}")).unwrap();
            assert!(
                ["state BACKUP", "priority 99", "unicast_src_ip 10.10.33.40"].iter().all(|line| own.contains(line))
            );
            let script = desk.practice.read_text("master04:/etc/keepalived/check_apiserver.sh").unwrap();
            assert!(script.contains("10.10.33.40:6443"), "{script}");
            assert_eq!(findings(&desk).await, []);

            let mut alone = desk.practice.with(|world| world.clone());
            alone.balancers.loaded.retain(|(host, _), _| host.as_str() == "master04");
            let (holder, servers) = balancers::servers(&mut alone, (ADDRESS, 6443).into()).unwrap();
            assert_eq!((holder.as_str(), servers.len()), ("master04", 4));

            let back = desk.undo_step().await;
            assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
            desk.rest().await;
            let mut left = differences(&before, &desk.state());
            left.retain(|line| ["haproxy", "keepalived", "nonlocal"].iter().any(|word| line.contains(word)));
            left.retain(|line| !line.ends_with("None → Some(\"false\")"));
            assert_eq!(left, [""; 0]);
            client.assert_served();
        });
    }
}

#[test]
#[ignore = "gate"]
fn the_holder_hands_the_address_over_before_its_apiserver_stops() {
    for (programs, static_pods) in [(BOTH, false), (&[Program::Keepalived][..], true)] {
        in_still_time(async {
            let desk = TestCluster::of(&replacing_the_holder(scenario(programs, static_pods)), SPEED);
            let client = Client::of(&desk);
            assert_order(&apply(&desk).await, &["balancer.start", "leave.virtual-ip@master01", "master.stop"]);
            client.assert_served();
            assert_eq!(desk.practice.with(|world| holders(world)), ["master02"]);
            for host in ["master02", "master03", "master04"] {
                for path in [HAPROXY, KEEPALIVED] {
                    let text = desk.practice.read_text(&format!("{host}:{path}")).unwrap_or_default();
                    assert!(!text.contains("10.10.33.37"), "{host}: {text}");
                }
            }
            assert_eq!(findings(&desk).await, []);
            assert_eq!(apply(&desk).await, [""; 0]);
        });
    }
}

#[test]
fn a_removal_is_undone_with_the_address() {
    in_still_time(async {
        let desk = without_new_master(&replacing_the_holder(scenario(BOTH, false)));
        let before = desk.state();
        let client = Client::of(&desk);
        let (prepared, steps) = desk.steps().await;
        let steps: Vec<_> = steps.into_iter().take_while(|step| step.id().kind != "master.retire").collect();
        let ran = desk.run_through(&prepared, &steps, Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
        let back = desk.undo_step().await;
        assert_eq!(back.outcome, Outcome::Done, "{}", back.why);
        desk.rest().await;
        assert_eq!(differences(&before, &desk.state()), [""; 0]);
        client.assert_served();
    });
}

#[test]
#[ignore = "gate"]
fn a_new_master_gets_the_address_of_a_dead_one_in_a_hand_built_cluster() {
    in_still_time(async {
        let mut dead = Scenario { virtual_ip: scenario(BOTH, false).virtual_ip, ..super::remove::scenario(true) };
        dead.cluster["masters"][3]["address"] = "10.10.33.37".into();
        let desk = TestCluster::of(&dead, SPEED);
        desk.practice.with(|world| world.hosts.remove(&HostName::new("master01")));
        assert_order(&apply(&desk).await, &["master.remove", "leave.dead-balancers", "etcd.join", "balancer.start"]);
        let text = desk.practice.read_text(&format!("master02:{HAPROXY}")).unwrap();
        assert!(text.contains("server master04 10.10.33.37:6443 check\n") && !text.contains("master01"), "{text}");
        assert_eq!(findings(&desk).await, []);
    });
}

#[test]
fn no_request_goes_to_an_apiserver_that_restarts() {
    for programs in [BOTH, &[Program::Keepalived]] {
        in_still_time(async {
            let desk = without_new_master(&scenario(programs, false));
            // The apiserver of this version reads its certificates only at its start.
            let kubelet = desk.host("master01", |host| host.files.text("/usr/bin/kubelet").unwrap());
            desk.practice.write_text("master01:/usr/bin/kubelet", &kubelet.replace("v1.36.", "v1.16.")).unwrap();
            let client = Client::of(&desk);
            let checked = desk.look().await;
            let prepared = desk.prepare(banister::procedures::Renew::ALL, checked).await;
            let ran = desk.run_through(&prepared, &prepared.steps, Choice::Stop, Phase::WORKERS).await;
            assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
            let log = format!("{:?}", desk.run_log());
            assert!(log.contains("master01: restart apiserver"), "{log}");
            client.assert_served();
            let servers = desk.practice.with(|world| balancers::servers(world, (ADDRESS, 6443).into()).unwrap());
            assert_eq!((servers.0.as_str(), servers.1.len()), ("master01", if programs == BOTH { 3 } else { 1 }));
        });
    }
}

#[test]
fn a_new_keepalived_that_takes_the_address_is_stopped() {
    in_still_time(async {
        let mut scenario = scenario(BOTH, false);
        scenario.hosts.entry("master04".into()).or_default().firewalld = Some(true);
        let mut desk = TestCluster::of(&scenario, SPEED);
        Arc::make_mut(&mut desk.practice.cluster).firewall = FirewallChoice::OpenPorts;
        assert_found(&desk, Severity::Warn, Code::BalancerNewHost, "--add-protocol=vrrp").await;
        let ran = desk.add_through(Phase::WORKERS).await;
        assert!(ran.why.contains("several hosts hold the virtual IP"), "{}", ran.why);
        assert_eq!(desk.practice.with(|world| holders(world)), ["master01"]);
    });
}

#[test]
fn the_check_finds_what_is_wrong_before_any_change() {
    use Severity::{Block, Warn};
    in_still_time(async {
        let desk = TestCluster::of(&scenario(BOTH, false), SPEED);
        desk.host("master04", |host| {
            ["/usr/sbin/keepalived", "/usr/bin/curl"].map(|path| host.files.remove(path.as_ref()).unwrap())
        });
        assert_found(&desk, Block, Code::BalancerNewHost, "apt-get install -y curl keepalived").await;
        edit(&desk, "master02", KEEPALIVED, "10.10.33.39\n    }", "10.10.33.39 }");
        assert_found(&desk, Block, Code::BalancerNotEditable, "keepalived.conf line 19").await;

        let desk = without_new_master(&scenario(BOTH, false));
        edit(&desk, "master02", HAPROXY, "10.10.33.39", "10.10.33.7");
        assert_found(
            &desk,
            Warn,
            Code::BalancerMasterMissing,
            "master02: haproxy does not list these masters: master03",
        )
        .await;
        assert_found(&desk, Warn, Code::BalancerFormerMaster, "10.10.33.7").await;
        edit(&desk, "master01", KEEPALIVED, "        10.10.33.38\n", "");
        desk.practice.with(|world| balancers::load(world, &HostName::new("master01"), Program::Keepalived, None));
        assert_found(&desk, Warn, Code::VirtualIpTwice, "master01, master02").await;
        stop(&desk, "master03", "haproxy");
        assert_found(&desk, Warn, Code::BalancerDown, "systemctl enable --now haproxy").await;
        for host in ["master01", "master02", "master03"] {
            stop(&desk, host, "keepalived");
        }
        assert_found(&desk, Block, Code::VirtualIpLost, "10.10.33.99").await;

        let desk = without_new_master(&replacing_the_holder(scenario(BOTH, false)));
        stop(&desk, "master02", "keepalived");
        stop(&desk, "master03", "keepalived");
        assert_found(&desk, Block, Code::VirtualIpLastHolder, "master01").await;
        let observed = desk.look().await.observed;
        assert!(!observed.host(&HostName::new("master01")).unwrap().facts.addresses.contains(&ADDRESS.into()));
        let down = Fault::HostDown { host: "master01".into() };
        desk.practice.with(|world| down.strike(world, desk.cluster()));
        assert_found(&desk, Block, Code::VirtualIpLost, "10.10.33.99").await;
    });
}

#[test]
fn a_removed_master_that_holds_the_address_is_not_a_problem_of_vrrp() {
    in_still_time(async {
        let desk = without_new_master(&replacing_the_holder(scenario(BOTH, false)));
        edit(&desk, "master01", KEEPALIVED, "        10.10.33.38\n", "");
        desk.practice.with(|world| balancers::load(world, &HostName::new("master01"), Program::Keepalived, None));
        assert_found(&desk, Severity::Warn, Code::VirtualIpTwice, "Run `banister apply").await;
    });
}
