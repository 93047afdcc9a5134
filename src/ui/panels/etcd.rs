//! Live data about the etcd members, with its age.

use std::time::Duration;

use ratatui::text::{Line, Span};

use crate::{
    remote::{
        clean,
        etcd::{Member, Membership},
    },
    ui::{
        brief::distinct,
        draw::{Lines, Tone, bar, span},
        model::{Beat, Etcd, Model, STALE, Target},
        text,
    },
};

/// A member counts as lagging if it is more revisions than this behind the newest.
const LAGGING: i64 = 1000;

/// Percentage of the leader's log that a learner needs before etcd promotes it.
const PROMOTABLE: usize = 90;

/// Maximum width of the history column.
const ANSWERS: usize = 20;

pub fn status(model: &Model) -> Span<'static> {
    let (asked, at) = model.etcd.last.as_ref().map(|(m, at)| (&m.asked, *at)).unzip();
    super::panel::status(model, asked, at, STALE)
}

/// Healthy voters, and how many more can fail.
pub fn summary(model: &Model) -> Span<'static> {
    let Some((membership, at)) = &model.etcd.last else { return Span::default() };
    let voters = membership.voters();
    let count = format!("{}/{}", voters.healthy, voters.total);
    super::panel::old(model, *at, STALE).unwrap_or_else(|| match voters.margin() {
        ..0 => span(format!("{count} · {}", trs!("QUORUM LOST")), Tone::Bad),
        spare => span(tr!("{count} · can lose {spare}", count, spare), if spare == 0 { Tone::Warn } else { Tone::Dim }),
    })
}

/// One line for each member. While their versions differ, these replace the latencies.
pub fn brief(model: &Model, lines: &mut Lines) {
    let Some((membership, _)) = &model.etcd.last else {
        return lines.prose(model.etcd.error.as_deref().unwrap_or_default(), Tone::Warn);
    };
    let name = |member: &Member| member.host.as_ref().map_or_else(|| name(member), ToString::to_string);
    let longest = membership.members.iter().map(|member| text::width(&name(member))).max().unwrap_or(0);
    let column = longest.min(lines.width.saturating_sub(22));
    let versions = distinct(membership.members.iter().filter_map(|member| Some(&member.status.as_ref().ok()?.version)));
    for member in &membership.members {
        let (sign, health, tone) = health(member);
        let (role, role_tone) = role(membership, member);
        let alarm = membership.alarms.iter().find(|alarm| alarm.member == member.id);
        let state = match (alarm, &member.status, caught_up(membership, member)) {
            (Some(alarm), ..) => span(clean::line(&alarm.kind), Tone::Alarm),
            (.., Some(percent)) if tone == Tone::Good => span(format!("{percent} %"), Tone::Active),
            (_, Ok(status), _) if tone == Tone::Good && versions.len() > 1 => {
                span(clean::line(&status.version), Tone::Plain)
            }
            (_, Ok(status), _) if tone == Tone::Good => span(text::latency(status.latency), Tone::Dim),
            _ => span(health, tone),
        };
        lines.push(vec![
            span(format!("{sign} "), tone),
            span(text::pad(&name(member), column) + " ", Tone::Plain),
            span(text::pad(role, 8), role_tone),
            state,
        ]);
    }
}

pub fn lines(model: &Model, lines: &mut Lines) {
    let etcd = &model.etcd;
    if let Some(why) = &etcd.error {
        let label = trs!(" ! last check failed: ");
        lines.labelled(label, text::width(label), why, Tone::Bad);
    }
    let Some((membership, _)) = &etcd.last else { return };
    let columns = columns(lines.width);
    let head: String = columns.iter().map(|c| c.cell(c.head)).collect();
    lines.line(format!("  {head}"), Tone::Dim);
    for m in &membership.members {
        let start = lines.all.len();
        lines.push(member_row(etcd, membership, m, &columns));
        lines.selectable(start, Target::Member(m.id));
    }
    for m in &membership.members {
        add_learner(membership, m, lines);
    }
    add_problems(membership, lines);
    add_history(etcd, lines);
    if columns.len() <= HISTORY {
        add_answers(etcd, membership, lines);
    }
    super::vitals::add(model, membership, lines);
}

fn add_problems(membership: &Membership, lines: &mut Lines) {
    for alarm in &membership.alarms {
        let member = membership.members.iter().find(|m| m.id == alarm.member);
        let who = member.map_or_else(|| format!("{:x}", alarm.member), name);
        lines.line(tr!(" ! ALARM {kind} on {who}", kind = clean::line(&alarm.kind), who), Tone::Alarm);
    }
    for m in &membership.members {
        if let Some(why) = problem(m) {
            let label = format!(" {}: ", name(m));
            lines.labelled(&label, text::width(&label), &why, Tone::Warn);
        }
    }
}

/// Adds the last 2 minutes in one line: revisions per second, and the slowest answer of a voter.
fn add_history(etcd: &Etcd, lines: &mut Lines) {
    let (Some(first), Some(last)) = (etcd.history.front(), etcd.history.back()) else { return };
    let time = last.at.saturating_sub(first.at);
    if time.is_zero() {
        return;
    }
    let answers = etcd.history.iter().flat_map(|beat| &beat.answers).filter(|answer| answer.voter);
    let worst = answers.filter_map(|answer| answer.latency).max().map_or_else(|| "-".into(), text::latency);
    let mut line = Line::from(vec![
        span(tr!("   last {time}: ", time = text::duration(time)), Tone::Dim),
        span(format!("{}/s ", rate(first, last)), Tone::Plain),
        span(trs!(" revisions · slowest "), Tone::Dim),
        span(format!(" {worst}"), Tone::Plain),
    ]);
    // Two sparklines next to the words.
    let columns = (lines.width.saturating_sub(line.width()) / 2).clamp(4, 30);
    let beats: Vec<&Beat> = etcd.history.iter().rev().take(columns + 1).rev().collect();
    let rates: Vec<Option<u64>> = beats.windows(2).map(|w| Some(rate(w[0], w[1]))).collect();
    let latencies: Vec<Option<u64>> = beats.iter().skip(1).map(|b| slowest(b).map(micros)).collect();
    line.spans.insert(3, span(text::sparkline(&latencies), Tone::Active));
    line.spans.insert(2, span(text::sparkline(&rates), Tone::Active));
    lines.push(line);
}

/// Slowest answer of a voter in one check; `None` if a voter did not answer.
fn slowest(beat: &Beat) -> Option<Duration> {
    let all: Option<Vec<Duration>> = beat.answers.iter().filter(|a| a.voter).map(|a| a.latency).collect();
    all?.into_iter().max()
}

pub(super) fn micros(d: Duration) -> u64 {
    u64::try_from(d.as_micros()).unwrap_or(u64::MAX)
}

/// Sparkline of a member's last answer times, as many as fit. `×` means no answer.
fn answers(etcd: &Etcd, id: u64, columns: usize) -> String {
    // All members use the same scale, so that a slow one stands out.
    let most = etcd.history.iter().flat_map(|b| &b.answers).filter_map(|a| a.latency.map(micros)).max().unwrap_or(1);
    let of = |beat: &Beat| beat.answers.iter().find(|a| a.member == id).map(|a| a.latency.map(micros));
    let mut last: Vec<Option<u64>> = etcd.history.iter().rev().map_while(of).take(columns).collect();
    last.reverse();
    text::sparkline_of(&last, most)
}

/// Adds the last answers of all members in one line, for panels without a history column.
fn add_answers(etcd: &Etcd, membership: &Membership, lines: &mut Lines) {
    let label = trs!("   latency:");
    let names: usize = membership.members.iter().map(|m| text::width(&name(m)) + 3).sum();
    let columns = lines.width.saturating_sub(text::width(label) + names) / membership.members.len().max(1);
    if etcd.history.len() < 2 || columns < 3 {
        return;
    }
    let mut line = Line::from(span(label, Tone::Dim));
    for member in &membership.members {
        line.push_span(span(format!("  {} ", name(member)), Tone::Dim));
        line.push_span(span(answers(etcd, member.id, columns.min(ANSWERS)), Tone::Active));
    }
    lines.push(line);
}

/// Percentage of the leader's log that a learner has. `None` for a voter.
fn caught_up(membership: &Membership, member: &Member) -> Option<usize> {
    let index = |m: &Member| Some(m.status.as_ref().ok()?.raft_index);
    let leader = membership.by_id(membership.leader()?)?;
    member.learner.then_some(text::percent(index(member)?, index(leader)?))
}

/// Adds the progress of a learner. etcd can promote it at [`PROMOTABLE`] percent of the leader's log.
fn add_learner(membership: &Membership, member: &Member, lines: &mut Lines) {
    let Some(percent) = caught_up(membership, member) else { return };
    let [done, rest] = bar(percent as u64, 100, (lines.width / 8).clamp(6, 20));
    let (words, tone) = if percent >= PROMOTABLE {
        (trs!(" of the leader's log, ready to promote"), Tone::Good)
    } else {
        (trs!(" of the leader's log, catching up"), Tone::Active)
    };
    lines.push(vec![
        span(tr!("   learner {name}: ", name = name(member)), Tone::Dim),
        done,
        rest,
        span(format!(" {percent} %"), tone),
        span(words, Tone::Plain),
    ]);
}

/// Revisions per second between two checks.
fn rate(from: &Beat, to: &Beat) -> u64 {
    let moved = u64::try_from(to.revision.saturating_sub(from.revision)).unwrap_or(0);
    let millis = u64::try_from(to.at.saturating_sub(from.at).as_millis()).unwrap_or(u64::MAX).max(1);
    moved.saturating_mul(1000) / millis
}

/// Error message of a member, if there is one.
pub fn problem(member: &Member) -> Option<String> {
    match &member.status {
        Err(why) => {
            // Most errors start with the host name already.
            let host = member.host.as_ref().map(|h| format!("{h}: ")).unwrap_or_default();
            Some(clean::line(why.strip_prefix(&host).unwrap_or(why)))
        }
        Ok(status) => Some(clean::line(&status.errors.join("; "))).filter(|errors| !errors.is_empty()),
    }
}

/// Name of a member. One that has never started has no name, so its host is shown in parentheses.
pub fn name(member: &Member) -> String {
    if member.started() {
        return clean::line(&member.name);
    }
    let host = member.host.as_ref().map(ToString::to_string);
    let place = host.or_else(|| member.peer_urls.first().map(|u| clean::line(u)));
    format!("({})", place.unwrap_or_else(|| trs!("unnamed").into()))
}

/// Column of the member table. [`member_row`] fills the columns in the same order.
struct Column {
    head: &'static str,
    width: usize,
    right: bool,
}

impl Column {
    fn cell(&self, content: &str) -> String {
        let cell = if self.right { text::pad_left(content, self.width) } else { text::pad(content, self.width) };
        format!(" {cell}")
    }
}

/// Width of the revision column.
const REVISION: usize = 10;

/// A restore makes the revision longer than its column. The last digits are those that move.
fn revision(number: i64) -> String {
    let digits = number.to_string();
    if digits.len() > REVISION { format!("…{}", &digits[digits.len() + 1 - REVISION..]) } else { digits }
}

/// Index of the history column.
const HISTORY: usize = 8;

/// Columns that fit. They are left out from the right.
fn columns(width: usize) -> Vec<Column> {
    let column = |head, width, right| Column { head, width, right };
    let mut all = vec![
        column(trs!("member"), 10, false),
        column(trs!("role"), 7, false),
        column(trs!("health"), 11, false),
        column(trs!("lag"), 5, true),
        column(trs!("latency"), 8, true),
        column(trs!("version"), 7, true),
        column(trs!("revision"), REVISION, true),
        column(trs!("db size"), 9, true),
    ];
    let taken = |all: &[Column]| 2 + all.iter().map(|c| c.width + 1).sum::<usize>();
    while taken(&all) > width && all.len() > 3 {
        all.pop();
    }
    let room = width.saturating_sub(taken(&all) + 2);
    if all.len() == HISTORY && room > 5 {
        all.push(column(trs!("history"), room.min(ANSWERS), false));
    }
    all[0].width += width.saturating_sub(taken(&all) + 1).min(14);
    all
}

fn member_row(etcd: &Etcd, membership: &Membership, member: &Member, columns: &[Column]) -> Line<'static> {
    let (sign, health, health_tone) = health(member);
    let (role, role_tone) = role(membership, member);
    let status = member.status.as_ref().ok();
    let newest = membership.members.iter().filter_map(|m| Some(m.status.as_ref().ok()?.revision)).max();
    let lag = status.zip(newest).map(|(s, newest)| newest - s.revision);
    let lag_tone = if lag.is_some_and(|lag| lag > LAGGING) { Tone::Warn } else { Tone::Plain };
    let or_dash = |value: Option<String>| value.unwrap_or_else(|| "-".to_owned());
    let cells = [
        (name(member), Tone::Plain),
        (role.to_owned(), role_tone),
        (health.to_owned(), health_tone),
        (or_dash(lag.map(|lag| lag.to_string())), lag_tone),
        (or_dash(status.map(|s| text::latency(s.latency))), Tone::Plain),
        (or_dash(status.map(|s| clean::line(&s.version))), Tone::Plain),
        (or_dash(status.map(|s| revision(s.revision))), Tone::Plain),
        (or_dash(status.map(|s| text::bytes(u64::try_from(s.db_size).unwrap_or(0)))), Tone::Plain),
        (answers(etcd, member.id, columns.get(HISTORY).map_or(0, |c| c.width)), Tone::Active),
    ];
    let mut line = Line::from(span(format!(" {sign}"), health_tone));
    line.extend(columns.iter().zip(cells).map(|(column, (content, tone))| span(column.cell(&content), tone)));
    line
}

pub fn role(membership: &Membership, member: &Member) -> (&'static str, Tone) {
    match membership.leader() {
        _ if member.learner => (trs!("learner"), Tone::Warn),
        Some(leader) if leader == member.id => (trs!("leader"), Tone::Strong),
        _ => (trs!("voter"), Tone::Plain),
    }
}

/// Sign, word and tone for the health of a member.
pub fn health(member: &Member) -> (char, &'static str, Tone) {
    match &member.status {
        _ if !member.started() => ('!', trs!("not started"), Tone::Warn),
        Err(_) => ('✗', trs!("no response"), Tone::Bad),
        Ok(status) if status.leader == 0 => ('!', trs!("no leader"), Tone::Bad),
        // A member with an alarm still votes.
        Ok(status) if !status.errors.is_empty() && member.in_quorum() => ('!', trs!("alarm"), Tone::Bad),
        Ok(status) if !status.errors.is_empty() => ('!', trs!("errors"), Tone::Bad),
        Ok(_) => ('✓', trs!("healthy"), Tone::Good),
    }
}
