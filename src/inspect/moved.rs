//! Recognizes a host whose address has changed, by the etcd member whose data it has.

use std::net::IpAddr;

use crate::{
    formats::flags::{Flags, urls},
    remote::etcd::{Member, Membership, wal::StoredMember},
};

/// The member of this cluster that a data directory belongs to.
pub(super) fn member_with(stored: Option<StoredMember>, members: Option<&Membership>) -> Option<&Member> {
    let stored = stored?;
    members.filter(|seen| seen.cluster_id == stored.cluster)?.members.iter().find(|member| member.id == stored.member)
}

/// The address that a host's member uses, if the host no longer has it. `own` are the addresses of its interfaces, and
/// `known_as` is the one that banister has for it, which can be that of a NAT. Without a member list, etcd's flags decide.
pub(super) fn former_address(
    member: Option<&Member>,
    flags: Option<&Flags>,
    own: &[IpAddr],
    known_as: IpAddr,
) -> Option<IpAddr> {
    let flag = |name: &str| addresses_in(flags.and_then(|flags| flags.get(name)).map_or("", |value| value));
    let lost = |used: &[IpAddr]| {
        used.first().copied().filter(|_| !own.is_empty() && used.iter().all(|address| !own.contains(address)))
    };
    let listens = flag("listen-peer-urls");
    let advertised = match member {
        Some(member) => addresses_in(&member.peer_urls.join(",")),
        None if listens.is_empty() => flag("initial-advertise-peer-urls"),
        None => Vec::new(),
    };
    lost(&advertised).filter(|_| !advertised.contains(&known_as)).or_else(|| lost(&listens))
}

/// A member publishes its new client URL when it starts, while its peer URL stays the old one until it is updated.
pub(super) fn serves_at(member: &Member, address: IpAddr) -> bool {
    addresses_in(&member.client_urls.join(",")).contains(&address)
}

fn addresses_in(list: &str) -> Vec<IpAddr> {
    let all = urls(list).into_iter().map(|url| url.address);
    all.filter(|address| !address.is_loopback() && !address.is_unspecified()).collect()
}
