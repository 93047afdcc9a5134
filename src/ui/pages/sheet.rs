//! The content of a page, and which page fills it.

use std::ops::Range;

use ratatui::{
    layout::Rect,
    text::{Line, Span},
};

use super::{ask, browser, cluster, plan, result, row, run, start};
use crate::ui::{
    draw::{Lines, Tone, span},
    drill, frame, layout, menu,
    model::{Field, Model, Page, Stage, Stopping},
    panels, text,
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
    /// In the line below the foot.
    pub caption: Span<'static>,
    /// Whether the cursor is in the menu, and not on a row of the body.
    pub is_in_menu: bool,
    /// Of the frame.
    pub tone: Tone,
    /// Rows inside the frame.
    rows: usize,
    pub head: Lines,
    pub body: Lines,
    /// Lines that the model keeps. They follow the body.
    pub(super) details: &'m [Line<'static>],
    pub foot: Lines,
    /// Lines of the body that are visible until the operator scrolls.
    pub selected: Range<usize>,
    /// Whether the lines of the body start with their own margin.
    pub has_margin: bool,
    /// For the clipboard.
    pub commands: Vec<std::borrow::Cow<'m, str>>,
}

impl Sheet<'_> {
    /// The lines that scroll.
    pub fn lines(&self) -> impl Iterator<Item = &Line<'static>> {
        self.body.all.iter().chain(self.details)
    }

    pub fn count(&self) -> usize {
        self.body.all.len() + self.details.len()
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

    /// Index of the selectable row that has the cursor.
    pub fn cursor(&self, model: &Model) -> Option<usize> {
        let rows = &self.body.selectables;
        let last = rows.len().checked_sub(1).filter(|_| !self.is_in_menu)?;
        let Some(cursor) = model.focus.cursors.get(&model.page) else { return Some(0) };
        let same = (0..=last).filter(|at| rows[*at].target == cursor.target);
        Some(same.min_by_key(|at| at.abs_diff(cursor.index)).unwrap_or(cursor.index.min(last)))
    }

    /// Sets the title. The head repeats one that is too long for the frame.
    pub fn entitle(&mut self, title: &str, tone: Tone) {
        self.title = span(title, tone);
        if text::width(title) > self.head.width {
            self.head.prose(title, tone);
        }
    }

    /// Adds a key that answers the question. It is dim until it counts.
    pub(super) fn answer(&mut self, model: &Model, key: &str, does: &str) {
        let is_active = model.settled() && model.run.stopping != Stopping::Asked;
        self.foot.marked(span(key, if is_active { Tone::Active } else { Tone::Dim }), 3, does, Tone::Plain);
    }

    pub(super) fn add_finding(&mut self, finding: &Finding) {
        add_headline(finding, &mut self.body);
        add_part(trs!("effects"), &finding.consequences(), &mut self.body);
        add_part(trs!("impact"), &finding.why, &mut self.body);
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
            (Self::Shell, _) => "Shell",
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
        page.entitle(trs!("Keys on this page. Only y approves, and only at a prompt."), Tone::Strong);
        page.selected = menu::add(model, &mut page.body);
        return sheet;
    }
    if model.is_typing(&Field::Actions) {
        page.entitle(trs!("All actions. Choosing one only opens its plan."), Tone::Strong);
        page.selected = menu::add(model, &mut page.body);
        if page.body.all.is_empty() {
            page.body.prose(trs!("No action contains these words."), Tone::Plain);
        }
        return sheet;
    }
    if let Some((Field::Objects, typed)) = &model.field {
        crate::ui::picker::fill(model, typed, page);
        return sheet;
    }
    if let Some(problem) = model.problem.as_ref()
        && model.page == Page::Main
    {
        page.body.blank();
        page.body.marked(span("✗", Tone::Bad), 2, problem, Tone::Bad);
    }
    if let Some(target) = model.focus.open.as_ref().filter(|_| model.asks.is_empty()) {
        row::fill(model, target, page);
        return sheet;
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
        (_, Page::Steps, _) => browser::fill(model, page),
        (_, Page::Task, _) => drill::task_page::fill(model, page),
        (_, Page::Shell, _) => drill::shell_page::fill(model, page),
        _ => panels::fill(model, inner, page),
    }
    sheet
}
