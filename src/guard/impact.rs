//! Changes that an action makes, on a host or through an API.

use std::{mem::discriminant, path::PathBuf};

use super::Thing;
use crate::{
    cluster::HostName,
    remote::{
        Op,
        etcd::{Member, Membership},
        kube::ApiAt,
        op::Effect,
    },
};

/// How an action names an etcd member.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum MemberKey {
    Id(u64),
    PeerUrl(String),
}

/// The etcd that a restore or its undo ends. `restored` is the ID of the restored cluster.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Replacement {
    /// Each other cluster. It may have quorum only if the question says so.
    Restore { restored: u64, ends_quorum: bool },
    /// The restored cluster on its first host, as long as that lacks the mark.
    Undo { restored: u64, host: HostName, api_mark: PathBuf },
}

impl MemberKey {
    pub fn find<'m>(&self, seen: &'m Membership) -> Option<&'m Member> {
        match self {
            Self::Id(id) => seen.by_id(*id),
            Self::PeerUrl(url) => seen.by_peer_url(url),
        }
    }
}

/// Adding or promoting a member, moving the leader and restarting pods are missing: they replace and delete nothing.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Impact {
    OnHost(HostName, Effect),
    RemovesMember(MemberKey),
    /// The member with this ID keeps running, but serves no request for a while.
    PausesMember(u64),
    /// Says that the plan ends an etcd as a whole.
    ReplacesEtcd(Replacement),
    /// Changes labels or taints of a node, or evicts its pods.
    ChangesNode {
        at: ApiAt,
        node: String,
    },
    DeletesNode {
        at: ApiAt,
        node: String,
    },
    /// `object` is a path in the API.
    ChangesObject {
        at: ApiAt,
        object: String,
    },
    /// `backup` is on the host of `at`.
    RestoresObject {
        at: ApiAt,
        object: String,
        backup: PathBuf,
    },
}

impl Impact {
    /// The impacts of operations on one host.
    pub fn of<O: Into<Op>>(host: &HostName, ops: impl IntoIterator<Item = O>) -> Vec<Self> {
        let effects = ops.into_iter().flat_map(|op| op.into().effects());
        effects.map(|effect| Self::OnHost(host.clone(), effect)).collect()
    }

    pub(super) fn host(&self) -> Option<&HostName> {
        if let Self::OnHost(host, _) = self { Some(host) } else { None }
    }

    /// The thing whose content is gone afterwards. A move keeps it.
    pub(super) fn thing(&self) -> Option<Thing> {
        match self {
            Self::OnHost(_, Effect::Moves(_) | Effect::ReplacesTree(_))
            | Self::RemovesMember(MemberKey::Id(_))
            | Self::PausesMember(_)
            | Self::ReplacesEtcd(_)
            | Self::ChangesNode { .. } => None,
            Self::OnHost(host, effect) => effect.path().map(|path| Thing::file(host, path)),
            Self::RemovesMember(MemberKey::PeerUrl(url)) => Some(Thing::Member { peer_url: url.clone() }),
            Self::DeletesNode { node, .. } => Some(Thing::Node { name: node.clone() }),
            Self::ChangesObject { object, .. } | Self::RestoresObject { object, .. } => {
                Some(Thing::Object { path: object.clone() })
            }
        }
    }

    /// Whether a plan with this impact allows `other`. The content of a file can be unknown to the plan.
    pub(super) fn allows(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::OnHost(host, own), Self::OnHost(other_host, effect)) if own.path().is_some() => {
                host == other_host && discriminant(own) == discriminant(effect) && own.path() == effect.path()
            }
            _ => self == other,
        }
    }
}
