//! Chooses the panel of a page, and says how old its data is.

use std::time::Duration;

use ratatui::{layout::Rect, text::Span};

use super::{certs, etcd, journal, masters, nodes, steps};
use crate::ui::{
    draw::{Lines, Tone, span},
    model::{Model, Page, SLOW_STALE},
    text,
};
use crate::{cluster::HostName, pki::San, remote::clean};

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

/// The panel as the open page.
pub fn whole(model: &Model, page: Page, area: Rect) -> Panel {
    let masters = || status(model, None, model.masters.oldest(), SLOW_STALE);
    match page {
        Page::Etcd => Panel::new(model, etcd::status(model), etcd::lines, area),
        Page::Nodes => Panel::new(model, nodes::status(model), nodes::lines, area),
        Page::Certs => Panel::new(model, masters(), certs::lines, area),
        Page::Masters => Panel::new(model, masters(), masters::lines, area),
        _ => Panel::new(model, journal::status(model), journal::lines, area),
    }
}

/// The panel beside another page. It does not scroll.
pub fn brief(model: &Model, page: Page, area: Rect) -> Panel {
    let mut panel = match page {
        Page::Steps => Panel::new(model, steps::summary(&model.run), steps::brief, area),
        Page::Etcd => Panel::new(model, etcd::summary(model), etcd::brief, area),
        Page::Nodes => Panel::new(model, nodes::summary(model), nodes::brief, area),
        Page::Certs => Panel::new(model, certs::summary(model), certs::brief, area),
        _ => whole(model, page, area),
    };
    panel.lines.keep_around(0, area.height.into());
    panel
}

/// Age of the data about one host, if it is stale.
pub(super) fn old(model: &Model, at: Duration, stale: Duration) -> Option<Span<'static>> {
    let age = model.now.at.saturating_sub(at);
    (age >= stale).then(|| span(tr!("STALE: {age} old", age = text::age(age.as_secs())), Tone::Warn))
}

/// Source of live data, or its age if it is stale.
pub(super) fn status(model: &Model, host: Option<&HostName>, at: Option<Duration>, stale: Duration) -> Span<'static> {
    let source = host.map(|host| span(tr!("from {host}", host), Tone::Dim));
    at.and_then(|at| old(model, at, stale)).or(source).unwrap_or_default()
}

/// Adds groups of SANs. An empty group has no line.
pub(super) fn add_sans(lines: &mut Lines, column: usize, groups: [(&str, &Vec<San>, Tone); 4]) {
    for (label, names, tone) in groups {
        let names: Vec<String> = names.iter().map(|s| clean::line(&s.to_string())).collect();
        lines.labelled(label, column, &names.join("  "), tone);
    }
}
