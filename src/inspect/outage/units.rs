//! Outages of systemd units: kubelet, the container runtime, and a control plane without static pods.

use serde_json::Value;

use super::{LogLine, Outage, Part, State, line::FATAL_EXIT, read::Search};
use crate::{
    cluster::Role,
    formats::yaml,
    inspect::{Component, Components, Ready, Runs},
    remote::{UnitState, script::processes::Program},
};

/// kubelet writes many lines without the API.
const JOURNAL: u32 = 1500;

/// Old versions print the stacks of all goroutines after a fatal error, which can take 7,000 lines for each crash.
const BEYOND_STACKS: u32 = 20_000;

/// Enough for the last errors of a process that runs.
const RECENT: u32 = 200;

/// Seconds for which a process that systemd has restarted can still be on its way to the same error.
const JUST_STARTED: i64 = 5;

/// The same for a kubelet whose Node is not Ready. It opens its port before it starts its container manager.
const STILL_STARTING: i64 = 30;

/// Each runtime with its unit, and a word in the path of its socket. docker has its own containerd, so it comes first.
const RUNTIMES: [(Program, &str, &str); 3] = [
    (Program::Dockerd, "docker", "docker"),
    (Program::Containerd, "containerd", "containerd"),
    (Program::Crio, "crio", "crio"),
];

impl Search<'_> {
    pub(super) async fn kubelet(&self) -> Option<Outage> {
        if self.observed.has_spare_kubelet(self.node) {
            return None;
        }
        let usual = self.cluster.layout(self.node).kube.kubelet_unit();
        let Some(kubelet) = self.seen.components.get(Program::Kubelet) else {
            // On a master, the components include a stopped kubelet, unless it was never set up.
            let unit = if self.node.role == Role::Worker { self.host().unit(&usual).await.ok()? } else { return None };
            return if unit.load == "not-found" {
                None
            } else {
                self.stopped_unit(Program::Kubelet, &usual, &unit).await
            };
        };
        let Runs::Unit(name) = &kubelet.runs else { return None };
        if !kubelet.is_running() {
            return self.unit(Program::Kubelet, name).await;
        }
        // One that ends at once has a process for a part of the time.
        if !self.is_starting(kubelet) {
            return None;
        }
        let outage = self.running_unit(kubelet, name, State::NotReady).await;
        (outage.state == State::Crashing).then_some(outage)
    }

    /// The runtime that kubelet's settings name. If they name none, it is one that starts at boot, and counts only if
    /// something else is down, or if no runtime has a process.
    pub(super) async fn runtime(&self, has_outage: bool) -> Option<Outage> {
        let components = &self.seen.components;
        let has_kubelet = components.get(Program::Kubelet).is_some() && !self.observed.has_spare_kubelet(self.node);
        if !has_kubelet && !has_outage {
            return None;
        }
        let socket = self.runtime_socket().await;
        let is_any_running = RUNTIMES.iter().any(|(program, ..)| components.runs(*program));
        for (program, name, word) in RUNTIMES {
            let is_named = socket.as_ref().map(|socket| socket.contains(word));
            if components.runs(program) && is_named != Some(false) {
                return None;
            }
            if !is_named.unwrap_or(has_outage || !is_any_running) {
                continue;
            }
            let unit = self.host().unit(name).await.ok()?;
            if unit.boots() || (is_named == Some(true) && unit.load != "not-found") {
                return self.stopped_unit(program, name, &unit).await;
            }
        }
        None
    }

    async fn runtime_socket(&self) -> Option<String> {
        let stopped;
        let kubelet = match self.seen.components.get(Program::Kubelet) {
            Some(kubelet) => kubelet,
            None if self.node.role == Role::Worker => {
                stopped = Components::read(self.remote, &self.node.name, self.cluster.layout(self.node)).await.ok()?;
                stopped.get(Program::Kubelet)?
            }
            None => return None,
        };
        if let Some(socket) = kubelet.flag("container-runtime-endpoint") {
            return Some(socket.to_owned());
        }
        let config: Value = yaml::parse(&self.host().lossy_text(&kubelet.file("config")?).await.ok()??).ok()?;
        config["containerRuntimeEndpoint"].as_str().filter(|socket| !socket.is_empty()).map(str::to_owned)
    }

    /// For a unit whose program has no process. `None` if it is active: it can have started since, or run a wrapper.
    pub(super) async fn unit(&self, program: Program, name: &str) -> Option<Outage> {
        self.stopped_unit(program, name, &self.host().unit(name).await.unwrap_or_default()).await
    }

    pub(super) async fn stopped_unit(&self, program: Program, name: &str, unit: &UnitState) -> Option<Outage> {
        let has_no_process = !self.seen.components.runs(program);
        let state = match unit.active.as_str() {
            // It has ended and started again while it was read.
            "active" if program == Program::Kubelet && unit.restarts > 0 && has_no_process => State::Crashing,
            "active" | "reloading" => return None,
            "activating" if unit.restarts > 0 || unit.main_pid == 0 => State::Crashing,
            "activating" => State::NotReady,
            _ if matches!(unit.load.as_str(), "masked" | "not-found") => State::Unit(unit.load.clone()),
            word => State::Unit(word.to_owned()),
        };
        let line = match &state {
            State::NotReady => LogLine::in_running_unit(&self.journal(name, RECENT).await),
            // The errors in the journal of a unit that was stopped are not the reason.
            State::Unit(word) if word != "failed" => None,
            _ => self.reason_to_fail(name).await,
        };
        Some(Outage { part: Part::Program(program), runs: Runs::Unit(name.to_owned()), state, line })
    }

    pub(super) async fn running_unit(&self, component: &Component, name: &str, state: State) -> Outage {
        let unit = self.host().unit(name).await.unwrap_or_default();
        let (state, line) = if self.is_starting(component) && (unit.restarts > 0 || unit.main_pid == 0) {
            (State::Crashing, self.reason_to_fail(name).await)
        } else {
            (state, LogLine::in_running_unit(&self.journal(name, RECENT).await))
        };
        Outage { part: Part::Program(component.program), runs: component.runs.clone(), state, line }
    }

    async fn reason_to_fail(&self, name: &str) -> Option<LogLine> {
        let journal = self.journal(name, JOURNAL).await;
        let line = LogLine::in_failed_unit(&journal);
        let has_stacks = journal.contains("]: goroutine ") || journal.contains(FATAL_EXIT);
        if has_stacks && !line.as_ref().is_some_and(|line| line.is_fatal) {
            return LogLine::in_failed_unit(&self.journal(name, BEYOND_STACKS).await).or(line);
        }
        line
    }

    fn is_starting(&self, component: &Component) -> bool {
        let is_unready = component.program == Program::Kubelet && self.readiness().any(|ready| *ready != Ready::Yes);
        let limit = if is_unready { STILL_STARTING } else { JUST_STARTED };
        !component.is_listening() || self.age(component).is_some_and(|age| age <= limit)
    }

    pub(super) async fn kubelet_journal(&self) -> &str {
        let name = self.cluster.layout(self.node).kube.kubelet_unit();
        self.kubelet_journal.get_or_init(|| self.journal(&name, JOURNAL)).await
    }

    async fn journal(&self, name: &str, lines: u32) -> String {
        self.host().unit_log(name, lines).await.unwrap_or_default()
    }
}
