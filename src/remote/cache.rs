//! Asks each host every question only once during a check, and many questions in one command: each command costs a round
//! trip and a login shell. Also tries to reach each host only once, because a dead one costs seconds at every try.

use std::{
    collections::{BTreeSet, HashMap},
    sync::{Arc, Mutex},
    time::SystemTime,
};

use async_trait::async_trait;

use super::{
    Asked, BoxStream, Io, Look, Op, Output, Reader, Remote, RemoteError, SecretBytes, SharedRemote, Target, locked,
    script::shell,
};
use crate::{
    cluster::{Cluster, HostName},
    pki::hex,
};

struct Cache {
    remote: SharedRemote,
    /// The workers of this cluster are asked every time.
    except_workers_of: Option<Arc<Cluster>>,
    unreachable: Mutex<HashMap<HostName, RemoteError>>,
    answers: Mutex<HashMap<HostName, Vec<(Look, Answer)>>>,
    /// Names that a host had to resolve. The others will have to, too.
    names: Mutex<BTreeSet<String>>,
    /// One preparation at a time for each host, so that the second one knows whether the host is dead.
    turns: Mutex<HashMap<HostName, Arc<tokio::sync::Mutex<()>>>>,
}

/// Exit status and output. Wiped at the end of the check, because it can contain a private key.
type Answer = (u32, SecretBytes);

impl Reader {
    /// The same hosts for a single check, which remembers their answers. Later, they can change or be back.
    #[must_use]
    pub fn cached(&self) -> Self {
        self.cached_without(HashMap::new())
    }

    /// Like [`Self::cached`]. These hosts are never asked, and answer with their error.
    #[must_use]
    pub fn cached_without(&self, gone: HashMap<HostName, RemoteError>) -> Self {
        Self::new(Arc::new(Cache { unreachable: Mutex::new(gone), ..Cache::new(self.remote.clone()) }))
    }

    /// Like [`Self::cached`], but keeps no answers of workers, because there can be thousands.
    #[must_use]
    pub(crate) fn cached_except_workers(&self, cluster: Arc<Cluster>) -> Self {
        Self::new(Arc::new(Cache { except_workers_of: Some(cluster), ..Cache::new(self.remote.clone()) }))
    }

    /// See [`Remote::forget`].
    pub fn forget(&self, host: &HostName) {
        self.remote.forget(host);
    }

    /// See [`Remote::add_host`].
    pub fn add_host(&self, node: &crate::cluster::Node) {
        self.remote.add_host(node);
    }

    /// Asks several questions in one command, if this is a remote for a single check. Then [`Self::run`] has the answers.
    /// Returns `None` if nothing was asked, or after an error: then the questions themselves report it.
    pub async fn prepare(&self, host: &HostName, looks: Vec<Look>) -> Option<Asked> {
        self.remote.prepare(host, looks).await
    }
}

impl Cache {
    fn new(remote: SharedRemote) -> Self {
        Self {
            remote,
            except_workers_of: None,
            unreachable: Mutex::default(),
            answers: Mutex::default(),
            names: Mutex::default(),
            turns: Mutex::default(),
        }
    }

    fn skips(&self, host: &HostName) -> bool {
        self.except_workers_of.as_ref().is_some_and(|cluster| cluster.is_worker(host))
    }

    fn known(&self, host: &HostName) -> Result<(), RemoteError> {
        locked(&self.unreachable).get(host).map_or(Ok(()), |error| Err(error.clone()))
    }

    fn noted<T>(&self, host: &HostName, result: Result<T, RemoteError>) -> Result<T, RemoteError> {
        if let Err(error @ RemoteError::Unreachable { .. }) = &result {
            locked(&self.unreachable).insert(host.clone(), error.clone());
        }
        result
    }

    fn answer(&self, host: &HostName, look: &Look) -> Option<Answer> {
        let answers = locked(&self.answers);
        answers.get(host)?.iter().find(|(asked, _)| asked == look).map(|(_, answer)| answer.clone())
    }

    /// Keeps answers that are not errors: those have a message, which is not kept.
    fn keep(&self, host: &HostName, look: &Look, status: u32, stdout: &[u8]) {
        if matches!(status, 0 | shell::NOT_THERE) && !self.skips(host) {
            let answer = (status, SecretBytes::new(stdout.to_vec()));
            locked(&self.answers).entry(host.clone()).or_default().push((look.clone(), answer));
        }
    }
}

/// Whether the answer stays the same for the time of a check. Facts have the time of day, so they are kept only if the
/// caller of [`Reader::prepare`] knows when they were read.
fn is_steady(look: &Look) -> bool {
    matches!(
        look,
        Look::ReadFile { .. }
            | Look::ReadSecret { .. }
            | Look::Stat { .. }
            | Look::StatSmall { .. }
            | Look::ListTree { .. }
            | Look::ListDir { .. }
            | Look::ListEntries { .. }
            | Look::FindMentions { .. }
            | Look::FindPrograms { .. }
            | Look::ContainerEnv { .. }
            | Look::StoredMember { .. }
            | Look::Homes
            | Look::History
            | Look::UnitState { .. }
            | Look::EtcdVersion { .. }
            | Look::Components { .. }
            | Look::Addresses
            | Look::Resolve { .. }
    )
}

#[async_trait]
impl Remote for Cache {
    fn forget(&self, host: &HostName) {
        locked(&self.answers).remove(host);
    }

    async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, RemoteError> {
        let look = match op {
            Op::Look(look) if io.stdout.is_none() => Some(look),
            _ => None,
        };
        if let Some((status, stdout)) = look.and_then(|look| self.answer(host, look)) {
            return Ok(Output { status, stdout: stdout.expose().to_vec().into(), stderr: String::new() });
        }
        if let Some(Look::Resolve { name }) = look {
            locked(&self.names).insert(name.clone());
        }
        self.known(host)?;
        let out = self.noted(host, self.remote.run(host, op, io).await)?;
        if let Some(look) = look.filter(|look| is_steady(look)) {
            self.keep(host, look, out.status, &out.stdout);
        }
        Ok(out)
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        self.known(via)?;
        self.noted(via, self.remote.dial(via, to).await)
    }

    async fn prepare(&self, host: &HostName, mut looks: Vec<Look>) -> Option<Asked> {
        if self.skips(host) {
            return None;
        }
        let turn = locked(&self.turns).entry(host.clone()).or_default().clone();
        let _turn = turn.lock().await;
        if looks.iter().any(|look| matches!(look, Look::Facts { .. })) {
            looks.extend(locked(&self.names).iter().map(|name| Look::Resolve { name: name.clone() }));
        }
        let can_wait = |look: &Look| is_steady(look) || matches!(look, Look::Facts { .. });
        looks.retain(|look| can_wait(look) && self.answer(host, look).is_none());
        let random = ring::rand::generate::<[u8; 12]>(&ring::rand::SystemRandom::new()).ok()?;
        if looks.len() < 2 {
            return None;
        }
        let mark = hex(&random.expose());
        let questions = looks.clone();
        let asked_at = SystemTime::now();
        let out = self.run(host, &Look::Several { looks, mark: mark.clone() }.into(), Io::default()).await.ok()?;
        let asked = (asked_at, SystemTime::now());
        let stdout = SecretBytes::from(out.stdout);
        for (look, (status, text)) in questions.iter().zip(shell::split(stdout.expose(), &mark)) {
            self.keep(host, look, status, text);
        }
        Some(asked)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use super::*;
    use crate::remote::Look;

    /// Counts the tries. Only `m2` can be reached.
    #[derive(Default)]
    struct Hosts(AtomicUsize);

    #[async_trait]
    impl Remote for Hosts {
        async fn run(&self, host: &HostName, op: &Op, _: Io) -> Result<Output, RemoteError> {
            self.0.fetch_add(1, Ordering::Relaxed);
            if host.as_str() == "m2" {
                let Op::Look(Look::Several { mark, .. }) = op else { return Ok(Output::default()) };
                let stdout = format!("\n/a\n\n{mark} 0\n\n{mark} 44\n").into();
                return Ok(Output { stdout, ..Output::default() });
            }
            let address = "10.0.0.1:22".into();
            let why = "no route to host".into();
            Err(RemoteError::Unreachable { host: host.clone(), address, why })
        }

        async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
            Err(RemoteError::Dial { host: via.clone(), target: to.to_string(), why: String::new() })
        }
    }

    #[tokio::test]
    async fn several_questions_need_one_command_and_each_one_is_asked_once() {
        let hosts = Arc::new(Hosts::default());
        let cached = Reader::new(hosts.clone()).cached();
        let m2 = HostName::new("m2");
        let read = |path: &str| Look::ReadFile { path: path.into() };
        cached.prepare(&m2, vec![read("/a"), read("/b"), Look::Idle]).await;
        for (path, status) in [("/a", 0), ("/b", 44), ("/a", 0)] {
            let out = cached.run(&m2, &read(path), Io::default()).await.unwrap();
            assert_eq!((out.status, out.text()), (status, if status == 0 { "\n/a\n".into() } else { "".into() }));
        }
        assert_eq!(hosts.0.load(Ordering::Relaxed), 1);
        cached.on(&m2).need_bytes("/c".as_ref()).await.unwrap();
        cached.on(&m2).need_bytes("/c".as_ref()).await.unwrap();
        assert_eq!(hosts.0.load(Ordering::Relaxed), 2);
    }

    #[tokio::test]
    async fn a_dead_host_is_tried_once_and_others_each_time() {
        let hosts = Arc::new(Hosts::default());
        let all = Reader::new(hosts.clone());
        let cached = all.cached();
        for _ in 0..3 {
            let dead = cached.on(&HostName::new("m1")).need_idle().await;
            assert!(matches!(dead, Err(RemoteError::Unreachable { .. })), "{dead:?}");
            cached.on(&HostName::new("m2")).need_idle().await.unwrap();
        }
        assert_eq!(hosts.0.load(Ordering::Relaxed), 4);
        all.cached().on(&HostName::new("m1")).need_idle().await.unwrap_err();
        assert_eq!(hosts.0.load(Ordering::Relaxed), 5, "the next check tries again");
    }
}
