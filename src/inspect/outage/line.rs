//! Chooses the line of a log that tells why a component does not work.

use std::path::Path;

use super::{
    Cause,
    format::{Entry, JournalLine, Level, unwrap},
    secrets,
};

/// Characters that are shown of the beginning and of the end of a long line. Go's errors end with their cause.
const HEAD: usize = 100;
const TAIL: usize = 200;
/// The characters of a line that are searched.
const SEARCHED: usize = 4000;

/// Words in kubelet's journal about a pod that it cannot start.
const NOT_STARTED: [&str; 9] = [
    "StartContainer",
    "CreatePodSandbox",
    "RunPodSandbox",
    "MountVolume",
    "Failed to admit pod",
    "process manifest file",
    "process config file",
    "ErrImage",
    "ImagePullBackOff",
];

/// Words of errors that can end once another component is up or has stopped, in lower case.
const TRANSIENT: &[&str] = &[
    "dial unix",
    "connection reset",
    "network is unreachable",
    "no such host",
    "context canceled",
    ": timeout",
    "client.timeout",
    "\": eof",
    "unavailable",
    "unable to handle the request",
    "too many requests",
    "unauthorized",
    "is forbidden",
    "remote error: tls",
    "handshake failed",
    "unable to load configmap",
    "cannot fetch cluster info",
    "no leader",
    "leader changed",
    "for learner",
    "file already locked",
];

/// A line of a log that is safe to show: short, and without control characters and secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogLine {
    pub text: String,
    /// The same without the cut in its middle, for the search of the settings that it names.
    pub whole: String,
    pub cause: Option<Cause>,
    /// Whether the program has ended with it.
    pub is_fatal: bool,
}

impl LogLine {
    /// `text` has no control characters.
    pub fn new(text: &str, is_fatal: bool) -> Self {
        let words = text.replace("\\\"", "\"").split_whitespace().collect::<Vec<_>>().join(" ");
        let text = secrets::hide(&words);
        let cause = Cause::of(&text);
        let chars: Vec<_> = text.chars().collect();
        let whole = String::from_iter(&chars[..chars.len().min(SEARCHED)]);
        let text = match chars.len().checked_sub(TAIL).filter(|tail| *tail > HEAD) {
            Some(tail) => format!("{} … {}", String::from_iter(&chars[..HEAD]), String::from_iter(&chars[tail..])),
            None => text,
        };
        Self { text, whole, cause, is_fatal }
    }

    /// Whether the error can end without a change to the component itself, for example when etcd comes up.
    pub fn may_pass(&self) -> bool {
        match self.cause {
            // Other expired certificates can be those of a peer that has not reloaded its files yet.
            Some(Cause::Expired) if self.text.contains("existing bootstrap client") => false,
            Some(Cause::NoAnswer | Cause::NoRuntime | Cause::PortInUse | Cause::OutOfMemory | Cause::Expired) => true,
            Some(Cause::Flag) => false,
            _ => {
                let lower = self.text.to_ascii_lowercase();
                TRANSIENT.iter().any(|words| lower.contains(words))
            }
        }
    }

    /// From the log of one container.
    pub fn in_container(log: &str) -> Option<Self> {
        choose(&Entry::all(log.lines().map(unwrap)))
    }

    /// From the journal of a unit: of its last process that has failed, or else of its last one.
    pub fn in_failed_unit(journal: &str) -> Option<Self> {
        let lines: Vec<_> = journal.lines().filter_map(JournalLine::parse).collect();
        let runs: Vec<_> = lines.split(is_start).collect();
        let failed = runs.iter().rev().filter(|run| run.iter().any(has_failed));
        // journald drops messages when a crash loop writes too many, so only some of its processes have their fatal line.
        let fatal = failed.clone().take_while(|run| run.iter().any(has_exited_fatally));
        if let Some(line) = fatal.filter_map(|run| of_program(run)).find(|line| line.is_fatal) {
            return Some(line);
        }
        let run = failed.chain(runs.last()).next()?;
        let own = of_program(run);
        if own.as_ref().is_some_and(|line| line.is_fatal) {
            return own;
        }
        // Errors that a program has survived say less than the signal that has ended it.
        let of_systemd = |words: &[&str]| {
            let line = run.iter().find(|line| line.is_systemd && words.iter().any(|w| line.message.contains(w)))?;
            Some(Self::new(line.message.split_once(".service: ").map_or(line.message, |(_, said)| said), true))
        };
        of_systemd(&["Failed to ", "Failed at step", "oom-kill", "code=killed", "timed out"])
            .or(own)
            .or_else(|| of_systemd(&["process exited"]).map(|line| Self { is_fatal: false, ..line }))
    }

    /// From the journal of a unit that runs.
    pub fn in_running_unit(journal: &str) -> Option<Self> {
        let lines: Vec<_> = journal.lines().filter_map(JournalLine::parse).collect();
        of_program(lines.split(is_start).next_back()?)
    }
}

/// What kubelet has last said about a static pod.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub(super) struct KubeletSays {
    /// Whether it waits before it starts a container again that has ended. Then the log of that one has the cause.
    pub backs_off: bool,
    /// Its last error besides that.
    pub error: Option<LogLine>,
}

/// kubelet's reason for a container whose process the runtime could not start.
pub(super) const CANNOT_RUN: &str = "RunContainerError";

impl KubeletSays {
    pub fn about(pod: &str, manifest: &Path, journal: &str) -> Self {
        let manifest = manifest.display();
        let names = [format!("/{pod}-"), format!("\"{pod}-"), format!("={pod}_"), format!("{manifest}\"")];
        // One message has the whole container, with its environment.
        let is_about = |line: &&str| {
            names.iter().any(|name| line.contains(name))
                && NOT_STARTED.iter().any(|word| line.contains(word))
                && !line.contains("&Container{")
        };
        let messages = journal.lines().filter(is_about).filter_map(JournalLine::parse);
        let errors = messages.map(|line| Entry::parse(line.message)).filter(|entry| entry.level >= Level::Warning);
        let errors: Vec<_> = errors.collect();
        let is_back_off = |entry: &Entry| entry.text.contains("CrashLoopBackOff");
        let error = errors.iter().rev().find(|entry| !is_back_off(entry));
        Self {
            backs_off: errors.last().is_some_and(is_back_off),
            error: error.map(|entry| LogLine::new(without_operation(&entry.text), true)),
        }
    }
}

/// Leaves out the beginning of kubelet's message, which only names the pod and the operation.
fn without_operation(text: &str) -> &str {
    let after_with = text.split_once("failed to \"").and_then(|(_, rest)| rest.split_once("\" with "));
    let mount = text.find("MountVolume.").map(|at| &text[at..]);
    after_with.map(|(_, error)| error).or(mount).unwrap_or(text)
}

pub(super) fn has_failed(line: &JournalLine<'_>) -> bool {
    // The second is that of systemd 219 (CentOS 7).
    line.is_systemd && ["Failed with result", "entered failed state"].iter().any(|end| line.message.contains(end))
}

/// systemd's words for the exit code with which klog ends a process after a fatal line.
pub(super) const FATAL_EXIT: &str = "code=exited, status=255/";

fn has_exited_fatally(line: &JournalLine<'_>) -> bool {
    line.is_systemd && line.message.contains(FATAL_EXIT)
}

fn is_start(line: &JournalLine<'_>) -> bool {
    line.is_systemd && (line.message.starts_with("Started ") || line.message.starts_with("Starting "))
}

fn of_program(run: &[JournalLine<'_>]) -> Option<LogLine> {
    choose(&Entry::all(run.iter().filter(|line| !line.is_systemd).map(|line| line.message)))
}

/// The first fatal line of one process, because later ones repeat it with less detail. Without one, its last error.
fn choose(entries: &[Entry]) -> Option<LogLine> {
    if let Some(reason) = reason_to_resign(entries) {
        return Some(LogLine::new(&reason.text, true));
    }
    let Some(end) = entries.iter().position(|entry| entry.level == Level::Fatal) else {
        return last_error(entries).map(|entry| LogLine::new(&entry.text, false));
    };
    let fatal = &entries[end];
    let mut earlier = entries[..end].iter().rev().filter(|entry| entry.level >= Level::Warning);
    let better = if fatal.text.contains("bootstrap kubeconfig") {
        // kubelet needs this file only because its own certificate is unusable.
        earlier.find(|entry| entry.text.contains("existing bootstrap client"))
    } else if Cause::of(&fatal.text) == Some(Cause::NoAnswer) {
        // A timeout does not say why.
        earlier.take(50).find(|entry| entry.text.contains("x509: ") || entry.text.contains("tls: "))
    } else {
        None
    };
    Some(LogLine::new(&better.unwrap_or(fatal).text, better.is_none()))
}

/// A controller-manager that cannot start its controllers gives up its Lease, and ends by saying that it has lost it.
fn reason_to_resign(entries: &[Entry]) -> Option<&Entry> {
    let [earlier @ .., reason, last] = entries else { return None };
    let is_about_lease = |entry: &Entry| {
        ["renew lease", "update lock", "update lease", "resource lock", "lease lock"]
            .iter()
            .any(|words| entry.text.to_lowercase().contains(words))
    };
    let has_lost_it = earlier.iter().rev().take(5).chain([reason]).any(is_about_lease);
    (last.text.contains("leaderelection lost") && reason.level == Level::Error && !has_lost_it).then_some(reason)
}

/// A known cause comes first, but only among the last errors: a process that has run for long has survived many.
fn last_error(entries: &[Entry]) -> Option<&Entry> {
    // Kubernetes 1.36 logs this as an error at every start.
    let matters =
        |entry: &&Entry| entry.level >= Level::Warning && !entry.text.contains("manifest file is empty, ignoring");
    let recent = || entries.iter().rev().take(400).filter(matters).take(20);
    let with_cause = |level| recent().find(|entry| entry.level >= level && Cause::of(&entry.text).is_some());
    let is_error = |entry: &&Entry| entry.level == Level::Error || entry.text.contains("tls: ");
    let last_words = entries.last().filter(is_error).filter(matters);
    last_words
        .or_else(|| with_cause(Level::Error))
        .or_else(|| recent().find(is_error))
        .or_else(|| with_cause(Level::Warning))
}

#[cfg(test)]
mod tests;
