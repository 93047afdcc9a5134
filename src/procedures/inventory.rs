//! Asks for the advice about the installer's inventory, after a run that has changed hosts or has undone that.

use std::sync::Arc;

use async_trait::async_trait;

use super::{Goal, Task, undo::added_masters};
use crate::{
    cluster::HostName,
    engine::{Advisor, Phase, PhasedStep},
    inspect::{
        apiservers,
        installer::{Advice, Installer, Roster},
        read_nodes,
    },
    steps::Ctx,
};

struct AfterChange {
    cx: Arc<Ctx>,
    is_undo: bool,
}

/// `None` if the task changes no hosts, or only begins to.
pub(super) fn advisor(task: &Task, cx: &Arc<Ctx>, steps: &[PhasedStep]) -> Option<Arc<dyn Advisor>> {
    let is_undo = task.goal.is_undo();
    let goal = if is_undo { Goal::of_backup(&cx.backup_name) } else { task.goal.clone() };
    let is_whole = task.stop_after.is_none_or(|last| last == Phase::WORKERS);
    if !matches!(goal, Goal::Masters(_)) || !is_whole || steps.is_empty() {
        return None;
    }
    Some(Arc::new(AfterChange { cx: cx.clone(), is_undo }))
}

impl AfterChange {
    /// An undo ends at the removal of a master. The masters that were added before it still have their nodes.
    async fn undone(&self) -> Vec<HostName> {
        let Ctx { cluster, remote, .. } = &*self.cx;
        let mut added = added_masters(&self.cx);
        if cluster.has_external_etcd()
            && let Ok(seen) = read_nodes(remote, &apiservers(cluster), &mut None).await
        {
            let has_node = |address| seen.nodes.iter().any(|node| node.has_address(address));
            added.retain(|name| cluster.node(name).is_some_and(|host| !has_node(host.address)));
        }
        added
    }
}

#[async_trait]
impl Advisor for AfterChange {
    async fn advise(&self) -> Result<Option<Advice>, String> {
        let cx = &self.cx;
        let masters: Vec<_> = cx.answering().map(|node| &node.name).collect();
        let installer = Installer::recognize(&cx.remote, &masters).await;
        let inventory = cx.cluster.inventory.as_deref();
        if installer.is_none() && inventory.is_none() {
            return Ok(None);
        }
        let members = cx.membership().await.map_err(|error| error.to_string())?;
        let undone = if self.is_undo { Some(self.undone().await) } else { None };
        let roster = Roster::of(&cx.cluster, &cx.observed, &members, undone.as_deref());
        Ok(if roster.has_change() { Advice::new(installer, &roster, inventory) } else { None })
    }
}
