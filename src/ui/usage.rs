//! The resources that fill etcd, as a table.

use super::text;
use crate::remote::etcd::{Resource, Usage};

/// The others share a row.
const LARGEST: usize = 5;
const NAME_COLUMNS: usize = 48;

/// The first line has the headings. `~` marks an estimate.
pub fn lines(usage: &Usage) -> Vec<String> {
    let (largest, others) = usage.resources.split_at(usage.resources.len().min(LARGEST));
    let mut lines = vec![row(trs!("current data in etcd"), trs!("objects"), trs!("size"))];
    lines.extend(largest.chunks(1).map(|one| sum(&one[0].name, one)));
    if !others.is_empty() {
        lines.push(sum(trs!("all others"), others));
    }
    if usage.unread > 0 {
        lines.push(row(trs!("not read in time"), &usage.unread.to_string(), "?"));
    }
    lines
}

fn sum(name: &str, resources: &[Resource]) -> String {
    let total = |of: fn(&Resource) -> u64| resources.iter().map(of).fold(0, u64::saturating_add);
    let sign = if resources.iter().any(Resource::is_estimate) { "~" } else { "" };
    row(name, &total(|resource| resource.keys).to_string(), &format!("{sign}{}", text::bytes(total(Resource::bytes))))
}

fn row(name: &str, keys: &str, size: &str) -> String {
    [text::pad(name, NAME_COLUMNS), text::pad_left(keys, 9), text::pad_left(size, 13)].concat()
}
