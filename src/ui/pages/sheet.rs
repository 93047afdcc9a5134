//! The content of a page, and which page fills it.

use std::ops::Range;

use ratatui::{layout::Rect, text::Line};

use super::{ask, cluster, plan, result, run, training};
use crate::ui::{
    draw::{Lines, Tone, span},
    menu,
    model::{Field, Model, Page, Stage},
    panels,
    steps::StepRow,
};
use crate::{
    inspect::{Finding, Severity},
    remote::clean,
};

/// Content of a page. Its head and foot never scroll away.
#[derive(Debug, Default)]
pub struct Sheet<'m> {
    pub head: Lines,
    pub body: Lines,
    /// They follow the body: the summaries of some steps, then the rest of each.
    pub(super) details: Vec<&'m [Line<'static>]>,
    pub foot: Lines,
    /// Lines of the body that are visible until the operator scrolls.
    pub(super) selected: Range<usize>,
    /// Whether the lines of the body start with their own margin.
    pub has_margin: bool,
    /// For the clipboard.
    pub commands: Vec<std::borrow::Cow<'m, str>>,
}

impl<'m> Sheet<'m> {
    /// The lines that scroll.
    pub fn lines(&self) -> impl Iterator<Item = &Line<'static>> {
        self.body.all.iter().chain(self.details.iter().copied().flatten())
    }

    pub fn count(&self) -> usize {
        self.body.all.len() + self.details.iter().map(|lines| lines.len()).sum::<usize>()
    }

    /// Number of those lines that fit. If there are more, a row says so.
    pub fn height(&self, area: Rect) -> usize {
        let room = usize::from(area.height).saturating_sub(self.head.all.len() + self.foot.all.len());
        room.saturating_sub(usize::from(self.count() > room))
    }

    /// Index of the first visible one.
    pub fn first(&self, model: &Model, area: Rect) -> usize {
        let height = self.height(area);
        let first = model.scroll.get(&model.page).copied().unwrap_or(self.selected.end.saturating_sub(height));
        first.min(self.count().saturating_sub(height))
    }

    pub(super) fn add_step(&mut self, step: &'m StepRow, skipped: usize) {
        let [summary, rest] = &step.details;
        self.details.insert(self.details.len() / 2, summary.get(skipped..).unwrap_or_default());
        self.details.push(rest);
        self.commands.extend(step.plan.iter().map(|plan| plan.commands.as_str().into()));
    }

    /// Adds a key that answers the question. It is dim until it counts.
    pub(super) fn answer(&mut self, model: &Model, key: &str, does: &str) {
        self.foot.marked(span(key, if model.settled() { Tone::Active } else { Tone::Dim }), 3, does, Tone::Plain);
    }

    pub(super) fn add_finding(&mut self, finding: &'m Finding, why: bool) {
        add_headline(finding, &mut self.body);
        let why = if why { finding.why.as_str() } else { "" };
        for (label, content) in
            [(trs!("causes"), &*finding.consequences()), (trs!("why"), why), (trs!("fix"), &finding.fix)]
        {
            self.body.labelled(&format!("    {label}"), 12, &clean::text(content), Tone::Plain);
        }
        self.add_quoted(&finding.fix);
    }

    /// Offers the commands in backticks for the clipboard.
    pub(super) fn add_quoted(&mut self, text: &str) {
        for command in text.split('`').skip(1).step_by(2).map(clean::line) {
            if command.contains(' ') && !command.contains(": ") && !self.commands.iter().any(|known| *known == command)
            {
                self.commands.push(command.into());
            }
        }
    }
}

pub(super) fn sign(severity: Severity) -> (char, Tone) {
    match severity {
        Severity::Block => ('✗', Tone::Bad),
        Severity::Warn => ('!', Tone::Warn),
        Severity::Info => ('·', Tone::Plain),
    }
}

pub(super) fn add_headline(finding: &Finding, lines: &mut Lines) {
    let (sign, tone) = sign(finding.severity);
    lines.marked(span(sign, tone), 2, &finding.headline(), tone);
}

impl Page {
    pub fn title(self, model: &Model) -> &'static str {
        match (self, model.stage) {
            (Self::Main, Stage::Plan) => trs!("Plan"),
            (Self::Main, Stage::Run) => trs!("Run"),
            (Self::Main, Stage::Result) => trs!("Result"),
            (Self::Main, _) => trs!("Cluster"),
            (Self::Task, _) => trs!("Task"),
            (Self::Steps, Stage::Plan) => trs!("Steps and changes"),
            (Self::Steps, _) => trs!("Steps"),
            (Self::Etcd, _) => "etcd",
            (Self::Nodes, _) => trs!("Nodes"),
            (Self::Certs, _) => trs!("Certificates"),
            (Self::Masters, _) => trs!("Masters"),
            (Self::Logs, _) => trs!("Logs"),
        }
    }
}

/// The open page.
pub fn sheet(model: &Model, area: Rect) -> Sheet<'_> {
    let lines = Lines::new(usize::from(area.width) - 2);
    let mut sheet = Sheet { head: lines.clone(), body: lines.clone(), foot: lines, ..Sheet::default() };
    let page = &mut sheet;
    if model.is_typing(&Field::Help) {
        page.head.prose(trs!("Keys of this page. Only y and Y approve, at a question."), Tone::Strong);
        page.selected = menu::add(model, &mut page.body);
        return sheet;
    }
    if let Some(problem) = model.problem.as_ref()
        && model.page == Page::Main
    {
        page.body.blank();
        page.body.marked(span("✗", Tone::Bad), 2, problem, Tone::Bad);
    }
    match (model.asks.front(), model.page, model.stage) {
        (Some(question), ..) => ask::fill(model, question, page),
        (_, Page::Main, _) if model.fatal.is_some() => result::fill_crash(model, page),
        (_, Page::Main, Stage::Start) => page.selected = menu::add(model, &mut page.body),
        (_, Page::Main, Stage::Connecting) => cluster::fill_connecting(model, &mut page.body),
        (_, Page::Main, Stage::Cluster) => cluster::fill(model, page),
        (_, Page::Main, Stage::Plan) => plan::fill(model, page),
        (_, Page::Main, Stage::Run) => run::fill(model, page),
        (_, Page::Main, Stage::Result) => result::fill(model, page),
        (_, Page::Steps, _) => plan::fill_steps(model, page),
        (_, Page::Task, _) => training::fill_drill(model, page),
        (_, live, _) => {
            let (status, lines) = panels::whole(model, live, area);
            page.head.push(status);
            (page.body, page.has_margin) = (lines, true);
        }
    }
    sheet
}
