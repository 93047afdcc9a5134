//! Decides which certificates and files follow the new addresses.

use std::sync::Arc;

use futures::future::join_all;

use super::limits;
use crate::{
    cluster::{EtcdPair, Role, quorum},
    formats::addresses::{self, Moves},
    inspect::{
        Subject,
        transition::{Runner, Work},
    },
    pki::{CertInfo, San, with_added},
    remote::{Program, clean},
    steps::{
        prelude::*,
        transition::{Draft, Transition},
    },
};

/// The ConfigMaps of kube-proxy and flannel. Their pods learn the addresses of the API and of their node only at startup.
const OF_NETWORK: [&str; 2] = ["kube-proxy", "kube-flannel-cfg"];

pub struct Relocation {
    pub transition: Arc<Transition>,
    /// Whether etcd has quorum before the moved members start.
    pub has_quorum: bool,
    /// If the members find each other only through redirects: the removal of the old addresses from the peer certificates.
    pub cleanup: Option<Arc<Transition>>,
}

/// The changes that the check has found, and those of an interrupted run, which the files may no longer show.
fn find_moves(cx: &Ctx) -> Moves {
    let mut moves = cx.observed.transitions().pending.remove(&Work::Move).unwrap_or_default().moves;
    // A host that has moved again, or back, leaves two former addresses in the files.
    for finding in cx.observed.all_findings() {
        if let Some(Subject::FormerAddress(old)) = finding.subject
            && let Some(node) = finding.host.as_ref().and_then(|host| cx.cluster.node(host))
        {
            moves.insert(old, node.address);
        }
    }
    let is_current = |address| cx.cluster.hosts().any(|node| node.address == address);
    for (old, new) in moves.clone().into_iter().filter(|(_, new)| !is_current(*new)) {
        if is_current(old) {
            moves.remove(&old);
            moves.insert(new, old);
        } else if let Some(last) = moves.get(&new).copied() {
            moves.insert(old, last);
        }
    }
    for worker in cx.answering_workers() {
        let Some(seen) = cx.observed.host(&worker.name) else { continue };
        let pinned = seen
            .components
            .get(Program::Kubelet)
            .and_then(|kubelet| kubelet.flag("node-ip")?.parse::<std::net::IpAddr>().ok());
        let is_lost = |old: &std::net::IpAddr| {
            !old.is_unspecified()
                && !seen.facts.addresses.contains(old)
                && seen.facts.addresses.contains(&worker.address)
        };
        moves.extend(pinned.filter(is_lost).map(|old| (old, worker.address)));
    }
    moves
}

fn moved_sans(cert: &CertInfo, moves: &Moves) -> Vec<San> {
    let follow = |san: &San| if let San::Ip(old) = san { San::Ip(*moves.get(old).unwrap_or(old)) } else { san.clone() };
    with_added(&cert.sans.iter().map(follow).collect::<Vec<_>>(), &[])
}

pub async fn plan(cx: &Ctx) -> Result<Relocation> {
    let moves = find_moves(cx);
    let has_moved = |node: &Node| moves.values().any(|new| *new == node.address);
    let members = cx.cluster.members().count();
    let has_quorum = cx.observed.etcd.as_ref().is_ok_and(|seen| seen.leader().is_some());
    let old: Vec<_> = moves.keys().map(ToString::to_string).collect();
    let mut draft = Draft::read(cx, &old).await?;
    let mut pending = draft.pending(Work::Move);
    pending.has_redirects |= !has_quorum && quorum(members) > 1;
    draft.blockers = limits::check(cx, &moves, pending.has_redirects).await?;
    draft.stop_if_blocked()?;

    let peers: Vec<_> = draft
        .survey
        .0
        .iter()
        .filter_map(|host| host.document(&cx.layout(&host.node).etcd.cert(EtcdPair::Peer))?.certs().next().cloned())
        .collect();
    for leaf in draft.leaves().into_iter().filter(|leaf| leaf.is_entitled && leaf.is_known) {
        let own = with_added(&leaf.cert.sans, &[]);
        let mut sans = moved_sans(&leaf.cert, &moves);
        // A member checks the address that it dials, which stays the old one until the peer URLs have changed.
        if pending.has_redirects && peers.contains(&leaf.cert) {
            sans = with_added(&own, &sans);
        }
        // kubelet's self-signed certificate has no CA, and nothing verifies it.
        let can_sign = draft.issuer_of(&leaf.cert).is_some();
        if (sans != own && (can_sign || leaf.is_used)) || (can_sign && leaf.is_due()) {
            draft.reissue(&leaf.cert, &leaf.place, &sans)?;
        }
    }
    // A new manifest would restart a member that the quorum needs, only for a list that it ignores while it has data.
    for host in draft.survey.0.iter().filter(|host| !has_moved(&host.node)) {
        let manifest = cx.layout(&host.node).etcd.manifest().and_then(|path| host.document(path));
        draft.fixed.extend(manifest.map(|document| (host.node.name.clone(), document.clone())));
    }
    draft.transition.substitution.addresses = moves.clone();
    draft.settle_files()?;
    draft.transition.leftovers = leftovers(&draft, &moves).await;
    let cleanup = pending.has_redirects.then(|| draft.afterward(|later| remove_old_sans(later, &moves))).transpose()?;

    let changes = moves.iter().map(|(old, new)| format!("{old} → {new}"));
    draft.transition.result = tr!("the cluster uses the new addresses: {changes}", changes = join(changes));
    let record = &mut draft.transition.record;
    record.moved.values_mut().for_each(|address| *address = *moves.get(address).unwrap_or(address));
    record.moved.extend(&moves);
    pending.pods.keys.clone_from(&record.pods.keys);
    pending.pods.using.extend(
        OF_NETWORK.map(String::from).into_iter().chain([cx.cluster.usual_layout().kube.calico.configmap.clone()]),
    );
    // Their connections to the old addresses can hang for a quarter of an hour.
    for worker in cx.answering_workers().filter(|_| pending.moves != moves) {
        pending.readers.add(&worker.name, Runner::Component(Program::Kubelet));
    }
    pending.moves = moves.clone();
    let transition = Arc::new(Box::pin(draft.finish(Work::Move, pending)).await?);
    Ok(Relocation { transition, has_quorum, cleanup: cleanup.map(Arc::new) })
}

fn remove_old_sans(draft: &mut Draft<'_>, moves: &Moves) -> Result<()> {
    for leaf in draft.leaves().into_iter().filter(|leaf| leaf.is_used) {
        let sans = moved_sans(&leaf.cert, moves);
        if sans != with_added(&leaf.cert.sans, &[]) {
            draft.reissue(&leaf.cert, &leaf.place, &sans)?;
        }
    }
    Ok(())
}

/// Names the other files in `/etc` of the masters that have an old address, and the nodes that banister cannot change.
async fn leftovers(draft: &Draft<'_>, moves: &Moves) -> Vec<String> {
    let cx = draft.cx;
    let mut searches = Vec::new();
    for host in draft.survey.0.iter().filter(|host| host.node.role != Role::Worker) {
        searches.push(async move {
            let reader = cx.on(&host.node.name);
            let found = reader
                .mentions(vec!["/etc".into()], Vec::new(), moves.keys().map(ToString::to_string).collect())
                .await?;
            let mut places = Vec::new();
            for path in found.into_iter().filter(|path| host.document(path).is_none()).take(50) {
                let content = reader.need_secret(&path).await?;
                if addresses::used_in(&String::from_utf8_lossy(content.expose()))
                    .any(|address| moves.contains_key(&address))
                {
                    places.push(clean::line(&format!("{}:{}", host.node.name, path.display())));
                }
            }
            Result::<_>::Ok(places)
        });
    }
    let mut remarks = Vec::new();
    let mut places = Vec::new();
    for found in join_all(searches).await {
        match found {
            Ok(found) => places.extend(found),
            Err(why) => remarks.push(tr!("some files could not be searched for old addresses: {why}", why)),
        }
    }
    remarks.extend(
        (!places.is_empty()).then(|| {
            tr!("update these yourself, because they contain an old address: {names}", names = some_of(&places))
        }),
    );
    let absent = draft.absent_nodes();
    remarks.extend((!absent.is_empty()).then(|| {
        tr!("banister cannot reach {names}: replace the old addresses there in kubelet's kubeconfig, /etc/hosts and the API proxy, then restart kubelet", names = some_of(&absent))
    }));
    remarks
}
