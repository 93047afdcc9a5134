//! The operator's side of a test: a home directory, a cluster file and a person who answers.

use std::{
    path::{Path, PathBuf},
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    cluster::{
        BinarySource, Change, Cluster, DnsNames, FirewallChoice, HostName, Layouts, Node, PackageChoice, Ports, Role,
        SshSettings,
    },
    remote::{
        Asker, Look, Op,
        ssh::{Environment, SshRemote},
    },
};
use russh::keys::{PrivateKey, ssh_key::LineEnding};
use secrecy::SecretString;

use super::host::{Character, Host, new_key};

/// Long enough for a busy machine, short enough for a test that hangs to fail.
pub(crate) const SOON: Duration = Duration::from_secs(20);

/// A person who answers as told and whose questions are written down.
#[derive(Default)]
pub(crate) struct Person {
    pub(crate) accepts: bool,
    /// Answers to secrets, by what the prompt contains.
    pub(crate) secrets: Vec<(&'static str, &'static str)>,
    pub(crate) asked: Mutex<Vec<String>>,
}

impl Person {
    pub(crate) fn asked(&self) -> Vec<String> {
        self.asked.lock().unwrap().clone()
    }
}

#[async_trait]
impl Asker for Person {
    async fn accept_host_keys(&self, keys: &[banister::remote::UnknownKey]) -> bool {
        self.asked.lock().unwrap().extend(keys.iter().map(|k| format!("{} {} {}", k.host, k.key_type, k.fingerprint)));
        self.accepts
    }

    async fn secret(&self, prompt: &str) -> Option<SecretString> {
        self.asked.lock().unwrap().push(prompt.to_owned());
        self.secrets.iter().find(|(part, _)| prompt.contains(part)).map(|(_, secret)| SecretString::from(*secret))
    }
}

/// The operator's machine: a home with a key, and the cluster file.
pub(crate) struct TestCluster {
    pub(crate) home: tempfile::TempDir,
    pub(crate) cluster: Cluster,
    pub(crate) key: PrivateKey,
    pub(crate) env: Environment,
}

impl TestCluster {
    pub(crate) fn new() -> Self {
        let home = tempfile::tempdir().unwrap();
        std::fs::create_dir(home.path().join(".ssh")).unwrap();
        let key = new_key();
        let desk = Self {
            cluster: Cluster {
                path: "cluster.yaml".into(),
                name: "test".into(),
                domain: None,
                endpoint: None,
                ssh: SshSettings {
                    user: Some("root".into()),
                    identity: Some(home.path().join("key")),
                    ..SshSettings::default()
                },
                masters: Change::none(Vec::new()),
                unfinished: Vec::new(),
                unconfirmed: Vec::new(),
                unresolved: Vec::new(),
                etcd_hosts: Change::default(),
                workers: Vec::new().into(),
                layouts: Layouts::default(),
                ports: Ports::default(),
                api_ports: [].into(),
                dns_names: DnsNames::default(),
                backup_dir: "/root/backup".into(),
                firewall: FirewallChoice::default(),
                binaries: BinarySource::default(),
                packages: PackageChoice::default(),
                worker_batch: None,
                max_unavailable: None,
                evictions: banister::cluster::Evictions::default(),
                set_hostname: true,
                lifetime_days: None,
                lang: None,
                two_person_approval: false,
                restart_etcd: false,
                inventory: None,
                encrypt_to: Vec::new(),
                acknowledgements: Vec::new(),
                thresholds: banister::cluster::Thresholds::USUAL,
                notices: Vec::new(),
            },
            env: Environment {
                home: home.path().to_owned(),
                user: "root".into(),
                agent: None,
                ssh_client: None,
                askpass: None,
                global_known_hosts: Vec::new(),
                accepted_keys: home.path().join("state/banister/known_hosts"),
                entered: Arc::default(),
            },
            key,
            home,
        };
        desk.write_key("key", &desk.key);
        desk
    }

    pub(crate) fn write_key(&self, name: &str, key: &PrivateKey) {
        std::fs::write(self.path(name), key.to_openssh(LineEnding::LF).unwrap().as_bytes()).unwrap();
    }

    pub(crate) fn path(&self, name: impl AsRef<Path>) -> PathBuf {
        self.home.path().join(name)
    }

    /// The operator's own, which banister only reads.
    pub(crate) fn known_hosts(&self) -> PathBuf {
        self.path(".ssh/known_hosts")
    }

    /// Adds a host to the cluster file.
    pub(crate) fn add(&mut self, name: &str, host: &Host) -> HostName {
        self.add_at(name, host.address().port())
    }

    pub(crate) fn add_at(&mut self, name: &str, port: u16) -> HostName {
        let name = HostName::new(name);
        self.cluster.masters.keep.push(Node {
            name: name.clone(),
            address: "127.0.0.1".parse().unwrap(),
            role: Role::Existing,
            comment: None,
            ssh: SshSettings { port: Some(port), ..SshSettings::default() },
        });
        name
    }

    /// Records a host's key.
    pub(crate) fn know(&self, host: &Host) {
        let key = host.key.to_openssh().unwrap();
        self.record(&format!("[127.0.0.1]:{} {key}", host.address().port()));
    }

    pub(crate) fn record(&self, line: &str) {
        let before = std::fs::read_to_string(self.known_hosts()).unwrap_or_default();
        std::fs::write(self.known_hosts(), format!("{before}{line}\n")).unwrap();
    }

    pub(crate) fn character(&self) -> Character {
        Character { keys: vec![self.key.public_key().clone()], ..Character::default() }
    }

    pub(crate) fn remote(&self, person: Person) -> (SshRemote, Arc<Person>) {
        let person = Arc::new(person);
        let env = Environment { entered: Arc::default(), ..self.env.clone() };
        (SshRemote::new(&self.cluster, person.clone(), None, env), person)
    }
}

/// One known host and a remote that knows it.
pub(crate) async fn one_host(change: impl FnOnce(&mut Character)) -> (TestCluster, Host, HostName, SshRemote) {
    let mut desk = TestCluster::new();
    let mut character = desk.character();
    change(&mut character);
    let host = Host::start(character).await;
    let name = desk.add("m1", &host);
    desk.know(&host);
    let (remote, _) = desk.remote(Person::default());
    (desk, host, name, remote)
}

/// An operation that a host's table can recognize, whatever its shell looks like.
pub(crate) fn marked(mark: &str) -> Op {
    Look::ReadFile { path: mark.into() }.into()
}
