//! Host patterns, such as `node[01:12].example.com:2222`.

use std::net::Ipv6Addr;

use crate::cluster::file::check;

/// Twice the number of nodes that Kubernetes supports.
const MOST_HOSTS: usize = 10_000;
const LONGEST: usize = 300;

pub(super) struct Pattern {
    pub hosts: Vec<String>,
    pub port: Option<u16>,
}

impl Pattern {
    /// `None` if it is invalid, or stands for too many hosts.
    pub fn read(text: &str) -> Option<Self> {
        let is_ipv6 = |text: &str| text.parse::<Ipv6Addr>().is_ok();
        let (names, port) = match text.rsplit_once(':') {
            _ if text.len() > LONGEST => return None,
            Some((names, port)) if !is_ipv6(text) && !port.contains(']') => (names, Some(check::port(port).ok()?)),
            _ => (text, None),
        };
        let bare = names.trim_matches(['[', ']']);
        let hosts = if is_ipv6(bare) { vec![bare.to_owned()] } else { expand(names)? };
        let is_name = |host: &String| {
            host.contains(char::is_alphanumeric) && host.chars().all(|c| c.is_alphanumeric() || "-_.:".contains(c))
        };
        hosts.iter().all(is_name).then_some(Self { hosts, port })
    }
}

fn expand(text: &str) -> Option<Vec<String>> {
    let Some((head, rest)) = text.split_once('[') else { return Some(vec![text.to_owned()]) };
    let (range, tail) = rest.split_once(']')?;
    let values = values(range)?;
    let tails = expand(tail)?;
    let all = values.iter().flat_map(|value| tails.iter().map(move |tail| format!("{head}{value}{tail}")));
    (1..=MOST_HOSTS).contains(&(values.len() * tails.len())).then(|| all.collect())
}

/// Reads `FIRST:LAST` or `FIRST:LAST:STEP`, with numbers or letters.
fn values(range: &str) -> Option<Vec<String>> {
    let (first, rest) = range.split_once(':')?;
    let (last, step) = rest.split_once(':').unwrap_or((rest, "1"));
    let step = step.parse().ok().filter(|step| *step > 0)?;
    let letter = |text: &str| text.parse().ok().filter(char::is_ascii_alphabetic);
    if let (Some(first), Some(last)) = (letter(first), letter(last)) {
        return Some((first..=last).step_by(step).map(String::from).collect());
    }
    let width = if first.starts_with('0') { first.len() } else { 0 };
    let first: u64 = if first.is_empty() { 0 } else { first.parse().ok()? };
    let numbers = (first..=last.parse().ok()?).step_by(step).take(MOST_HOSTS + 1);
    Some(numbers.map(|number| format!("{number:0width$}")).collect())
}
