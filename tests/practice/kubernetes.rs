//! All phases with Kubernetes on the practice cluster, and their undo.

use std::{collections::BTreeMap, path::Path, time::Instant};

use banister::{
    cluster::{HostName, Voters},
    engine::{Phase, event::Outcome},
    inspect::read_running,
    practice::{files::sha256, world::World},
    remote::script::processes::Program,
};

use crate::support::harness::{Ran, TestCluster, differences};

/// The failed step and its error, for a test's message.
fn told(ran: &Ran) -> String {
    let failures: Vec<_> = ran.failures().iter().map(|f| format!("{f:?}")).collect();
    format!("{}\n{}", ran.why, failures.join("\n"))
}

/// Every file of Kubernetes on every host, by its sum.
fn sums(world: &World) -> BTreeMap<String, String> {
    let dirs = ["/etc/kubernetes", "/etc/calico", "/etc/cni", "/opt", "/var/lib/calico"];
    let mut sums = BTreeMap::new();
    for host in world.hosts.values() {
        for (path, entry) in dirs.iter().flat_map(|d| host.files.below(Path::new(d))) {
            sums.extend(sha256(entry).map(|sum| (format!("{}:{}", host.name, path.display()), sum)));
        }
    }
    sums
}

#[tokio::test(start_paused = true)]
async fn five_masters_with_everything_and_back_to_three() {
    let began = Instant::now();
    let desk = TestCluster::new("etcd-3.4");
    let before = desk.state();
    let bytes = desk.practice.with(|w| sums(w));
    let ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", told(&ran));
    println!("grown after {:?}: {} steps", began.elapsed(), ran.done().len());

    assert_eq!(desk.members().await.voters(), Voters { total: 5, healthy: 5, learners: 0 });
    desk.practice.with(|world| {
        let store = world.kube.stores.values().next().unwrap();
        for name in ["master04", "master05"] {
            let node = &store.nodes[&format!("{name}.example.com")];
            assert!(node.unschedulable && node.labels.contains_key("node-role.kubernetes.io/master"), "{node:?}");
            assert_eq!(node.host, HostName::new(name));
        }
        assert_eq!(store.agents.len(), 7);
        for (node, agent) in &store.agents {
            assert_eq!(agent.endpoints.split(',').count(), 5, "{node}: {}", agent.endpoints);
        }
        let of =
            |program: &str| world.kube.processes.iter().filter(|p| p.program() == program && !p.is_ending()).count();
        assert_eq!(["kube-apiserver", "kube-controller-manager", "kube-scheduler"].map(of), [5, 5, 5]);
        for process in world.kube.processes.iter().filter(|p| p.is_apiserver()) {
            let servers = process.args.iter().find(|a| a.starts_with("--etcd-servers=")).unwrap();
            assert_eq!(servers.split(',').count(), 5, "{}: {servers}", process.host);
        }
        for (host, container) in &world.kube.containers {
            assert_eq!(String::from_utf8_lossy(&container.seen).matches("server 10.").count(), 5, "{host}");
        }
    });
    for host in ["master04", "master05"] {
        let name = desk.host(host, |h| h.files.text("/var/lib/calico/nodename").unwrap());
        assert_eq!(name, format!("{host}.example.com"), "without a line end");
        desk.host(host, |h| assert_eq!(h.files.entry("/etc/kubernetes/pki/sa.key".as_ref()).unwrap().mode, 0o600));
    }

    desk.rest().await;
    let added = desk.state();
    let again = desk.add_through(Phase::WORKERS).await;
    assert_eq!(again.done(), Vec::<String>::new(), "a second run has nothing to do");
    assert!(again.why.starts_with("nothing to do"), "{}", told(&again));
    assert_eq!(differences(&added, &desk.state()), Vec::<String>::new());
    println!("and again after {:?}", began.elapsed());

    let back = desk.undo_step().await;
    assert_eq!(back.outcome, Outcome::Done, "{}", told(&back));
    println!("and back after {:?}", began.elapsed());
    assert_eq!(desk.members().await.voters(), Voters { total: 3, healthy: 3, learners: 0 });
    desk.rest().await;
    // systemd already knows the new masters' units.
    let heard = |d: &String| d.contains(" unit ") && d.contains("None → Some(\"false\")");
    let left: Vec<_> = differences(&before, &desk.state()).into_iter().filter(|d| !heard(d)).collect();
    assert_eq!(left, Vec::<String>::new());
    assert_eq!(bytes, desk.practice.with(|w| sums(w)), "every file of Kubernetes is as it was, to the byte");
}

#[tokio::test(start_paused = true)]
async fn the_components_of_a_master_are_found_as_they_run() {
    let desk = TestCluster::new("etcd-3.4");
    let found = read_running(&desk.reader(), &HostName::new("master01")).await.unwrap();
    let mut lines: Vec<_> = found.iter().map(|c| format!("{} {:?}", c.program.name(), c.runs)).collect();
    lines.sort_unstable();
    let expected = [
        "containerd Unit(\"containerd\")",
        "dockerd Unit(\"docker\")",
        "etcd Unit(\"etcd\")",
        "kube-apiserver StaticPod(\"/etc/kubernetes/manifests/kube-apiserver.json\")",
        "kube-controller-manager StaticPod(\"/etc/kubernetes/manifests/kube-controller-manager.json\")",
        "kube-scheduler StaticPod(\"/etc/kubernetes/manifests/kube-scheduler.json\")",
        "kubelet Unit(\"kubelet\")",
    ];
    assert_eq!(lines, expected);
    let etcd = found.iter().find(|c| c.program == Program::Etcd).unwrap();
    assert_eq!(
        (etcd.file("data-dir"), &etcd.process.as_ref().unwrap().ports[..]),
        (Some("/var/lib/etcd".into()), &[2379, 2380][..])
    );
}

#[tokio::test(start_paused = true)]
async fn an_apiserver_that_is_alive_but_not_ready_is_not_healthy() {
    use banister::{actions::apiserver, remote::kube::KubeLook};

    let desk = TestCluster::new("kubeadm");
    let cluster = &desk.look().await.cluster;
    let remote = desk.reader();
    let master = &cluster.masters.keep[0];
    let kube = &cluster.usual_layout().kube;
    let client = apiserver::client_of(&remote, &master.name, &kube.ca(), &kube.admin_conf).await.unwrap();
    let port = apiserver::own(cluster, master);
    let route = banister::remote::Route::master(&master.name, port.address, port.port);
    let api = KubeLook::new(remote.clone(), route, client.clone(), None);
    api.ready().await.unwrap();

    desk.practice.with(|w| w.kube.unready.insert(master.name.clone()));
    assert_eq!(api.raw("/healthz").await.unwrap().unwrap().expose(), b"ok");
    let errors = [
        api.ready().await.unwrap_err().to_string(),
        apiserver::ready(&remote, &client, &master.name, port).await.unwrap_err(),
    ];
    for error in errors {
        assert!(error.contains("/readyz") && error.contains("[-]informer-sync failed"), "{error}");
    }
}
