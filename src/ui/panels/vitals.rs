//! The figures from etcd's metrics that explain a slow cluster: disk syncs and leader changes.
//!
//! ```text
//!   last 5 min  WAL sync  trend       WAL p99    commit p99  leader changes
//!   master01    2.1 ms    ▁▂▁▁▁▃▁▁▁▁  <= 8.0 ms  <= 16 ms    0 of 3
//! ```

use std::{collections::VecDeque, time::Duration};

use super::etcd::{micros, name};
use crate::{
    remote::etcd::{Histogram, Member, Membership, Vitals},
    ui::{
        draw::{Lines, Tone},
        model::Model,
        text,
    },
    watch::VITALS_EVERY,
};

/// etcd's manual asks for 10 ms and 25 ms. These are the bounds of the buckets that contain those values.
const SLOW_SYNC: Duration = Duration::from_millis(16);
const SLOW_COMMIT: Duration = Duration::from_millis(32);

/// The number of readings in the trend.
const TREND: usize = 10;

type Readings = VecDeque<(Vitals, Duration)>;

pub fn add(model: &Model, membership: &Membership, lines: &mut Lines) {
    let of = |member: &Member| model.etcd.vitals.get(member.host.as_ref()?);
    let members: Vec<_> = membership.members.iter().filter_map(|member| Some((member, of(member)?))).collect();
    let span = |readings: &Readings| Some(readings.back()?.1.saturating_sub(readings.front()?.1));
    let Some(longest) = members.iter().map(|(_, readings)| span(readings).unwrap_or_default()).max() else { return };
    let period =
        if longest.is_zero() { tr!("since start") } else { tr!("last {time}", time = text::age(longest.as_secs())) };
    // All members use the same scale, so that a slow one stands out. A fast disk never fills it.
    let most = members
        .iter()
        .flat_map(|(_, readings)| means(readings))
        .flatten()
        .map(micros)
        .fold(micros(SLOW_SYNC), u64::max);
    let rows: Vec<_> = members.iter().map(|(member, readings)| row(model, member, readings, most)).collect();
    lines.blank();
    lines.table(
        [&format!("   {period}"), trs!("WAL sync"), trs!("trend"), "WAL p99", "commit p99", trs!("leader changes")],
        &rows,
    );
}

/// The mean time of a sync between each two readings.
fn means(readings: &Readings) -> Vec<Option<Duration>> {
    let pairs = readings.iter().zip(readings.iter().skip(1)).skip(readings.len().saturating_sub(TREND + 1));
    pairs.map(|((earlier, _), (later, _))| later.log_syncs.mean_since(&earlier.log_syncs)).collect()
}

fn row(model: &Model, member: &Member, readings: &Readings, most: u64) -> ([String; 6], Tone) {
    let name = format!("   {}", text::fit(&name(member), 12));
    let Some((last, _)) = readings.back().filter(|(_, at)| model.age(*at) <= 3 * VITALS_EVERY) else {
        return ([name, "-".into(), "-".into(), "-".into(), "-".into(), tr!("no metrics")], Tone::Warn);
    };
    let start = Vitals::default();
    let first = if readings.len() > 1 { &readings[0].0 } else { &start };
    let p99 = |of: fn(&Vitals) -> &Histogram| of(last).p99_since(of(first));
    let (sync, commit) = (p99(|vitals| &vitals.log_syncs), p99(|vitals| &vitals.commits));
    let bound = |p99: Option<Duration>| match p99 {
        None => "-".into(),
        Some(Duration::MAX) => tr!("stalled"),
        Some(bound) => format!("<= {}", text::latency(bound)),
    };
    let recent = if readings.len() > 1 { last.leader_changes - first.leader_changes } else { 0 };
    let changes = match readings.len() {
        1 => last.leader_changes.to_string(),
        _ => tr!("{recent} ({all} in all)", recent, all = last.leader_changes),
    };
    // An idle member has no syncs, which is not a missing reading.
    let trend: Vec<_> = means(readings).into_iter().map(|mean| Some(mean.map_or(0, micros))).collect();
    let mean = last.log_syncs.mean_since(&first.log_syncs).map_or_else(|| "-".into(), text::latency);
    let is_slow = sync > Some(SLOW_SYNC) || commit > Some(SLOW_COMMIT) || recent > 0;
    let cells = [name, mean, text::sparkline_of(&trend, most), bound(sync), bound(commit), changes];
    (cells, if is_slow { Tone::Warn } else { Tone::Plain })
}
