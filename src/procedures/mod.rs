//! Procedures: lists of steps, in the order in which they run.

use std::sync::Arc;

use crate::{
    cluster::stamp,
    engine::step::SharedStep,
    inspect::{Finding, Severity},
    steps::{Ctx, calico, verify},
};

mod add;
mod renew;

/// A change of the cluster.
pub struct Procedure {
    /// Its name in run logs and backup directories.
    pub id: &'static str,
    /// Kind of the step after which it is complete.
    pub last: &'static str,
    /// The steps for this cluster. Finished ones are included: each step recognizes that itself.
    pub steps: fn(&Arc<Ctx>) -> Vec<SharedStep>,
    /// How severe a finding of the preflight check is for this procedure.
    pub severity: fn(&Finding) -> Severity,
}

pub const ADD: Procedure =
    Procedure { id: stamp::ADD, last: verify::ABOUT.kind, steps: add::steps, severity: Finding::severity_for_masters };

pub const RENEW: Procedure = Procedure {
    id: "renew",
    last: calico::pods::ABOUT.kind,
    steps: renew::steps,
    severity: Finding::severity_for_renewal,
};
