//! Names a new member as the others are named.

use crate::{formats::roster::Listed, remote::etcd::Membership, steps::prelude::*};

/// The start of a name, and the number at its end.
fn numbered(name: &str) -> Option<(&str, u32)> {
    let start = name.trim_end_matches(|c: char| c.is_ascii_digit());
    Some((start, name[start.len()..].parse().ok()?))
}

/// The name after the highest of names such as `etcd1` and `etcd2`. It leaves out `skipped` further ones.
fn next_in_row(names: &[&str], skipped: usize) -> Option<String> {
    let all: Vec<_> = names.iter().map(|name| numbered(name)).collect::<Option<_>>()?;
    let (start, highest) = all.iter().copied().max()?;
    let digits = names.iter().map(|name| name.len()).min()?.checked_sub(start.len())?;
    let number = highest as usize + 1 + skipped;
    all.iter().all(|(other, _)| *other == start).then(|| format!("{start}{number:0digits$}"))
}

/// A name that has something of its own, such as `etcd-ADDRESS`, `etcd-HOST` or `etcd4`.
fn like_others(cx: &Ctx, node: &Node) -> Option<String> {
    let name_of = |node| Some(cx.observed.member(&cx.cluster, node).filter(|member| member.started())?.name.as_str());
    let for_new = |old| Some(Listed::from(old).rewritten_for(&node.into(), name_of(old)?));
    let like = for_new(cx.etcd_source())?;
    if Some(like.as_str()) != name_of(cx.etcd_source()) {
        return cx.answering_members().all(|other| for_new(other).as_ref() == Some(&like)).then_some(like);
    }
    let masters = cx.cluster.etcd();
    if let Some(own) = masters.remove.iter().find(|old| cx.cluster.takes_name(old) == Some(node)).and_then(name_of) {
        return Some(own.to_owned());
    }
    let names: Vec<_> = masters.all().filter_map(name_of).collect();
    let skipped = masters.add.iter().filter(|new| name_of(new).is_none()).position(|new| new == node)?;
    next_in_row(&names, skipped).filter(|name| name.contains("etcd"))
}

/// Without a pattern, it is the name of its host. The preflight check has found that one free.
pub(super) fn of_new_member(cx: &Ctx, seen: &Membership, node: &Node) -> String {
    let is_usable = |name: &String| {
        let is_plain = name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:".contains(c));
        is_plain && !cx.layout(node).etcd.is_pod() && seen.members.iter().all(|member| member.name != *name)
    };
    like_others(cx, node).filter(is_usable).unwrap_or_else(|| node.name.to_string())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_row_continues_after_its_highest_number_and_keeps_its_gaps() {
        assert_eq!(next_in_row(&["etcd2", "etcd4", "etcd3"], 0).unwrap(), "etcd5");
        assert_eq!(next_in_row(&["etcd-01", "etcd-03"], 1).unwrap(), "etcd-05");
        assert_eq!(next_in_row(&["etcd9", "etcd10"], 0).unwrap(), "etcd11");
        assert_eq!(next_in_row(&["etcd1", "infra2"], 0), None);
        assert_eq!(next_in_row(&["etcd1", "default"], 0), None);
    }
}
