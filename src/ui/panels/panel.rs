//! Chooses the panel of a page, and says how old its data is.

use std::time::Duration;

use ratatui::{layout::Rect, text::Span};

use super::{certs, etcd, journal, masters, nodes, steps};
use crate::cluster::HostName;
use crate::ui::{
    draw::{Lines, Tone, span},
    model::{Model, Page, SLOW_STALE},
    pages::Sheet,
    text,
};

pub struct Panel {
    /// For the title of its frame.
    pub summary: Span<'static>,
    pub lines: Lines,
}

impl Panel {
    fn new(model: &Model, summary: Span<'static>, add: fn(&Model, &mut Lines), area: Rect) -> Self {
        let mut lines = Lines { height: area.height.into(), ..Lines::new(area.width.into()) };
        add(model, &mut lines);
        if lines.all.is_empty() {
            lines.line(trs!(" not checked yet"), Tone::Dim);
        }
        Self { summary, lines }
    }
}

/// Fills the open page with its panel.
pub fn fill(model: &Model, mut area: Rect, sheet: &mut Sheet<'_>) {
    sheet.has_margin = matches!(model.page, Page::Etcd | Page::Masters);
    area.width += u16::from(sheet.has_margin);
    let panel = match model.page {
        Page::Etcd => Panel::new(model, etcd::status(model), etcd::lines, area),
        Page::Nodes => return nodes::fill(model, area.width.into(), sheet),
        Page::Certs => Panel::new(model, certs::summary(model), certs::lines, area),
        Page::Masters => {
            Panel::new(model, status(model, None, model.masters.oldest(), SLOW_STALE), masters::lines, area)
        }
        _ => {
            sheet.label = journal::position(model);
            Panel::new(model, journal::status(model), journal::lines, area)
        }
    };
    sheet.summary = panel.summary;
    sheet.body = panel.lines;
}

/// The panel beside another page. It does not scroll.
pub fn brief(model: &Model, page: Page, area: Rect) -> Panel {
    let mut panel = match page {
        Page::Steps => Panel::new(model, steps::summary(model), steps::brief, area),
        Page::Etcd => Panel::new(model, etcd::summary(model), etcd::brief, area),
        Page::Nodes => Panel::new(model, nodes::summary(model), nodes::brief, area),
        Page::Certs => Panel::new(model, certs::summary(model), certs::brief, area),
        _ => Panel::new(model, journal::status(model), journal::lines, area),
    };
    panel.lines.keep_around(0, area.height.into());
    panel
}

/// Age of the data about one host, if it is stale.
pub fn old(model: &Model, at: Duration, stale: Duration) -> Option<Span<'static>> {
    let age = model.now.at.saturating_sub(at);
    (age >= stale).then(|| span(tr!("STALE: {age} old", age = text::age(age.as_secs())), Tone::Warn))
}

/// Source of live data, or its age if it is stale.
pub(super) fn status(model: &Model, host: Option<&HostName>, at: Option<Duration>, stale: Duration) -> Span<'static> {
    let source = host.map(|host| span(tr!("from {host}", host), Tone::Dim));
    at.and_then(|at| old(model, at, stale)).or(source).unwrap_or_default()
}
