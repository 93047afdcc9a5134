//! Decides what a new master's firewall and SELinux become. The preflight check and the steps must agree on that.

use super::Observed;
use crate::{
    cluster::{Change, Cluster, FirewallChoice, Node},
    remote::{Facts, script::firewall::Protections},
};

/// How the connections of the cluster get through a firewall.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Passage {
    /// There is no firewall, or the operator takes care of it.
    Untouched,
    /// The ports of the control plane are opened.
    Ports,
    /// It gets the rules of the existing masters, which use the same program.
    Rules,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Protection {
    pub now: Protections,
    pub wanted: Protections,
    /// What all existing masters have on, and banister cannot turn on here.
    pub lacking: Protections,
    pub passage: Passage,
    /// Whether firewalld is stopped, but its unit must still be disabled so that it stays off after a reboot.
    pub disables_firewalld: bool,
}

/// The hosts that a new one must be like: the masters, or the etcd hosts.
pub fn peers<'a>(cluster: &'a Cluster, new: &Node) -> &'a Change<Node> {
    if cluster.is_etcd_host(new) { &cluster.etcd_hosts } else { &cluster.masters }
}

impl Protection {
    /// `own` are the facts of the `new` host.
    pub fn of(cluster: &Cluster, observed: &Observed, new: &Node, own: &Facts) -> Self {
        let masters = peers(cluster, new).keep.iter().filter_map(|node| observed.host(&node.name));
        Self::among(cluster.firewall, own, masters.map(|seen| &seen.facts))
    }

    pub(super) fn among<'a>(choice: FirewallChoice, own: &Facts, masters: impl Iterator<Item = &'a Facts>) -> Self {
        let now = Protections::of(own);
        let masters: Vec<_> = masters.map(Protections::of).collect();
        let unchanged = Self {
            now,
            wanted: now,
            lacking: Protections::default(),
            passage: Passage::Untouched,
            disables_firewalld: false,
        };
        match choice {
            FirewallChoice::Match if !masters.is_empty() => Self::like(own, &masters),
            FirewallChoice::Disable => {
                Self { wanted: Protections::default(), disables_firewalld: own.off_until_reboot.firewalld, ..unchanged }
            }
            FirewallChoice::OpenPorts if now.has_firewall() => Self { passage: Passage::Ports, ..unchanged },
            FirewallChoice::Match | FirewallChoice::OpenPorts | FirewallChoice::Keep => unchanged,
        }
    }

    /// A protection goes off only if no master has it, and on only if all have it.
    fn like(own: &Facts, masters: &[Protections]) -> Self {
        let now = Protections::of(own);
        let all = |has: fn(&Protections) -> bool| masters.iter().all(has);
        let usual = Protections { firewalld: all(|m| m.firewalld), ufw: all(|m| m.ufw), selinux: all(|m| m.selinux) };
        let any_has_firewall = masters.iter().any(|master| master.has_firewall());
        let mut wanted = if any_has_firewall { now } else { Protections::default() };
        if !now.has_firewall() {
            wanted.firewalld = usual.firewalld && own.firewalld == "inactive";
            wanted.ufw = usual.ufw && own.ufw == "inactive";
        }
        // From `Disabled`, it needs new labels and a reboot.
        wanted.selinux =
            if now.selinux { masters.iter().any(|m| m.selinux) } else { usual.selinux && own.selinux == "Permissive" };
        let mut lacking = usual.without(wanted);
        if wanted.has_firewall() {
            lacking = Protections { selinux: lacking.selinux, ..Protections::default() };
        }
        let has_same = |master: &Protections| (master.firewalld && wanted.firewalld) || (master.ufw && wanted.ufw);
        let passage = match (wanted.has_firewall(), masters.iter().any(has_same)) {
            (false, _) => Passage::Untouched,
            (true, false) => Passage::Ports,
            (true, true) => Passage::Rules,
        };
        let disables_firewalld = own.off_until_reboot.firewalld && !any_has_firewall;
        Self { now, wanted, lacking, passage, disables_firewalld }
    }

    pub fn to_turn_off(self) -> Protections {
        self.now.without(self.wanted)
    }

    pub fn to_turn_on(self) -> Protections {
        self.wanted.without(self.now)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The states of firewalld, ufw and SELinux.
    fn host(states: &str) -> Facts {
        let [firewalld, ufw, selinux] = [0, 1, 2].map(|at| states.split(' ').nth(at).unwrap().to_owned());
        Facts { firewalld, ufw, selinux, ..Facts::default() }
    }

    #[test]
    fn a_new_master_is_protected_like_the_existing_ones() {
        let hardened = "active absent Enforcing";
        let open = "inactive absent Permissive";
        for (masters, own, expected, passage) in [
            ([hardened, hardened], hardened, "off: ; on: ; lacks: ", Passage::Rules),
            ([hardened, open], hardened, "off: ; on: ; lacks: ", Passage::Rules),
            ([hardened, open], open, "off: ; on: ; lacks: ", Passage::Untouched),
            ([open, open], hardened, "off: firewalld, SELinux; on: ; lacks: ", Passage::Untouched),
            (["inactive absent Enforcing"; 2], hardened, "off: firewalld; on: ; lacks: ", Passage::Untouched),
            ([hardened, hardened], open, "off: ; on: firewalld, SELinux; lacks: ", Passage::Rules),
            ([hardened, hardened], "absent active absent", "off: ; on: ; lacks: SELinux", Passage::Ports),
            ([hardened; 2], "absent absent Disabled", "off: ; on: ; lacks: firewalld, SELinux", Passage::Untouched),
        ] {
            let found = Protection::among(FirewallChoice::Match, &host(own), masters.map(host).iter());
            let [off, on, lacks] = [found.to_turn_off(), found.to_turn_on(), found.lacking].map(Protections::names);
            let changes = format!("off: {off}; on: {on}; lacks: {lacks}");
            assert_eq!((changes.as_str(), found.passage), (expected, passage), "{masters:?} {own}");
        }
    }
}
