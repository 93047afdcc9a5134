//! Applies the results of the pollers to the model.

use std::time::Duration;

use crate::{
    cluster::{Cluster, EtcdPair, HostName},
    inspect::{HostObserved, HostSeen, NodesLook},
    pki::San,
    remote::{
        clean,
        etcd::{Member, Membership},
    },
    ui::{
        comparison::Matrix,
        model::{Answered, BEATS, Beat, CertKind, Etcd, Model, Nodes},
    },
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
            for (kind, names) in names(seen) {
                model.names_at_start.entry((host.name.clone(), kind)).or_insert_with(|| names.to_vec());
            }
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
}

/// Updates the master comparison.
fn compare(model: &mut Model) {
    let hosts: Vec<&HostObserved> = model.masters.hosts.iter().map(|(h, _)| h).collect();
    let nodes = model.nodes.last.as_ref().map_or(&[][..], |(seen, _)| &seen.nodes);
    model.masters.matrix = Matrix::new(&model.cluster, &hosts, nodes);
}

/// SANs of each certificate of a host.
fn names(seen: &HostSeen) -> impl Iterator<Item = (CertKind, &[San])> {
    let etcd = EtcdPair::ALL
        .into_iter()
        .filter_map(|pair| Some((CertKind::Etcd(pair), seen.etcd.as_ref()?.certs.get(&pair)?)));
    let apiserver = seen.kube.as_ref().and_then(|k| k.apiserver.as_ref()).map(|c| (CertKind::Apiserver, c));
    etcd.chain(apiserver).filter_map(|(kind, disk)| Some((kind, disk.cert.as_ref().ok()?.sans.as_slice())))
}

pub fn nodes(model: &mut Model, result: NodesLook, at: Duration) {
    match result {
        Ok(seen) => {
            model.nodes = Nodes { last: Some((seen, at)), tried: Vec::new() };
            compare(model);
        }
        Err(tried) => model.nodes.tried = tried.into_iter().map(|(host, why)| (host, clean::line(&why))).collect(),
    }
}
