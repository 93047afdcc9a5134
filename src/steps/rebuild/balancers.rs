//! Starts the units of haproxy and keepalived. As static pods, they start with kubelet.

use std::{collections::BTreeSet, net::IpAddr, sync::Arc};

use super::{files::systemctl, host::ask_if_off};
use crate::{
    change::rebuild::NewMaster,
    inspect::restore::check_off,
    remote::{
        op::{Balancer, UnitVerb},
        script::{balancer::nonlocal_bind, processes::Program},
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("rebuild.balancers", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct StartBalancers(pub Arc<NewMaster>);

#[derive(Default)]
pub struct Missing {
    stopped: Vec<Balancer>,
    disabled: Vec<String>,
    /// For each kernel setting that is off, whether it is that of IPv6.
    nonlocal: Vec<bool>,
}

impl StepOn<Node> for StartBalancers {
    const ABOUT: &'static About = &ABOUT;
    type State = Missing;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Missing> {
        let host = cx.on(&node.name);
        let mut missing = Missing::default();
        for balancer in &self.0.old.balancers {
            let Some(unit) = balancer.unit() else { continue };
            let state = host.unit(unit).await?;
            missing.stopped.extend((state.active != "active").then(|| balancer.clone()));
            missing.disabled.extend((!state.boots()).then(|| unit.to_owned()));
        }
        missing.stopped.sort_by_key(|balancer| balancer.program != Program::Haproxy);
        let families: BTreeSet<_> = self.0.old.virtual_ips.iter().map(IpAddr::is_ipv6).collect();
        for is_ipv6 in families {
            if self.0.binds_nonlocal
                && host.lossy_text(&nonlocal_bind(is_ipv6)).await?.is_none_or(|text| text.trim() != "1")
            {
                missing.nonlocal.push(is_ipv6);
            }
        }
        Ok(missing)
    }

    fn probe(&self, _: &Ctx, _: &Node, missing: &Missing) -> Probe {
        let programs = join(self.0.old.balancers.iter().map(Balancer::name));
        if missing.stopped.is_empty() && missing.disabled.is_empty() && missing.nonlocal.is_empty() {
            return Probe::Done(tr!("configured and enabled at boot: {programs}", programs));
        }
        Probe::Todo(tr!("not set up yet: {missing}", missing = programs))
    }

    async fn preview(&self, _: &Ctx, node: &Node, missing: Missing, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        for is_ipv6 in missing.nonlocal {
            plan.run(host, Do::SetNonlocalBind { is_ipv6, is_on: true });
            plan.undo_run(host, Do::SetNonlocalBind { is_ipv6, is_on: false });
        }
        for balancer in missing.stopped {
            plan.undo_run(host, systemctl(UnitVerb::Stop, balancer.unit().unwrap_or_default()));
            plan.run(host, Do::StartBalancer { balancer });
        }
        for unit in missing.disabled {
            plan.run(host, systemctl(UnitVerb::Enable, &unit));
            plan.undo_run(host, systemctl(UnitVerb::Disable, &unit));
        }
        ask_if_off(&self.0, plan);
        Ok(())
    }

    /// The step before can stop them.
    fn starts_question(&self, _: &Ctx) -> bool {
        true
    }

    /// An old master that has returned would hold the same virtual IP.
    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        Ok(check_off(&cx.cluster, &cx.remote, &node.name, &self.0.lost).await)
    }
}
