//! haproxy and keepalived of an old master, for the new one as the only master.

use std::net::IpAddr;

use super::{
    files::{Conversion, Files},
    model::File,
};
use crate::{
    backups,
    formats::{
        EditError,
        balancers::{ListChange, Master, haproxy, keepalived},
        renaming::has_word,
    },
    remote::script::processes::Program,
};

const SYSCTL: &str = "/etc/sysctl.d/90-nonlocal-bind.conf";

fn listed(old: &backups::Master) -> Master {
    let names = old.node.iter().chain([&old.name]).cloned().collect();
    Master { name: old.name.clone(), address: old.address, names, addresses: vec![old.address] }
}

impl Conversion<'_> {
    fn reader_of(&self, file: &File) -> Option<Program> {
        let mut all = self.old.balancers.iter();
        all.find(|balancer| balancer.files.iter().any(|own| own.on_host == file.path)).map(|balancer| balancer.program)
    }

    /// `None` for the files of other programs.
    pub fn convert_balancer(&self, file: &File) -> Option<Result<String, EditError>> {
        let address = self.node.address;
        let new = Master {
            name: self.node.name.to_string(),
            address,
            names: self.dns_names.clone(),
            addresses: vec![address],
        };
        Some(match self.reader_of(file)? {
            Program::Haproxy => self.convert_haproxy(file.text(), &new),
            _ => self.convert_keepalived(file.text(), &new),
        })
    }

    /// Without the old masters: one that returns must get no requests.
    fn convert_haproxy(&self, text: &str, new: &Master) -> Result<String, EditError> {
        let add = vec![new.clone()];
        let known: Vec<_> = self.backup.masters.iter().map(listed).collect();
        let remove = known.iter().map(|old| old.clone().without_those_of(&add)).collect();
        let text = haproxy::with_change(text, &ListChange { known, add, remove }, self.cluster.ports.api)?;
        haproxy::for_new_master(&text, &listed(self.old), new)
    }

    /// An interface that the host lacks becomes the one with its address.
    fn convert_keepalived(&self, text: &str, new: &Master) -> Result<String, EditError> {
        let conf = keepalived::Keepalived::parse(text)?;
        let main = self.addresses.iter().find(|own| own.address == new.address);
        let missing =
            conf.interfaces().into_iter().filter(|name| self.addresses.iter().all(|own| own.interface != *name));
        let interfaces: Vec<_> = missing.filter_map(|name| Some((name.to_owned(), main?.interface.clone()))).collect();
        // 255 is not allowed for an instance that starts as a backup.
        let priority = |addresses: &[IpAddr]| {
            conf.instances.iter().find(|one| one.addresses == addresses).map_or(1, |one| one.priority.min(254))
        };
        keepalived::for_new_master(
            text,
            &keepalived::NewHost { source: &listed(self.old), new, interfaces: &interfaces, priority: &priority },
        )
    }

    /// Adds the kernel setting if haproxy names a virtual IP, and returns whether it does.
    pub fn allow_nonlocal_bind(&self, files: &mut Files) -> bool {
        let ips = &self.old.virtual_ips;
        let mut of_haproxy = files.values().filter(|file| self.reader_of(file) == Some(Program::Haproxy));
        let is_needed = of_haproxy.any(|file| ips.iter().any(|ip| has_word(file.text(), &ip.to_string())));
        if is_needed {
            let line = |ip: &IpAddr| {
                if ip.is_ipv6() { "net.ipv6.ip_nonlocal_bind = 1\n" } else { "net.ipv4.ip_nonlocal_bind = 1\n" }
            };
            files.insert(SYSCTL.into(), File::of_root(SYSCTL.into(), 0o644, ips.iter().map(line).collect()));
        }
        is_needed
    }
}
