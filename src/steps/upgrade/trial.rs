//! Lets the new binaries judge their flags and kubelet's configuration, before anything restarts.

use std::{
    collections::BTreeMap,
    sync::{Arc, OnceLock},
};

use futures::TryStreamExt as _;

use super::{Aim, Route, kubelets, manifests, route::finding};
use crate::{
    formats::flags::Flags,
    inspect::{Code, Severity, StaticPod, kubeadm::KubeletSettings, outage::LogLine, side_by_side},
    remote::{
        Program, SecretBytes,
        etcd::Version,
        op::{Runtime, Stage, UpgradeLook},
        script::probation::Ending,
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("upgrade.trial", Risk::ReadOnly, EtcdNeed::NotNeeded);

/// kubelet reads the last of these flags after it has validated its configuration file, and before it starts anything.
const STOP: [&str; 3] = ["--cert-dir=.", "--container-runtime-endpoint=unix:///none", "--tls-min-version=stop"];

pub struct Trial {
    route: Arc<Route>,
    /// The result, once all binaries have been there to be tested.
    result: OnceLock<Results>,
}

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Verdict {
    Accepted,
    /// The line of its output that says why.
    Rejected(String),
    /// The binary is not there, or the runtime cannot start it on its own.
    Unknown,
}

/// The hosts of each program, version and verdict.
type Results = BTreeMap<(Program, Version, Verdict), Vec<HostName>>;

async fn run(
    cx: &Ctx,
    host: &HostName,
    image: Option<(Runtime, String)>,
    program: PathBuf,
    words: Vec<String>,
) -> Result<Verdict> {
    let arguments = SecretBytes::new((words.join("\n") + "\n").into());
    let Some(result) = cx.on(host).try_binary(UpgradeLook::Trial { image, program, arguments }).await? else {
        return Ok(Verdict::Unknown);
    };
    let is_about_flag = |line: &&str| {
        ["unknown flag", "not defined", "invalid argument", "invalid value", "unrecognized"]
            .iter()
            .any(|words| line.contains(words))
    };
    Ok(match result.ending {
        Ending::Exited(0) => Verdict::Accepted,
        _ if result.log.contains("unknown tls version") => Verdict::Accepted,
        // `timeout`, Docker, `chroot` or the shell has failed.
        Ending::Exited(124..=127) | Ending::Started | Ending::Undecided => Verdict::Unknown,
        Ending::Exited(_) => {
            let line = result.log.lines().find(is_about_flag).or(result.log.lines().last());
            Verdict::Rejected(LogLine::new(line.unwrap_or_default(), true).text)
        }
    })
}

fn words(flags: &Flags, last: &[&str]) -> Vec<String> {
    flags.iter().map(|(name, value)| format!("--{name}={value}")).chain(last.iter().map(ToString::to_string)).collect()
}

impl Trial {
    pub fn new(route: &Arc<Route>) -> Self {
        Self { route: route.clone(), result: OnceLock::new() }
    }

    async fn of_program(&self, cx: &Ctx, node: &Node, program: Program, aim: Aim, version: Version) -> Result<Verdict> {
        let (route, host) = (&self.route, &node.name);
        if route.versions.part(host, program).is_some_and(|part| part.binary.is_none()) {
            let manifest = manifests::upgraded(cx, route, node, program, aim, version).await?;
            let Some(pod) = StaticPod::parse(&manifest.text).ok().filter(|_| !manifest.is_provisional) else {
                return Ok(Verdict::Unknown);
            };
            let runtime = KubeletSettings::read(&cx.remote, host, cx.observed.host(host)).await?.runtime;
            return run(cx, host, Some((runtime, pod.image)), program.name().into(), words(&pod.flags, &["--version"]))
                .await;
        }
        let component = manifests::component(cx, node, program)?;
        let binary = Stage::of(program, version).bin().join(program.name());
        let mut flags = component.flags.clone();
        if program == Program::Kubelet {
            let dropped = kubelets::dropped(cx, route, host).await?;
            flags.retain(|name, _| !dropped.contains(&name.as_str()));
        }
        // Its flags can come from a file or from variables, in which etcd ignores the names that it does not know.
        flags.retain(|_, _| program != Program::Etcd);
        let verdict = run(cx, host, None, binary.clone(), words(&flags, &["--version"])).await?;
        if program == Program::Etcd && verdict == Verdict::Accepted {
            return Ok(Verdict::Unknown);
        }
        if program != Program::Kubelet || verdict != Verdict::Accepted {
            return Ok(verdict);
        }
        flags.retain(|name, _| name == "config" || name == "feature-gates");
        run(cx, host, None, binary, words(&flags, &STOP)).await
    }

    async fn on_host(&self, cx: &Ctx, node: &Node) -> Result<Vec<((Program, Version, Verdict), HostName)>> {
        let route = &self.route;
        let kubelet = route.schedule.node(node).map(|_| (Program::Kubelet, Aim::Exactly(route.to)));
        let mut all = Vec::new();
        for (program, aim) in route.aims().into_iter().chain(kubelet) {
            let Some(part) = route.versions.part(&node.name, program) else { continue };
            if let Some(version) =
                route.resolve(cx, aim).await?.filter(|version| Route::is_outdated(program, part.version, *version))
            {
                all.push((
                    (program, version, Box::pin(self.of_program(cx, node, program, aim, version)).await?),
                    node.name.clone(),
                ));
            }
        }
        Ok(all)
    }
}

impl StepOn<Cluster> for Trial {
    const ABOUT: &'static About = &ABOUT;
    type State = Results;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Results> {
        if let Some(known) = self.result.get() {
            return Ok(known.clone());
        }
        let reads: Vec<_> = cx.staying_hosts().map(|node| self.on_host(cx, node)).collect();
        let mut results = Results::new();
        for (key, host) in side_by_side(reads).try_concat().await? {
            results.entry(key).or_default().push(host);
        }
        if results.keys().all(|(.., verdict)| *verdict == Verdict::Accepted) {
            self.result.get_or_init(|| results.clone());
        }
        Ok(results)
    }

    fn probe(&self, _: &Ctx, _: &Cluster, results: &Results) -> Probe {
        let rejection = |((program, version, verdict), hosts): (&(Program, Version, Verdict), &Vec<HostName>)| {
            let Verdict::Rejected(why) = verdict else { return None };
            let what = tr!(
                "{name} {version} rejects its settings on {hosts}: {why}",
                name = program.name(),
                version,
                hosts = some_of(hosts),
                why
            );
            let fix = trs!(
                "Remove or change that setting with `banister config unset` or `banister config set`, then run again. Nothing has restarted."
            );
            Some(finding(
                Code::UpgradeRemovedSetting,
                Severity::Block,
                what,
                trs!("The new version would not start."),
                fix,
            ))
        };
        let blockers: Vec<_> = results.iter().filter_map(rejection).collect();
        if blockers.is_empty() {
            Probe::Done(tr!("no new binary rejects its settings"))
        } else {
            Probe::Blocked(blockers)
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, _: Results, _: &mut Plan) -> Result<()> {
        Ok(())
    }

    fn remarks(&self, _: &Ctx, results: &Results) -> Vec<Remark> {
        let unknown = results.iter().filter(|((.., verdict), _)| *verdict == Verdict::Unknown);
        let remark = |((program, version, _), hosts): (&(Program, Version, _), &Vec<HostName>)| {
            Remark::NotTested(tr!(
                "the flags of {name} {version} before its first start, on {hosts}",
                name = program.name(),
                version,
                hosts = some_of(hosts)
            ))
        };
        unknown.map(remark).collect()
    }
}
