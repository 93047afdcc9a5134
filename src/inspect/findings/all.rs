//! Runs all rules.

use std::{cell::RefCell, cmp::Reverse, collections::HashMap};

use super::{
    Code, View, balancers, causes, certs, clients, database, endpoint, etcd, exposure, hosts, identity, joining,
    layout, members, mistakes, moved, nodes, outages, parity, unreachable, versions,
};
use super::{effects::put_causes_first, files, surroundings};
use crate::{
    cluster::{Cluster, Role},
    inspect::{Finding, Observed},
};

/// All findings, the worst first. Then come those that can explain others, and then the order of the cluster file,
/// starting with those for the whole cluster. A finding that another one explains is in its `causes`. Ignores those in
/// `observed`. `now` is the operator's clock in seconds since the epoch.
pub fn findings(cluster: &Cluster, observed: &Observed, now: i64) -> Vec<Finding> {
    let Observed { hosts, etcd, nodes, .. } = observed;
    let reached: HashMap<_, _> = hosts.iter().filter_map(|h| Some((&h.name, h.seen.as_ref().ok()?))).collect();
    // A problem of a master that leaves is no reason to keep it.
    let staying = cluster.hosts().filter(|node| node.role != Role::Removed);
    let seen = staying.filter_map(|node| Some((node, *reached.get(&node.name)?))).collect();
    let mut view = View {
        cluster,
        hosts,
        seen,
        etcd: etcd.as_ref().ok(),
        absent_members: &observed.absent_members,
        nodes,
        now,
        found: RefCell::default(),
        due: RefCell::default(),
    };
    // Certificates are checked by the hosts' clocks, not by the operator's, because the hosts use them.
    view.now = now.saturating_add(view.median_offset_ms().unwrap_or(0) / 1000);
    if let Err(why) = etcd {
        let none_reached = view.current().next().is_none();
        let why = if none_reached { trs!("no existing master could be checked.") } else { why };
        let fix = if none_reached {
            trs!("Restore the access to the masters first. Their findings say what prevents it.")
        } else {
            view.etcd_advice(trs!("On the existing masters, check `systemctl status etcd` and `journalctl -u etcd`. In the cluster file, check the addresses, ports and certificate paths."))
        };
        view.on(None).block(
            Code::EtcdNoAnswer,
            trs!("etcd does not respond"),
            tr!("It is unknown whether the cluster has quorum: {why}", why),
            fix,
        );
    }
    hosts::check(&view);
    identity::check(&view);
    joining::check(&view, &observed.joining);
    parity::check(&view, &observed.parity);
    view.found.get_mut().extend(observed.joining.prerequisites.values().flat_map(|host| host.findings.clone()));
    etcd::check(&view);
    layout::check(&view);
    certs::check(&view);
    exposure::check(&view);
    members::check(&view);
    members::check_order(&view, observed);
    database::check(&view, observed);
    mistakes::check(&view);
    nodes::check(&view);
    versions::check(&view);
    balancers::check(&view, &observed.balancers);
    endpoint::check(&view, observed);
    clients::check(&view, &observed.endpoints);
    outages::check(&view);
    moved::check(&view);
    super::transitions::check(&view, &observed.transitions());
    unreachable::check(&view);
    let mut unmet = surroundings::check(&view);
    unmet.extend(files::check(&view, &observed.needs(cluster)));
    let mut found = view.found.into_inner();
    let places: HashMap<_, _> = cluster.hosts().enumerate().map(|(place, node)| (&node.name, place)).collect();
    let position = |f: &Finding| f.host.as_ref().map(|name| places.get(name).copied());
    found.sort_by_key(|f| (Reverse(f.severity), causes::rank(f.code), position(f)));
    put_causes_first(causes::sort_out(found), unmet, observed)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cluster::HostName,
        inspect::{Severity, findings::fixture::Base},
    };

    #[test]
    fn a_healthy_cluster_has_nothing_to_warn_of() {
        let found = Base::healthy().findings();
        let loud: Vec<_> = found.iter().filter(|f| f.severity > Severity::Info).collect();
        assert!(loud.is_empty(), "{loud:#?}");
    }

    #[test]
    fn everything_is_reported_at_once_worst_first_then_in_the_files_order() {
        let mut base = Base::healthy();
        base.down("node01");
        base.down("master05");
        base.down("master02");
        base.etcd = Err("no member answered".into());
        let found = base.findings();
        let order: Vec<_> = found.iter().map(|f| (f.severity, f.host.as_ref().map_or("", HostName::as_str))).collect();
        assert!(order.is_sorted_by_key(|(severity, _)| Reverse(*severity)), "{order:?}");
        let blocked: Vec<_> = order.iter().filter(|(s, _)| *s == Severity::Block).map(|(_, h)| *h).collect();
        assert_eq!(blocked, ["master02", "master05", ""], "dead hosts can be why etcd does not respond");
        let warned: Vec<_> = order.iter().filter(|(s, _)| *s == Severity::Warn).map(|(_, h)| *h).collect();
        assert_eq!(warned, ["node01"]);
    }

    #[test]
    fn silence_of_etcd_blocks_with_its_reason() {
        let mut base = Base::healthy();
        base.etcd = Err("10.10.33.37:2379: connection refused".into());
        let found = base.only(Severity::Block, "etcd does not respond");
        assert!(found.why.contains("connection refused") && found.fix.contains("systemctl status etcd"));
        for master in ["master01", "master02", "master03"] {
            base.down(master);
        }
        base.assert_found(Severity::Block, "etcd does not respond", "Restore the access");
    }
}
