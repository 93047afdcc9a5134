//! The list of steps that a procedure writes. A step's place in the list gives its phase.

use std::sync::Arc;

use crate::{
    cluster::{Cluster, Node},
    engine::{About, Phase, PhasedStep, SharedStep, undo::Begun},
    steps::{
        Ctx,
        step::{StepOn, on_cluster_as, on_host_as},
    },
};

/// A title on the screens that can span several phases, or a part of one.
#[derive(Clone, Copy)]
pub(super) enum Heading {
    Prepare,
    Remove,
    Add,
    CleanUp,
    Verify,
}

impl Heading {
    fn title(self) -> &'static str {
        match self {
            Self::Prepare => mark!("Prepare"),
            Self::Remove => mark!("Remove"),
            Self::Add => mark!("Add"),
            Self::CleanUp => mark!("Clean up"),
            Self::Verify => mark!("Verify"),
        }
    }
}

pub struct Steps {
    cx: Arc<Ctx>,
    /// The steps of the runs that this one continues.
    pub(super) earlier: Vec<Begun>,
    pub(super) list: Vec<PhasedStep>,
    phase: Phase,
    heading: Option<Heading>,
}

impl Steps {
    pub(super) fn new(cx: &Arc<Ctx>, earlier: Vec<Begun>) -> Self {
        Self { cx: cx.clone(), earlier, list: Vec::new(), phase: Phase::BACKUP, heading: None }
    }

    /// Begins a phase. If a step of a later phase is already listed, that phase continues instead, because `--stop-after`
    /// could never stop there.
    pub(super) fn phase(&mut self, phase: Phase) -> &mut Self {
        let later = self.list.last().map(|step| step.phase).filter(|last| last.number > phase.number);
        self.phase = later.unwrap_or(phase);
        self
    }

    /// Shows the following steps under this title instead of the titles of their phases.
    pub(super) fn heading(&mut self, title: impl Into<Option<Heading>>) -> &mut Self {
        self.heading = title.into();
        self
    }

    pub(super) fn on_cluster<S: StepOn<Cluster>>(&mut self, step: S) -> &mut Self {
        self.extend([on_cluster_as(S::ABOUT, &self.cx, step)])
    }

    /// Like [`Self::on_host_as`], for a step on the whole cluster.
    pub(super) fn on_cluster_as(&mut self, about: &'static About, step: impl StepOn<Cluster>) -> &mut Self {
        self.extend([on_cluster_as(about, &self.cx, step)])
    }

    pub(super) fn on_host<S: StepOn<Node>>(&mut self, node: &Node, step: S) -> &mut Self {
        self.on_host_as(S::ABOUT, node, step)
    }

    /// Adds a step under another kind, which gives it other texts.
    pub(super) fn on_host_as(&mut self, about: &'static About, node: &Node, step: impl StepOn<Node>) -> &mut Self {
        self.extend([on_host_as(about, &self.cx, node, step)])
    }

    pub(super) fn on_each<'n, S: StepOn<Node>>(
        &mut self,
        nodes: impl IntoIterator<Item = &'n Node>,
        step: impl Fn(&Node) -> S,
    ) -> &mut Self {
        for node in nodes {
            self.on_host(node, step(node));
        }
        self
    }

    pub(super) fn extend(&mut self, steps: impl IntoIterator<Item = SharedStep>) -> &mut Self {
        let phase = self.heading.map_or(self.phase, |heading| self.phase.titled(heading.title()));
        self.list.extend(steps.into_iter().map(|step| PhasedStep { phase, step }));
        self
    }

    /// Gives the steps that `add` lists another context, such as [`Ctx::after_adding`].
    pub(super) fn within(&mut self, cx: Ctx, add: impl FnOnce(&Ctx, &mut Self)) {
        let inner = Arc::new(cx);
        let outer = std::mem::replace(&mut self.cx, inner.clone());
        add(&inner, self);
        self.cx = outer;
    }
}
