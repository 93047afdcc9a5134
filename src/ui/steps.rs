//! Steps of the run, with plans that are ready to be drawn.

use std::{sync::Arc, time::Duration};

use similar::{ChangeTag, TextDiff};

use super::{draw::Tone, text};
use crate::{
    actions::{ActionProgress, Shown},
    engine::{
        Phase, PromptNumber, Risk,
        event::{StepInfo, StepState},
        plan::{FileDiff, PlanView, QuorumChange},
        questions::{Ahead, Foreseen},
        texts,
    },
    remote::clean,
};

/// Number of unchanged lines around a change in a folded diff.
const CONTEXT: usize = 3;

#[derive(Debug, Clone)]
pub struct StepRow {
    pub info: StepInfo,
    pub state: StepState,
    /// Number of its question on the plan page.
    pub question: Option<PromptNumber>,
    /// Start of the current state, in the model's monotonic time.
    pub since: Duration,
    /// `None` until the step is planned.
    pub plan: Option<Arc<Prepared>>,
    pub doing: Option<Doing>,
    /// Source of its approval.
    pub approved: Option<String>,
    /// Results of the verification.
    pub results: Vec<String>,
}

/// The action that runs, or a wait of the engine.
#[derive(Debug, Clone)]
pub struct Doing {
    /// Index in the plan.
    pub action: Option<usize>,
    pub progress: Option<ActionProgress>,
    /// Start of the action or of its wait, in the model's monotonic time.
    pub since: Duration,
}

impl Doing {
    pub fn new(action: Option<usize>, since: Duration) -> Self {
        Self { action, progress: None, since }
    }

    pub fn advance(&mut self, progress: ActionProgress, now: Duration) {
        if let ActionProgress::Waiting { seconds, .. } = progress {
            let since = now.saturating_sub(Duration::from_secs(seconds));
            // The seconds are rounded: a smaller difference is still the same wait.
            if since.abs_diff(self.since) >= Duration::from_secs(2) {
                self.since = since;
            }
        }
        self.progress = Some(progress);
    }
}

impl StepRow {
    pub fn new(Foreseen { info, ahead, question }: Foreseen) -> Self {
        let (state, plan) = match ahead {
            Ahead::Done(seen) => (StepState::AlreadyDone(seen), None),
            Ahead::Planned(plan) => (StepState::Waiting, Some(Arc::new(Prepared::new(&plan)))),
            Ahead::Unknown | Ahead::Blocked(_) | Ahead::Unreadable(_) => (StepState::Waiting, None),
        };
        Self { info, state, question, since: Duration::ZERO, plan, doing: None, approved: None, results: Vec::new() }
    }

    pub fn view(&self) -> Option<&PlanView> {
        self.plan.as_ref().map(|plan| &plan.view)
    }

    /// The risk to show. `--auto-approve` treats each undo as disruptive, even one that interrupts nothing.
    pub fn risk(&self) -> Risk {
        let is_harmless_undo = self.info.is_undo && self.view().is_some_and(|plan| plan.unavailable.is_none());
        if is_harmless_undo && self.info.risk == Risk::Disruptive { Risk::Reversible } else { self.info.risk }
    }

    /// The title of the same step on all of these hosts.
    pub fn title_for(&self, hosts: &str) -> String {
        let id = &self.info.id;
        // The title of an undo has more words around that of its step.
        self.info.title.replace(&texts::title(id.kind, id.host.as_ref()), &texts::title_for(id.kind, hosts))
    }

    /// How the step is verified.
    pub fn verification(&self) -> &'static str {
        if self.info.is_undo {
            trs!("etcd, the API and the nodes are no worse than before")
        } else {
            &texts::text(self.info.id.kind).verify
        }
    }

    pub fn is_permanent(&self) -> bool {
        !self.info.is_undo && texts::entry(self.info.id.kind).permanent
    }

    pub fn is_done(&self) -> bool {
        matches!(self.state, StepState::Done(_) | StepState::AlreadyDone(_))
    }

    /// `None` unless this run has done it.
    pub fn took(&self) -> Option<Duration> {
        if let StepState::Done(took) = self.state { Some(took) } else { None }
    }

    pub fn is_backup(&self) -> bool {
        // With expired certificates, a renewal takes its snapshot in a later phase.
        self.info.phase.name == Phase::BACKUP.name || self.info.id.kind == crate::steps::backup::snapshot::ABOUT.kind
    }

    /// Whether it changes something that no undo reverses.
    pub fn is_lasting(&self) -> bool {
        !self.is_backup() && self.view().is_some_and(|plan| plan.undo.actions.is_empty())
    }

    /// What its plan makes unavailable, in a few words, and for about how long.
    pub fn interrupts(&self) -> Option<String> {
        let what = interrupted(self.info.id.kind, self.view()?)?;
        Some(tr!("{what}, {time}", what, time = text::age(self.usual().as_secs())))
    }

    /// What can be unavailable, although its plan does not say so: earlier steps can give it more to restart.
    pub fn can_interrupt(&self) -> Option<&'static str> {
        let is_open = self.risk() >= Risk::Disruptive && self.interrupts().is_none();
        if is_open { texts::text(self.info.id.kind).interrupts.as_deref() } else { None }
    }

    /// The signs differ in shape, not only in color.
    pub fn sign(&self) -> (char, Tone) {
        match self.state {
            StepState::Waiting if self.info.risk == Risk::Quorum => ('◆', Tone::Plain),
            StepState::Waiting => ('·', Tone::Dim),
            StepState::Probing => ('○', Tone::Active),
            StepState::AlreadyDone(_) => ('-', Tone::Dim),
            StepState::Asking => ('?', Tone::Warn),
            StepState::Running | StepState::Verifying => ('▶', Tone::Active),
            StepState::Done(_) => ('✓', Tone::Good),
            StepState::Failed(_) => ('✗', Tone::Bad),
            StepState::Undone => ('↶', Tone::Warn),
            StepState::Skipped => ('»', Tone::Warn),
        }
    }

    /// The time that it takes on hosts with little load.
    pub fn usual(&self) -> Duration {
        self.view().map_or(self.info.expected, |plan| plan.expected)
    }
}

/// Plan that is ready to be drawn.
#[derive(Debug, Clone)]
pub struct Prepared {
    /// Cleaned, because it contains text from files and certificates of the hosts.
    pub view: PlanView,
    /// Exact commands, for the clipboard.
    pub commands: String,
}

impl Prepared {
    pub fn new(plan: &PlanView) -> Self {
        Self { view: cleaned(plan), commands: plan.actions.iter().map(as_text).collect::<Vec<_>>().join("\n") }
    }
}

/// Formats an action for a terminal: host and title as a comment, then the commands.
pub fn as_text(act: &Shown) -> String {
    let host = act.host.as_ref().map_or_else(|| trs!("this machine").to_owned(), ToString::to_string);
    let commands = if act.commands.is_empty() { trs!("# (no command)") } else { act.commands.trim_end() };
    format!("# {host}: {}\n{commands}\n", act.title)
}

/// The few words for what a plan makes unavailable.
fn interrupted<'a>(kind: &'static str, plan: &'a PlanView) -> Option<&'a str> {
    let exact = plan.unavailable.as_deref()?;
    // The text of a kind of step assumes that etcd can spare a voter, and that there is another apiserver.
    let pauses =
        |etcd: QuorumChange| etcd.before == etcd.after && etcd.before.margin() >= 0 && etcd.during.margin() < 0;
    Some(if plan.quorum.is_some_and(pauses) {
        trs!("etcd and the whole API")
    } else if plan.stops_api {
        trs!("the whole API")
    } else {
        texts::text(kind).interrupts.as_deref().unwrap_or(exact)
    })
}

fn cleaned(plan: &PlanView) -> PlanView {
    let mut plan = plan.clone();
    clean_actions(plan.actions.iter_mut().chain(&mut plan.undo.actions));
    plan.condition = plan.condition.as_deref().map(clean::line);
    plan.undo.until = clean::text(&plan.undo.until);
    plan.undo.cost = clean::text(&plan.undo.cost);
    plan.unavailable = plan.unavailable.as_deref().map(clean::text);
    let notes = plan.notes.iter_mut().chain(plan.certs.iter_mut().flat_map(|c| &mut c.notes));
    notes.for_each(|n| *n = clean::line(n));
    plan
}

pub fn clean_actions<'a>(actions: impl Iterator<Item = &'a mut Shown>) {
    for action in actions {
        action.title = clean::line(&action.title);
        action.commands = clean::text(&action.commands);
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Diff {
    /// As `HOST:PATH`.
    pub file: String,
    pub new: bool,
    /// Lines added and removed.
    pub counts: (usize, usize),
    /// All lines. Folding happens during drawing.
    pub lines: Vec<DiffLine>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct DiffLine {
    /// `+`, `-` or a space.
    pub sign: char,
    pub text: String,
}

impl Diff {
    pub fn new(file: &FileDiff) -> Self {
        Self::on(file.host.as_str(), file)
    }

    /// The diff of a file that is the same on all of these hosts.
    pub fn on(hosts: &str, file: &FileDiff) -> Self {
        let before = file.before.as_deref().unwrap_or_default();
        let diff = TextDiff::from_lines(before, &file.after);
        let lines: Vec<DiffLine> = diff
            .iter_all_changes()
            .map(|change| DiffLine {
                sign: match change.tag() {
                    ChangeTag::Equal => ' ',
                    ChangeTag::Insert => '+',
                    ChangeTag::Delete => '-',
                },
                text: clean::line(change.value().trim_end_matches(['\r', '\n'])),
            })
            .collect();
        let counts = |sign| lines.iter().filter(|l| l.sign == sign).count();
        Self {
            file: clean::line(&format!("{hosts}:{}", file.path.display())),
            new: file.before.is_none(),
            counts: (counts('+'), counts('-')),
            lines,
        }
    }

    /// Lines to show. `Err` holds a number of hidden lines.
    pub fn folded(&self) -> Vec<Result<&DiffLine, usize>> {
        let near_change = |i: usize| {
            let end = self.lines.len().min(i + CONTEXT + 1);
            self.lines[i.saturating_sub(CONTEXT)..end].iter().any(|l| l.sign != ' ')
        };
        let mut out: Vec<Result<&DiffLine, usize>> = Vec::new();
        for (i, line) in self.lines.iter().enumerate() {
            match out.last_mut() {
                _ if near_change(i) => out.push(Ok(line)),
                Some(Err(hidden)) => *hidden += 1,
                _ => out.push(Err(1)),
            }
        }
        out
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::HostName;

    #[test]
    fn a_folded_diff_shows_the_change_and_counts_the_rest() {
        let before = (0..20).map(|i| format!("line {i}")).collect::<Vec<_>>().join("\n") + "\n";
        let after = before.replace("line 10\n", "line ten\u{1b}[2J\n");
        let file =
            FileDiff { host: HostName::new("m1"), path: "/etc/x".into(), before: Some(before), after, whole: None };
        let diff = Diff::new(&file);
        assert_eq!(diff.counts, (1, 1));
        let text = || -> Vec<String> {
            let lines = diff.folded();
            lines.iter().map(|l| l.map_or_else(|n| format!("({n})"), |l| format!("{}{}", l.sign, l.text))).collect()
        };
        let folded = "(7)| line 7| line 8| line 9|-line 10|+line ten| line 11| line 12| line 13|(6)";
        assert_eq!(text().join("|"), folded);
    }

    #[test]
    fn the_restart_of_the_only_apiserver_is_announced_as_an_outage() {
        let plan = PlanView { unavailable: Some("an apiserver".into()), ..PlanView::default() };
        assert_eq!(interrupted("encryption.add-key", &plan), Some("one apiserver at a time"));
        assert_eq!(interrupted("encryption.add-key", &PlanView { stops_api: true, ..plan }), Some("the whole API"));
    }

    #[test]
    fn the_clipboard_gets_the_commands_unwrapped() {
        let act = Shown {
            host: Some(HostName::new("m1")),
            title: "Make it".into(),
            commands: "mkdir -p /x".into(),
            short: Vec::new(),
        };
        let plan = PlanView { actions: vec![act], ..PlanView::default() };
        assert_eq!(Prepared::new(&plan).commands, "# m1: Make it\nmkdir -p /x\n");
    }
}
