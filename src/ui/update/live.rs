//! Applies the results of the pollers to the model.

use std::time::Duration;

use crate::{
    cluster::{Cluster, HostName},
    inspect::{HostObserved, NodesLook, Ready},
    remote::{
        clean,
        etcd::{Member, Membership, Vitals},
    },
    ui::{
        certificates,
        comparison::Matrix,
        model::{Answered, BEATS, Beat, Etcd, Model, Nodes},
    },
    watch::PortSeen,
};

/// Applies a check of etcd, unless a newer one is known.
pub fn etcd(etcd: &mut Etcd, result: Result<Membership, String>, at: Duration) {
    let mut membership = match result {
        Ok(membership) => membership,
        Err(why) => {
            etcd.error = Some(clean::line(&why));
            return;
        }
    };
    if etcd.last.as_ref().is_some_and(|(_, known)| *known > at) {
        return;
    }
    // etcd sorts members by id, which means nothing to the operator.
    membership.members.sort_by_cached_key(|m| m.host.as_ref().map_or_else(|| m.name.clone(), ToString::to_string));
    if etcd.history.back().is_none_or(|b| b.at < at) {
        if etcd.history.len() == BEATS {
            etcd.history.pop_front();
        }
        etcd.history.extend(beat(&membership, at));
    }
    etcd.last = Some((membership, at));
    etcd.error = None;
}

pub fn vitals(etcd: &mut Etcd, host: HostName, vitals: Option<Vitals>, at: Duration) {
    /// They cover five minutes.
    const KEPT: usize = 31;
    let readings = etcd.vitals.entry(host).or_default();
    let Some(vitals) = vitals else { return };
    // The counters start again with the process.
    let has_restarted = |(last, _): &(Vitals, _)| {
        vitals.log_syncs.count < last.log_syncs.count || vitals.leader_changes < last.leader_changes
    };
    if readings.back().is_some_and(has_restarted) {
        readings.clear();
    }
    if readings.len() == KEPT {
        readings.pop_front();
    }
    readings.push_back((vitals, at));
}

fn beat(membership: &Membership, at: Duration) -> Option<Beat> {
    let members = &membership.members;
    let revision = members.iter().filter_map(|m| Some(m.status.as_ref().ok()?.revision)).max()?;
    let answered =
        |m: &Member| Answered { member: m.id, voter: !m.learner, latency: m.status.as_ref().ok().map(|s| s.latency) };
    Some(Beat { at, revision, answers: members.iter().map(answered).collect() })
}

pub fn masters(model: &mut Model, hosts: Vec<HostObserved>, at: Duration) {
    for mut host in hosts {
        if let Ok(seen) = &host.seen {
            model.journal.set_clock(&host.name, seen.facts.clock_offset_ms);
        }
        let known = model.masters.hosts.iter_mut().find(|(h, _)| h.name == host.name);
        match known {
            // The preflight check reads less than the poller: keep the Kubernetes data until the poller reads it again.
            Some((old, when)) => {
                if let (Ok(new), Ok(old)) = (&mut host.seen, &mut old.seen)
                    && new.kube.is_none()
                {
                    new.kube = old.kube.take();
                }
                (*old, *when) = (host, at);
            }
            None => model.masters.hosts.push((host, at)),
        }
    }
    let place = |name: &HostName, cluster: &Cluster| cluster.hosts().position(|n| &n.name == name);
    model.masters.hosts.sort_by_key(|(h, _)| place(&h.name, &model.cluster));
    compare(model);
    certificates::refresh_masters(model);
}

pub fn served(model: &mut Model, port: PortSeen) {
    if model.masters.port(&port.host, port.port) != Some(&port) {
        model.masters.served.insert((port.host.clone(), port.port), port);
        certificates::refresh_masters(model);
    }
}

/// Updates the master comparison.
fn compare(model: &mut Model) {
    let hosts: Vec<&HostObserved> = model.masters.hosts.iter().map(|(h, _)| h).collect();
    let nodes = model.nodes.last.as_ref().map_or(&[][..], |(seen, _)| &seen.nodes);
    model.masters.matrix = Matrix::new(&model.cluster, &hosts, nodes);
}

pub fn nodes(model: &mut Model, result: NodesLook, at: Duration) {
    match result {
        Ok(mut seen) => {
            seen.nodes.sort_by_key(|node| (node.ready == Ready::Yes, node.problems.is_empty()));
            model.nodes = Nodes { last: Some((seen, at)), tried: Vec::new() };
            compare(model);
        }
        Err(tried) => model.nodes.tried = tried.into_iter().map(|(host, why)| (host, clean::line(&why))).collect(),
    }
}
