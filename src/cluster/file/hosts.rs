//! Reads the hosts and their SSH settings.

use std::net::IpAddr;

use super::{
    Reader, check,
    fields::{Fields, Spot, kind_word},
    tree::{Kind, Value},
};
use crate::cluster::{HostName, Node, Role, SshSettings};

pub(super) const MASTERS: &str = "masters";
pub(super) const ETCD: &str = "etcd";
pub(super) const HOST: &str = "name, address, comment, ssh";
pub(super) const MASTER: &str = "name, address, comment, ssh, remove";
pub(super) const SSH: &str = "host, user, port, identity_file, known_hosts, proxy_jump, like, sudo";

/// A host of the file. Invalid values are `None`.
pub(super) struct Host {
    pub(super) role: Role,
    /// Key of the list that it is in.
    pub(super) list: &'static str,
    pub(super) line: usize,
    pub(super) name: Option<Spot<HostName>>,
    pub(super) address: Option<Spot<IpAddr>>,
    comment: Option<String>,
    pub(super) ssh: SshSettings,
    pub(super) ssh_host_line: Option<usize>,
}

impl Host {
    /// Name in backticks, or the line if the name is invalid.
    pub(super) fn label(&self) -> String {
        match &self.name {
            Some(name) => format!("`{}`", name.value),
            None => tr!("the host on line {line}", line = self.line),
        }
    }

    /// Whether this master takes the name or the address of a removed one.
    pub(super) fn replaces(&self, old: &Self) -> bool {
        let name = self.name.as_ref().zip(old.name.as_ref()).is_some_and(|(a, b)| a.value == b.value);
        let address = self.address.as_ref().zip(old.address.as_ref()).is_some_and(|(a, b)| a.value == b.value);
        let is_same_kind = (self.list == ETCD) == (old.list == ETCD);
        matches!(self.role, Role::Existing | Role::Etcd)
            && old.role == Role::Removed
            && is_same_kind
            && (name || address)
    }

    /// `None` if the name or the address is invalid.
    pub(super) fn into_node(self) -> Option<Node> {
        let name = self.name?.value;
        let address = self.address?.value;
        Some(Node { name, address, role: self.role, comment: self.comment, ssh: self.ssh })
    }
}

/// Reads a list of hosts. An empty list counts as missing, and only the masters are required.
pub(super) fn list(root: &mut Fields<'_>, key: &'static str, role: Role) -> Vec<Host> {
    let reader = root.reader;
    let is_required = key == MASTERS;
    let add = trs!("list all masters, each as `- { name: …, address: … }`");
    let Some(Spot { line, value }) = root.take(key) else {
        if is_required {
            root.report_missing(key, add);
        }
        return Vec::new();
    };
    match value.kind {
        Kind::List(items) if !items.is_empty() => {
            return items.into_iter().filter_map(|item| host(reader, item, key, role)).collect();
        }
        Kind::List(_) | Kind::Null if is_required => reader.report(line, tr!("`{key}` has no hosts", key), add),
        Kind::List(_) | Kind::Null | Kind::Reported => {}
        other => {
            let what = tr!("`{key}` must be a list, not {other}", key, other = kind_word(&other));
            let fix = trs!("start each host with `- `, as in `- { name: master01, address: 10.0.0.1 }`");
            reader.report(line, what, fix);
        }
    }
    Vec::new()
}

fn host(reader: &Reader<'_>, item: Value, key: &'static str, role: Role) -> Option<Host> {
    if let Kind::Text(_) | Kind::Null = item.kind {
        let what = tr!("an entry of `{key}` has no name and address", key);
        reader.report(item.line, what, trs!("write `- { name: …, address: … }`"));
        return None;
    }
    let mut fields = Fields::open(reader, item, key, if role == Role::Worker { HOST } else { MASTER })?;
    let line = fields.line;
    let name = fields.required("name", trs!("add the host's short name"), check::host_name);
    let address = fields.required("address", trs!("add the host's IP address"), check::address);
    fields.drop_if_empty("comment");
    let comment = fields.checked("comment", check::comment);
    let is_removed = role != Role::Worker && fields.checked("remove", check::boolean) == Some(true);
    let role = if is_removed { Role::Removed } else { role };
    let settings = fields.mapping("ssh", SSH);
    let ssh_host_line = settings.line_of("host");
    Some(Host { role, list: key, line, name, address, comment, ssh: ssh(settings), ssh_host_line })
}

/// Reads an `ssh` mapping.
pub(super) fn ssh(mut fields: Fields<'_>) -> SshSettings {
    let home = fields.reader.home;
    let local_path = |text: &str| check::local_path(text, home);
    SshSettings {
        host: fields.checked("host", check::ssh_host),
        user: fields.checked("user", check::login),
        port: fields.checked("port", check::port),
        identity: fields.checked("identity_file", local_path),
        known_hosts: fields.checked("known_hosts", local_path),
        jump: fields.checked("proxy_jump", check::jump),
        like: fields.checked("like", check::ssh_host),
        sudo: fields.checked("sudo", check::boolean),
    }
}
