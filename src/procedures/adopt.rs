//! Makes kubeadm keep the manual edits of the hosts.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    Examination, Listing, Procedure, Profile, Steps, Workplace,
    configure::blocks,
    examination::Decision,
    offer::{Next, Offer, Situation, Verdict, Way},
    transition::{self, context, decided},
};
use crate::{
    cluster::Installed,
    engine::{About, Phase},
    inspect::{Checked, Code, Finding},
    steps::{
        Ctx,
        rollout::Apply,
        settings::adopt::{self, Adoption, Compare, Disputes, WritePatches},
    },
};

const STORE: Phase = Phase::KUBERNETES.titled(mark!("Store the edits"));

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Adopt(pub Disputes);

impl Decision for Adoption {
    fn steps(self: Arc<Self>, _: &Ctx, steps: &mut Steps) {
        steps.phase(STORE);
        if !self.stored.0.is_empty() {
            steps.on_cluster(self.stored.clone());
        }
        if !self.patches.is_empty() {
            steps.on_cluster(Apply(WritePatches(self.clone())));
        }
        steps.phase(transition::VERIFY).on_cluster(Compare(self));
    }
}

impl Adopt {
    /// Its lines in the menu of the settings. If the masters differ, the operator chooses whose values to keep.
    pub(super) fn ways(now: &Situation) -> Vec<Way> {
        if now.cluster.installed() != Installed::Kubeadm {
            return Vec::new();
        }
        let way = |note, disputes| Way { title: trs!("Keep manual edits"), note, next: Next::plan(Self(disputes)) };
        let mut ways = vec![
            way(tr!("if all hosts agree"), Disputes::Refuse),
            way(tr!("each host keeps its own"), Disputes::PerHost),
        ];
        let masters = now.cluster.masters.keep.iter().filter(|_| !now.observed.parity.differences.is_empty());
        ways.extend(
            masters.map(|master| way(tr!("as on {host}", host = master.name), Disputes::From(master.name.clone()))),
        );
        ways
    }
}

impl Procedure for Adopt {
    fn profile(&self) -> Profile {
        Profile { listing: Listing::Indirect, ..Profile::new("adopt", trs!("Keep manual edits")) }
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            // It recommends the command that is running.
            Arc::make_mut(&mut checked.observed).findings.retain(|finding| finding.code != Code::KubeadmPodDiffers);
            // The edits of an unreachable master are unknown, and an edit that breaks a component must not become permanent.
            let is_master = |finding: &Finding| {
                checked.cluster.masters.keep.iter().any(|node| finding.host.as_ref() == Some(&node.name))
            };
            let silent: Vec<_> = checked
                .observed
                .findings
                .iter()
                .filter(|one| one.code == Code::HostNoAnswer && is_master(one))
                .cloned()
                .collect();
            let Some(cx) = context(checked, workplace, |finding| blocks(finding) || silent.contains(finding)) else {
                return Examination::default();
            };
            decided(checked, Box::pin(adopt::plan(&cx, &self.0)).await)
        })
    }

    fn offer(&self, _: &Situation) -> Offer {
        Offer {
            title: self.profile().title,
            verdict: Verdict::Possible { note: String::new(), next: Next::plan(self.clone()) },
        }
    }

    fn not_tested(&self) -> Vec<String> {
        vec![tr!("edits of probes and of kubelet's flags, which banister does not compare")]
    }

    fn result_steps(&self) -> &'static [About] {
        &[adopt::VERIFY]
    }
}
