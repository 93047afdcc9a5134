//! Chooses the panel of a page, and says how old its data is.

use std::time::Duration;

use ratatui::{
    layout::Rect,
    text::{Line, Span},
};

use super::{certs, etcd, journal, masters, nodes};
use crate::ui::{
    draw::{Lines, Tone, span},
    model::{Model, Page, SLOW_STALE},
    text,
};
use crate::{cluster::HostName, pki::San, remote::clean};

/// Source and age of the data, and the lines below.
pub fn whole(model: &Model, page: Page, area: Rect) -> (Line<'static>, Lines) {
    let masters = || status(model, None, model.masters.oldest(), SLOW_STALE);
    match page {
        Page::Etcd => panel(model, etcd::status(model), etcd::lines, area),
        Page::Nodes => panel(model, nodes::status(model), nodes::lines, area),
        Page::Certs => panel(model, masters(), certs::lines, area),
        Page::Masters => panel(model, masters(), masters::lines, area),
        _ => panel(model, journal::status(model), journal::lines, area),
    }
}

pub fn brief(model: &Model, page: Page, area: Rect) -> (Line<'static>, Lines) {
    match page {
        Page::Nodes => panel(model, vec![nodes::summary(model)], nodes::lines, area),
        Page::Certs => panel(model, vec![span(trs!("SANs: + added, - missing"), Tone::Dim)], certs::changes, area),
        _ => whole(model, page, area),
    }
}

fn panel(model: &Model, status: Vec<Span<'static>>, add: fn(&Model, &mut Lines), area: Rect) -> (Line<'static>, Lines) {
    let mut lines = Lines { height: usize::from(area.height).saturating_sub(1), ..Lines::new(usize::from(area.width)) };
    add(model, &mut lines);
    if lines.all.is_empty() {
        lines.line(trs!(" not checked yet"), Tone::Dim);
    }
    (status.into(), lines)
}

/// Age of the data about one host, if it is stale.
pub(super) fn old(model: &Model, at: Duration, stale: Duration) -> Option<Span<'static>> {
    let age = model.now.at.saturating_sub(at);
    (age >= stale).then(|| span(tr!("  ! STALE: {age} old ", age = text::duration(age)), Tone::Warn))
}

/// Source of live data, and its age if it is stale.
pub(super) fn status(
    model: &Model,
    host: Option<&HostName>,
    at: Option<Duration>,
    stale: Duration,
) -> Vec<Span<'static>> {
    let host = host.map(|host| span(tr!("from {host}", host), Tone::Dim));
    host.into_iter().chain(at.and_then(|at| old(model, at, stale))).collect()
}

/// Adds groups of SANs. An empty group has no line.
pub(super) fn add_sans(lines: &mut Lines, column: usize, groups: [(&str, &Vec<San>, Tone); 4]) {
    for (label, names, tone) in groups {
        let names: Vec<String> = names.iter().map(|s| clean::line(&s.to_string())).collect();
        lines.labelled(label, column, &names.join("  "), tone);
    }
}
