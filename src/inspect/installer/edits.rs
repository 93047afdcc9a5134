//! Finds the edits that make an inventory match the hosts after a change.

use super::{
    Installer, InventoryEdit, Roster, Verb,
    roster::{Fate, Host},
};
use crate::cluster::inventory::{ETCD, Entry, Inventory, MASTERS, Place, Syntax, WORKERS};

const MEMBER_NAME: &str = "etcd_member_name";

pub(super) struct Editor<'a> {
    pub installer: Installer,
    pub roster: &'a Roster,
    pub inventory: Option<&'a Inventory>,
}

/// A list that gets a new host.
struct List<'a> {
    group: &'a str,
    /// `None` without an inventory.
    last: Option<&'a Entry>,
    variables: Vec<Setting>,
}

struct Setting(&'static str, String);

impl Setting {
    /// The name of a member comes from a host, and Ansible would evaluate a template in it.
    fn written(&self, syntax: Syntax) -> String {
        let Self(name, value) = self;
        let value = value.replace(['{', '}'], "?");
        let is_plain = value.chars().all(|c| c.is_ascii_alphanumeric() || "-_./".contains(c));
        let value = if is_plain { value } else { serde_json::Value::from(value).to_string() };
        if syntax == Syntax::Ini { format!("{name}={value}") } else { format!("{name}: {value}") }
    }
}

impl InventoryEdit {
    fn new(action: Verb, group: &str, host: &str, text: String) -> Self {
        Self { action, group: group.to_owned(), host: host.to_owned(), text, file: None, lines: None }
    }

    fn at(self, place: &Place) -> Self {
        Self { file: Some(place.file.display().to_string()), lines: place.line.map(|line| [line, line]), ..self }
    }

    fn at_entry(self, entry: Option<&Entry>) -> Self {
        let Some(entry) = entry else { return self };
        let lines = entry.place.line.map(|line| [line, entry.last_line]);
        Self { group: entry.group.to_string(), lines, ..self.at(&entry.place) }
    }
}

impl<'a> Editor<'a> {
    /// Ignores an inventory that has none of the masters.
    pub fn new(installer: Installer, roster: &'a Roster, inventory: Option<&'a Inventory>) -> Self {
        let editor = Self { installer, roster, inventory };
        let fits = editor.members(MASTERS).iter().any(|entry| editor.host_of(entry).is_some());
        Self { inventory: inventory.filter(|_| fits), ..editor }
    }

    /// In the order of the files, or else by group.
    pub fn edits(&self) -> Vec<InventoryEdit> {
        let mut edits = self.deletions();
        edits.extend(self.member_names());
        edits.extend(self.roster.with(Fate::Added).flat_map(|host| self.additions(host)));
        edits.sort_by_key(|edit| {
            let group = ["hosts", self.installer.masters(), ETCD[0]].iter().position(|group| *group == edit.group);
            let position = edit.lines.map(|[_, last]| last).or(group);
            (edit.file.clone(), position, edit.action)
        });
        // With an alias, one line is in several groups.
        edits.dedup_by(|a, b| a.lines.is_some() && InventoryEdit { group: b.group.clone(), ..a.clone() } == *b);
        edits
    }

    /// `None` without an inventory.
    pub fn loses_first_master(&self) -> Option<bool> {
        Some(self.is_removed(self.members(MASTERS).first()?))
    }

    /// The name that this installer gives a host in its inventory.
    pub fn name_of(&self, host: &Host) -> String {
        if self.installer == Installer::Kubeasz { host.address.to_string() } else { host.name.clone() }
    }

    fn members(&self, groups: &[&str]) -> Vec<&'a Entry> {
        self.inventory.map(|inventory| inventory.role_members(groups)).unwrap_or_default()
    }

    /// A new host can have the name or the address of a removed one. If it has both, the entry stays.
    fn host_of(&self, entry: &Entry) -> Option<&'a Host> {
        let inventory = self.inventory?;
        let addresses = inventory.addresses(&entry.host);
        let name = inventory.node_name(&entry.host);
        let has_address = |host: &Host| {
            addresses.contains(&host.address) || host.ssh.host.as_deref() == Some(inventory.login_host(&entry.host))
        };
        let has_name = |host: &Host| name.split('.').next() == host.name.split('.').next();
        let has_no_ip = inventory.variable(&entry.host, "ip").is_none_or(|ip| ip.text().is_err());
        let fitting = self.roster.hosts.iter().filter(|host| has_address(host) || (has_no_ip && has_name(host)));
        fitting.max_by_key(|host| (has_address(host), has_name(host), host.fate != Fate::Removed))
    }

    fn is_removed(&self, entry: &Entry) -> bool {
        self.host_of(entry).is_some_and(|host| host.fate == Fate::Removed)
    }

    fn deletions(&self) -> Vec<InventoryEdit> {
        let mut edits = Vec::new();
        let Some(inventory) = self.inventory else {
            for host in self.roster.with(Fate::Removed) {
                let delete =
                    |list: &List<'_>| InventoryEdit::new(Verb::Delete, list.group, &self.name_of(host), String::new());
                edits.extend(self.lists_for(host).iter().map(delete));
            }
            return edits;
        };
        for Entry { host, .. } in
            self.members(&[MASTERS, ETCD].concat()).into_iter().filter(|entry| self.is_removed(entry))
        {
            for entry in inventory.entries(host) {
                let verb = if entry.is_in_range { Verb::Exclude } else { Verb::Delete };
                edits.push(InventoryEdit::new(verb, &entry.group, host, String::new()).at_entry(Some(entry)));
            }
            let delete = InventoryEdit::new(Verb::Delete, "host_vars", host, String::new());
            edits.extend(inventory.files_of(host).iter().map(|file| delete.clone().at(file)));
        }
        edits
    }

    /// kubespray calls a member without a name `etcd` and its position. After a removal, that is the name of another one.
    fn member_names(&self) -> Vec<InventoryEdit> {
        if self.installer != Installer::Kubespray {
            return Vec::new();
        }
        let set = |host: &str, member: &str, syntax| {
            InventoryEdit::new(Verb::Set, ETCD[0], host, Setting(MEMBER_NAME, member.to_owned()).written(syntax))
        };
        let Some(inventory) = self.inventory else {
            let staying = self.roster.with(Fate::Stays);
            let mut members: Vec<_> = staying.filter_map(|host| Some((host.member.as_ref()?, &host.name))).collect();
            members.sort();
            let moved = members.into_iter().zip(1..).filter(|((member, _), at)| **member != format!("etcd{at}"));
            return moved.map(|((member, host), _)| set(host, member, Syntax::Ini)).collect();
        };
        let edit = |(entry, at): (&Entry, usize)| {
            let member = self.host_of(entry)?.member.as_deref()?;
            let given = inventory.variable(&entry.host, MEMBER_NAME);
            // A template that has given a member its name still does so.
            if given.map_or(member == format!("etcd{at}"), |name| name.text().unwrap_or(member) == member) {
                return None;
            }
            let Some(own) = inventory.own_variable(&entry.host, MEMBER_NAME) else {
                return Some(set(&entry.host, member, entry.syntax).at_entry(Some(entry)));
            };
            let is_above = |entry: &&Entry| entry.place.file == own.place.file && entry.place <= own.place;
            let edit = match inventory.entries(&entry.host).iter().rfind(is_above) {
                Some(entry) => set(&entry.host, member, entry.syntax).at_entry(Some(entry)),
                None => InventoryEdit { group: "host_vars".into(), ..set(&entry.host, member, Syntax::Yaml) },
            };
            Some(edit.at(&own.place))
        };
        self.members(ETCD).into_iter().filter(|entry| !self.is_removed(entry)).zip(1..).filter_map(edit).collect()
    }

    /// The lists that lack a host, each with the variables that belong there.
    fn lists_for(&self, host: &Host) -> Vec<List<'a>> {
        let mut lists: Vec<List<'a>> = Vec::new();
        let mut add = |group, names: &[&str], variable: Option<Setting>| {
            let members = self.members(names);
            if members.iter().any(|entry| self.host_of(entry) == Some(host)) {
                return;
            }
            let last = members.last().copied();
            // A group can be the child or an alias of another one.
            let is_same = |list: &&mut List<'a>| {
                list.last.is_some_and(|own| members.iter().any(|entry| entry.place == own.place))
            };
            match lists.iter_mut().find(is_same) {
                Some(list) => list.variables.extend(variable),
                None => lists.push(List { group, last, variables: Vec::from_iter(variable) }),
            }
        };
        if self.installer == Installer::KubeKey {
            add("hosts", &[], None);
        }
        if host.is_master {
            let name = (self.installer == Installer::Kubeasz).then(|| Setting("k8s_nodename", host.name.clone()));
            add(self.installer.masters(), MASTERS, name);
        }
        if host.runs_etcd {
            let member = host.member.clone().filter(|_| self.installer == Installer::Kubespray);
            add(ETCD[0], ETCD, member.map(|member| Setting(MEMBER_NAME, member)));
        }
        let workers = self.members(WORKERS);
        let is_worker = |master: &&Entry| workers.iter().any(|worker| worker.host == master.host);
        if host.is_master && !workers.is_empty() && self.members(MASTERS).iter().all(is_worker) {
            add(WORKERS[0], WORKERS, None);
        }
        lists
    }

    fn additions(&self, host: &Host) -> Vec<InventoryEdit> {
        let mut lists = self.lists_for(host);
        let all = self.members(&[MASTERS, ETCD, WORKERS, &["all", "ungrouped"]].concat());
        let known = all.into_iter().find(|entry| self.host_of(entry) == Some(host));
        if let (Some(first), None) = (lists.first_mut(), known) {
            first.variables.splice(0..0, self.connection(host, first.last));
        }
        let name = known.map_or_else(|| self.name_of(host), |entry| entry.host.clone());
        let edit = |list: &List<'_>| {
            InventoryEdit::new(Verb::Append, list.group, &name, self.line(&name, list)).at_entry(list.last)
        };
        lists.iter().map(edit).collect()
    }

    /// The addresses of a new host, and the SSH settings that its neighbor has for itself.
    fn connection(&self, host: &Host, neighbor: Option<&Entry>) -> Vec<Setting> {
        let address = host.address.to_string();
        let login = host.ssh.host.clone().unwrap_or_else(|| address.clone());
        let mut all = match self.installer {
            Installer::Kubespray => {
                vec![
                    Setting("ansible_host", login),
                    Setting(if host.address.is_ipv6() { "ip6" } else { "ip" }, address),
                ]
            }
            Installer::Kubeasz => Vec::from_iter((login != address).then_some(Setting("ansible_host", login))),
            Installer::KubeKey => {
                vec![Setting("name", host.name.clone()), Setting("address", login), Setting("internalAddress", address)]
            }
        };
        let Some((inventory, neighbor)) = self.inventory.zip(neighbor) else { return all };
        let key = host.ssh.identity.as_ref().map(|path| path.display().to_string());
        for (names, value) in [
            (["ansible_ssh_user", "ansible_user"], host.ssh.user.clone()),
            (["ansible_ssh_port", "ansible_port"], host.ssh.port.map(|port| port.to_string())),
            (["ansible_ssh_private_key_file", "ansible_private_key_file"], key),
        ] {
            let name = names.into_iter().find(|name| inventory.own_variable(&neighbor.host, name).is_some());
            all.extend(name.zip(value).map(|(name, value)| Setting(name, value)));
        }
        all
    }

    fn line(&self, name: &str, list: &List<'_>) -> String {
        let written = |syntax| list.variables.iter().map(|variable| variable.written(syntax)).collect::<Vec<_>>();
        let mapping = format!("{{{}}}", written(Syntax::Yaml).join(", "));
        match list.last.map(|entry| entry.syntax) {
            _ if self.installer == Installer::KubeKey => {
                format!("- {}", if list.variables.is_empty() { name } else { &mapping })
            }
            Some(Syntax::Yaml) => format!("{name}: {mapping}"),
            Some(Syntax::Ini) | None => [vec![name.to_owned()], written(Syntax::Ini)].concat().join(" "),
        }
    }
}
