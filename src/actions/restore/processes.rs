//! Stops and starts the control plane while it has no etcd. kubelet is slow then, because it waits for the API, and lets each
//! pod wait for its requests. So kubelet stops, too, and banister ends the processes itself.

use std::{path::PathBuf, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{
    actions::{
        Action, ActionContext, ActionError, ShortCommand, Shown,
        batch::PerHost,
        crashes::{Watched, watching},
        run::run_op,
        wait::{Check, Timer, poll},
    },
    cluster::HostName,
    guard::{Impact, Replacement},
    inspect::{Component, Runs},
    remote::{
        Do, Reader, RemoteError,
        op::{RestoreOp, UnitVerb},
        script::{
            container::parked,
            processes::{Program, short_name},
            restore::end_process,
        },
        short::word,
    },
};

const PAUSE: Duration = Duration::from_millis(250);
const ENDS: Duration = Duration::from_mins(1);
const STARTS: Duration = Duration::from_mins(3);
/// Time for a running kubelet to start a pod.
const NOTICES: Duration = Duration::from_secs(3);

/// A component of a master. Run logs have it in this form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    pub program: Program,
    pub starter: Starter,
    /// Tells the cluster's etcd from a second one, for example for events.
    data_dir: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Starter {
    Unit(String),
    Pod { manifest: PathBuf, kubelet: String },
}

impl Part {
    /// `None` if the component runs in a way that only its administrator knows.
    pub fn of(component: &Component, kubelet: String) -> Option<Self> {
        let starter = match &component.runs {
            Runs::Unit(unit) => Starter::Unit(unit.clone()),
            Runs::StaticPod(manifest) => Starter::Pod { manifest: manifest.clone(), kubelet },
            _ => return None,
        };
        Some(Self { program: component.program, starter, data_dir: component.flag("data-dir").map(str::to_owned) })
    }

    fn kubelet(&self) -> Option<String> {
        if let Starter::Pod { kubelet, .. } = &self.starter { Some(kubelet.clone()) } else { None }
    }

    /// An application can run the same program in a pod.
    pub(in crate::actions) fn has(&self, process: &Component) -> bool {
        process.program == self.program
            && match &self.starter {
                Starter::Unit(unit) => process.runs == Runs::Unit(unit.clone()),
                Starter::Pod { .. } => {
                    process.can_be_static()
                        && process.flag("data-dir").is_none_or(|dir| Some(dir) == self.data_dir.as_deref())
                }
            }
    }

    /// The processes of these parts.
    pub async fn running(remote: &Reader, host: &HostName, parts: &[Self]) -> Result<Vec<Component>, RemoteError> {
        if parts.is_empty() {
            return Ok(Vec::new());
        }
        let programs: Vec<_> = parts.iter().map(|part| part.program).collect();
        let all = remote.on(host).processes(&programs).await?.into_iter().map(Component::from);
        Ok(all.filter(|process| parts.iter().any(|part| part.has(process))).collect())
    }

    /// Lets it start at boot again. A pod starts at once, if kubelet runs.
    pub fn enable_op(&self) -> Do {
        match &self.starter {
            Starter::Unit(unit) => Do::Systemctl { verb: UnitVerb::Enable, unit: unit.clone() },
            Starter::Pod { manifest, .. } => Do::UnparkManifest { manifest: manifest.clone() },
        }
    }

    fn disable_op(&self) -> Do {
        match &self.starter {
            Starter::Unit(unit) if self.program == Program::Etcd => Do::StopUnit { unit: unit.clone() },
            Starter::Unit(unit) => RestoreOp::KillUnit { unit: unit.clone() }.into(),
            Starter::Pod { manifest, .. } => Do::MoveToBackup { path: manifest.clone(), backup: parked(manifest) },
        }
    }

    /// Ends the process of a static pod by hand. `--ns` spares the pods of applications, which have their own network.
    pub(in crate::actions) fn kill_command(&self, is_gentle: bool) -> String {
        let process = match &self.data_dir {
            Some(dir) => format!("-f {}", word(&format!("etcd .*--data-dir[= ]{dir}( |$)"))),
            None => format!("-x {}", short_name(self.program.name())),
        };
        let signal = if is_gentle || self.program == Program::Etcd { "TERM" } else { "KILL" };
        format!("pkill -{signal} --ns 1 --nslist net {process}")
    }

    /// Its own unit, or that of kubelet.
    pub fn unit(&self) -> &str {
        let (Starter::Unit(unit) | Starter::Pod { kubelet: unit, .. }) = &self.starter;
        unit
    }
}

pub(in crate::actions) fn names<'a>(parts: impl IntoIterator<Item = &'a Part>) -> String {
    let programs: std::collections::BTreeSet<_> = parts.into_iter().map(|part| part.program).collect();
    programs.iter().map(|program| program.name().trim_start_matches("kube-")).collect::<Vec<_>>().join(", ")
}

/// Stops components of one host, so that they also stay down after a reboot.
#[derive(Debug, Clone)]
pub struct Halt {
    pub host: HostName,
    pub parts: Vec<Part>,
    pub replacement: Replacement,
}

impl Halt {
    fn ops(&self) -> Vec<Do> {
        let kubelet =
            self.parts.iter().find_map(Part::kubelet).map(|unit| Do::Systemctl { verb: UnitVerb::Stop, unit });
        kubelet.into_iter().chain(self.parts.iter().map(Part::disable_op)).collect()
    }

    pub(super) fn short(&self) -> Vec<ShortCommand> {
        let mut commands = ShortCommand::of(&self.host, self.ops());
        let pods = self.parts.iter().filter(|part| part.kubelet().is_some());
        commands.extend(pods.map(|part| ShortCommand::on(&self.host, part.kill_command(false))));
        commands
    }

    pub(super) fn script(&self) -> String {
        let pods = self.parts.iter().filter(|part| part.kubelet().is_some());
        let ends = pods.map(|part| end_process(part.program, &format!("PID-OF-{}", part.program.name()), "ITS-START"));
        self.ops().iter().map(Do::script).chain(ends).collect::<Vec<_>>().join("\n")
    }

    /// Done if there was none.
    async fn end_processes(&self, cx: &ActionContext) -> Result<Check, ActionError> {
        let running = Part::running(&cx.reader(), &self.host, &self.parts).await?;
        for component in running.iter().filter(|component| component.can_be_static()) {
            let Some(process) = &component.process else { continue };
            let op = RestoreOp::EndProcess { program: component.program, pid: process.pid, start: process.start };
            run_op(cx, &self.host, &op.into()).await?;
        }
        Ok(Check::unless(
            running
                .first()
                .map(|one| tr!("{host}: {name} is still running", host = self.host, name = one.program.name())),
        ))
    }
}

impl PerHost for Halt {
    fn host(&self) -> HostName {
        self.host.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        let ends =
            self.parts.iter().map(|part| RestoreOp::EndProcess { program: part.program, pid: 0, start: 0 }.into());
        let on_host = Impact::of(&self.host, self.ops().into_iter().chain(ends));
        [vec![Impact::ReplacesEtcd(self.replacement.clone())], on_host].concat()
    }

    fn shown(batch: &[Self]) -> Shown {
        let parts = batch.iter().flat_map(|halt| &halt.parts);
        let kubelet = if parts.clone().any(|part| part.kubelet().is_some() && part.program != Program::Etcd) {
            "kubelet, "
        } else {
            ""
        };
        Shown {
            host: if let [only] = batch { Some(only.host.clone()) } else { None },
            title: tr!("stop {name}", name = format!("{kubelet}{}", names(parts))),
            commands: batch
                .iter()
                .map(|halt| format!("# {}\n{}", halt.host, halt.script()))
                .collect::<Vec<_>>()
                .join("\n"),
            short: ShortCommand::in_parallel(batch.iter().map(Self::short)),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        for op in self.ops() {
            run_op(cx, &self.host, &op.into()).await?;
        }
        poll(cx, Timer::start(ENDS, PAUSE), || self.end_processes(cx)).await
    }
}

/// Starts components of one host, and waits for their processes.
#[derive(Debug, Clone)]
pub struct Launch {
    pub host: HostName,
    pub parts: Vec<Part>,
}

impl Launch {
    fn ops(&self) -> Vec<Do> {
        let mut starts: Vec<Do> =
            self.parts.iter().map(|part| RestoreOp::LaunchUnit { unit: part.unit().into() }.into()).collect();
        starts.dedup();
        self.parts.iter().map(Part::enable_op).chain(starts).collect()
    }

    /// Ends kubelet's pause after the failures of a pod, which can take 5 min.
    fn wake_op(&self) -> Option<Do> {
        self.parts.iter().find_map(Part::kubelet).map(|unit| Do::Systemctl { verb: UnitVerb::Restart, unit })
    }

    async fn check(&self, cx: &ActionContext) -> Result<Check, ActionError> {
        let running = Part::running(&cx.reader(), &self.host, &self.parts).await?;
        let late = self.parts.iter().find(|part| running.iter().all(|process| !part.has(process)));
        Ok(Check::unless(
            late.map(|part| tr!("{host}: {name} has not started yet", host = self.host, name = part.program.name())),
        ))
    }
}

impl Action for Launch {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.ops().into_iter().chain(self.wake_op()))
    }

    fn shown(&self) -> Shown {
        let wake = self.wake_op().map(|op| tr!("# if kubelet does not start the pod:\n{script}", script = op.script()));
        let commands = self.ops().iter().map(Do::script).chain(wake).collect::<Vec<_>>().join("\n");
        Shown {
            host: Some(self.host.clone()),
            title: tr!("start {name}", name = names(&self.parts)),
            commands,
            short: ShortCommand::of(&self.host, self.ops()),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let has_kubelet = !cx.reader().on(&self.host).processes(&[Program::Kubelet]).await?.is_empty();
        for op in self.ops() {
            run_op(cx, &self.host, &op.into()).await?;
        }
        if let Some(wake) = self.wake_op().filter(|_| has_kubelet)
            && poll(cx, Timer::start(NOTICES, PAUSE), || self.check(cx)).await.is_err()
        {
            run_op(cx, &self.host, &wake.into()).await?;
        }
        let watched: Vec<_> = self.parts.iter().map(|part| Watched::program(&self.host, part.program)).collect();
        watching(cx, &watched, poll(cx, Timer::start(STARTS, PAUSE), || self.check(cx))).await
    }
}
