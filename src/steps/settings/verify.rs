//! Repeats the proofs of a change on all hosts together, and states the result.

use futures::TryStreamExt as _;

use crate::{
    actions::proof::PROVES_WITHIN,
    change::{Claim, Proof},
    inspect::side_by_side,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("config.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);

pub struct Verify {
    pub proofs: Vec<Proof>,
    pub remarks: Vec<Remark>,
    /// Whether earlier steps of the run restart components. Only then do the proofs count that need a restart.
    pub has_changes: bool,
}

impl Verify {
    /// The proofs that one check can repeat.
    fn repeatable(&self) -> impl Iterator<Item = Proof> {
        self.proofs.iter().cloned().filter_map(|mut proof| {
            if let Claim::Runs { seconds, .. } = &mut proof.claim {
                *seconds = 0;
            }
            (!matches!(proof.claim, Claim::Leads(_) | Claim::ShutsDownGracefully)).then_some(proof)
        })
    }
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    /// The proofs that fail, each with the reason.
    type State = Vec<(Proof, String)>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let check = |proof: Proof| async move {
            cx.missing(&proof).await.map(|mut missing| missing.pop().map(|why| (proof, why)))
        };
        let results: Vec<_> = side_by_side(self.repeatable().map(check).collect::<Vec<_>>()).try_collect().await?;
        Ok(results.into_iter().flatten().collect())
    }

    fn follows(&self, _: &Ctx, _: &Self::State) -> bool {
        self.has_changes
    }

    fn probe(&self, _: &Ctx, _: &Cluster, failed: &Self::State) -> Probe {
        match failed.first() {
            Some((_, why)) => Probe::Todo(why.clone()),
            None => Probe::Done(tr!("the settings are in effect")),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, failed: Self::State, plan: &mut Plan) -> Result<()> {
        for (proof, _) in failed {
            plan.wait(proof, PROVES_WITHIN);
        }
        Ok(())
    }

    fn remarks(&self, _: &Ctx, failed: &Self::State) -> Vec<Remark> {
        let proofs = if self.has_changes { self.proofs.clone() } else { self.repeatable().collect() };
        let mut claims: Vec<(String, Vec<HostName>)> = Vec::new();
        for Proof { host, claim, .. } in proofs.into_iter().filter(|_| failed.is_empty()) {
            let sentence = claim.sentence();
            match claims.iter_mut().find(|(known, _)| *known == sentence) {
                Some((_, hosts)) => hosts.push(host),
                None => claims.push((sentence, vec![host])),
            }
        }
        let verified = claims.into_iter().map(|(sentence, mut hosts)| {
            hosts.sort();
            hosts.dedup();
            Remark::Verified(format!("{sentence} ({})", some_of(&hosts)))
        });
        verified.chain(self.remarks.iter().cloned()).collect()
    }
}
