//! Updates a fake worker. Checks which operations run, in which order, and which files are restored.

use std::{collections::BTreeMap, sync::Mutex};

use async_trait::async_trait;
use tokio::sync::mpsc;

use super::*;
use crate::{
    actions::Lease,
    guard::{Admit, GuardError},
    remote::{
        BoxStream, Io, Look, Output, Remote, RemoteError, SharedRemote, Target,
        etcd::{EtcdAccess, EtcdApi},
        locked,
        tls::Roots,
    },
};

const CA: &[u8] = include_bytes!("../../../tests/fixtures/pki/ca.crt");
const OLD: &str = "old";

/// Fake worker: its file, and the one that its container sees. An operation fails if its summary contains `fails`. The
/// worker accepts no connections.
struct FakeWorker {
    fails: &'static str,
    file: Mutex<String>,
    seen: Mutex<String>,
    ran: Mutex<Vec<String>>,
}

#[async_trait]
impl Remote for FakeWorker {
    async fn run(&self, _: &HostName, op: &Op, _: Io) -> Result<Output, RemoteError> {
        let mut out = Output::default();
        if !matches!(op, Op::Look(_)) {
            let summary = op.summary();
            locked(&self.ran).push(summary.split(' ').take(2).collect::<Vec<_>>().join(" "));
            if !self.fails.is_empty() && summary.contains(self.fails) {
                out.status = 1;
                return Ok(out);
            }
        }
        match op {
            Op::Look(Look::ReadFile { .. }) => out.stdout = locked(&self.file).clone().into(),
            Op::Put(Put::WriteFile { content: Content::Text(text), .. }) => locked(&self.file).clone_from(text),
            Op::Do(Do::RestartContainer { .. }) => locked(&self.seen).clone_from(&locked(&self.file)),
            Op::Look(Look::ContainerState { .. }) => {
                let sha = sha256_hex(locked(&self.seen).as_bytes());
                out.stdout = format!("state running\nsees {sha} /etc/nginx/nginx.conf\n").into();
            }
            _ => {}
        }
        Ok(out)
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        Err(RemoteError::Dial { host: via.clone(), target: to.to_string(), why: "no connection".into() })
    }
}

fn update(client: TlsClient) -> UpdateProxy {
    let settings = ProxySettings::new(1, Duration::ZERO, false);
    UpdateProxy {
        settings: Arc::new(settings),
        host: HostName::new("w1"),
        number: 1,
        proxy: Proxy::Docker("nginx-proxy".into()),
        api: Target { address: [127, 0, 0, 1].into(), port: 6443 },
        client,
        file: "/opt/nginx/nginx.conf".into(),
        backup: "/b/nginx.conf".into(),
        before: OLD.into(),
        after: "new".into(),
        mode: 0o644,
        owner: Owner::root(),
    }
}

#[tokio::test]
async fn a_worker_that_fails_has_its_old_file_again_on_the_host_and_in_the_container() {
    let test = "nginx -t";
    let write = "write /opt/nginx/nginx.conf";
    let restart = "docker restart";
    for (fails, why, expected) in [
        (test, "nginx -t", vec![test]),
        // The container still sees the old file, so it does not need another restart.
        (restart, "docker restart", vec![test, write, restart, write]),
        // The API does not answer through the proxy.
        ("", "no connection", vec![test, write, restart, write, restart]),
    ] {
        let file = Mutex::new(OLD.to_owned());
        let seen = Mutex::new(OLD.to_owned());
        let worker = Arc::new(FakeWorker { fails, file, seen, ran: Mutex::default() });
        let remote: SharedRemote = worker.clone();
        let tls = TlsClient::new(Roots::from_pem(CA).unwrap());
        let access = EtcdAccess {
            tls: tls.clone(),
            client_port: 2379,
            existing: Vec::new(),
            addresses: BTreeMap::new(),
            from: None,
            dead: Vec::new(),
            leaving: Vec::new(),
        };
        let etcd = Arc::new(EtcdApi::new(remote.clone(), access));
        let cx = ActionContext::new(remote, Arc::new(Unguarded), etcd, Lease::default(), mpsc::unbounded_channel().0);
        let error = update(tls).run(&cx).await.unwrap_err();
        assert!(error.to_string().contains(why), "{error}");
        assert_eq!(*locked(&worker.ran), expected);
        assert_eq!((&**locked(&worker.file), &**locked(&worker.seen)), (OLD, OLD), "{why}");
    }
}

/// Admits every operation: these tests are about one action alone.
struct Unguarded;

#[async_trait::async_trait]
impl Admit for Unguarded {
    async fn admit(&self, _: &HostName, _: &Op) -> Result<(), GuardError> {
        Ok(())
    }
}
