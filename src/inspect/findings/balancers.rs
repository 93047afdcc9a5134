//! Findings about haproxy, keepalived and kube-vip on the masters.

use std::{collections::BTreeSet, net::IpAddr};

use super::{Code, View, names};
use crate::{
    cluster::{HostName, Node, Role},
    inspect::{
        Severity, Subject,
        balancers::{Balancers, Setup, Unknown, VirtualIp},
        protection::{Passage, Protection},
    },
    remote::{clean, op::Starter, script::processes::Program},
};

struct Rules<'a, 'v> {
    view: &'a View<'v>,
    balancers: &'a Balancers,
    /// The existing masters that stay.
    staying: Vec<&'a Node>,
    /// Whether the lists will change.
    changes: bool,
}

pub(super) fn check(view: &View<'_>, balancers: &Balancers) {
    let masters = &view.cluster.masters;
    let staying: Vec<_> = masters.keep.iter().filter(|node| !balancers.is_new(&node.name)).collect();
    let changes = staying.len() < masters.all().count();
    let rules = Rules { view, balancers, staying, changes };
    for unknown in &balancers.unknown {
        rules.report_unknown(unknown);
    }
    for ip in &balancers.virtual_ips {
        rules.check_holders(ip);
        rules.check_successor(ip);
    }
    for program in [Program::Haproxy, Program::Keepalived] {
        let Some(model) = balancers.model(program) else { continue };
        rules.check_running(model);
        for setup in balancers.all().filter(|setup| setup.program() == program && !balancers.is_new(&setup.host)) {
            rules.check_lists(setup);
            rules.check_edits(setup);
        }
    }
    rules.check_firewalls();
    view.found.borrow_mut().extend(balancers.lacks.iter().cloned());
}

impl Rules<'_, '_> {
    fn node(&self, host: &HostName) -> Option<&Node> {
        self.view.cluster.node(host)
    }

    fn leaves(&self, host: &HostName) -> bool {
        self.node(host).is_some_and(|node| node.role == Role::Removed)
    }

    fn report_unknown(&self, Unknown { host, program, why }: &Unknown) {
        let name = program.map_or("haproxy, keepalived", Program::name);
        let place = self.view.on(self.node(host));
        match why {
            Some(why) => place.add(
                Code::BalancerUnknown,
                if self.changes { Severity::Block } else { Severity::Warn },
                tr!("cannot read {name}: {why}", name, why),
                trs!("banister can neither verify nor update its list of masters."),
                trs!("Fix this error, then run again."),
            ),
            None if self.changes => place.warn(
                Code::BalancerUnknown,
                tr!("{name} is neither a unit nor a static pod with files on the host", name),
                trs!("banister will not modify it or copy it to a new master."),
                trs!("If it serves the API, update it manually. Stop it on a master before you remove that master."),
            ),
            None => {}
        }
    }

    fn check_holders(&self, ip: &VirtualIp) {
        let address = ip.address;
        for node in self.view.cluster.hosts().filter(|node| node.address == address) {
            self.view.on(node).block(
                Code::VirtualIpOfHost,
                tr!("its address {address} is a virtual IP", address),
                trs!("This address moves between the masters, so banister could change the wrong host."),
                trs!("Set its `address` in the cluster file to the host's own address."),
            );
        }
        if ip.is_lost {
            self.view.on(None).add(
                Code::VirtualIpLost,
                if ip.is_endpoint { Severity::Block } else { Severity::Warn },
                tr!("no master holds the virtual IP {address}", address),
                trs!("Clients that use it cannot reach the API."),
                trs!(
                    "On the masters, check that keepalived or kube-vip is running, and read its log. A failing \
                     check script also makes keepalived release the address."
                ),
            );
        }
        if ip.holders.len() > 1 {
            // A removal stops the program on its host.
            let stay = ip.holders.iter().filter(|host| !self.leaves(host)).count();
            let fix = if stay > 1 {
                tr!(
                    "Compare `unicast_peer`, `virtual_router_id` and `auth_pass` on these hosts, and allow VRRP (IP protocol 112) in their firewalls."
                )
            } else {
                tr!(
                    "Run `banister apply {file}`: it makes the removed master release the address. Leave the VRRP settings unchanged.",
                    file = self.view.cluster.argument()
                )
            };
            self.view.on(None).add(
                Code::VirtualIpTwice,
                if self.changes && stay > 1 { Severity::Block } else { Severity::Warn },
                tr!("several hosts hold the virtual IP {address}: {hosts}", address, hosts = names(&ip.holders)),
                trs!(
                    "These hosts do not receive each other's advertisements, so connections to this address fail \
                     intermittently."
                ),
                fix,
            );
        }
    }

    /// Blocks the removal of the only masters that can hold an address.
    fn check_successor(&self, ip: &VirtualIp) {
        let can_hold = |setup: &&Setup| setup.is_running() && setup.addresses().contains(&ip.address);
        let able: Vec<_> = self.balancers.all().filter(can_hold).collect();
        let Some(last) = able.first() else { return };
        if able.iter().all(|setup| self.leaves(&setup.host)) && self.view.cluster.masters.add.is_empty() {
            let name = last.balancer.name();
            self.view.on(self.node(&last.host)).block(
                Code::VirtualIpLastHolder,
                tr!("no remaining master can hold the virtual IP {address}", address = ip.address),
                trs!("Clients that use it cannot reach the API."),
                tr!("Start {name} with this address on a remaining master, then run again.", name),
            );
        }
    }

    fn check_running(&self, model: &Setup) {
        let program = model.program();
        let name = program.name();
        let moves = self.balancers.virtual_ips.iter().flat_map(|ip| &ip.holders).any(|host| self.leaves(host));
        for (node, _) in self.view.of(Role::Existing).filter(|(node, _)| self.staying.contains(node)) {
            let is_unknown = self.balancers.unknown.iter().any(|unknown| unknown.host == node.name);
            if is_unknown || self.balancers.runs_on(&node.name, program) {
                continue;
            }
            // The virtual IP could move to a host that does not serve it.
            let is_trap = moves && self.balancers.runs_on(&node.name, Program::Keepalived);
            let fix = match &model.balancer.starter {
                Starter::Unit(unit) => tr!(
                    "Run `systemctl enable --now {unit}` on this host; `journalctl -u {unit}` shows why it stopped.",
                    unit
                ),
                Starter::Container => continue,
                Starter::Pod(manifest) => {
                    tr!("Check {path} on this host, and its log in /var/log/pods.", path = manifest.display())
                }
            };
            self.view.on(node).about(Subject::Components(vec![name.into()])).add(
                Code::BalancerDown,
                if is_trap { Severity::Block } else { Severity::Warn },
                tr!("{name} serves the API on {other}, but not on this host", name, other = model.host),
                trs!("This master cannot take over when the one with the virtual IP fails."),
                fix,
            );
        }
    }

    /// The lists of a setup: names and addresses of servers, or of peers.
    fn lists(&self, setup: &Setup) -> Vec<Vec<String>> {
        let pools = self.balancers.pools(setup).into_iter();
        let servers = pools.map(|pool| pool.servers.into_iter().map(|server| server.host).collect::<Vec<_>>());
        let peers = setup.instances.iter().filter_map(|instance| instance.peers.as_ref());
        servers.chain(peers.map(|peers| peers.iter().map(IpAddr::to_string).collect())).collect()
    }

    fn check_lists(&self, setup: &Setup) {
        if self.leaves(&setup.host) {
            return;
        }
        let is_haproxy = setup.program() == Program::Haproxy;
        let is_local = |host: &str| host == "localhost" || host.parse::<IpAddr>().is_ok_and(|at| at.is_loopback());
        let is_known = |host: &str| {
            is_local(host)
                || self.balancers.masters().iter().any(|master| master.is(host))
                || self.view.cluster.hosts().any(|node| !is_haproxy && node.address.to_string() == host)
        };
        // The other addresses of a host that does not answer are unknown. The last peer must stay.
        let knows_all = self.view.of(Role::Existing).count() == self.view.cluster.masters.keep.len();
        let can_tell = knows_all && (is_haproxy || self.staying.len() > 1);
        let mut missing = BTreeSet::new();
        let mut former = BTreeSet::<String>::new();
        for list in self.lists(setup) {
            for node in &self.staying {
                let is_own = node.name == setup.host;
                let is_it = |host: &String| {
                    (is_own && is_local(host))
                        || self.balancers.master(&node.name).is_some_and(|master| master.is(host))
                };
                let is_needed = is_haproxy || (!is_own && self.balancers.runs_on(&node.name, Program::Keepalived));
                if is_needed && !list.iter().any(is_it) {
                    missing.insert(&node.name);
                }
            }
            former.extend(list.into_iter().filter(|host| can_tell && !is_known(host)));
        }
        let name = setup.balancer.name();
        let place = self.view.on(self.node(&setup.host));
        let paths = setup.files().map(|(path, _)| path.display().to_string()).collect::<Vec<_>>().join(", ");
        let fix = tr!("Correct the list in {paths}, then reload {name}.", paths = clean::line(&paths), name);
        if !missing.is_empty() {
            let why = if is_haproxy {
                trs!("These masters receive no requests, so the API becomes unavailable if the listed masters fail.")
            } else {
                trs!(
                    "These masters do not receive this host's advertisements, so two hosts may hold the virtual IP \
                     at once."
                )
            };
            let what = tr!("{name} does not list these masters: {masters}", name, masters = names(missing));
            place.warn(Code::BalancerMasterMissing, what, why, &fix);
        }
        if !former.is_empty() {
            let hosts = clean::line(&former.into_iter().take(10).collect::<Vec<_>>().join(", "));
            place.warn(
                Code::BalancerFormerMaster,
                tr!("{name} lists hosts that are not masters: {hosts}", name, hosts),
                trs!(
                    "They may be former masters. banister does not change their files, and their addresses may be \
                     reassigned to other machines."
                ),
                fix,
            );
        }
    }

    /// Tries the edits that the steps will make.
    fn check_edits(&self, setup: &Setup) {
        if !self.changes || (self.leaves(&setup.host) && !setup.is_running()) {
            return;
        }
        let masters = &self.view.cluster.masters;
        let new: Vec<_> = masters.target().filter(|node| self.balancers.is_new(&node.name)).cloned().collect();
        let changes =
            [self.balancers.change(&new, &[], &[]), self.balancers.change(&[], &masters.remove, &masters.keep)];
        let is_single = setup.processes.as_ref().is_some_and(|processes| processes.count == 1);
        let why = if setup.program() == Program::Haproxy && setup.balancer.unit().is_none() && is_single {
            Some(tr!("it cannot be reloaded inside its pod; start it with -W, then run again"))
        } else {
            changes.iter().find_map(|change| self.balancers.changed(setup, change).err())
        };
        if let Some(why) = why {
            self.view.on(self.node(&setup.host)).block(
                Code::BalancerNotEditable,
                tr!("cannot update the list of masters in {name}: {why}", name = setup.balancer.name(), why),
                trs!("The list must match the current masters, or API requests will fail."),
                trs!("Fix this error, then run again."),
            );
        }
    }

    /// banister can open TCP ports, but VRRP has none.
    fn check_firewalls(&self) {
        let Some(model) = self.balancers.model(Program::Keepalived) else { return };
        for (node, seen) in self.view.of(Role::New) {
            let Protection { wanted, passage, .. } = super::firewall::protection(self.view, node, &seen.facts);
            let command = if passage == Passage::Rules {
                continue;
            } else if wanted.firewalld {
                "firewall-cmd --permanent --add-protocol=vrrp && firewall-cmd --reload".to_owned()
            } else if wanted.ufw {
                let allow = |master: &&Node| format!("ufw allow from {}", master.address);
                self.staying.iter().map(allow).collect::<Vec<_>>().join(" && ")
            } else {
                continue;
            };
            self.view.on(node).warn(
                Code::BalancerNewHost,
                trs!("its firewall must allow VRRP"),
                tr!(
                    "If its keepalived receives no advertisements from {other}, it will also claim the virtual IP. \
                     In that case, banister stops it.",
                    other = model.host
                ),
                tr!("Run `{command}` on this host.", command),
            );
        }
    }
}
