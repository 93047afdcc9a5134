//! A healthy cluster of an installer with empty hosts beside it, its cluster file, and what its users can notice.

use std::{collections::BTreeMap, net::IpAddr, path::Path, sync::Arc};

use banister::{
    cluster::HostName,
    engine::Outcome,
    practice::{Fault, Options, Scenario, cluster_of, files::Kind, host::Power, world::World},
    procedures::{Goal, Masters, Task},
};
use serde_json::json;
use serde_yaml::Value;

use crate::{
    practice::{
        others::rewrite,
        restore::{
            outage::{Outage, Told},
            referee,
        },
    },
    support::harness::unchanged,
};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Layout {
    Kubespray,
    Kubeasz,
    Kubekey,
    /// etcd on hosts of its own, as units.
    EtcdUnits,
    /// The same, as static pods.
    EtcdPods,
}

pub struct Site {
    pub outage: Outage,
    scenario: Scenario,
    /// Process IDs of etcd at the start.
    first_pids: BTreeMap<HostName, u32>,
}

/// `master` or `etcd`.
fn kind(host: &str) -> &str {
    host.trim_end_matches(char::is_numeric)
}

fn address(host: &str) -> IpAddr {
    let number: u8 = host[kind(host).len()..].parse().unwrap();
    [10, 10, 33, number + if kind(host) == "etcd" { 20 } else { 36 }].into()
}

fn list<'a>(scenario: &'a mut Scenario, host: &str) -> Option<&'a mut Vec<Value>> {
    scenario.cluster.get_mut(if kind(host) == "etcd" { "etcd" } else { "masters" })?.as_sequence_mut()
}

fn entry(host: &str) -> Value {
    serde_yaml::to_value(json!({ "name": host, "address": address(host) })).unwrap()
}

impl Site {
    /// The empty hosts `master04` and `etcd04` are not in the file yet.
    pub fn new(layout: Layout) -> Self {
        let mut scenario = match layout {
            Layout::Kubespray => unchanged("kubespray"),
            Layout::Kubeasz => unchanged("kubeasz"),
            Layout::Kubekey => unchanged("kubekey"),
            Layout::EtcdUnits => unchanged("external-etcd"),
            Layout::EtcdPods => {
                Scenario { layout: Some("static-pods-etcd-hosts".into()), ..unchanged("external-etcd") }
            }
        };
        scenario.keys = 5;
        scenario.cluster["workers"].as_sequence_mut().unwrap().truncate(1);
        let mut all = scenario.clone();
        for host in ["master04", "etcd04"] {
            if let Some(list) = list(&mut all, host) {
                list.push(entry(host));
                all.new.push(host.into());
            }
        }
        let outage = Outage::of(&all);
        let first_pids =
            outage.desk.practice.with(|world| world.etcd.processes.iter().map(|p| (p.host.clone(), p.pid)).collect());
        let mut site = Self { outage, scenario, first_pids };
        site.save_file();
        site
    }

    fn save_file(&mut self) {
        self.outage.file = Arc::new(cluster_of(&self.scenario, Options::default()).unwrap());
        self.outage.desk.practice.cluster = self.outage.file.clone();
    }

    pub fn with<T>(&self, work: impl FnOnce(&mut World) -> T) -> T {
        self.outage.desk.practice.with(work)
    }

    /// Creates a file in `/etc`.
    pub fn create(&self, host: &str, path: &str, text: &str) {
        self.with(|world| {
            let host = world.hosts.get_mut(&HostName::new(host)).unwrap();
            let like = host.files.entry(Path::new("/etc/hostname")).unwrap().clone();
            host.files.lay(Path::new(path), like);
            rewrite(host, path.as_ref(), text.into());
        });
    }

    pub fn list(&mut self, host: &str) {
        list(&mut self.scenario, host).unwrap().push(entry(host));
        self.save_file();
    }

    pub fn mark_removed(&mut self, host: &str) {
        let listed = list(&mut self.scenario, host).unwrap().iter_mut().find(|entry| entry["name"] == host);
        listed.unwrap()["remove"] = true.into();
        self.save_file();
    }

    /// Like [`Self::move_dns_name`], and for an endpoint that is the address of master01.
    pub fn move_endpoint(&mut self) {
        self.move_dns_name();
        if self.scenario.layout.as_deref() == Some("static-pods-etcd-unit") {
            self.scenario.cluster.insert("endpoint".into(), format!("{}:6443", address("master02")).into());
            self.save_file();
        }
    }

    /// Where the API has a DNS name, the operator lets it lead to master02 in place of master01.
    pub fn move_dns_name(&self) {
        self.with(|world| {
            for host in world.hosts.values_mut() {
                for name in ["api.example.com", "lb.kubesphere.local"] {
                    let [old, new] = ["master01", "master02"].map(|master| format!("{} {name}", address(master)));
                    if let Some(text) = host.files.text("/etc/hosts").filter(|text| text.contains(&old)) {
                        rewrite(host, "/etc/hosts".as_ref(), text.replace(&old, &new).into_bytes());
                    }
                }
            }
        });
    }

    pub async fn lose(&mut self, host: &str) {
        self.outage.strike(&[host], |host| Fault::HostDown { host });
        self.first_pids.remove(&HostName::new(host));
        self.outage.desk.rest().await;
    }

    /// An empty machine takes the name and the address of a lost one.
    pub fn reinstall(&self, name: &str) {
        self.with(|world| {
            let mut host = world.hosts.remove(&HostName::new(format!("{}04", kind(name)))).unwrap();
            host.name = HostName::new(name);
            host.address = address(name);
            rewrite(&mut host, "/etc/hostname".as_ref(), format!("{name}\n").into_bytes());
            world.kube.containers.remove(&host.name);
            world.hosts.insert(host.name.clone(), host);
        });
    }

    pub async fn run(&mut self, goal: impl Into<Goal>) -> Told {
        let goal = goal.into();
        // A removal and an undo move etcd's data away, which a restore must not do.
        self.outage.has_referee = matches!(goal, Goal::Restore(_));
        Box::pin(self.outage.run(Task::whole(goal))).await
    }

    /// No other etcd may restart, and a second run has nothing to do.
    pub async fn apply(&mut self) {
        self.run(Masters).await.ends(Outcome::Done);
        self.assert_no_etcd_restarted();
        Box::pin(self.outage.run_in_vain(Masters)).await.ends(Outcome::Done).says("nothing to do");
    }

    pub fn assert_no_etcd_restarted(&self) {
        self.with(|world| {
            for etcd in &world.etcd.processes {
                assert!(self.first_pids.get(&etcd.host).is_none_or(|pid| *pid == etcd.pid), "{} restarted", etcd.host);
            }
        });
    }

    /// Hosts that should run etcd, by the file.
    pub fn members(&self) -> Vec<String> {
        self.staying(if self.scenario.cluster.contains_key("etcd") { "etcd" } else { "masters" })
    }

    fn staying(&self, key: &str) -> Vec<String> {
        let hosts = self.scenario.cluster[key].as_sequence().unwrap().iter().filter(|host| host["remove"] != true);
        sorted(hosts.map(|host| host["name"].as_str().unwrap().to_owned()))
    }

    /// Members, apiservers, Ready nodes and the proxies' lists are those of the file.
    pub fn assert_as_in_file(&self) {
        let masters = self.staying("masters");
        self.with(|world| {
            assert_eq!(referee::flaw(world), None);
            let etcd = referee::current(world);
            let members = etcd.members.keys().map(|id| world.etcd.of_member(etcd.id, *id).unwrap().host.to_string());
            assert_eq!(sorted(members), self.members());
            for program in ["kube-apiserver", "kube-controller-manager", "kube-scheduler"] {
                let serving =
                    world.kube.processes.iter().filter(|p| p.program() == program && p.serves(world.clock.now()));
                assert_eq!(sorted(serving.map(|p| p.host.to_string())), masters, "{program}");
            }
            let nodes = &world.kube.stores[&etcd.id].nodes;
            assert_eq!(sorted(nodes.keys().cloned()), [masters.clone(), self.staying("workers")].concat());
            for node in nodes.values() {
                assert_eq!(node.json(world)["status"]["conditions"][0]["status"], "True", "{} is not Ready", node.name);
            }
            let marks = |name: &String| (nodes[name].labels.len(), nodes[name].taints.len(), nodes[name].unschedulable);
            assert!(masters.iter().all(|name| marks(name) == marks(&masters[0])), "{nodes:#?}");
            for (host, proxy) in world.kube.containers.iter().filter(|(host, _)| nodes.contains_key(host.as_str())) {
                let servers = proxy.read_conf(&String::from_utf8_lossy(&proxy.seen)).unwrap().servers;
                let expected = sorted(masters.iter().map(|name| address(name)));
                assert_eq!(sorted(servers.iter().map(std::net::SocketAddr::ip)), expected, "proxy of {host}");
            }
        });
    }

    /// Files of other hosts, objects and running clients with the address of a host.
    pub fn naming(&self, old: &str) -> Vec<String> {
        let address = address(old).to_string();
        // A change of etcd's manifest would restart it.
        let history = ["/root/backup", "/var/lib/etcd", "/etc/kubernetes/manifests/etcd.yaml"];
        let mut places = Vec::new();
        let mut look = |place: String, text: &str| places.extend(text.contains(&address).then_some(place));
        self.with(|world| {
            for host in world.hosts.values().filter(|host| host.name.as_str() != old && host.power == Power::Up) {
                for (path, entry) in host.files.below(Path::new("/")) {
                    if let Kind::File(bytes) = &entry.kind
                        && !history.iter().any(|kept| path.starts_with(kept))
                    {
                        look(format!("{}:{}", host.name, path.display()), &String::from_utf8_lossy(bytes));
                    }
                }
            }
            let store = &world.kube.stores[&referee::current(world).id];
            for (path, object) in &store.objects {
                look(path.clone(), &object.value.to_string());
            }
            for (node, agent) in &store.agents {
                look(format!("Calico on {node}"), &format!("{} {:?}", agent.endpoints, agent.env));
            }
            for process in world.kube.processes.iter().filter(|process| process.is_apiserver()) {
                look(format!("apiserver on {}", process.host), &process.args.join(" "));
            }
        });
        places
    }
}

fn sorted<T: Ord>(items: impl Iterator<Item = T>) -> Vec<T> {
    let mut items: Vec<_> = items.collect();
    items.sort();
    items
}
