//! The three rollouts of a new key. Each one restarts the apiservers one at a time.

use std::sync::Arc;

use super::KeyChange;
use crate::{
    change::{Diff, Rollout},
    formats::encryption::KeyRound,
    inspect::encryption::Census,
    remote::Program,
    steps::{prelude::*, rollout::Planner, settings::Draft},
};

pub const ADD: About = About::new("encryption.add-key", Risk::Disruptive, EtcdNeed::NotNeeded);
pub const PROMOTE: About = ADD.renamed("encryption.use-key");
pub const RETIRE: About = ADD.renamed("encryption.drop-keys");

pub struct AddKey(pub Arc<KeyChange>);
pub struct UseKey(pub Arc<KeyChange>);
pub struct DropKeys(pub Arc<KeyChange>);

impl KeyChange {
    /// It is empty until all masters have completed the `previous` round.
    async fn later_round(&self, cx: &Ctx, previous: KeyRound, round: KeyRound, origin: String) -> Result<Rollout> {
        let keyrings = self.keyrings(cx).await?;
        let mut drafts = Vec::new();
        if keyrings.iter().any(|one| !one.config.has_reached(previous, &self.key)) {
            return Ok(self.rollout(drafts));
        }
        for ((node, path), keyring) in self.files.iter().zip(keyrings) {
            let Some(mut draft) = Draft::new(cx, node) else { continue };
            let old = draft.read(path).await?;
            let is_done = keyring.config.has_reached(round, &self.key)
                && (round != KeyRound::Retire || keyring.unfinished.is_none());
            let content = keyring
                .config
                .after(round, &self.key)
                .filter(|_| !is_done)
                .unwrap_or_else(|| old.content().expose().to_vec());
            let apiserver = draft.component(Program::Apiserver);
            let file = draft.put(old, content, apiserver);
            (file.diff, file.may_be_unread, file.origin) = (Diff::Hidden, true, Some(origin.clone()));
            drafts.push(draft);
        }
        Ok(self.rollout(drafts))
    }
}

impl Planner for AddKey {
    const ABOUT: &'static About = &ADD;

    async fn plan(&self, _: &Ctx) -> Result<Rollout> {
        Ok(self.0.first.clone().unwrap_or_default())
    }

    fn done(&self) -> String {
        tr!("every apiserver can read with the key {name}", name = self.0.key.name())
    }
}

impl Planner for UseKey {
    const ABOUT: &'static About = &PROMOTE;
    const FOLLOWS: bool = true;

    async fn plan(&self, cx: &Ctx) -> Result<Rollout> {
        let origin = tr!("make the key {name} the first provider", name = self.0.key.name());
        self.0.later_round(cx, KeyRound::Add, KeyRound::Promote, origin).await
    }

    fn done(&self) -> String {
        tr!("every apiserver writes with the key {name}", name = self.0.key.name())
    }

    fn explain(&self, _: &Ctx, plan: &mut Plan) {
        plan.warn(trs!(
            "from this step on, the Secrets are lost if the new key is lost; the backup of this run has a copy"
        ));
    }
}

impl Planner for DropKeys {
    const ABOUT: &'static About = &RETIRE;
    const FOLLOWS: bool = true;

    async fn plan(&self, cx: &Ctx) -> Result<Rollout> {
        let origin = tr!("remove all providers but the key {name}", name = self.0.key.name());
        self.0.later_round(cx, KeyRound::Promote, KeyRound::Retire, origin).await
    }

    fn done(&self) -> String {
        tr!("{name} is the only key of every apiserver", name = self.0.key.name())
    }

    /// Proves from etcd itself that nothing needs another key.
    async fn safety_check(&self, cx: &Ctx) -> Result<Vec<Finding>> {
        let census = self.0.scope.count(&cx.etcd, std::slice::from_ref(&self.0.key)).await?;
        Ok(Vec::from_iter((!census.others.is_empty()).then(|| {
            Finding::block(
                None,
                tr!("etcd still has objects without the new key: {counts}", counts = Census::words(&census.others)),
                trs!("They would be unreadable without the old key."),
                trs!("Run the command again, which encrypts them."),
            )
        })))
    }
}
