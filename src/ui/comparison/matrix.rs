//! One row for each value, with a cell for each master.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::LazyLock,
};

use serde::Deserialize;

use super::flags;
use crate::{
    cluster::{Cluster, EtcdPair, EtcdRuns, HostName},
    inspect::{CertOnDisk, HostObserved, HostSeen, KubeOnHost, NodeSeen, Shared},
    lang,
    remote::{clean, script::processes::Program},
    ui::text,
};

/// Difference from the median at which a clock is marked, in milliseconds.
const CLOCK_APART: u64 = 1000;

/// Number of digits shown of a fingerprint, enough to tell two apart.
const DIGITS: usize = 8;

#[derive(Debug, Clone, PartialEq, Eq, Default, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Words {
    pub label: String,
    pub symptom: String,
}

/// Texts in English and Chinese. If a file cannot be parsed, its texts are empty, so that a run does not end because of
/// them. A test checks that both parse.
static TEXTS: LazyLock<[BTreeMap<String, Words>; 2]> = LazyLock::new(|| {
    let files =
        [include_str!("../../../assets/comparison.en.yaml"), include_str!("../../../assets/comparison.zh.yaml")];
    files.map(|file| serde_yaml::from_str(file).unwrap_or_default())
});

/// Master comparison.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Matrix {
    /// In the order of the cluster file.
    pub hosts: Vec<HostName>,
    pub parts: Vec<Section>,
}

/// Group of related rows.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Section {
    pub title: &'static str,
    pub rows: Vec<Row>,
    /// Number of flags that are the same on all masters. They have no row.
    pub alike: usize,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Row {
    pub label: String,
    /// One cell per host.
    pub cells: Vec<Cell>,
    /// Consequence of a difference; empty if the row is not compared.
    pub symptom: String,
}

impl Row {
    pub fn differs(&self) -> bool {
        self.cells.iter().any(|c| c.differs)
    }
}

/// Value on one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Cell {
    pub text: String,
    /// Whether most other hosts have another value.
    pub differs: bool,
}

impl Matrix {
    /// Compares the masters. Hosts that were not reached, and values that a new master does not have yet, are not
    /// compared. `nodes` comes from the API and contains the kubelet versions.
    pub fn new(cluster: &Cluster, hosts: &[&HostObserved], nodes: &[NodeSeen]) -> Self {
        let masters: Vec<(HostName, Option<&HostSeen>)> = cluster
            .masters
            .target()
            .filter_map(|n| hosts.iter().find(|h| h.name == n.name))
            .map(|h| (h.name.clone(), h.seen.as_ref().ok()))
            .collect();
        let seen: Vec<Option<&HostSeen>> = masters.iter().map(|(_, seen)| *seen).collect();
        let system = row("system", &seen, |s| Some(s.facts.os.clone()).filter(|os| !os.is_empty()));
        let host = Section { title: trs!("host"), rows: vec![system, clock(&seen)], alike: 0 };
        let (flag_rows, alike) = flags::rows(cluster, &masters, |s| s.etcd.as_ref()?.flags.clone());
        let mut rows = etcd(cluster, &seen);
        // kubeadm writes the members that existed when a master joined.
        rows.extend(
            flag_rows
                .into_iter()
                .filter(|row| cluster.etcd_runs() == EtcdRuns::Unit || !row.label.starts_with("--initial-cluster")),
        );
        let mut parts = vec![host, Section { title: "etcd", rows, alike }];
        if seen.iter().flatten().any(|s| s.kube.is_some()) || !nodes.is_empty() {
            let kubelets = masters.iter().map(|(name, _)| {
                let node = cluster.node_name(cluster.node(name)?);
                nodes.iter().find(|n| n.name == node || n.name == name.as_str()).map(|n| n.version.clone())
            });
            let words = words("kubelet");
            let mut rows = vec![compared(words.label, kubelets, words.symptom)];
            rows.extend(kubernetes(&seen));
            parts.push(Section { title: "Kubernetes", rows, alike: 0 });
            for (component, title) in COMPONENTS {
                let (rows, alike) =
                    flags::rows(cluster, &masters, |s| Some(s.kube.as_ref()?.manifests.pod(component)?.flags.clone()));
                if !rows.is_empty() || alike > 0 {
                    parts.push(Section { title: lang::words(title), rows, alike });
                }
            }
        }
        Self { hosts: masters.into_iter().map(|(name, _)| name).collect(), parts }
    }
}

/// Components, and the titles above their flags.
const COMPONENTS: [(Program, &str); 3] = [
    (Program::Apiserver, mark!("kube-apiserver flags")),
    (Program::ControllerManager, mark!("kube-controller-manager flags")),
    (Program::Scheduler, mark!("kube-scheduler flags")),
];

fn etcd(cluster: &Cluster, seen: &[Option<&HostSeen>]) -> Vec<Row> {
    let mut rows = vec![row("etcd-version", seen, |s| s.etcd.as_ref()?.version.clone())];
    if cluster.etcd_runs() == EtcdRuns::Unit {
        rows.push(row("etcd-unit", seen, |s| {
            let unit = &installed(s)?.unit;
            let enabled = if unit.enabled == "enabled" { "" } else { " !enabled" };
            Some(format!("{}{enabled}", unit.active))
        }));
        rows.push(row("etcd-restarts", seen, |s| Some(installed(s)?.unit.restarts.to_string())));
    }
    rows.extend([
        row("ca", seen, |s| Some(fingerprint(installed(s)?.ca.as_ref()?, |c| &c.fingerprint))),
        row("ca-key", seen, |s| Some(if installed(s)?.ca_key? { trs!("yes") } else { trs!("unusable") }.to_owned())),
    ]);
    for (key, pair) in [("server", EtcdPair::Server), ("peer", EtcdPair::Peer), ("client", EtcdPair::Client)] {
        let print = |s: &HostSeen| Some(fingerprint(installed(s)?.certs.get(&pair)?, |c| &c.key_fingerprint));
        let all: Vec<_> = seen.iter().flatten().filter_map(|s| print(s)).collect();
        // Many installers give each master its own key.
        if all.iter().collect::<BTreeSet<_>>().len() < all.len() {
            rows.push(row(key, seen, print));
        }
    }
    rows.push(row("signed", seen, signed));
    rows.push(row("data", seen, |s| {
        s.etcd.as_ref()?.version.as_ref()?;
        Some(match s.etcd.as_ref()?.data_entries {
            None => trs!("none").to_owned(),
            Some(0) => trs!("empty").to_owned(),
            Some(_) => trs!("in use").to_owned(),
        })
    }));
    rows
}

fn kubernetes(seen: &[Option<&HostSeen>]) -> Vec<Row> {
    let mut rows: Vec<Row> = COMPONENTS
        .iter()
        .map(|(component, _)| {
            let version = |s: &HostSeen| Some(s.kube.as_ref()?.manifests.pod(*component)?.version.clone());
            row(component.name().trim_start_matches("kube-"), seen, version)
        })
        .collect();
    let shared = [
        ("kube-ca", Shared::ClusterCa),
        ("account-check", Shared::AccountCheck),
        ("account-sign", Shared::AccountSign),
        ("front-proxy", Shared::FrontProxyCa),
        ("signing-key", Shared::SigningKey),
        ("encryption", Shared::Encryption),
    ];
    rows.extend(shared.map(|(key, what)| {
        row(key, seen, |s| {
            Some(match s.kube.as_ref()?.shared.get(&what) {
                None => trs!("not set").to_owned(),
                Some(Ok(print)) => print.chars().take(DIGITS).collect(),
                Some(Err(why)) => why.clone(),
            })
        })
    }));
    rows.push(row("manifests", seen, |s| Some(tr!("{n} file" | "{n} files" % s.kube.as_ref()?.manifests.files.len()))));
    rows.extend(manifest_files(seen));
    rows.extend(COMPONENTS.iter().filter_map(|(component, _)| twice(*component, seen)));
    rows
}

/// Rows for manifest files that differ: missing on some masters, or without a pod.
fn manifest_files(seen: &[Option<&HostSeen>]) -> Vec<Row> {
    let kubes: Vec<Option<&KubeOnHost>> = seen.iter().map(|s| s.as_ref()?.kube.as_deref()).collect();
    let names: BTreeSet<&String> = kubes.iter().flatten().flat_map(|k| k.manifests.files.keys()).collect();
    let words = words("manifest-file");
    let row = |name: &String| {
        let there = |k: &KubeOnHost| match k.manifests.files.get(name) {
            Some(Ok(_)) => trs!("present").to_owned(),
            Some(Err(why)) => why.clone(),
            None => trs!("none").to_owned(),
        };
        let values = kubes.iter().map(|k| k.map(there));
        compared(name.clone(), values, words.symptom.clone())
    };
    names.into_iter().map(row).filter(Row::differs).collect()
}

/// Row for two files that define the same pod. This is wrong even if all masters have them.
fn twice(component: Program, seen: &[Option<&HostSeen>]) -> Option<Row> {
    let files = |s: &HostSeen| Some(s.kube.as_ref()?.manifests.defining(component).count());
    let counts: Vec<Option<usize>> = seen.iter().map(|s| s.and_then(files)).collect();
    let cells = cells(&counts, |n| tr!("{n} file" | "{n} files" % *n), |n| *n > 1);
    let words = words("manifest-twice");
    let label = format!("{} {}", words.label, component.name().trim_start_matches("kube-"));
    Some(Row { label, cells, symptom: words.symptom }).filter(Row::differs)
}

/// Data about etcd, if it is installed on the host.
fn installed(seen: &HostSeen) -> Option<&crate::inspect::EtcdOnHost> {
    seen.etcd.as_deref().filter(|e| e.version.is_some() || e.flags.is_some())
}

fn fingerprint(cert: &CertOnDisk, of: impl Fn(&crate::pki::CertInfo) -> &String) -> String {
    match &cert.cert {
        Ok(info) => of(info).chars().take(DIGITS).collect(),
        Err(_) => trs!("unreadable").to_owned(),
    }
}

fn signed(seen: &HostSeen) -> Option<String> {
    let etcd = installed(seen)?;
    let not: Vec<String> =
        etcd.certs.iter().filter(|(_, c)| c.issued_by_ca == Some(false)).map(|(pair, _)| pair.to_string()).collect();
    (!etcd.certs.is_empty())
        .then(|| if not.is_empty() { trs!("all").to_owned() } else { tr!("not {not}", not = not.join(", ")) })
}

pub(super) fn words(key: &str) -> Words {
    let known = TEXTS[lang::current() as usize].get(key).cloned();
    known.unwrap_or_else(|| Words { label: key.to_owned(), symptom: String::new() })
}

/// Builds a row with one value per host.
fn row(key: &str, seen: &[Option<&HostSeen>], of: impl Fn(&HostSeen) -> Option<String>) -> Row {
    let values = seen.iter().map(|s| s.and_then(&of).map(|v| clean::line(&v)));
    let words = words(key);
    compared(words.label, values, words.symptom)
}

/// Marks the cells that differ from the most common value. Hosts without a value are not compared.
pub(super) fn compared(label: String, values: impl IntoIterator<Item = Option<String>>, symptom: String) -> Row {
    let values: Vec<_> = values.into_iter().collect();
    let mut counts: Vec<(&String, usize)> = Vec::new();
    for value in values.iter().flatten() {
        match counts.iter_mut().find(|(v, _)| *v == value) {
            Some((_, n)) => *n += 1,
            None => counts.push((value, 1)),
        }
    }
    // On a tie, the first existing master wins, because new masters are copied from it.
    let most = counts.iter().rev().max_by_key(|(_, n)| *n).map(|(v, _)| (*v).clone());
    let cells = cells(&values, String::clone, |value| !symptom.is_empty() && Some(value) != most.as_ref());
    Row { label, cells, symptom }
}

/// One cell per host, with a dash for a host without a value.
fn cells<T>(values: &[Option<T>], text: impl Fn(&T) -> String, differs: impl Fn(&T) -> bool) -> Vec<Cell> {
    let cell = |value: &Option<T>| Cell {
        text: value.as_ref().map_or_else(|| "-".to_owned(), &text),
        differs: value.as_ref().is_some_and(&differs),
    };
    values.iter().map(cell).collect()
}

/// Compares clocks by their distance from the median, because they are never equal.
fn clock(seen: &[Option<&HostSeen>]) -> Row {
    let offsets: Vec<Option<i64>> = seen.iter().map(|s| s.map(|s| s.facts.clock_offset_ms)).collect();
    let mut sorted: Vec<i64> = offsets.iter().flatten().copied().collect();
    sorted.sort_unstable();
    let middle = sorted.get(sorted.len() / 2).copied().unwrap_or(0);
    let words = words("clock");
    let cells = cells(&offsets, |offset| text::clock_offset(*offset), |offset| offset.abs_diff(middle) > CLOCK_APART);
    Row { label: words.label, cells, symptom: words.symptom }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_row_has_its_words() {
        let [english, chinese] = &*TEXTS;
        assert_eq!(english.len(), 26);
        assert!(english.keys().eq(chinese.keys()));
        for (k, w) in english.iter().chain(chinese) {
            let unnamed = ["flag", "manifest-file"].contains(&k.as_str());
            assert!(unnamed || text::width(&w.label) <= 21 && !w.label.is_empty(), "{k}");
            assert!(k == "ca-key" || w.symptom.ends_with(['.', '"', '。']), "{k}");
        }
    }

    #[test]
    fn what_most_have_is_right_and_a_host_without_a_value_is_not_compared() {
        let values = |v: &[Option<&str>]| v.iter().map(|v| v.map(str::to_owned)).collect::<Vec<_>>();
        let marks = |v: &[Option<&str>]| {
            compared("x".into(), values(v), "s".into()).cells.iter().map(|c| c.differs).collect::<Vec<_>>()
        };
        assert_eq!(marks(&[Some("a"), Some("b"), Some("b"), None]), [true, false, false, false]);
        assert_eq!(marks(&[Some("a"), Some("b")]), [false, true], "the first one leads where nobody has more");
        assert_eq!(marks(&[None, None]), [false, false]);
    }

    fn with(manifests: &[&str]) -> HostSeen {
        let pod = crate::inspect::StaticPod { component: "kube-apiserver".into(), ..Default::default() };
        let files = manifests.iter().map(|name| ((*name).to_owned(), Ok(pod.clone())));
        let manifests = crate::inspect::Manifests { dir: "/m".into(), files: files.collect() };
        HostSeen { kube: Some(KubeOnHost { manifests, ..KubeOnHost::default() }.into()), ..HostSeen::default() }
    }

    #[test]
    fn a_copy_left_among_the_manifests_is_marked_though_every_master_has_it() {
        let one = with(&["a.json"]);
        let two = with(&["a.json", "a.json.bak"]);
        let row = twice(Program::Apiserver, &[Some(&two), Some(&two)]).unwrap();
        assert!(row.cells.iter().all(|c| c.differs), "{row:?}");
        assert!(row.symptom.contains("second pod"), "{row:?}");
        assert_eq!(twice(Program::Apiserver, &[Some(&one), None]), None);
        let files = manifest_files(&[Some(&one), Some(&one), Some(&two), None]);
        assert_eq!(files.len(), 1);
        assert_eq!(files[0].label, "a.json.bak");
        assert_eq!(files[0].cells.iter().map(|c| c.differs).collect::<Vec<_>>(), [false, false, true, false]);
    }
}
