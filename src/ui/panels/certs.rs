//! The SAN changes, then all certificates by role. Hosts in the same state share a row.
//!
//! ```text
//! + 10.10.33.40 (master04)  10.10.33.41 (master05)
//!   ✓ on disk and served   master01     etcd server, etcd peer
//!   · not on disk yet      master02-03  etcd server, etcd peer
//!
//!   certificate  hosts        expires in  status
//! ✓ etcd server  master01-03  3649 days   on disk and served
//! ```

use ratatui::text::Span;

use crate::{
    pki::San,
    remote::clean,
    ui::{
        certificates::{Group, Holders, Renewal, State},
        draw::{Lines, Tone, span},
        model::{Model, SLOW_STALE, Stage, Target},
        text,
    },
};

/// Width of the column with the progress of a SAN change.
const PROGRESS: usize = 21;

/// Width of all but the role and the hosts in a row of the table.
const FIXED: usize = 38;

pub fn lines(model: &Model, lines: &mut Lines) {
    if model.masters.hosts.is_empty() {
        return;
    }
    let name_width = lines.width.saturating_sub(FIXED) / 2;
    add_diffs(model, name_width, lines);
    for (host, _) in &model.masters.hosts {
        if let Err(why) = &host.seen {
            let start = lines.all.len();
            lines.line(clean::line(&format!("✗ {why}")), Tone::Bad);
            lines.selectable(start, Target::Host(host.name.clone()));
        }
    }
    lines.blank();
    let groups = model.certificates.groups(model.now.epoch);
    let rows: Vec<_> = groups.iter().map(|group| cells(model, group, name_width)).collect();
    let targets = groups.iter().map(|group| Target::Certificates(group.members.clone())).collect();
    let first = format!("  {}", trs!("certificate"));
    lines.selectable_table([first.as_str(), trs!("hosts"), trs!("expires in"), trs!("status")], &rows, targets);
}

fn add_diffs(model: &Model, name_width: usize, lines: &mut Lines) {
    let diffs = &model.certificates.diffs;
    if diffs.is_empty() {
        return lines.line(trs!("no SAN has changed"), Tone::Dim);
    }
    lines.line(trs!("SAN changes"), Tone::Heading);
    let widest = diffs.iter().flat_map(|diff| &diff.holders).map(|holders| text::width(&holders.hosts)).max();
    let hosts_width = widest.unwrap_or(0).min(name_width);
    for diff in diffs {
        let (sign, tone) = diff.change.sign();
        let sans: Vec<_> = diff.sans.iter().map(|san| with_owner(model, san)).collect();
        lines.marked(span(sign, tone), 2, &clean::line(&sans.join("  ")), tone);
        for Holders { progress, hosts, roles, members } in &diff.holders {
            let start = lines.all.len();
            let (sign, words, tone) = progress.describe();
            let lead =
                span(format!("  {sign} {}{}  ", text::pad(words, PROGRESS), text::pad(hosts, hosts_width)), tone);
            let column = lead.width();
            lines.marked(lead, column, roles, Tone::Plain);
            lines.selectable(start, Target::Certificates(members.clone()));
        }
    }
}

fn with_owner(model: &Model, san: &San) -> String {
    match model.cluster.masters.all().find(|node| San::Ip(node.address) == *san) {
        Some(node) => format!("{san} ({})", node.name),
        None => san.to_string(),
    }
}

fn cells(model: &Model, group: &Group, name_width: usize) -> ([String; 4], Tone) {
    let (sign, state, tone) = group.state.describe();
    let (state, tone) = match (group.state, group.renewal) {
        (State::OnDisk, Renewal::Kubelet) => (trs!("kubelet rotates it"), Tone::Dim),
        (State::OnDisk, Renewal::Never) => (trs!("CA, not renewed"), Tone::Dim),
        _ => (state, tone),
    };
    let role = format!("{sign} {}", text::fit(&group.members[0].role, name_width));
    let days = group.days_left(model.now.epoch).map_or("-".into(), text::days);
    ([role, text::fit(&group.hosts, name_width), days, state.into()], tone)
}

/// Days until the first certificate needs a renewal. In a run, only the masters are read again.
pub fn summary(model: &Model) -> Span<'static> {
    if let Some(stale) = model.masters.oldest().and_then(|at| super::panel::old(model, at, SLOW_STALE)) {
        return stale;
    }
    let checked = model.observed.iter().flat_map(|(observed, _)| &observed.hosts);
    let others = checked.filter(|host| model.stage != Stage::Run && model.masters.host(&host.name).is_none());
    let all = model.masters.hosts.iter().map(|(host, _)| host).chain(others);
    match all.filter_map(|host| host.seen.as_ref().ok()?.days_until_renewal(model.now.epoch)).min() {
        None => Span::default(),
        Some(..0) => span(trs!("EXPIRED"), Tone::Bad),
        Some(days) => span(tr!("{days} days left", days), expiry_tone(model, days)),
    }
}

fn expiry_tone(model: &Model, days: i64) -> Tone {
    if model.expires_soon(days) { Tone::Warn } else { Tone::Dim }
}

/// Adds the SAN changes, or the first expiry of each master if there are none.
pub fn brief(model: &Model, lines: &mut Lines) {
    if model.certificates.diffs.is_empty() && !model.masters.hosts.is_empty() {
        lines.line(trs!("no SAN has changed"), Tone::Dim);
        add_days(model, lines);
    }
    for diff in &model.certificates.diffs {
        let (sign, tone) = diff.change.sign();
        let sans: Vec<_> = diff.sans.iter().map(San::to_string).collect();
        lines.marked(span(format!("{sign} SAN"), tone), 6, &clean::line(&sans.join(" ")), tone);
        for Holders { progress, hosts, roles, .. } in &diff.holders {
            let (sign, words, tone) = progress.describe();
            lines.marked(span(sign, tone), 2, &format!("{hosts} {words}"), tone);
            lines.line(format!("  {roles}"), Tone::Dim);
        }
    }
}

fn add_days(model: &Model, lines: &mut Lines) {
    if model.masters.hosts.len() >= lines.height {
        return;
    }
    for (host, _) in &model.masters.hosts {
        if let Some(days) = model.days_left(&host.name) {
            lines.spread(host.name.as_str(), Tone::Plain, span(text::days(days), expiry_tone(model, days)));
        }
    }
}
