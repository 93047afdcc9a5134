//! Gives a new master the record of transitions, so that old backups are recognized after all masters have been replaced.

use crate::{inspect::transition::Record, remote::op::Owner, steps::prelude::*};

pub const ABOUT: About = About::new("change.inherit", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct InheritRecord {
    source: HostName,
}

impl InheritRecord {
    /// Returns `None` unless the cluster has former CAs or addresses.
    pub fn of(cx: &Ctx) -> Option<Self> {
        let newest = cx.observed.transitions();
        if newest.rotated_keys().is_empty() && newest.moved.is_empty() {
            return None;
        }
        let has_newest = |master: &&Node| {
            let own = cx.observed.host(&master.name).and_then(|seen| seen.transitions.as_ref()?.as_ref().ok());
            own.is_some_and(|record| record.serial == newest.serial)
        };
        Some(Self { source: cx.answering().find(has_newest)?.name.clone() })
    }
}

pub struct Copies {
    theirs: FileState,
    own: FileState,
}

impl StepOn<Node> for InheritRecord {
    const ABOUT: &'static About = &ABOUT;
    type State = Copies;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Copies> {
        let path = Path::new(Record::PATH);
        let (theirs, own) = tokio::try_join!(cx.on(&self.source).stat(path), cx.on(&node.name).stat(path))?;
        Ok(Copies { theirs, own })
    }

    fn probe(&self, _: &Ctx, _: &Node, Copies { theirs, own }: &Copies) -> Probe {
        if own.sha256 == theirs.sha256 {
            Probe::Done(tr!("same as on the existing masters: {words}", words = Record::PATH))
        } else {
            Probe::Todo(tr!("missing or different: {lacking}", lacking = Record::PATH))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, Copies { theirs, .. }: Copies, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        plan.run(host, Do::MakeDir { path: Record::DIR.into(), mode: 0o700, owner: Owner::root() });
        plan.add(cx.copy(&ABOUT, &self.source, &theirs, host));
        plan.undo_run(host, cx.restore(&ABOUT, &theirs.path));
        plan.undo_run(host, Do::RemoveEmptyDir { path: Record::DIR.into() });
        Ok(())
    }
}
