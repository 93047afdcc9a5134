//! haproxy, keepalived and kube-vip on the masters, as they are now.

use crate::{
    actions::{
        detour::{BeginDetours, Detour, EndDetours},
        virtual_ip::AddressesServed,
    },
    inspect::balancers::Balancers,
    steps::prelude::*,
};

impl Ctx {
    /// Fails if one of them cannot be read: a list that stays as it is could give an address two holders.
    pub async fn balancers(&self) -> Result<Balancers> {
        let all = Box::pin(Balancers::read(&self.cluster, &self.remote.cached(), &self.observed)).await;
        match all.unknown.iter().find_map(|unknown| Some(format!("{}: {}", unknown.host, unknown.why.as_ref()?))) {
            Some(why) => fail(why),
            None => Ok(all),
        }
    }

    /// The virtual IPs that must work. One that was lost before the run is left out, unless it is the endpoint.
    pub async fn addresses_served(&self, balancers: &Balancers) -> Result<AddressesServed> {
        let mut ips = balancers.virtual_ips.clone();
        let before = &self.observed.balancers.virtual_ips;
        ips.retain(|ip| {
            ip.is_endpoint || before.iter().any(|old| old.address == ip.address && !old.holders.is_empty())
        });
        let reached = self.cluster.masters.all().filter(|node| self.observed.host(&node.name).is_some());
        let hosts = reached.map(|node| node.name.clone()).collect();
        Ok(AddressesServed { ips, hosts, not_on: None, via: self.source().name.clone(), client: self.client().await? })
    }

    /// Leads new requests around the apiserver of a master during a whole plan, and during its undo.
    pub async fn add_detours(&self, node: &Node, plan: &mut Plan) -> Result<()> {
        if self.observed.balancers.all().next().is_none() {
            return Ok(());
        }
        // Earlier steps can have started and stopped some.
        let detours = Detour::around(&self.balancers().await?, &node.name, self.cluster.api_port(node));
        if detours.is_empty() {
            return Ok(());
        }
        plan.add(BeginDetours(detours.clone()));
        plan.actions.rotate_right(1);
        plan.view.actions.rotate_right(1);
        for [begin, end] in detours.iter().map(Detour::in_undo).take(if plan.undo.is_empty() { 0 } else { usize::MAX })
        {
            plan.undo(begin);
            plan.undo.rotate_right(1);
            plan.view.undo.actions.rotate_right(1);
            plan.undo(end);
        }
        plan.add(EndDetours(detours));
        Ok(())
    }
}
