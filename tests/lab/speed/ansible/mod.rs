//! The same change on 100 hosts with banister's batches and with Ansible: back up and write nginx's file, test it, reload
//! nginx, and check its answer. The logins count. The hosts are no cluster, so there is no preflight check and no guard.

use std::{
    io::{BufRead as _, BufReader},
    path::Path,
    process::{Command, Stdio},
    sync::Arc,
    time::{Duration, Instant},
};

use banister::{
    actions::{
        Action as _, ActionContext, ActionError, Shown,
        batch::{Batch, PerHost},
        run::run_op,
        wait::{Check, Timer, poll},
    },
    cluster::{Batches, Cluster, HostName, Node, Role, SshSettings},
    guard::Impact,
    remote::{
        Content, NoOperator, Op, Put, Target,
        op::{Balancer, ConfPath, Owner, Starter},
        script::processes::Program,
        ssh::{Environment, SshRemote},
    },
};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

use super::acting::acting;
use crate::hosts::{say, text};

const HOSTS: u8 = 100;
const AT_ONCE: usize = 50;
const HERE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/lab/speed/ansible");
const FILE: &str = "/srv/nginx.conf";
const WORD: &str = "by-banister";

#[derive(Debug)]
struct Change(Node);

impl Change {
    /// The operation that updates the proxy of a worker.
    fn op(&self) -> Op {
        let text = include_str!("nginx.conf").replace("{{ ansible_host }}", &self.0.address.to_string());
        Op::Put(Put::ReloadBalancer {
            balancer: Balancer {
                program: Program::Nginx,
                executable: "nginx".into(),
                arguments: ["-e", "stderr", "-c", FILE].map(String::from).into(),
                starter: Starter::Unit("nginx".into()),
                files: vec![ConfPath { on_host: FILE.into(), seen_as: FILE.into() }],
            },
            path: FILE.into(),
            content: Content::Text(text.replace("{{ word }}", WORD)),
            mode: 0o644,
            owner: Owner::root(),
            backup: "/srv/backup/nginx.conf".into(),
            tolerated: None,
        })
    }
}

impl PerHost for Change {
    fn host(&self) -> HostName {
        self.0.name.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.0.name, [self.op()])
    }

    fn shown(_: &[Self]) -> Shown {
        Shown { host: None, title: String::new(), commands: String::new(), short: Vec::new() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        run_op(cx, &self.0.name, &self.op()).await?;
        poll(cx, Timer::start(Duration::from_secs(30), Duration::from_secs(1)), || async {
            let mut stream = cx.reader().dial(&self.0.name, Target { address: self.0.address, port: 8089 }).await?;
            let mut answer = String::new();
            stream.write_all(b"GET / HTTP/1.0\r\n\r\n").await.unwrap();
            stream.read_to_string(&mut answer).await.unwrap();
            Ok(Check::unless((!answer.ends_with(WORD)).then_some(answer)))
        })
        .await
    }
}

async fn with_banister(dir: &Path, workers: &[Node]) {
    let ssh = SshSettings {
        user: Some("root".into()),
        port: Some(2222),
        identity: Some(dir.join("key")),
        ..SshSettings::default()
    };
    let cluster = Cluster { ssh, workers: workers.to_vec().into(), ..Cluster::default() };
    // Without `connect_all`, no more hosts log in at a time than with Ansible.
    let cx =
        acting(SshRemote::new(&cluster, Arc::new(NoOperator), None, Environment::of_process(dir.join("known_hosts"))));
    for batch in Batches::up_to(AT_ONCE).split(workers.iter().cloned().map(Change)) {
        Batch(batch).run(&cx).await.unwrap();
    }
}

fn with_ansible(dir: &Path, workers: &[Node]) {
    let inventory: Vec<_> = workers.iter().map(|worker| worker.address.to_string()).collect();
    let out = Command::new(dir.join("ansible/bin/ansible-playbook"))
        .args([&format!("{HERE}/change.yaml"), "--inventory", &inventory.join(","), "--forks", &AT_ONCE.to_string()])
        .arg(format!("--private-key={}/key", dir.display()))
        .arg(format!("--ssh-common-args=-o UserKnownHostsFile={}/known_hosts", dir.display()))
        .envs([("ANSIBLE_HOME", dir), ("ANSIBLE_SSH_CONTROL_PATH_DIR", dir)])
        .envs([("ANSIBLE_PIPELINING", "true"), ("ANSIBLE_TIMEOUT", "60"), ("LC_ALL", "C.UTF-8")])
        .env("ANSIBLE_SSH_ARGS", "-o ControlMaster=auto -o ControlPersist=10m")
        .output()
        .unwrap();
    assert!(out.status.success(), "{}{}", text(&out.stdout), text(&out.stderr));
    assert_eq!(text(&out.stdout).matches("changed=2").count(), workers.len());
}

fn seconds(work: impl FnOnce()) -> f64 {
    let began = Instant::now();
    work();
    began.elapsed().as_secs_f64()
}

pub fn a_hundred_hosts_beside_ansible() {
    let scratch = tempfile::tempdir().unwrap();
    let dir = scratch.path();
    let mut fleet = Command::new(format!("{HERE}/fleet"))
        .arg(dir)
        .arg(HOSTS.to_string())
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    assert_eq!(BufReader::new(fleet.stdout.take().unwrap()).lines().next().expect("the hosts start").unwrap(), "up");
    let worker = |number| Node {
        name: HostName::new(format!("node{number}")),
        address: [127, 0, 1, number].into(),
        role: Role::Worker,
        comment: None,
        ssh: SshSettings::default(),
    };
    let workers: Vec<_> = (1..=HOSTS).map(worker).collect();

    let ours = seconds(|| tokio::runtime::Runtime::new().unwrap().block_on(with_banister(dir, &workers)));
    let theirs = seconds(|| with_ansible(dir, &workers));
    say(format!("{HOSTS} hosts: banister {ours:.1} s, Ansible {theirs:.1} s, ratio {:.1}", theirs / ours));
    assert!(fleet.wait().unwrap().success());
}
