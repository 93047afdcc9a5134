//! Rules 1 and 3 for nodes, objects and members.

use super::Review;
use crate::{
    cluster::{HostName, Role},
    guard::{GuardError, Impact, Rule, state::data_sum},
    remote::kube::{ApiAt, KubeLook},
};

impl Review<'_> {
    /// A name alone does not tell whose node it is: it must also have the address of its host.
    pub(super) async fn check_node(&mut self, at: &ApiAt, name: &str, deletes: bool) -> Result<(), GuardError> {
        let Some(node) = KubeLook::open(&self.remote, at).await?.node(name).await? else { return Ok(()) };
        let cluster = &self.site.cluster;
        let observed = &self.site.observed;
        if deletes && self.site.mandate.nodes.include(cluster, observed, &node) {
            return Ok(());
        }
        let drained = self.site.mandate.drained.get(name).filter(|_| !deletes);
        if drained.is_some_and(|address| node.addresses.contains(&address.to_string())) {
            return Ok(());
        }
        let is_undo = self.terms.is_undo;
        let mut hosts = cluster.masters.all().filter(|host| {
            let has_name = cluster.node_name(host) == name;
            if deletes && !is_undo {
                host.role == Role::Removed
            } else {
                has_name || host.role == Role::Removed || !is_undo
            }
        });
        let is_its_own = hosts.any(|host| {
            let others = self.site.observed.host(&host.name).into_iter().flat_map(|seen| &seen.facts.addresses);
            let for_ssh = host.ssh_address().filter(|_| cluster.node_name(host) == name);
            others
                .copied()
                .chain(for_ssh)
                .chain([host.address])
                .any(|address| node.addresses.contains(&address.to_string()))
        });
        // kubelet reports the addresses a moment after it has registered.
        if !is_its_own && !node.addresses.is_empty() {
            self.refuse(Rule::RightCluster.broken(
                None,
                &tr!("node {name} is a different machine, at {addresses}", name, addresses = node.addresses.join(", ")),
                trs!("compare `kubectl get nodes -o wide` with the names and addresses in the cluster file"),
            ));
        }
        Ok(())
    }

    pub(super) async fn check_own_object(&mut self, impact: &Impact) -> Result<(), GuardError> {
        let Some(thing) = impact.thing() else { return Ok(()) };
        let now = self.site.read_through_api(impact).await?;
        self.judged.states.insert(thing.clone(), now.clone());
        let verdict = match impact {
            _ if !self.terms.is_undo => return Ok(()),
            Impact::RestoresObject { at, backup, .. } => {
                let Some(file) = self.remote.on(&HostName::new(&at.host)).secret(backup).await? else {
                    return Ok(());
                };
                let old = serde_json::from_slice(file.expose()).ok();
                self.ledger.may_restore(&thing, &now, old.as_ref().map(data_sum).as_deref())
            }
            _ => self.ledger.may_delete(&thing, &now),
        };
        self.apply(verdict, thing, None);
        Ok(())
    }
}
