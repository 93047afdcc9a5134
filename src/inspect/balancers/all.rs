//! The balancers of all masters, and what follows from them.

use std::{collections::BTreeMap, net::IpAddr, path::Path};

use super::{Setup, setup::in_file};
use crate::{
    cluster::{HostName, Node},
    formats::balancers::{
        ListChange, Master,
        haproxy::{self, Bind, Proxy},
        keepalived,
    },
    inspect::Finding,
    remote::script::{balancer::Address, processes::Program},
};

/// How clients reach the API through a virtual IP.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Route {
    /// Name that the certificate must have.
    pub name: String,
    pub port: u16,
}

impl Route {
    /// A name that the certificate of every apiserver has.
    pub const USUAL_NAME: &str = "kubernetes";
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VirtualIp {
    pub address: IpAddr,
    /// `None` if it is unknown whether it leads to the API.
    pub route: Option<Route>,
    /// Whether kubeconfigs lead to it.
    pub is_endpoint: bool,
    pub holders: Vec<HostName>,
    /// Whether no master holds it, and no other host answers there. Only the preflight check finds that out.
    pub is_lost: bool,
}

/// A program that banister does not understand.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unknown {
    pub host: HostName,
    /// `None` if the host could not be read.
    pub program: Option<Program>,
    /// `None` if it is neither a unit nor a static pod with files on the host.
    pub why: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Default)]
pub struct Balancers {
    pub(super) setups: Vec<Setup>,
    pub unknown: Vec<Unknown>,
    pub virtual_ips: Vec<VirtualIp>,
    /// What new masters lack. Only the preflight check finds that out.
    pub lacks: Vec<Finding>,
    pub(super) masters: BTreeMap<HostName, Master>,
    pub(super) addresses: BTreeMap<HostName, Vec<Address>>,
    /// The masters that are being added, in their order.
    pub(super) new: Vec<HostName>,
    /// Port of the apiservers.
    pub(super) port: u16,
}

impl Balancers {
    /// The programs that lead to the API, also the stopped ones.
    pub fn all(&self) -> impl Iterator<Item = &Setup> {
        self.setups.iter().filter(|setup| setup.serves_api)
    }

    pub fn of(&self, host: &HostName, program: Program) -> Option<&Setup> {
        self.all().find(|setup| setup.host == *host && setup.program() == program)
    }

    pub fn running(&self, program: Program) -> impl Iterator<Item = &Setup> {
        self.all().filter(move |setup| setup.program() == program && setup.is_running())
    }

    pub fn runs_on(&self, host: &HostName, program: Program) -> bool {
        self.running(program).any(|setup| setup.host == *host)
    }

    /// The setup that new masters get. `None` if the cluster does not use this program.
    pub fn model(&self, program: Program) -> Option<&Setup> {
        self.running(program).find(|setup| !self.is_new(&setup.host))
    }

    /// Whether haproxy or keepalived is in use, so that there can be lists of masters.
    pub fn has_lists(&self) -> bool {
        self.model(Program::Haproxy).or(self.model(Program::Keepalived)).is_some()
    }

    pub fn is_new(&self, host: &HostName) -> bool {
        self.new.contains(host)
    }

    pub fn master(&self, host: &HostName) -> Option<&Master> {
        self.masters.get(host)
    }

    pub fn masters(&self) -> Vec<Master> {
        self.masters.values().cloned().collect()
    }

    /// The lists of apiservers of a haproxy.
    pub fn pools(&self, setup: &Setup) -> Vec<Proxy> {
        let masters = self.masters();
        setup.haproxy().map(|conf| conf.pools(&masters, self.port).into_iter().cloned().collect()).unwrap_or_default()
    }

    /// The sockets of a haproxy that lead to the apiservers.
    pub fn binds(&self, setup: &Setup) -> Vec<Bind> {
        setup.haproxy().map(|conf| conf.api_binds(&self.masters(), self.port)).unwrap_or_default()
    }

    /// The file of a haproxy that lists a master, and its address there. `None` if no other server could get its requests.
    pub fn server_of<'s>(&self, setup: &'s Setup, host: &HostName) -> Option<(&'s Path, String)> {
        let master = self.master(host)?;
        setup.files().find_map(|(path, text)| {
            let conf = haproxy::Haproxy::parse(text).ok()?;
            let mut servers = conf.proxies.iter().filter(|pool| pool.servers.len() > 1).flat_map(|pool| &pool.servers);
            servers.find(|server| server.is(master, self.port)).map(|server| (path, server.address().to_owned()))
        })
    }

    /// The port of the endpoint on a virtual IP, if a program serves it that banister does not know, such as nginx.
    pub fn foreign_port(&self) -> Option<u16> {
        let binds = self.model(Program::Haproxy).map(|setup| self.binds(setup)).unwrap_or_default();
        let mut ports =
            self.virtual_ips.iter().filter(|ip| ip.is_endpoint).filter_map(|ip| Some(ip.route.as_ref()?.port));
        ports.find(|port| *port != self.port && binds.iter().all(|bind| bind.port != *port))
    }

    /// Whether the endpoint is a virtual IP of the masters, and banister knows all that is between it and the apiservers.
    pub fn is_whole_way(&self) -> bool {
        let is_served =
            |ip: &VirtualIp| self.all().any(|setup| setup.is_running() && setup.addresses().contains(&ip.address));
        self.virtual_ips.iter().any(|ip| ip.is_endpoint && is_served(ip))
            && self.foreign_port().is_none()
            && self.unknown.is_empty()
    }

    /// A change of the lists. The names and addresses of the `staying` masters are never removed.
    pub fn change(&self, add: &[Node], remove: &[Node], staying: &[Node]) -> ListChange {
        let masters =
            |nodes: &[Node]| nodes.iter().filter_map(|node| self.master(&node.name).cloned()).collect::<Vec<_>>();
        let staying = masters(staying);
        let remove = masters(remove).into_iter().map(|old| old.without_those_of(&staying)).collect();
        ListChange { known: self.masters(), add: masters(add), remove }
    }

    /// The texts of [`Setup::files`] after a change. The error names the file and the line.
    pub fn changed(&self, setup: &Setup, change: &ListChange) -> Result<Vec<String>, String> {
        let edit = |(path, text): (&Path, &str)| {
            let edited = match self.master(&setup.host).filter(|_| setup.program() == Program::Keepalived) {
                Some(own) => keepalived::with_change(text, change, own),
                None => haproxy::with_change(text, change, self.port),
            };
            edited.map_err(|error| in_file(path, &error))
        };
        setup.files().map(edit).collect()
    }

    /// A priority below that of all other masters, so that the addresses do not move to a new one.
    pub(super) fn priority(&self, new: &HostName, addresses: &[IpAddr]) -> u8 {
        let others = self.all().filter(|setup| setup.program() == Program::Keepalived && !self.is_new(&setup.host));
        let same = others
            .flat_map(|setup| &setup.instances)
            .filter(|instance| instance.addresses.first() == addresses.first());
        let lowest = same.map(|instance| instance.priority).min().unwrap_or_default();
        let place = self.new.iter().position(|host| host == new).unwrap_or_default();
        lowest.saturating_sub(u8::try_from(place + 1).unwrap_or(u8::MAX)).max(1)
    }
}
