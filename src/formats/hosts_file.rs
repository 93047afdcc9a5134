//! Edits the block of a cluster's hosts in `/etc/hosts`. It is between two comments with the words BEGIN and END.

use std::{collections::BTreeSet, net::IpAddr, ops::Range};

use super::roster::{Listed, Roster};

pub const PATH: &str = "/etc/hosts";

fn address_in(line: &str) -> Option<IpAddr> {
    line.split_whitespace().next()?.parse().ok()
}

fn names_in(line: &str) -> impl Iterator<Item = &str> {
    line.split_whitespace().skip(1).take_while(|word| !word.starts_with('#'))
}

/// All names in the file, in lowercase.
pub fn names(text: &str) -> BTreeSet<String> {
    text.lines().filter(|line| address_in(line).is_some()).flat_map(names_in).map(str::to_ascii_lowercase).collect()
}

/// The addresses that the file gives to a name.
pub fn addresses_of(text: &str, name: &str) -> Vec<IpAddr> {
    let lines = text.lines().filter(|line| names_in(line).any(|listed| listed.eq_ignore_ascii_case(name)));
    lines.filter_map(address_in).collect()
}

/// The place of the first block that has this address, with both comments.
pub fn block_with(text: &str, address: IpAddr) -> Option<Range<usize>> {
    let mut begin = None;
    let mut at = 0;
    for line in text.split_inclusive('\n') {
        let is_mark = |mark| line.starts_with('#') && line.split(|c: char| !c.is_alphabetic()).any(|word| word == mark);
        if is_mark("BEGIN") {
            begin = Some(at);
        }
        at += line.len();
        if is_mark("END")
            && let Some(begin) = begin.take()
            && text[begin..at].lines().any(|line| address_in(line) == Some(address))
        {
            return Some(begin..at);
        }
    }
    None
}

/// Whether a line has the address of a host, and only names of that host. Any other name can be that of a service.
fn is_only_of(line: &str, host: &Listed) -> bool {
    address_in(line) == Some(host.address) && names_in(line).all(|name| host.is_named(name))
}

/// The text with a line for each listed host, and without those of the hosts that are gone.
pub fn with_roster(text: &str, roster: &Roster) -> String {
    let Some(block) = roster.listed.iter().find_map(|host| block_with(text, host.address)) else {
        return text.to_owned();
    };
    let mut lines: Vec<_> = text[block.clone()].split_inclusive('\n').map(str::to_owned).collect();
    let is_of = |line: &str, hosts: &[Listed]| hosts.iter().any(|host| is_only_of(line, host));
    lines.retain(|line| !is_of(line, &roster.gone) || is_of(line, &roster.listed));
    for new in &roster.listed {
        if lines.iter().any(|line| address_in(line) == Some(new.address)) {
            continue;
        }
        let like = |(at, line): (usize, &String)| {
            let model = roster.listed.iter().find(|host| is_only_of(line, host))?;
            Some((at, model.rewritten_for(new, line)))
        };
        if let Some((at, line)) = lines.iter().enumerate().rev().find_map(like) {
            lines.insert(at + 1, line);
        }
    }
    format!("{}{}{}", &text[..block.start], lines.concat(), &text[block.end..])
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_own_lines_of_masters_in_the_block_change() {
        let text = "10.0.0.1 m1\n# hosts BEGIN\n10.0.0.1  m1.corp m1\n10.0.0.1 registry\n10.0.0.2  m2.corp m2\n10.0.0.11 w1\n# hosts END\n";
        let roster = Roster::numbered(&[2, 4], &[1]);
        let after = with_roster(text, &roster);
        assert_eq!(
            after,
            "10.0.0.1 m1\n# hosts BEGIN\n10.0.0.1 registry\n10.0.0.2  m2.corp m2\n10.0.0.4  m4.corp m4\n10.0.0.11 w1\n# hosts END\n"
        );
        assert_eq!(with_roster(&after, &roster), after);
        for unmarked in ["10.0.0.1 m1\n10.0.0.2 m2\n", "# BEGIN\n10.0.0.1 m1\n10.0.0.2 m2\n"] {
            assert_eq!(with_roster(unmarked, &roster), unmarked);
        }
    }
}
