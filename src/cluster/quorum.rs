//! How many members etcd needs, and how many it can lose.

/// Number of voters that must agree: ⌊n/2⌋ + 1.
pub const fn quorum(voters: usize) -> usize {
    voters / 2 + 1
}

/// Number of voters that can fail without losing quorum.
pub const fn tolerated(voters: usize) -> usize {
    if voters == 0 { 0 } else { voters - quorum(voters) }
}

/// Number of members in an etcd cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Voters {
    /// All voters, healthy or not.
    pub total: usize,
    /// Healthy voters.
    pub healthy: usize,
    pub learners: usize,
}

impl Voters {
    /// Number of healthy voters that can fail before quorum is lost. Negative if it is already lost.
    pub fn margin(self) -> isize {
        isize::try_from(self.healthy).unwrap_or(isize::MAX) - isize::try_from(quorum(self.total)).unwrap_or(isize::MAX)
    }

    /// `3 voters, quorum 2, can lose 1`.
    pub fn sentence(self) -> String {
        let healthy = match self.healthy {
            h if h == self.total => String::new(),
            h => tr!(" ({healthy} healthy)", healthy = h),
        };
        let survives = match self.margin() {
            m if m < 0 => trs!("QUORUM LOST").to_owned(),
            m => tr!("can lose {margin}", margin = m.min(isize::try_from(tolerated(self.total)).unwrap_or(m))),
        };
        let learners = match self.learners {
            0 => String::new(),
            n => tr!(", {n} learner" | ", {n} learners" % n),
        };
        tr!(
            "{n} voter{healthy}, quorum {quorum}, {survives}{learners}"
                | "{n} voters{healthy}, quorum {quorum}, {survives}{learners}" % self.total,
            healthy,
            quorum = quorum(self.total),
            survives,
            learners
        )
    }

    /// State of etcd if one more member fails now.
    pub fn if_one_dies(self) -> &'static str {
        match self.margin() {
            m if m < 0 => trs!("already lost"),
            0 => trs!("QUORUM LOST"),
            _ => trs!("quorum holds"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_quorum_table() {
        let table: Vec<_> = (1..=7).map(|n| (n, quorum(n), tolerated(n))).collect();
        assert_eq!(table, [(1, 1, 0), (2, 2, 0), (3, 2, 1), (4, 3, 1), (5, 3, 2), (6, 4, 2), (7, 4, 3)]);
    }

    #[test]
    fn voters_say_what_one_more_failure_does() {
        let said = |total, healthy, learners| {
            let voters = Voters { total, healthy, learners };
            format!("{}; {}", voters.sentence(), voters.if_one_dies())
        };
        assert_eq!(said(3, 3, 1), "3 voters, quorum 2, can lose 1, 1 learner; quorum holds");
        assert_eq!(said(4, 3, 0), "4 voters (3 healthy), quorum 3, can lose 0; QUORUM LOST");
        assert_eq!(said(3, 1, 0), "3 voters (1 healthy), quorum 2, QUORUM LOST; already lost");
        assert_eq!(said(1, 1, 0), "1 voter, quorum 1, can lose 0; QUORUM LOST");
    }
}
