//! The two kinds of steps, and the [`Step`] that the engine gets for each.

use std::sync::{
    Arc,
    atomic::{AtomicBool, Ordering},
};

use async_trait::async_trait;
use tokio::sync::Mutex;

use super::{
    prelude::*,
    safety::{Change, quorum},
};
use crate::engine::{Step, step::SharedStep};

/// Result of an `async fn` of a step. Not `#[async_trait]`: its lifetime bounds make the compiler check `Send` for each
/// function again, which doubles the time of a build.
pub trait Answer<T>: Future<Output = Result<T>> + Send {}

impl<T, F: Future<Output = Result<T>> + Send> Answer<T> for F {}

/// A kind of step that changes one host. It reads the current state once; the other functions use the result.
pub trait HostStep: Send + Sync + 'static {
    const ABOUT: &'static About;

    /// Whether the operator may continue without it after it has failed.
    const SKIPPABLE: bool = false;

    /// Current state, as far as the step needs it.
    type Seen: Send + 'static;

    fn read(&self, cx: &Ctx, node: &Node) -> impl Answer<Self::Seen>;

    fn probe(&self, cx: &Ctx, node: &Node, seen: &Self::Seen) -> Probe;

    fn preview(&self, cx: &Ctx, node: &Node, seen: Self::Seen, plan: &mut Plan) -> impl Answer<()>;

    /// Returns one line per result. Runs after the probe has found the step done; `found` is the text of the probe.
    fn verify(&self, _: &Ctx, _: &Node, _: Self::Seen, found: String) -> impl Answer<Vec<String>> {
        async { Ok(vec![found]) }
    }

    /// Findings that block the step, in addition to those about etcd's quorum.
    fn safety_check(&self, _: &Ctx, _: &Node) -> impl Answer<Vec<Finding>> {
        async { Ok(Vec::new()) }
    }

    /// See [`Step::ends_question`].
    fn ends_question(&self, _: &Ctx, _: &Node) -> bool {
        false
    }

    fn risk(&self, _: &Ctx) -> Risk {
        Self::ABOUT.risk
    }
}

/// A kind of step that concerns several hosts. [`HostStep`] explains the functions.
pub trait ClusterStep: Send + Sync + 'static {
    const ABOUT: &'static About;

    type Seen: Send + 'static;

    fn read(&self, cx: &Ctx) -> impl Answer<Self::Seen>;

    fn probe(&self, cx: &Ctx, seen: &Self::Seen) -> Probe;

    fn preview(&self, cx: &Ctx, seen: Self::Seen, plan: &mut Plan) -> impl Answer<()>;

    fn verify(&self, _: &Ctx, _: Self::Seen, found: String) -> impl Answer<Vec<String>> {
        async { Ok(vec![found]) }
    }

    fn safety_check(&self, _: &Ctx) -> impl Answer<Vec<Finding>> {
        async { Ok(Vec::new()) }
    }

    fn ends_question(&self) -> bool {
        false
    }

    /// See [`Step::follows`].
    fn follows(&self, _: &Ctx, _: &Self::Seen) -> bool {
        false
    }

    /// Whether etcd must be healthy. Otherwise, the step can repair it.
    fn needs_etcd(&self, _: &Ctx) -> bool {
        true
    }
}

/// Text of the probe if the step is done, or else the error of its verification.
fn need_done(probe: Probe) -> Result<String> {
    match probe {
        Probe::Done(found) => Ok(found),
        Probe::Todo(now) => fail(tr!("{now}; run again", now)),
        Probe::Blocked(findings) => Err(ActionError::Blocked(findings)),
    }
}

/// The state that a probe has read. The preview follows at once, so it need not read it again.
struct Probed<T>(Mutex<Option<T>>);

impl<T> Probed<T> {
    async fn keep(&self, probe: Probe, seen: T) -> Probe {
        *self.0.lock().await = matches!(probe, Probe::Todo(_)).then_some(seen);
        probe
    }

    async fn take_or(&self, read: impl Future<Output = Result<T>>) -> Result<T> {
        let seen = self.0.lock().await.take();
        match seen {
            Some(seen) => Ok(seen),
            None => read.await,
        }
    }
}

struct OnHost<S: HostStep> {
    about: &'static About,
    cx: Arc<Ctx>,
    node: Node,
    step: S,
    probed: Probed<S::Seen>,
}

pub fn on_host<S: HostStep>(cx: &Arc<Ctx>, node: &Node, step: S) -> SharedStep {
    on_host_as(S::ABOUT, cx, node, step)
}

/// The same work for another purpose, so with another name and other texts.
pub fn on_host_as(about: &'static About, cx: &Arc<Ctx>, node: &Node, step: impl HostStep) -> SharedStep {
    Arc::new(OnHost { about, cx: cx.clone(), node: node.clone(), step, probed: Probed(Mutex::default()) })
}

#[async_trait]
impl<S: HostStep> Step for OnHost<S> {
    fn about(&self) -> &'static About {
        self.about
    }

    fn host(&self) -> Option<&HostName> {
        Some(&self.node.name)
    }

    fn ends_question(&self) -> bool {
        self.step.ends_question(&self.cx, &self.node)
    }

    fn host_answers(&self) -> bool {
        self.cx.observed.host(&self.node.name).is_some()
    }

    fn skippable(&self) -> bool {
        S::SKIPPABLE
    }

    fn risk(&self) -> Risk {
        self.step.risk(&self.cx)
    }

    async fn probe(&self) -> Result<Probe> {
        let seen = self.step.read(&self.cx, &self.node).await?;
        Ok(self.probed.keep(self.step.probe(&self.cx, &self.node, &seen), seen).await)
    }

    async fn preview(&self) -> Result<Plan> {
        let mut plan = Plan::of(self.about);
        let seen = self.probed.take_or(self.step.read(&self.cx, &self.node)).await?;
        self.step.preview(&self.cx, &self.node, seen, &mut plan).await?;
        Ok(plan)
    }

    async fn verify(&self) -> Result<Vec<String>> {
        let seen = self.step.read(&self.cx, &self.node).await?;
        let found = need_done(self.step.probe(&self.cx, &self.node, &seen))?;
        self.step.verify(&self.cx, &self.node, seen, found).await
    }

    async fn safety_check(&self) -> Result<Vec<Finding>> {
        let change = match S::ABOUT.kind {
            "etcd.join" | "etcd.promote" | "kubeadm.etcd" => Change::Add(&self.node),
            "etcd.certs" | "apiserver.rollout" | "leave.etcd-pod" => Change::Touch(&self.node),
            _ => Change::Other,
        };
        Ok([quorum(&self.cx, change).await?, self.step.safety_check(&self.cx, &self.node).await?].concat())
    }
}

struct OnCluster<S: ClusterStep> {
    about: &'static About,
    follows: AtomicBool,
    cx: Arc<Ctx>,
    step: S,
    probed: Probed<S::Seen>,
}

pub fn on_cluster<S: ClusterStep>(cx: &Arc<Ctx>, step: S) -> SharedStep {
    on_cluster_as(S::ABOUT, cx, step)
}

pub fn on_cluster_as(about: &'static About, cx: &Arc<Ctx>, step: impl ClusterStep) -> SharedStep {
    Arc::new(OnCluster {
        about,
        follows: AtomicBool::default(),
        cx: cx.clone(),
        step,
        probed: Probed(Mutex::default()),
    })
}

#[async_trait]
impl<S: ClusterStep> Step for OnCluster<S> {
    fn about(&self) -> &'static About {
        self.about
    }

    fn ends_question(&self) -> bool {
        self.step.ends_question()
    }

    fn follows(&self) -> bool {
        self.follows.load(Ordering::Relaxed)
    }

    async fn probe(&self) -> Result<Probe> {
        let seen = self.step.read(&self.cx).await?;
        self.follows.store(self.step.follows(&self.cx, &seen), Ordering::Relaxed);
        Ok(self.probed.keep(self.step.probe(&self.cx, &seen), seen).await)
    }

    async fn preview(&self) -> Result<Plan> {
        let mut plan = Plan::of(self.about);
        let seen = self.probed.take_or(self.step.read(&self.cx)).await?;
        self.step.preview(&self.cx, seen, &mut plan).await?;
        Ok(plan)
    }

    async fn verify(&self) -> Result<Vec<String>> {
        let seen = self.step.read(&self.cx).await?;
        let found = need_done(self.step.probe(&self.cx, &seen))?;
        self.step.verify(&self.cx, seen, found).await
    }

    async fn safety_check(&self) -> Result<Vec<Finding>> {
        if S::ABOUT.risk == Risk::ReadOnly || !self.step.needs_etcd(&self.cx) {
            return Ok(Vec::new());
        }
        Ok([quorum(&self.cx, Change::Other).await?, self.step.safety_check(&self.cx).await?].concat())
    }
}
