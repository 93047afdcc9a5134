//! A healthy cluster for tests: change one thing, then check the findings.

use std::{net::IpAddr, time::Duration};

use crate::{
    cluster::{Cluster, EtcdLayout, EtcdPair, HostName, Node, Role, file},
    formats::etcd_conf,
    inspect::{
        CertOnDisk, EtcdOnHost, Finding, HostObserved, HostSeen, NodeSeen, NodesLook, NodesSeen, Observed, Ready, Runs,
        Severity,
        balancers::Balancers,
        findings::findings,
        host::facts_op,
        joining::Joining,
        outage::{LogLine, Outage, Part, State},
    },
    pki::{CertInfo, San},
    remote::{
        Facts, FileKind, FileState, Look, RemoteError, UnitState,
        etcd::{Member, MemberStatus, Membership},
        script::processes::Program,
    },
};

/// The fixture's clock, in seconds since the epoch.
pub const NOW: i64 = 1_700_000_000;

/// One day in seconds.
pub const DAY: i64 = 86_400;

/// Three existing masters, two new masters and a worker.
pub fn cluster() -> Cluster {
    let text = "\
cluster: prod
domain: example.com
masters:
- { name: master01, address: 10.10.33.37 }
- { name: master02, address: 10.10.33.38 }
- { name: master03, address: 10.10.33.39 }
- { name: master04, address: 10.10.33.40 }
- { name: master05, address: 10.10.33.41 }
workers:
- { name: node01, address: 10.10.33.51 }
";
    let cluster = file::parse(text, "cluster.yaml".as_ref(), None).unwrap();
    cluster.adding(|node| ["master04", "master05"].contains(&node.name.as_str()))
}

/// Observed state of a healthy cluster.
pub struct Base {
    pub cluster: Cluster,
    pub hosts: Vec<HostObserved>,
    pub etcd: Result<Membership, String>,
    pub nodes: NodesLook,
}

impl Base {
    pub fn healthy() -> Self {
        let cluster = cluster();
        let hosts = cluster
            .hosts()
            .map(|n| HostObserved { name: n.name.clone(), role: n.role, seen: Ok(seen(&cluster, n)) })
            .collect();
        let members = cluster.masters.keep.iter().zip(1..).map(|(n, id)| member(&cluster, n, id)).collect();
        let asked = HostName::new("master01");
        let alarms = Vec::new();
        let differing = Vec::new();
        let node = |n: &Node| NodeSeen {
            name: cluster.node_name(n),
            ready: Ready::Yes,
            version: "v1.20.2".into(),
            address: Some(n.address),
            ..NodeSeen::default()
        };
        let nodes = cluster.hosts().filter(|n| n.role != Role::New).map(node).collect();
        let nodes = Ok(NodesSeen { asked: asked.clone(), nodes });
        Self { cluster, hosts, etcd: Ok(Membership { cluster_id: 7, asked, members, alarms, differing }), nodes }
    }

    /// A healthy cluster after a change.
    pub fn with(change: impl FnOnce(&mut Self)) -> Self {
        let mut base = Self::healthy();
        change(&mut base);
        base
    }

    pub fn findings(&self) -> Vec<Finding> {
        self.observed().findings
    }

    pub fn observed(&self) -> Observed {
        let hosts = self.hosts.clone().into();
        let etcd = self.etcd.clone();
        let nodes = self.nodes.clone();
        let mut observed = Observed {
            backup: None,
            backup_elsewhere: None,
            live: None,
            hosts,
            etcd,
            absent_members: Vec::new(),
            nodes,
            proof: crate::inspect::function::Proof::default(),
            last_restore: None,
            joining: Joining::default(),
            balancers: Balancers::default(),
            endpoints: crate::inspect::endpoint::Endpoints::default(),
            parity: crate::inspect::parity::Parity::default(),
            suspects: crate::inspect::configuration::Suspects::default(),
            findings: Vec::new(),
        };
        observed.findings = findings(&self.cluster, &observed, NOW);
        observed
    }

    /// In the order of the cluster file.
    pub fn nodes(&mut self) -> &mut Vec<NodeSeen> {
        &mut self.nodes.as_mut().unwrap().nodes
    }

    /// The only finding of this severity that contains `what`. Fails if any finding lacks a reason or advice.
    pub fn only(&self, severity: Severity, what: &str) -> Finding {
        let all = self.findings();
        for f in &all {
            assert!(!f.what.is_empty() && f.why.len() > 15 && f.fix.len() > 15, "says too little: {f:#?}");
        }
        let mut hits = all.iter().filter(|f| f.severity == severity && f.what.contains(what));
        let found = hits.next().unwrap_or_else(|| panic!("no {severity:?} with {what:?} in {all:#?}"));
        assert!(hits.next().is_none(), "{what:?} more than once in {all:#?}");
        found.clone()
    }

    /// Like [`Self::only`], for a finding whose advice contains `fix`.
    pub fn assert_found(&self, severity: Severity, what: &str, fix: &str) {
        let found = self.only(severity, what);
        assert!(found.fix.contains(fix), "{found:#?}");
    }

    /// Fails if there is a warning or a blocker.
    pub fn assert_quiet(&self) {
        self.assert_below(Severity::Warn);
    }

    /// Fails if there is a blocker.
    pub fn assert_unblocked(&self) {
        self.assert_below(Severity::Block);
    }

    fn assert_below(&self, severity: Severity) {
        let loud: Vec<_> = self.findings().into_iter().filter(|f| f.severity >= severity).collect();
        assert!(loud.is_empty(), "{loud:#?}");
    }

    pub fn node(&self, name: &str) -> Node {
        self.cluster.node(&HostName::new(name)).unwrap().clone()
    }

    pub fn seen(&mut self, name: &str) -> &mut HostSeen {
        self.hosts.iter_mut().find(|h| h.name.as_str() == name).unwrap().seen.as_mut().unwrap()
    }

    pub fn facts(&mut self, name: &str) -> &mut Facts {
        &mut self.seen(name).facts
    }

    pub fn on(&mut self, name: &str) -> &mut EtcdOnHost {
        self.seen(name).etcd.as_mut().unwrap()
    }

    pub fn down(&mut self, name: &str) {
        let error = RemoteError::Unreachable {
            host: HostName::new(name),
            address: "10.0.0.1:22".into(),
            why: "no route to host".into(),
        };
        self.hosts.iter_mut().find(|h| h.name.as_str() == name).unwrap().seen = Err(error);
    }

    /// A unit that ends with this line after each start.
    pub fn unit_fails(&mut self, name: &str, program: Program, line: &str) {
        let runs = Runs::Unit(program.name().into());
        let line = Some(LogLine::new(line, true));
        self.seen(name).outages.push(Outage { part: Part::Program(program), runs, state: State::Crashing, line });
    }

    pub fn membership(&mut self) -> &mut Membership {
        self.etcd.as_mut().unwrap()
    }

    pub fn member(&mut self, name: &str) -> &mut Member {
        self.membership().members.iter_mut().find(|m| m.name == name).unwrap()
    }

    pub fn status(&mut self, name: &str) -> &mut MemberStatus {
        self.member(name).status.as_mut().unwrap()
    }

    /// Makes a new master a started, healthy voter with the files of an earlier run.
    pub fn joined(&mut self, name: &str) -> &mut Member {
        let node = self.node(name);
        let new = member(&self.cluster, &node, 4);
        *self.on(name) = without_ca_key(on_existing());
        self.facts(name).listeners = vec![(2379, "etcd".into()), (2380, "etcd".into())];
        self.membership().members.push(new);
        self.member(name)
    }
}

fn seen(cluster: &Cluster, node: &Node) -> HostSeen {
    let etcd = match node.role {
        Role::Existing if node.name == cluster.masters.keep[0].name => Some(on_existing()),
        Role::Existing => Some(without_ca_key(on_existing())),
        Role::New => Some(EtcdOnHost {
            unit: UnitState { load: "not-found".into(), active: "inactive".into(), ..UnitState::default() },
            ..EtcdOnHost::default()
        }),
        Role::Worker | Role::Etcd | Role::Removed => None,
    };
    let ca_keys =
        if node.role == Role::Existing { vec![cluster.usual_layout().kube.issuing_ca_key()] } else { Vec::new() };
    HostSeen { facts: facts(cluster, node), etcd: etcd.map(Box::new), ca_keys, ..HostSeen::default() }
}

fn facts(cluster: &Cluster, node: &Node) -> Facts {
    let Look::Facts { space, programs, .. } = facts_op(cluster, node) else { unreachable!() };
    let serving = vec![(2379, "etcd".into()), (2380, "etcd".into()), (6443, "kube-apiserver".into())];
    Facts {
        os: "Debian GNU/Linux 12 (bookworm)".into(),
        arch: "x86_64".into(),
        clock_offset_ms: 12,
        hostname: node.name.to_string(),
        machine_id: format!("id-of-{}", node.name),
        addresses: vec![node.address],
        free: space.into_iter().map(|p| (p, 20 << 30)).collect(),
        firewalld: "absent".into(),
        ufw: "absent".into(),
        selinux: "absent".into(),
        listeners: if node.role == Role::Existing { serving } else { Vec::new() },
        programs: programs.into_iter().map(|p| (p.clone(), format!("/usr/bin/{p}").into())).collect(),
        ..Facts::default()
    }
}

fn on_existing() -> EtcdOnHost {
    EtcdOnHost {
        layout: EtcdLayout::default(),
        version: Some("3.4.23".into()),
        unit: UnitState {
            load: "loaded".into(),
            active: "active".into(),
            enabled: "enabled".into(),
            ..UnitState::default()
        },
        config: None,
        flags: Some(etcd_conf::flags("--name=m --data-dir=/var/lib/etcd --initial-cluster-state=existing")),
        unit_text: Some("[Service]\nExecStart=/usr/local/bin/etcd $ETCD_OPTS\n".into()),
        data_entries: Some(1),
        stored: None,
        ca: Some(cert("ca", "CN=etcd-ca", true)),
        ca_key: Some(true),
        certs: EtcdPair::ALL.into_iter().map(|p| (p, cert(&p.to_string(), &format!("CN=etcd-{p}"), false))).collect(),
        files: ["ca", "server", "peer", "client"].iter().map(|n| key_file(n)).collect(),
    }
}

fn without_ca_key(mut etcd: EtcdOnHost) -> EtcdOnHost {
    etcd.ca_key = None;
    etcd.files.retain(|f| !f.path.ends_with("ca.key"));
    etcd
}

fn key_file(name: &str) -> FileState {
    FileState {
        path: format!("/etc/etcd/ssl/{name}.key").into(),
        kind: FileKind::File,
        link: false,
        mode: 0o600,
        user: "etcd".into(),
        group: "etcd".into(),
        size: 1679,
        changed: 0,
        sha256: Some("0".repeat(64)),
    }
}

/// A valid certificate.
pub fn cert(name: &str, subject: &str, is_ca: bool) -> CertOnDisk {
    let sans = if is_ca { Vec::new() } else { [37, 38, 39].map(|n| San::Ip(IpAddr::from([10, 10, 33, n]))).into() };
    CertOnDisk {
        path: format!("/etc/etcd/ssl/{name}.crt").into(),
        cert: Ok(CertInfo {
            subject: subject.into(),
            issuer: "CN=etcd-ca".into(),
            sans,
            not_before: NOW - 365 * DAY,
            not_after: NOW + 3650 * DAY,
            key_type: "RSA 2048".into(),
            usages: vec!["serverAuth".into(), "clientAuth".into()],
            is_ca,
            fingerprint: format!("{name:a<64}"),
            key_fingerprint: format!("{name:b<64}"),
            serial: "01".into(),
            der: Vec::new(),
        }),
        key_matches: Some(true),
        issued_by_ca: Some(true),
        rest: Vec::new(),
        is_spare: false,
    }
}

/// A healthy voter. The member with ID 1 is the leader.
pub fn member(cluster: &Cluster, node: &Node, id: u64) -> Member {
    Member {
        id,
        name: node.name.to_string(),
        peer_urls: vec![cluster.peer_url(node)],
        client_urls: vec![cluster.client_url(node)],
        learner: false,
        host: Some(node.name.clone()),
        status: Ok(MemberStatus {
            db_in_use: None,
            quota: None,
            version: "3.4.23".into(),
            leader: 1,
            revision: 4711,
            raft_index: 5000,
            db_size: 25 << 20,
            errors: Vec::new(),
            latency: Duration::from_millis(3),
        }),
    }
}
