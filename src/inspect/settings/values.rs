//! The result of `banister config get`: the values with which the components run, and those that kubeadm has stored.

use std::collections::BTreeMap;

use futures::StreamExt as _;
use serde_json::{Value, json};

use super::{COMPONENTS, Key, Relays};
use crate::{
    cluster::{HostName, Node, Role},
    formats::{flags::Flags, secrets::masked, yaml},
    inspect::{Checked, api_at, endpoint::ApiMap, kubeadm::Settings, side_by_side},
    lang::some_of,
    remote::{Program, Reader, clean, kube::KubeLook},
};

#[derive(Default)]
pub struct Values {
    /// For each setting, the hosts that have each value. `None` means that it is not set there.
    running: BTreeMap<Key, BTreeMap<Option<String>, Vec<HostName>>>,
    /// The values in kubeadm's ConfigMaps.
    stored: BTreeMap<Key, String>,
    /// What could not be read, with the reason.
    pub unread: Vec<String>,
}

fn flatten(name: &str, value: &Value, all: &mut Flags) {
    match value {
        Value::Null => {}
        Value::Object(fields) => fields.iter().for_each(|(key, value)| flatten(&format!("{name}.{key}"), value, all)),
        _ => drop(all.insert(
            name.trim_start_matches('.').into(),
            value.as_str().map_or_else(|| value.to_string(), str::to_owned),
        )),
    }
}

fn fields(document: &Value) -> Flags {
    let mut all = Flags::new();
    flatten("", document, &mut all);
    all
}

fn shown(name: &str, value: &str) -> String {
    let flag = format!("--{name}=");
    clean::line(masked(&format!("{flag}{value}")).strip_prefix(&flag).unwrap_or_default())
}

/// `None` if the host does not run the program by itself.
async fn read_host(
    checked: &Checked,
    remote: &Reader,
    relays: &Relays,
    node: &Node,
    program: Program,
) -> Result<Option<Flags>, String> {
    let seen = checked.observed.host(&node.name);
    let Some(component) = seen.and_then(|seen| seen.components.get(program)).filter(|one| one.is_managed()) else {
        return Ok(None);
    };
    if !component.is_running() {
        return Err(tr!("{name} is not running", name = program.name()));
    }
    let Some(file) = component.file("config").filter(|_| matches!(program, Program::Kubelet | Program::Proxy)) else {
        return Ok(Some(component.flags.clone()));
    };
    if program == Program::Kubelet {
        let name = seen.and_then(|seen| seen.kubelet.clone()).unwrap_or_else(|| checked.cluster.node_name(node));
        if let Some(answer) = relays.ask(&name).await {
            return answer.map(|(_, all)| Some(fields(&all))).map_err(|error| error.to_string());
        }
    }
    let text = remote.on(&node.name).need_text(&file).await.map_err(|error| error.to_string())?;
    yaml::parse(&text).map(|all| Some(fields(&all))).map_err(|error| format!("{}: {error}", file.display()))
}

async fn read_stored(api: &KubeLook, program: Program) -> Option<Flags> {
    let settings = Settings::read(api).await.ok()??;
    let map = match program {
        Program::Kubelet => ApiMap::of_kubelet(api, &settings).await,
        Program::Proxy => ApiMap::PROXY_SETTINGS.read(api).await,
        _ => {
            return Some(
                settings
                    .extra_args(program.name())
                    .into_iter()
                    .map(|(name, value)| (name.into(), value.into()))
                    .collect(),
            );
        }
    };
    Some(fields(&yaml::parse(&map.ok()??.text).ok()?))
}

impl Values {
    /// No key means all settings.
    pub async fn read(checked: &Checked, remote: &Reader, keys: &[Key]) -> Self {
        let Checked { cluster, observed, .. } = checked;
        let master = observed.nodes.as_ref().ok().and_then(|seen| cluster.node(&seen.asked));
        let api = match master {
            Some(master) => KubeLook::open(remote, &api_at(cluster, master)).await.ok(),
            None => None,
        };
        let nodes: Vec<_> = cluster.hosts().filter(|node| node.role != Role::New).collect();
        let silent = nodes.iter().filter(|node| observed.host(&node.name).is_none());
        let mut values = Self {
            unread: silent.map(|node| tr!("{host} is unreachable", host = node.name)).collect(),
            ..Self::default()
        };
        for program in COMPONENTS {
            let all = Key::new(program, "");
            let own: Vec<_> =
                if keys.is_empty() { vec![&all] } else { keys.iter().filter(|key| key.program == program).collect() };
            if !own.is_empty() {
                values.add(checked, remote, api.as_ref(), &nodes, &own).await;
            }
        }
        values
    }

    /// The `keys` belong to one program.
    async fn add(
        &mut self,
        checked: &Checked,
        remote: &Reader,
        api: Option<&KubeLook>,
        nodes: &[&Node],
        keys: &[&Key],
    ) {
        let program = keys[0].program;
        let wanted = |mut all: Flags| {
            all.retain(|name, _| keys.iter().any(|key| key.covers(name)));
            all
        };
        let Checked { cluster, observed, .. } = checked;
        // The apiserver that has answered comes first.
        let mut masters: Vec<_> =
            cluster.masters.keep.iter().filter(|one| observed.host(&one.name).is_some()).collect();
        masters.sort_by_key(|master| observed.nodes.as_ref().is_ok_and(|seen| seen.asked != master.name));
        masters.retain(|_| api.is_some() && program == Program::Kubelet);
        let relays = &Relays::open(remote, masters.into_iter().map(|master| api_at(cluster, master)).collect()).await;
        let reads: Vec<_> = nodes
            .iter()
            .map(|node| async move { (&node.name, read_host(checked, remote, relays, node, program).await) })
            .collect();
        // Thousands of workers have only a few different configurations.
        let mut groups = BTreeMap::<Flags, Vec<HostName>>::new();
        let mut results = side_by_side(reads);
        while let Some((host, read)) = results.next().await {
            match read {
                Ok(Some(flags)) => groups.entry(wanted(flags)).or_default().push(host.clone()),
                Ok(None) => {}
                Err(why) => self.unread.push(clean::line(&format!("{host}: {why}"))),
            }
        }
        let stored = match api {
            Some(api) => read_stored(api, program).await.map(wanted).unwrap_or_default(),
            None => Flags::new(),
        };
        let mut names: Vec<_> = groups.keys().chain([&stored]).flat_map(Flags::keys).cloned().collect();
        let unset = keys.iter().filter(|key| !key.name.is_empty() && !names.iter().any(|name| key.covers(name)));
        names.extend(unset.map(|key| key.name.clone()).collect::<Vec<_>>());
        for name in names {
            let mut hosts = BTreeMap::<_, Vec<_>>::new();
            for (flags, own) in &groups {
                hosts.entry(flags.get(&name).map(|value| shown(&name, value))).or_default().extend_from_slice(own);
            }
            let key = Key::new(program, &clean::line(&name));
            self.stored.extend(stored.get(&name).map(|value| (key.clone(), shown(&name, value))));
            self.running.insert(key, hosts);
        }
    }

    /// One line for each value. A comment names its hosts if others differ, and a different value that kubeadm has stored.
    pub fn lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for (key, values) in &self.running {
            let stored = self.stored.get(key);
            let line = |value: Option<&String>| {
                value.map_or_else(|| tr!("{key} is not set", key), |value| format!("{key}={value}"))
            };
            if values.is_empty() {
                lines.push(line(stored));
            }
            for (value, hosts) in values {
                let is_same = |stored: &String| {
                    value.as_ref().is_some_and(|value| {
                        super::agrees(&yaml::parse(stored).unwrap_or_default(), &yaml::parse(value).unwrap_or_default())
                    })
                };
                let comments = [
                    (values.len() > 1).then(|| some_of(hosts)),
                    stored
                        .filter(|stored| {
                            value.as_ref() != Some(stored)
                                && !is_same(stored)
                                && (value.is_some() || !matches!(key.program, Program::Kubelet))
                        })
                        .map(|value| tr!("kubeadm has {value}", value)),
                ];
                let comment = comments.into_iter().flatten().collect::<Vec<_>>().join("; ");
                lines.push(if comment.is_empty() {
                    line(value.as_ref())
                } else {
                    format!("{}  # {comment}", line(value.as_ref()))
                });
            }
        }
        lines
    }

    pub fn json(&self) -> Value {
        let setting = |(key, values): (&Key, &BTreeMap<Option<String>, Vec<HostName>>)| {
            let names = |hosts: &[HostName]| hosts.iter().map(HostName::as_str).collect::<Value>();
            let values: Value =
                values.iter().map(|(value, hosts)| json!({ "value": value, "hosts": names(hosts) })).collect();
            json!({ "key": key.to_string(), "values": values, "stored": self.stored.get(key) })
        };
        json!({ "settings": self.running.iter().map(setting).collect::<Value>(), "unread": self.unread })
    }
}
