//! The content of a page, and which page fills it.

use std::ops::Range;

use ratatui::{
    layout::Rect,
    text::{Line, Span},
};

use super::{ask, cluster, plan, result, run, start, training};
use crate::ui::{
    draw::{Lines, Tone, span},
    frame, layout, menu,
    model::{Field, Model, Page, Stage, Stopping},
    panels,
    steps::StepRow,
    text,
};
use crate::{
    inspect::{Finding, Severity},
    remote::clean,
};

/// Content of a page. Its head and foot never scroll away.
#[derive(Debug, Default)]
pub struct Sheet<'m> {
    pub title: Span<'static>,
    /// Beside the title.
    pub summary: Span<'static>,
    /// In the line below the body.
    pub label: Span<'static>,
    /// Of the frame.
    pub tone: Tone,
    /// Rows inside the frame.
    rows: usize,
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

    /// Number of those lines that fit. A line of the frame is above the foot.
    pub fn room(&self) -> usize {
        let foot = self.foot.all.len();
        self.rows.saturating_sub(self.head.all.len() + foot + foot.min(1))
    }

    /// Index of the first visible one.
    pub fn first(&self, model: &Model) -> usize {
        let height = self.room();
        let first = model.scroll.get(&model.page).copied().unwrap_or(self.selected.end.saturating_sub(height));
        first.min(self.count().saturating_sub(height))
    }

    /// Sets the title. The head repeats one that is too long for the frame.
    pub(super) fn entitle(&mut self, title: &str, tone: Tone) {
        self.title = span(title, tone);
        if text::width(title) > self.head.width {
            self.head.prose(title, tone);
        }
    }

    pub(super) fn add_step(&mut self, step: &'m StepRow) {
        let [summary, rest] = &step.details;
        self.details.insert(self.details.len() / 2, summary);
        self.details.push(rest);
        self.add_commands(step);
    }

    /// Offers the commands of a step for the clipboard.
    pub(super) fn add_commands(&mut self, step: &'m StepRow) {
        self.commands.extend(step.plan.iter().map(|plan| plan.commands.as_str().into()));
    }

    /// Adds a key that answers the question. It is dim until it counts.
    pub(super) fn answer(&mut self, model: &Model, key: &str, does: &str) {
        let is_active = model.settled() && model.run.stopping != Stopping::Asked;
        self.foot.marked(span(key, if is_active { Tone::Active } else { Tone::Dim }), 3, does, Tone::Plain);
    }

    pub(super) fn add_finding(&mut self, finding: &Finding) {
        add_headline(finding, &mut self.body);
        add_part(trs!("causes"), &finding.consequences(), &mut self.body);
        add_part(trs!("why"), &finding.why, &mut self.body);
        add_part(trs!("fix"), &finding.fix, &mut self.body);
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

/// Adds a part of a finding, below its headline.
pub(super) fn add_part(label: &str, content: &str, lines: &mut Lines) {
    lines.labelled(&format!("  {label}"), 10, &clean::text(content), Tone::Plain);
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
    let inner = frame::inner(area);
    let lines = Lines::new(usize::from(inner.width).min(layout::LONGEST_LINE));
    let mut sheet = Sheet {
        title: span(model.page.title(model), Tone::Strong),
        rows: inner.height.into(),
        head: lines.clone(),
        body: lines.clone(),
        foot: lines,
        ..Sheet::default()
    };
    let page = &mut sheet;
    if model.is_typing(&Field::Help) {
        page.entitle(trs!("Keys of this page. Only y and Y approve, at a question."), Tone::Strong);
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
        (_, Page::Main, Stage::Start) => start::fill(model, page),
        (_, Page::Main, Stage::Connecting) => cluster::fill_connecting(model, &mut page.body),
        (_, Page::Main, Stage::Cluster) => cluster::fill(model, page),
        (_, Page::Main, Stage::Plan) => plan::fill(model, page),
        (_, Page::Main, Stage::Run) => run::fill(model, page),
        (_, Page::Main, Stage::Result) => result::fill(model, page),
        (_, Page::Steps, _) => plan::fill_steps(model, page),
        (_, Page::Task, _) => training::fill_drill(model, page),
        (_, live, _) => {
            page.has_margin = live != Page::Logs;
            let panel = panels::whole(model, live, Rect { width: inner.width + u16::from(page.has_margin), ..inner });
            page.summary = panel.summary;
            page.body = panel.lines;
        }
    }
    sheet
}
