//! Records the rebuild on its host, and prepares the firewall and the hostname.

use std::sync::Arc;

use crate::{
    change::rebuild::{NewMaster, cas_file},
    inspect::restore::check_off,
    remote::{Put, op::Owner},
    steps::{
        host::prepare::{HostState, PrepareHost},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("rebuild.host", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Begin(pub Arc<NewMaster>);

pub struct State {
    is_recorded: bool,
    host: HostState,
}

pub(super) fn ask_if_off(master: &NewMaster, plan: &mut Plan) {
    if !master.lost.is_empty() {
        let hosts = listed(master.lost.iter().map(|lost| lost.name.plain()));
        plan.view.condition =
            Some(tr!("Is {hosts} powered off?" | "Are these {n} powered off: {hosts}?" % master.lost.len(), hosts));
        plan.warn(tr!(
            "{hosts} must stay powered off. If you can boot them from their original disks, do that instead",
            hosts
        ));
    }
}

impl StepOn<Node> for Begin {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<State> {
        let is_recorded = cx.on(&node.name).bytes(&cas_file(&cx.backup_dir())).await?.is_some();
        Ok(State { is_recorded, host: PrepareHost.read(cx, node).await? })
    }

    fn probe(&self, cx: &Ctx, node: &Node, state: &State) -> Probe {
        if state.is_recorded {
            PrepareHost.probe(cx, node, &state.host)
        } else {
            Probe::Todo(tr!("the rebuild has not begun"))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, state: State, plan: &mut Plan) -> Result<()> {
        let path = cas_file(&cx.backup_dir());
        let content = Content::Text(Vec::from_iter(self.0.cas.clone()).join("\n"));
        plan.bookkeeping(|plan| {
            plan.run(&node.name, Do::MakeDir { path: cx.backup_dir(), mode: 0o700, owner: Owner::root() });
            plan.run(&node.name, Put::WriteFile { path, content, mode: 0o600, owner: Owner::root(), backup: None });
        });
        ask_if_off(&self.0, plan);
        PrepareHost.preview(cx, node, state.host, plan).await
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        Ok(check_off(&cx.cluster, &cx.remote, &node.name, &self.0.lost).await)
    }
}
