//! Groups, their hosts, and the variable that counts for a host.

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    fmt,
    sync::Arc,
};

use super::{Place, Remark, RoleGroups, pattern::Pattern};

pub(super) const ALL: &str = "all";
const DEEPEST: usize = 32;
/// Of entries and their variables together. Ranges multiply both.
const MOST_ITEMS: usize = 500_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Syntax {
    Ini,
    Yaml,
}

/// A host in the list of one group.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Entry {
    pub host: String,
    pub group: Arc<str>,
    pub place: Place,
    /// With its variables.
    pub last_line: usize,
    pub syntax: Syntax,
    /// Whether the same line stands for other hosts, too.
    pub is_in_range: bool,
}

#[derive(Clone)]
pub(super) enum Value {
    Text(Arc<str>),
    Encrypted,
    Collection,
}

#[derive(Clone)]
pub struct Variable {
    pub(super) name: Arc<str>,
    pub(super) value: Value,
    pub place: Place,
}

impl Variable {
    /// The value, unless only Ansible can tell it.
    pub fn text(&self) -> Result<&str, Remark> {
        let name = &self.name;
        let what = match &self.value {
            Value::Text(text) if !text.contains("{{") && !text.contains("{%") => return Ok(text.trim()),
            Value::Text(_) => tr!("`{name}` is a Jinja template, which banister does not evaluate", name),
            Value::Encrypted => tr!("`{name}` is encrypted with Ansible Vault", name),
            Value::Collection => tr!("`{name}` is a list or a mapping", name),
        };
        Err(self.place.remark(what, trs!("write the value itself, or use `banister check USER@MASTER`")))
    }
}

#[derive(Default)]
pub(super) struct Variables {
    pub inline: Vec<Variable>,
    /// From `group_vars` or `host_vars`.
    pub beside: Vec<Variable>,
}

#[derive(Default)]
pub(super) struct Group {
    entries: Vec<Entry>,
    children: Vec<String>,
    /// Each with the line that makes this group its child.
    parents: BTreeMap<String, Place>,
    /// Length of the longest chain of parents.
    depth: usize,
    pub variables: Variables,
}

#[derive(Default)]
pub(super) struct Host {
    entries: Vec<Entry>,
    pub variables: Variables,
}

pub struct Inventory {
    pub(super) place: Place,
    pub(super) groups: BTreeMap<String, Group>,
    pub(super) hosts: BTreeMap<String, Host>,
    /// About files that were left out.
    pub(super) notes: Vec<Remark>,
    pub(super) named: RoleGroups,
    items: usize,
}

/// Without values.
impl fmt::Debug for Inventory {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Inventory").field("file", &self.place.file).finish_non_exhaustive()
    }
}

fn last<'v>(all: &'v [Variable], name: &str) -> Option<&'v Variable> {
    all.iter().rfind(|variable| &*variable.name == name)
}

impl Inventory {
    pub(super) fn new(place: Place) -> Self {
        let groups = BTreeMap::from([(ALL.to_owned(), Group::default())]);
        Self { place, groups, hosts: BTreeMap::new(), notes: Vec::new(), named: RoleGroups::default(), items: 0 }
    }

    pub(super) fn group(&mut self, name: &str) -> &mut Group {
        self.groups.entry(name.to_owned()).or_default()
    }

    pub(super) fn add_child(&mut self, parent: &str, child: &str, place: Place) {
        self.group(parent).children.push(child.to_owned());
        self.group(child).parents.insert(parent.to_owned(), place);
    }

    /// The host of `written` is a pattern.
    pub(super) fn add_hosts(&mut self, written: &Entry, variables: &[Variable]) -> Result<(), Remark> {
        let place = &written.place;
        let Pattern { hosts, port } = Pattern::read(&written.host).ok_or_else(|| {
            let fix = trs!("write a name, an address, `host:port` or a range such as `node[01:12]`");
            place.remark(trs!("this is not a valid host"), fix)
        })?;
        self.items += hosts.len() * (1 + variables.len());
        if self.items > MOST_ITEMS {
            return Err(too_large(place));
        }
        let port = port.map(|port| Value::Text(port.to_string().into()));
        let port = port.map(|value| Variable { name: "ansible_port".into(), value, place: place.clone() });
        for name in &hosts {
            let entry = Entry { host: name.clone(), is_in_range: hosts.len() > 1, ..written.clone() };
            self.group(&written.group).entries.push(entry.clone());
            let host = self.hosts.entry(name.clone()).or_default();
            // Ansible takes the port only from the first entry of a host.
            host.variables.inline.extend(port.clone().filter(|_| host.entries.is_empty()));
            host.variables.inline.extend_from_slice(variables);
            host.entries.push(entry);
        }
        Ok(())
    }

    /// Sets the depth of each group, after all files were read.
    pub(super) fn measure_depths(&mut self) -> Result<(), Remark> {
        let mut level: BTreeSet<_> = self.groups.keys().filter(|name| *name != ALL).cloned().collect();
        for depth in 1..=DEEPEST {
            for name in &level {
                self.group(name).depth = depth;
            }
            level = level.iter().flat_map(|name| self.groups[name].children.clone()).collect();
        }
        let mut links = level.iter().flat_map(|name| &self.groups[name].parents);
        match links.find(|(parent, _)| self.groups[*parent].depth == DEEPEST) {
            Some((_, place)) => {
                Err(place.remark(trs!("groups contain each other"), trs!("remove the loop from their `children`")))
            }
            None => Ok(()),
        }
    }

    /// The hosts of these groups and of their children, each once, in Ansible's order.
    pub fn members(&self, groups: &[&str]) -> Vec<&Entry> {
        let mut waiting: VecDeque<&str> = groups.iter().copied().collect();
        let mut visited = BTreeSet::new();
        let mut hosts = BTreeSet::new();
        let mut found = Vec::new();
        while let Some(name) = waiting.pop_front() {
            let Some(group) = self.groups.get(name).filter(|_| visited.insert(name)) else { continue };
            found.extend(group.entries.iter().filter(|entry| hosts.insert(&entry.host)));
            waiting.extend(group.children.iter().map(String::as_str));
        }
        found
    }

    /// All places that list a host.
    pub fn entries(&self, host: &str) -> &[Entry] {
        self.hosts.get(host).map_or(&[], |host| &host.entries)
    }

    /// The host's files in `host_vars`.
    pub fn files_of(&self, host: &str) -> BTreeSet<Place> {
        let variables = self.hosts.get(host).into_iter().flat_map(|host| &host.variables.beside);
        variables.map(|variable| Place::of(&variable.place.file)).collect()
    }

    /// A variable that is set for this host, not for one of its groups.
    pub fn own_variable(&self, host: &str, name: &str) -> Option<&Variable> {
        let Variables { inline, beside } = &self.hosts.get(host)?.variables;
        last(beside, name).or_else(|| last(inline, name))
    }

    /// The variable that Ansible would use. An empty one counts as not set.
    pub fn variable(&self, host: &str, name: &str) -> Option<&Variable> {
        let of_groups = || {
            let groups = self.groups_of(host);
            let beside = groups.iter().rev().map(|group| &group.variables.beside);
            let inline = groups.iter().rev().map(|group| &group.variables.inline);
            beside.chain(inline).find_map(|all| last(all, name))
        };
        self.own_variable(host, name).or_else(of_groups).filter(|variable| variable.text() != Ok(""))
    }

    /// The group whose variables win comes last.
    fn groups_of(&self, host: &str) -> Vec<&Group> {
        let mut waiting: Vec<&str> = self.entries(host).iter().map(|entry| &*entry.group).chain([ALL]).collect();
        let mut by_name = BTreeMap::new();
        while let Some(name) = waiting.pop() {
            let group = &self.groups[name];
            if by_name.insert(name, group).is_none() {
                waiting.extend(group.parents.keys().map(String::as_str));
            }
        }
        let priority =
            |group: &Group| last(&group.variables.inline, "ansible_group_priority")?.text().ok()?.parse::<i64>().ok();
        let mut groups: Vec<_> = by_name.into_values().collect();
        groups.sort_by_key(|group| (group.depth, priority(group).unwrap_or(1)));
        groups
    }
}

pub(super) fn too_large(place: &Place) -> Remark {
    place.remark(
        trs!("the inventory is too large or nested too deeply"),
        trs!("use an inventory that contains only this cluster"),
    )
}
