//! Tests TLS between a new master and every etcd member, before `member add`. A temporary single-node etcd runs on the
//! new master, with the real binary, user, certificates and ports, but its own token and directory. Connections go
//! through each host's own sshd, so the test also finds problems with firewalls, NAT and SANs.

use std::{
    path::Path,
    sync::{Arc, Mutex},
    time::Duration,
};

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown, fail, handshake,
    wait::{Check, Timer, poll},
};
use crate::{
    cluster::{Cluster, EtcdPair, Node, url},
    guard::Impact,
    remote::{
        Do, FileKind, Io, Op, RemoteError,
        etcd::client_of,
        lines::lines,
        locked,
        short::{file, word},
    },
};

/// Maximum time until the temporary etcd listens.
const LISTENS: Duration = Duration::from_secs(30);

/// Maximum time between two checks.
const PAUSE: Duration = Duration::from_millis(200);

/// Directory of the temporary etcd. Other users can create files in `/var/tmp`, but not here.
const SCRATCH: &str = "/var/lib/banister-tls-test";

/// Tests every connection that the new member will need.
#[derive(Debug, Clone)]
pub struct RunTlsTest {
    pub cluster: Arc<Cluster>,
    pub new_master: Node,
    /// Current etcd members.
    pub members: Vec<Node>,
    /// Receives one line per tested connection.
    pub results: Arc<Mutex<Vec<String>>>,
}

impl RunTlsTest {
    /// Clients of a dead master still connect to its address. The temporary etcd would accept their writes, and lose them.
    fn hides_from_clients(&self) -> bool {
        self.cluster.has_old_address(&self.new_master)
    }

    fn op(&self) -> Do {
        let address = if self.hides_from_clients() { [127, 0, 0, 1].into() } else { self.new_master.address };
        let etcd = &self.cluster.layout(&self.new_master).etcd;
        let pair = |p| (etcd.cert(p), etcd.key(p));
        Do::TlsTestEtcd {
            bin: etcd.bin.clone(),
            user: etcd.user.clone(),
            scratch: SCRATCH.into(),
            peer_url: self.cluster.peer_url(&self.new_master),
            client_url: url(address, self.cluster.ports.etcd_client),
            ca: etcd.ca(),
            peer: pair(EtcdPair::Peer),
            server: pair(EtcdPair::Server),
        }
    }

    fn short(&self) -> Vec<ShortCommand> {
        let test = |from: &Node, to: &[Node]| {
            let etcd = &self.cluster.layout(from).etcd;
            let [ca, cert, key] = [etcd.ca(), etcd.cert(EtcdPair::Peer), etcd.key(EtcdPair::Peer)].map(file);
            let urls: Vec<_> =
                to.iter().map(|node| word(&format!("{}/version", self.cluster.peer_url(node)))).collect();
            ShortCommand::on(&from.name, format!("curl -g --cacert {ca} --cert {cert} --key {key} {}", urls.join(" ")))
        };
        let mut commands = ShortCommand::of(&self.new_master.name, [self.op()]);
        commands.push(test(&self.new_master, &self.members));
        commands.extend(self.members.iter().map(|member| test(member, std::slice::from_ref(&self.new_master))));
        commands
    }

    /// Waits until the temporary etcd answers on the new master itself, then tests all connections.
    async fn try_all(&self, cx: &ActionContext) -> Result<Vec<String>, ActionError> {
        let ports = self.cluster.ports;
        let timer = Timer::start(LISTENS, PAUSE);
        let remote = cx.reader();
        let own = client_of(&self.cluster, &remote, &self.new_master, EtcdPair::Peer).await?;
        poll(cx, timer, || async {
            let name = &self.new_master.name;
            Ok(match handshake::ask(&remote, &own, &self.new_master, &self.new_master, ports.etcd_peer).await {
                Ok(()) => Check::Done(()),
                Err(why) => Check::NotYet(tr!("the temporary etcd on {name} is not responding yet: {why}", name, why)),
            })
        })
        .await?;
        let mut good = Vec::new();
        let mut bad = Vec::new();
        for member in &self.members {
            let peer = client_of(&self.cluster, &remote, member, EtcdPair::Peer).await?;
            let client = client_of(&self.cluster, &remote, member, EtcdPair::Client).await?;
            let ways = [
                (member, &self.new_master, ports.etcd_peer, &peer),
                (&self.new_master, member, ports.etcd_peer, &own),
                (member, &self.new_master, ports.etcd_client, &client),
            ];
            for (from, to, port, with) in ways {
                if port == ports.etcd_client && self.hides_from_clients() {
                    continue;
                }
                let way = format!("{} → {}:{port}", from.name, to.name);
                let tested = handshake::ask(&remote, with, from, to, port).await;
                let line = match &tested {
                    Ok(()) => tr!("{way} ok", way),
                    Err(why) => format!("{way}: {why}"),
                };
                cx.say(&line);
                if tested.is_ok() { good.push(line) } else { bad.push(line) }
            }
        }
        if bad.is_empty() { Ok(good) } else { fail(bad.join("; ")) }
    }
}

impl Action for RunTlsTest {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.new_master.name, [self.op()])
    }

    fn shown(&self) -> Shown {
        let master = &self.new_master;
        let ports = self.cluster.ports;
        let mut commands = self.op().script();
        for member in &self.members {
            commands += &tr!(
                "\n# GET https://{address}:{peer}/version from {name}, with its peer certificate\n# GET https://{from_host}:{peer}/version from {member}, with its peer certificate\n# GET https://{from_client}:{client}/version from {member_client}, with its client certificate",
                address = master.address,
                peer = ports.etcd_peer,
                name = member.name,
                from_host = member.address,
                member = master.name,
                from_client = master.address,
                client = ports.etcd_client,
                member_client = member.name
            );
            if self.hides_from_clients() {
                commands.truncate(commands.rfind('\n').unwrap_or(0));
            }
        }
        Shown {
            host: Some(master.name.clone()),
            title: tr!(
                "test TLS between {name} and {members} members",
                name = master.name,
                members = self.members.len()
            ),
            commands,
            short: self.short(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let tried = match self.test_with_etcd(cx).await? {
            Ok(tried) => tried,
            // The command of an earlier run may arrive only now: after a broken connection, the kernel sends it again
            // until the host is back. Then two temporary etcds use the same ports and directory. The old one ends with
            // the connection of its run.
            Err(ended) => {
                cx.say(ended);
                self.wait_until_gone(cx).await?;
                self.test_with_etcd(cx).await??
            }
        };
        let tried = tried?;
        self.wait_until_gone(cx).await?;
        *locked(&self.results) = tried;
        Ok(())
    }
}

/// One line per tested connection, or the failed ones as an error.
type Tried = Result<Vec<String>, ActionError>;

impl RunTlsTest {
    /// Runs the temporary etcd during the tests. The inner error is the reason why it ended too early.
    async fn test_with_etcd(&self, cx: &ActionContext) -> Result<Result<Tried, ActionError>, ActionError> {
        let op = Op::Do(self.op());
        let (lines, mut arriving) = lines();
        // Ends with its channel: after the tests, this future is dropped.
        let etcd = cx.run(&self.new_master.name, &op, Io { lines: Some(lines), ..Io::default() });
        tokio::select! {
            tried = self.try_all(cx) => Ok(Ok(tried)),
            ended = etcd => {
                let mut last = None;
                while let Some(line) = arriving.next().await {
                    cx.say(&line);
                    last = Some(line);
                }
                let status = ended?.status;
                Ok(fail(tr!("{name}: the temporary etcd exited with status {status}: {why}",
                    name = self.new_master.name,
                    status,
                    why = last.as_deref().unwrap_or(trs!("no output; check its binary and certificates"))
                )))
            }
        }
    }

    /// Waits until the temporary etcd has released its ports, which the real etcd needs next, and until its directory
    /// is removed, because the next step may be a reboot.
    async fn wait_until_gone(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let timer = Timer::start(LISTENS, PAUSE);
        let ports = [self.cluster.ports.etcd_peer, self.cluster.ports.etcd_client];
        let remote = cx.reader();
        poll(cx, timer, || async {
            let name = &self.new_master.name;
            let is_free = match remote.on(name).facts(&ports, Vec::new()).await {
                // An answer that cannot be parsed: ask again.
                Err(RemoteError::Unexpected { .. }) => false,
                facts => facts?.listeners.is_empty(),
            };
            if !is_free {
                return Ok(Check::NotYet(tr!("the temporary etcd on {name} still uses its ports", name)));
            }
            if remote.on(name).stat(Path::new(SCRATCH)).await?.kind != FileKind::Absent {
                return Ok(Check::NotYet(tr!("{path} on {name} is not removed yet", path = SCRATCH, name)));
            }
            Ok(Check::Done(()))
        })
        .await
    }
}
