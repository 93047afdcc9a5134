//! The hosts of a cluster in an inventory: their roles, names and addresses.

use std::{collections::BTreeSet, net::IpAddr, path::Path};

use super::{ETCD, Entry, Inventory, MASTERS, Place, Remark, WORKERS, ssh::Logins};
use crate::cluster::{Role, SshSettings, file::check};

/// A host as the inventory describes it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Listed {
    pub node_name: String,
    pub place: Place,
    pub role: Role,
    /// See [`Inventory::addresses`].
    pub addresses: Vec<IpAddr>,
    /// Whether the inventory tells its address in the cluster, not only that for SSH.
    pub has_ip: bool,
    /// Always with a host.
    pub ssh: SshSettings,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ListedHosts {
    /// Masters, hosts of etcd, then workers.
    pub hosts: Vec<Listed>,
    /// About settings that banister does not use.
    pub notes: BTreeSet<Remark>,
}

impl Inventory {
    fn text(&self, host: &str, name: &str) -> Option<&str> {
        self.variable(host, name)?.text().ok()
    }

    /// Name of a host in Kubernetes.
    pub fn node_name(&self, host: &str) -> String {
        let name = self.text(host, "k8s_nodename").or_else(|| self.text(host, "kube_override_hostname"));
        name.unwrap_or(host).to_lowercase().replace('_', "-")
    }

    /// The name or address that Ansible connects to.
    pub fn login_host<'a>(&'a self, host: &'a str) -> &'a str {
        self.text(host, "ansible_ssh_host").or_else(|| self.text(host, "ansible_host")).unwrap_or(host)
    }

    /// The addresses of a host, the likeliest one in the cluster first. Its programs listen on `ip`; `access_ip` and the
    /// address for SSH can be those of a NAT.
    pub fn addresses(&self, host: &str) -> Vec<IpAddr> {
        let set = ["ip", "access_ip"].into_iter().filter_map(|name| self.text(host, name));
        let all = set.chain([host, self.login_host(host)]).chain(self.text(host, "ip6"));
        all.filter_map(|text| check::address(text).ok()).collect()
    }

    /// The hosts of the cluster, or all that keeps banister from logging in to them. `home` replaces `~`.
    pub fn hosts(&self, home: Option<&Path>) -> Result<ListedHosts, BTreeSet<Remark>> {
        let mut logins = Logins::new(self, home);
        let mut hosts = Vec::new();
        let mut notes: BTreeSet<_> = self.notes.iter().cloned().chain(self.ignored_hosts()).collect();
        for (Entry { host, place, .. }, role) in self.roles(&mut notes).map_err(|problem| BTreeSet::from([problem]))? {
            // Without them, the live cluster tells the address.
            for variable in ["ip", "access_ip"].into_iter().filter_map(|name| self.variable(host, name)) {
                match variable.text() {
                    Ok(text) => drop(logins.checked(variable, text, check::address)),
                    Err(_) => notes.extend([variable.place.remark(
                        tr!("skipped: `{name}` is not a plain value", name = variable.name),
                        trs!("no action needed: banister takes the address from the cluster"),
                    )]),
                }
            }
            hosts.push(Listed {
                node_name: self.node_name(host),
                place: place.clone(),
                role,
                addresses: self.addresses(host),
                has_ip: self.text(host, "ip").is_some(),
                ssh: logins.of(host),
            });
        }
        notes.extend(logins.finish()?);
        Ok(ListedHosts { hosts, notes })
    }

    /// Each host has one role. As in discovery, etcd's hosts count as the masters if some masters run etcd.
    fn roles(&self, notes: &mut BTreeSet<Remark>) -> Result<Vec<(&Entry, Role)>, Remark> {
        let [masters, etcd, workers] = [MASTERS, ETCD, WORKERS].map(|groups| self.role_members(groups));
        if masters.is_empty() {
            let what = tr!("no host is in one of the groups {groups}", groups = MASTERS.join(", "));
            return Err(self.place.remark(
                what,
                trs!("specify the masters' group with --masters-group, or use `banister check USER@MASTER`"),
            ));
        }
        let has = |group: &[&Entry], entry: &Entry| group.iter().any(|other| other.host == entry.host);
        let is_stacked = etcd.iter().any(|entry| has(&masters, entry));
        let fix = trs!("banister supports etcd on all masters or on none, so compare its findings with the hosts");
        let mut known = BTreeSet::new();
        let mut found = Vec::new();
        for entry in masters.iter().chain(&etcd).chain(&workers).filter(|entry| known.insert(&entry.host)) {
            let host = &entry.host;
            let role = match (has(&masters, entry), has(&etcd, entry)) {
                (true, false) if is_stacked => {
                    notes.insert(entry.place.remark(tr!("skipped: the master {host} does not run etcd", host), fix));
                    continue;
                }
                (false, true) if is_stacked => {
                    notes.insert(entry.place.remark(tr!("{host} runs etcd, so it counts as a master", host), fix));
                    Role::Existing
                }
                (true, _) => Role::Existing,
                (false, true) => Role::Etcd,
                (false, false) => Role::Worker,
            };
            found.push((*entry, role));
        }
        Ok(found)
    }
}
