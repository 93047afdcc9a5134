//! Tells when a backup is not needed any more.

use crate::{remote::etcd::Membership, steps::prelude::*};

pub(super) const NOT_NEEDED: &str = mark!("all new masters are voters already; no backup needed");

/// Whether there are new masters, all of them are voters, and no member has to leave after them.
pub(super) fn all_joined(cx: &Ctx, seen: &Membership) -> bool {
    let new = &cx.cluster.masters.add;
    !new.is_empty() && new.iter().all(|node| cx.is_voter(seen, node)) && !seen.members.iter().any(|m| cx.is_leaving(m))
}
