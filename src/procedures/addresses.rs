//! The stage of a repair that follows masters to their new addresses. Their members keep their IDs and their data.

use std::sync::Arc;

use futures::future::BoxFuture;

use super::{
    Examination, Listing, Procedure, Profile, Steps, Workplace,
    examination::Decision,
    offer::{Offer, Situation, Verdict},
    repair_round::FILES,
    transition::{self, context, examined},
};
use crate::{
    cluster::{Cluster, Node},
    engine::{About, Phase, undo::Begun},
    inspect::{Checked, ClockUse, Finding, Observed},
    steps::{
        Ctx,
        addresses::{
            self, Relocation,
            members::UpdateMembers,
            redirect::{self, CopyData, Redirect},
        },
        transition::{files, record, restart},
    },
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct FollowAddresses;

impl Decision for Relocation {
    fn steps(self: Arc<Self>, _: &Ctx, steps: &mut Steps) {
        let main = &self.transition;
        let moves = || main.substitution.addresses.clone();
        if !self.has_quorum {
            steps.phase(Phase::BACKUP).on_cluster(CopyData);
        }
        steps.phase(FILES).on_cluster(record::Begin(main.clone()));
        if self.has_quorum {
            steps.on_cluster(UpdateMembers(moves()));
        } else if self.cleanup.is_some() {
            steps.on_cluster(Redirect { moves: moves(), is_on: true });
        }
        transition::write_files(&files::ABOUT, main, steps);
        transition::restart_readers(&restart::READERS, main, steps);
        if !self.has_quorum {
            steps.on_cluster(UpdateMembers(moves()));
        }
        if let Some(cleanup) = &self.cleanup {
            steps.on_cluster_as(&redirect::REMOVE, Redirect { moves: moves(), is_on: false });
            transition::write_files(&redirect::OLD_SANS, cleanup, steps);
        }
        transition::conclude(main, steps);
    }
}

impl Procedure for FollowAddresses {
    fn profile(&self) -> Profile {
        Profile {
            listing: Listing::Never,
            ..Profile::new(crate::cluster::backup_name::MOVE, trs!("Follow the new addresses"))
        }
    }

    fn examine<'a>(&'a self, checked: &'a mut Checked, workplace: &'a Workplace) -> BoxFuture<'a, Examination> {
        Box::pin(async move {
            let Some(cx) = context(checked, workplace, |_| false) else { return Examination::default() };
            examined(checked, Box::pin(addresses::plan(&cx)).await, |relocation| &relocation.transition)
        })
    }

    fn offer(&self, _: &Situation) -> Offer {
        Offer { title: self.profile().title, verdict: Verdict::No(String::new()) }
    }

    fn undo_blockers<'a>(&'a self, _: &'a Ctx, _: &'a [Begun]) -> BoxFuture<'a, Vec<Finding>> {
        Box::pin(async {
            vec![Finding::block(
                None,
                trs!("the old files work only at the old addresses"),
                trs!("The peer URLs are part of etcd's data, so restoring files would not change them."),
                trs!("Give the hosts their old addresses back, and run `banister repair` with those."),
            )]
        })
    }

    fn reversal(&self, _: &Cluster) -> Option<super::Reversal> {
        Some(super::Reversal::none(trs!("the old files work only at the old addresses")))
    }

    fn afterwards(&self, _: &Cluster, _: &dyn Fn(&Node) -> bool) -> Vec<String> {
        vec![
            tr!(
                "Change the addresses outside the cluster: DNS, load balancers, firewalls, routes, monitoring, inventories, known_hosts, and the kubeconfigs of users."
            ),
            tr!("Take a new backup now: existing backups predate this change."),
        ]
    }

    fn clock_use(&self, _: &Cluster, _: &Observed) -> Option<ClockUse> {
        Some(ClockUse::Certificates)
    }

    fn result_steps(&self) -> &'static [About] {
        transition::RESULT_STEPS
    }
}
