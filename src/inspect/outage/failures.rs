//! Reads the latest failed start of a component, whether it is a unit or a static pod.

use super::{
    LogLine,
    format::{Entry, JournalLine, Level, unwrap},
    line::{CANNOT_RUN, KubeletSays, has_failed},
    quote::JOURNAL,
};
use crate::{
    cluster::{HostName, Layout},
    inspect::Manifests,
    remote::{
        HostReader, Reader, RemoteError,
        script::{
            pod_log::{PodLog, StaticContainer},
            processes::Program,
        },
    },
};

/// A component whose logs are read.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Subject {
    /// The host tells whether it is a static pod or a unit.
    Program(Program),
    Unit(String),
    Pod(StaticContainer),
}

/// A start of a component that ended with an error.
#[derive(Clone)]
pub struct FailedStart {
    /// The name of the unit or the pod.
    pub name: String,
    pub restarter: Restarter,
    /// A raw log line with its timestamp, which distinguishes this start from others. It can contain secrets.
    pub mark: String,
    pub line: LogLine,
}

/// What starts a failed component again.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Restarter {
    Kubelet,
    Systemd,
    /// systemd has given up on the unit.
    Nobody,
}

impl Subject {
    /// The latest failed start of this component, and of those on its host without which it cannot run.
    pub async fn failed_starts(
        &self,
        remote: &Reader,
        host: &HostName,
        layout: &Layout,
    ) -> Result<Vec<FailedStart>, RemoteError> {
        let on = remote.on(host);
        let program = match self {
            Self::Unit(unit) => return Ok(Vec::from_iter(of_unit(on, unit).await?)),
            Self::Pod(container) => return of_pod(on, layout, container).await,
            Self::Program(program) => *program,
        };
        let manifests = Manifests::read(&remote.cached(), host, &layout.kube.manifests).await?;
        let Some(pod) = manifests.pod(program) else {
            return Ok(Vec::from_iter(of_unit(on, &unit_of(layout, program)).await?));
        };
        let mut failed = of_pod(on, layout, &pod.main_container()).await?;
        let has_one_etcd = pod.flags.get("etcd-servers").is_some_and(|servers| !servers.contains(','));
        if let Some(etcd) = manifests.pod(Program::Etcd).filter(|_| has_one_etcd) {
            failed.extend(of_pod(on, layout, &etcd.main_container()).await?);
        }
        Ok(failed)
    }
}

/// The unit of a program that is not a static pod.
pub(super) fn unit_of(layout: &Layout, program: Program) -> String {
    let units = &layout.kube.units;
    let known = match program {
        Program::Etcd => Some(layout.etcd.unit.clone()),
        Program::Kubelet => Some(layout.kube.kubelet_unit()),
        Program::Apiserver => units.apiserver.clone(),
        Program::ControllerManager => units.manager.clone(),
        Program::Scheduler => units.scheduler.clone(),
        Program::Proxy => units.proxy.clone(),
        _ => None,
    };
    known.unwrap_or_else(|| program.name().to_owned())
}

async fn of_pod(
    host: HostReader<'_>,
    layout: &Layout,
    container: &StaticContainer,
) -> Result<Vec<FailedStart>, RemoteError> {
    let PodLog { is_running, logs, .. } = host.pod_log(container, true).await?;
    let own = logs.iter().find_map(|log| {
        let mark = log.lines().find(|line| Entry::parse(&unwrap(line)).level == Level::Fatal)?.to_owned();
        let line = LogLine::in_container(log)?;
        Some(FailedStart { name: container.pod.clone(), restarter: Restarter::Kubelet, mark, line })
    });
    if is_running {
        return Ok(Vec::from_iter(own));
    }
    let unit = layout.kube.kubelet_unit();
    let (kubelet, journal) = tokio::try_join!(of_unit(host, &unit), host.unit_log(&unit, JOURNAL))?;
    Ok(own.into_iter().chain(of_runtime(&container.pod, &journal)).chain(kubelet).collect())
}

/// A container whose command the runtime could not execute has no log, so only kubelet's journal shows the failure.
fn of_runtime(pod: &str, journal: &str) -> Option<FailedStart> {
    journal.lines().rev().filter(|line| line.contains(CANNOT_RUN)).find_map(|mark| {
        let line = KubeletSays::about(pod, pod.as_ref(), mark).error?;
        Some(FailedStart { name: pod.to_owned(), restarter: Restarter::Kubelet, mark: mark.to_owned(), line })
    })
}

async fn of_unit(host: HostReader<'_>, unit: &str) -> Result<Option<FailedStart>, RemoteError> {
    let state = host.unit(unit).await?;
    if state.active == "inactive" || (state.active == "active" && state.restarts == 0) {
        return Ok(None);
    }
    let journal = host.unit_log(unit, JOURNAL).await?;
    let restarter = if state.active == "failed" { Restarter::Nobody } else { Restarter::Systemd };
    let mut lines = journal.lines().rev();
    let mark = match lines.find(|line| JournalLine::parse(line).is_some_and(|line| has_failed(&line))) {
        // Timestamps have whole seconds, and a unit can fail several times in one.
        Some(end) => format!("{end} {}", lines.find(|line| line.contains("restart counter")).unwrap_or_default()),
        None if restarter == Restarter::Nobody => String::new(),
        None => return Ok(None),
    };
    let line = LogLine::in_failed_unit(&journal).unwrap_or_else(|| LogLine::new(&state.active, false));
    Ok(Some(FailedStart { name: unit.to_owned(), restarter, mark, line }))
}
