//! Lets the real binary judge new settings before the first change, in a test start that reaches nothing.

use std::collections::BTreeSet;

use regex_lite::Regex;
use serde_json::Value;

use super::{Draft, Flag, fields::Field, paths, refuse};
use crate::{
    inspect::{Component, outage::LogLine, settings::Key},
    remote::{
        Program, SecretBytes,
        op::TestStart,
        script::probation::{Ending, TestResult},
    },
    steps::prelude::*,
};

/// Without an etcd on its host, the test of an apiserver ends when it fails to open this file.
const NO_ETCD: &str = "/banister-no-etcd";

/// The flags of etcd that it checks against each other.
const RELATED: [&str; 4] =
    ["heartbeat-interval", "election-timeout", "auto-compaction-mode", "auto-compaction-retention"];

/// The fields of kubelet that operators change most often. They are suggested even if kubelet does not report its own.
const OF_KUBELET: &str = "maxPods podPidsLimit clusterDNS clusterDomain resolvConf evictionHard evictionSoft kubeReserved \
    systemReserved imageGCHighThresholdPercent imageGCLowThresholdPercent containerLogMaxSize containerLogMaxFiles \
    serializeImagePulls registryPullQPS kubeAPIQPS kubeAPIBurst featureGates failSwapOn readOnlyPort rotateCertificates \
    serverTLSBootstrap nodeStatusUpdateFrequency cpuManagerPolicy allowedUnsafeSysctls tlsCipherSuites";

/// The process whose binary is tested.
pub(super) struct Subject<'a> {
    pub cx: &'a Ctx,
    pub node: &'a Node,
    pub program: Program,
    pub pid: u32,
}

enum Verdict {
    Accepted,
    /// The line of its log that says why.
    Rejected(String),
    Unknown,
}

/// The fields that a lenient parser has skipped.
fn unknown_fields(log: &str) -> BTreeSet<&str> {
    let Ok(pattern) = Regex::new(r#"unknown field:? [\\"]*([\w.\[\]-]+)"#) else { return BTreeSet::new() };
    pattern.captures_iter(log).filter_map(|found| Some(found.get(1)?.as_str())).collect()
}

fn is_accepted(test: &TestStart, result: &TestResult) -> bool {
    let log = result.log.to_lowercase();
    matches!(result.ending, Ending::Started | Ending::Exited(0))
        || test.until.split('|').any(|words| !words.is_empty() && log.contains(&words.to_lowercase()))
}

/// Whether the program has not even parsed its command line. The running process has parsed all but the new flags.
fn is_about_flag(log: &str) -> bool {
    ["unknown flag", "flag provided but not defined", "invalid argument \""].iter().any(|words| log.contains(words))
}

fn reason(log: &str) -> String {
    let of_flag = log.lines().find(|line| {
        ["flag provided but not defined", "invalid value", "invalid boolean"]
            .iter()
            .any(|start| line.starts_with(start))
    });
    let line = of_flag.map(|line| LogLine::new(line, true)).or_else(|| LogLine::in_container(log));
    line.unwrap_or_else(|| LogLine::new(log.lines().last().unwrap_or_default(), true)).text
}

/// The name that is most like a misspelled one.
fn nearest<'n>(name: &str, known: impl Iterator<Item = &'n str>) -> Option<&'n str> {
    let plain = |name: &str| name.to_lowercase().replace(['-', '_'], "");
    let scored = known.map(|one| (strsim::normalized_damerau_levenshtein(&plain(name), &plain(one)), one));
    scored.filter(|(score, _)| *score >= 0.6).max_by(|a, b| a.0.total_cmp(&b.0)).map(|(_, one)| one)
}

/// The flags in the output of `--help`, each with the rest of its line.
fn described(help: &str) -> Vec<(&str, String)> {
    let Ok(pattern) = Regex::new(r"(?m)^ *(?:-\w, )?--([\w.-]+)(.*)") else { return Vec::new() };
    let words = |rest: &str| rest.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(200).collect();
    pattern
        .captures_iter(help)
        .filter_map(|found| Some((found.get(1)?.as_str(), words(found.get(2)?.as_str()))))
        .collect()
}

fn names_in(prefix: &str, value: &Value, all: &mut Vec<String>) {
    for (name, value) in value.as_object().into_iter().flatten() {
        all.push(format!("{prefix}{name}"));
        names_in(&format!("{prefix}{name}."), value, all);
    }
}

impl Subject<'_> {
    fn plain(&self, arguments: &[&str]) -> TestStart {
        TestStart {
            program: self.program,
            pid: self.pid,
            etcd_pid: None,
            address: self.node.address,
            without: Vec::new(),
            arguments: arguments.iter().map(|word| (*word).to_owned()).collect(),
            files: Vec::new(),
            until: "",
        }
    }

    async fn run(&self, test: &TestStart) -> Result<Option<TestResult>> {
        Ok(self.cx.on(&self.node.name).test_start(test.clone()).await?)
    }

    /// A failure counts only if the `current` settings pass the same test.
    async fn judge(&self, new: &TestStart, current: &TestStart) -> Result<Verdict> {
        let Some(result) = self.run(new).await?.filter(|result| result.ending != Ending::Undecided) else {
            return Ok(Verdict::Unknown);
        };
        let unknown = unknown_fields(&result.log);
        if is_accepted(new, &result) && unknown.is_empty() {
            return Ok(Verdict::Accepted);
        }
        let Some(before) = self.run(current).await? else { return Ok(Verdict::Unknown) };
        Ok(match unknown.difference(&unknown_fields(&before.log)).next() {
            Some(name) => Verdict::Rejected(format!("unknown field \"{name}\"")),
            None if is_accepted(new, &result) => Verdict::Accepted,
            None if is_accepted(current, &before) || is_about_flag(&result.log) => {
                Verdict::Rejected(reason(&result.log))
            }
            None => Verdict::Unknown,
        })
    }

    async fn help(&self) -> Result<String> {
        Ok(self.run(&self.plain(&["--help"])).await?.map(|result| result.log).unwrap_or_default())
    }

    fn not_tested(&self) -> Remark {
        Remark::NotTested(tr!(
            "a test start of {name} before the change, which did not work on {host}",
            name = self.program.name(),
            host = self.node.name
        ))
    }

    fn refuse_name<T>(&self, name: &str, similar: Option<&str>) -> Result<T> {
        let key = Key::new(self.program, name);
        let fix = match similar {
            Some(similar) => tr!("Did you mean {key}?", key = Key::new(self.program, similar)),
            None => tr!(
                "Check the name in the reference of this version. `banister config get` lists the current settings."
            ),
        };
        refuse(
            None,
            tr!("{key} is not a setting of this {name}", key, name = self.program.name()),
            trs!("The component would fail to start, or would ignore it."),
            fix,
        )
    }

    fn refuse_value<T>(&self, why: &str, hint: Option<String>) -> Result<T> {
        refuse(
            None,
            tr!("{name} rejects these settings: {why}", name = self.program.name(), why),
            tr!(
                "This is the error of a test start on {host}. The running process was not affected.",
                host = self.node.name
            ),
            hint.unwrap_or_else(|| tr!("Correct the value or the file, then run again.")),
        )
    }

    /// Tests a new configuration file. `known` is the configuration that the process reports.
    pub async fn test_file(&self, [old, new]: [&str; 2], fields: &[Field], known: &Value) -> Result<Option<Remark>> {
        let config = format!("--config={}", TestStart::path_of(0));
        // kubelet reads this flag after it has validated its file, and before it starts anything.
        let stop = ["--cert-dir=.", "--tls-min-version=stop", "--container-runtime-endpoint=unix:///none"];
        let more: &[_] = if self.program == Program::Kubelet { &stop } else { &["--write-config-to=out"] };
        let test = |text: &str| TestStart {
            files: vec![SecretBytes::new(text.into())],
            until: "unknown tls version",
            ..self.plain(&[&[config.as_str()], more].concat())
        };
        let mut names = Vec::new();
        names_in("", known, &mut names);
        names_in("", &crate::formats::yaml::parse(old).unwrap_or_default(), &mut names);
        if self.program == Program::Kubelet {
            names.extend(OF_KUBELET.split(' ').map(str::to_owned));
        }
        let similar = |name| nearest(name, names.iter().map(String::as_str));
        let is_misspelled = |one: &&Field| {
            one.value.is_none()
                && !one.key.name.contains('.')
                && !names.contains(&one.key.name)
                && names.iter().any(|own| {
                    own.eq_ignore_ascii_case(&one.key.name.replace('-', ""))
                        || strsim::damerau_levenshtein(own, &one.key.name) == 1
                })
        };
        if let Some(Field { key, .. }) = fields.iter().find(is_misspelled) {
            return self.refuse_name(&key.name, similar(&key.name));
        }
        if old == new {
            return Ok(None);
        }
        match self.judge(&test(new), &test(old)).await? {
            Verdict::Accepted => Ok(None),
            Verdict::Unknown => Ok(Some(self.not_tested())),
            Verdict::Rejected(why) => {
                let unknown = unknown_fields(&why).pop_first();
                match fields.iter().find(|one| unknown.is_some_and(|unknown| one.key.name.contains(unknown))) {
                    Some(Field { key, .. }) => self.refuse_name(&key.name, similar(&key.name)),
                    None => self.refuse_value(&why.replace(&TestStart::path_of(0), trs!("the new file")), None),
                }
            }
        }
    }

    /// The test start of a component with some `flags` changed. It finds the `files` of a draft in place of those on the host.
    fn with_flags(&self, component: &Component, flags: &[Flag], files: &[crate::change::FileChange]) -> TestStart {
        let mut test = self.plain(&[]);
        let mut all = component.flags.clone();
        for Flag { name, value } in flags {
            all.remove(name);
            all.extend(value.clone().map(|value| (name.clone(), value)));
        }
        let is_changed = |name: &str| flags.iter().any(|flag| flag.name == name);
        let mut set = |name: &str, value: Option<&str>| {
            test.without.push(name.to_owned());
            test.arguments.retain(|word| !word.starts_with(&format!("--{name}=")));
            test.arguments.extend(value.map(|value| format!("--{name}={value}")));
        };
        for flag in flags {
            set(&flag.name, flag.value.as_deref());
        }
        let mut contents = Vec::new();
        for (name, value) in all.iter().filter(|(_, value)| value.starts_with('/') && !value.contains(',')) {
            let path = paths::on_host(component, value);
            if paths::OUTPUTS.contains(&name.as_str())
                || ["log-dir", "cert-dir", "debug-socket-path"].contains(&name.as_str())
            {
                set(name, Some(&format!("{}/{}", TestStart::DIR, if name.ends_with("-dir") { "" } else { name })));
            } else if let Some(change) = files.iter().find(|change| change.path() == path) {
                set(name, Some(&TestStart::path_of(contents.len())));
                contents.push(change.new.content().clone());
            } else if path != Path::new(value) {
                set(name, path.to_str());
            }
        }
        let etcd = self
            .cx
            .observed
            .host(&self.node.name)
            .and_then(|seen| seen.components.get(Program::Etcd)?.process.as_ref());
        let until = match self.program {
            Program::Apiserver => {
                set("etcd-servers-overrides", None);
                if !all.contains_key("advertise-address") {
                    set("advertise-address", Some(&self.node.address.to_string()));
                }
                if etcd.is_some() {
                    for name in ["etcd-cafile", "etcd-certfile", "etcd-keyfile"] {
                        set(name, None);
                    }
                    set("etcd-servers", Some(TestStart::ETCD));
                } else {
                    set("etcd-cafile", Some(NO_ETCD));
                }
                "Using reconciler|Serving securely|open /banister-no-etcd"
            }
            Program::ControllerManager | Program::Scheduler => {
                set("authentication-skip-lookup", Some("true"));
                "Serving securely|leader lease"
            }
            // etcd gets nothing that names its member or its data.
            Program::Etcd => {
                all.retain(|name, value| {
                    (is_changed(name) || RELATED.contains(&name.as_str())) && !value.starts_with('/')
                });
                let own = all.iter().map(|(name, value)| format!("--{name}={value}"));
                let arguments = own.chain(["--data-dir=data".into()]).collect();
                return TestStart { arguments, until: "ready to serve client", ..self.plain(&[]) };
            }
            _ => {
                let own = flags.iter().filter_map(|flag| Some(format!("--{}={}", flag.name, flag.value.as_ref()?)));
                return TestStart { arguments: own.chain(["--version".into()]).collect(), ..self.plain(&[]) };
            }
        };
        let etcd_pid = etcd.filter(|_| self.program == Program::Apiserver).map(|etcd| etcd.pid);
        TestStart { files: contents, until, etcd_pid, ..test }
    }
}

/// Tests the new flags and files of a component on one host. Returns a remark if the test says nothing. `stored` are the
/// names in kubeadm's settings, which may include flags that this version no longer knows.
pub async fn test_flags(
    draft: &Draft<'_>,
    component: &Component,
    flags: &[Flag],
    stored: &[&str],
) -> Result<Option<Remark>> {
    let Some(process) = &component.process else { return Ok(None) };
    let subject = Subject { cx: draft.cx, node: draft.node, program: component.program, pid: process.pid };
    // Removing a misspelled flag would succeed, and leave the real one in place.
    let absent: Vec<_> = flags.iter().filter(|flag| flag.value.is_none() && flag.is_in(component)).collect();
    if !absent.is_empty() {
        let help = subject.help().await?;
        let known = described(&help);
        let names = || known.iter().map(|(name, _)| *name);
        let is_unknown =
            |name: &str| !known.is_empty() && !names().chain(stored.iter().copied()).any(|one| one == name);
        if let Some(Flag { name, .. }) = absent.into_iter().find(|flag| is_unknown(&flag.name)) {
            let similar = nearest(name, component.flags.keys().map(String::as_str)).or_else(|| nearest(name, names()));
            return subject.refuse_name(name, similar);
        }
    }
    if !draft.has_changes() {
        return Ok(None);
    }
    let [new, current] = [subject.with_flags(component, flags, &draft.files), subject.with_flags(component, &[], &[])];
    let why = match subject.judge(&new, &current).await? {
        Verdict::Accepted => return Ok(None),
        Verdict::Unknown => return Ok(Some(subject.not_tested())),
        Verdict::Rejected(why) => why,
    };
    let help = subject.help().await?;
    let known = described(&help);
    let named = flags.iter().filter(|flag| why.contains(&format!("-{}", flag.name))).max_by_key(|flag| flag.name.len());
    if let Some(Flag { name, .. }) = named.filter(|_| why.contains("unknown flag") || why.contains("not defined")) {
        return subject.refuse_name(name, nearest(name, known.iter().map(|(name, _)| *name)));
    }
    let usage = known.iter().find(|(name, _)| named.is_some_and(|flag| flag.name == *name));
    let hint = usage.map(|(name, words)| tr!("Correct the value. Its help says: --{name} {words}", name, words));
    let files = new.arguments.iter().filter_map(|word| word.split_once('='));
    let files = files.filter(|(_, value)| (0..new.files.len()).any(|at| *value == TestStart::path_of(at)));
    let in_files = files.fold(why, |why, (flag, path)| why.replace(path, &tr!("the file for {flag}", flag)));
    subject.refuse_value(&in_files, hint)
}
