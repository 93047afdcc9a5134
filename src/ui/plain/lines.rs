//! Lines that runs, plans and checks share.

use crate::{cluster::Voters, engine::plan::QuorumChange, remote::clean};

/// Cleans a text and puts the prefix before each line.
pub(super) fn prefixed(prefix: &str, content: &str) -> Vec<String> {
    let content = clean::text(content);
    content.trim_end().lines().map(|l| format!("{prefix} {}", l.trim_end())).collect()
}

pub(super) fn quorum_lines(change: &QuorumChange) -> Vec<String> {
    let line = |when: &str, v: Voters| {
        tr!("quorum {when}: {now}; if 1 more fails: {then}", when, now = v.sentence(), then = v.if_one_dies())
    };
    vec![line(trs!("before"), change.before), line(trs!("during"), change.during), line(trs!("after"), change.after)]
}
