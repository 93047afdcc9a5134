//! Decides from the simulator's state whether banister has to accept a command. Without this, a banister that blocks
//! everything would pass every story.

use std::collections::BTreeSet;

use banister::{
    cluster::{HostName, backup_name},
    inspect::restore::Overwrite,
    pki::CertInfo,
    practice::{files::sha256, host::Host, tls, world::World},
    steps::encryption::Wanted,
};

use super::{
    events::{Config, Edit, Source, Transition, Verb, Which},
    judge::{self, Health},
    shape::{File, Listed},
    workload,
};
use crate::practice::{others, restore::referee};

/// The state right before a command.
pub struct Situation<'s> {
    pub which: Which,
    pub world: &'s World,
    pub health: &'s Health,
    pub file: &'s File,
    /// Whether the jump host has a restorable backup.
    pub has_backup: bool,
    /// Whether the previous event was a change by this jump host that has an undo.
    pub follows_own_change: bool,
}

impl Situation<'_> {
    pub fn must_accept(&self, verb: &Verb) -> bool {
        let members = judge::members(self.world);
        let staying = self.listed(Listed::Stays);
        let file_is_exact = staying == members && self.listed(Listed::Removed).is_disjoint(&members);
        let has_plain_settings = self.file.settings.iter().all(|edit| *edit == Edit::RestartEtcd);
        let is_valid = match verb {
            Verb::Apply(_) => self.is_valid_change(&members),
            Verb::Backup { .. } => self.lists_all(&members),
            Verb::Renew(_) => file_is_exact && !self.file.has_unrenewable_certificates(),
            Verb::Defrag | Verb::Reboot | Verb::Transition(Transition::AddSan | Transition::Extend) => file_is_exact,
            Verb::Config(Config::Set(_) | Config::Unset(_) | Config::Preset(_)) | Verb::Encryption(Wanted::Enable) => {
                file_is_exact && self.world.timers.is_empty()
            }
            Verb::Undo => file_is_exact && self.follows_own_change,
            // The masters may no longer have the encryption key of a bare snapshot.
            // The other commands depend on the layout, and on the current round or key.
            Verb::Restore { source: Source::Snapshot(_), .. }
            | Verb::Transition(_)
            | Verb::Config(Config::Adopt)
            | Verb::Upgrade
            | Verb::Encryption(Wanted::Rotate) => false,
            Verb::Restore { overwrite, .. } => file_is_exact && self.has_backup && *overwrite == Overwrite::Always,
        };
        is_valid
            && has_plain_settings
            && !self.world.hosts.values().any(has_unfinished_transition)
            && self.is_healthy(&members)
    }

    fn listed(&self, how: Listed) -> BTreeSet<HostName> {
        self.file.masters.iter().filter(|(_, listed)| **listed == how).map(|(master, _)| master.name()).collect()
    }

    fn lists_all(&self, members: &BTreeSet<HostName>) -> bool {
        members.is_subset(&self.file.masters.keys().map(|master| master.name()).collect())
    }

    /// Whether a member stays, each new master is an empty host, and etcd keeps quorum if it has to restart.
    fn is_valid_change(&self, members: &BTreeSet<HostName>) -> bool {
        let staying = self.listed(Listed::Stays);
        let is_empty = |host| {
            let host = &self.world.hosts[host];
            host.files.children(referee::DATA.as_ref()).is_empty() && !has_expired_leftovers(host)
        };
        let can_restart =
            !self.file.settings.contains(&Edit::RestartEtcd) || staying.intersection(members).count() >= 3;
        let can_add = !self.file.lacks_node_names() && !self.world.hosts.values().any(has_stale_copy);
        can_restart
            && !self.file.removes_endpoint()
            && !self.removes_last_master_in_dns(members)
            && self.ca_keys(members.iter()) == self.ca_keys(staying.intersection(members))
            && (can_add || !self.has_addition(members))
            && self.lists_all(members)
            && !staying.is_disjoint(members)
            && staying.difference(members).all(is_empty)
    }

    /// Whether a master has yet to join, or has joined in an addition that is not complete.
    fn has_addition(&self, members: &BTreeSet<HostName>) -> bool {
        let dirs = self.world.hosts.values().flat_map(|host| host.files.children("/root/backup".as_ref()));
        let names = dirs.filter_map(|dir| Some(dir.file_name()?.to_str()?.to_owned())).collect();
        let is_unfinished = |host: &HostName| {
            backup_name::latest(&names, host)
                .is_some_and(|(name, is_complete)| name.procedure == backup_name::ADD && !is_complete)
        };
        self.listed(Listed::Stays).iter().any(|host| !members.contains(host) || is_unfinished(host))
    }

    /// Whether the endpoint's name lists no member that stays. An abandoned removal can have taken the others out.
    fn removes_last_master_in_dns(&self, members: &BTreeSet<HostName>) -> bool {
        let hosts_file = self.world.hosts[&HostName::new("node01")].files.text("/etc/hosts").unwrap_or_default();
        let is_in_dns =
            |host: &&HostName| hosts_file.contains(&format!("{} api.example.com", self.world.hosts[*host].address));
        let in_dns: BTreeSet<_> = members.iter().filter(is_in_dns).cloned().collect();
        !in_dns.is_empty() && in_dns.is_subset(&self.listed(Listed::Removed))
    }

    /// The checksums of the CA keys that these hosts have.
    fn ca_keys<'h>(&self, hosts: impl Iterator<Item = &'h HostName>) -> BTreeSet<String> {
        let files = hosts.flat_map(|host| self.world.hosts[host].files.below("/etc".as_ref()));
        let keys = files.filter(|(path, _)| path.ends_with("ca.key") || path.ends_with("ca-key.pem"));
        keys.map(|(_, entry)| sha256(entry).unwrap()).collect()
    }

    fn is_healthy(&self, members: &BTreeSet<HostName>) -> bool {
        let etcd = referee::current(self.world);
        let works = |host: &HostName| {
            if members.contains(host) {
                self.health.is_working_master(host)
            } else if host.as_str().starts_with("node") {
                self.health.is_ready_node(host)
            } else {
                // `kubeadm reset` leaves a Node behind, which stays NotReady.
                self.health.is_idle(host)
                    && self.world.kube.stores[&etcd.id].nodes.values().all(|node| node.host != *host)
            }
        };
        etcd.alarms.is_empty()
            && workload::is_in(&etcd.store, self.which)
            && self.world.hosts.keys().all(works)
            && self.world.etcd.processes.iter().all(|process| process.cluster == etcd.id)
    }
}

/// Whether someone has replaced the apiserver's key, but not the certificate that a hand-built cluster keeps beside its
/// CA. New masters get that copy, so banister asks the operator to update it first.
fn has_stale_copy(host: &Host) -> bool {
    let Ok(copy) = host.files.read("/opt/kubernetes/pki/apiserver.pem".as_ref()) else { return false };
    let mut in_use = others::pairs(host).into_iter().filter(|pair| pair.cert_path.ends_with("apiserver.pem"));
    in_use.any(|pair| tls::fits(&copy, &pair.key).is_err())
}

/// Whether a stopped join has left certificates that kubeadm would reuse, although they have expired.
fn has_expired_leftovers(host: &Host) -> bool {
    let mut of_kubeadm = others::pairs(host).into_iter().filter(|pair| pair.cert_path.ends_with("pki/apiserver.crt"));
    of_kubeadm.any(|pair| CertInfo::from_pem(&pair.cert).is_ok_and(|cert| !cert.valid_at(host.epoch_ms() / 1000)))
}

fn has_unfinished_transition(host: &Host) -> bool {
    host.files.text("/var/lib/banister/transitions.json").is_some_and(|record| !record.contains("\"pending\": {}"))
}
