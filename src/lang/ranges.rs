//! Many host names in few columns.

/// A name, split before the digits at its end.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Numbered<'a> {
    stem: &'a str,
    number: Option<u32>,
    digits: &'a str,
}

impl<'a> Numbered<'a> {
    fn new(name: &'a str) -> Self {
        let stem = name.trim_end_matches(|c: char| c.is_ascii_digit());
        let digits = &name[stem.len()..];
        Self { stem, number: digits.parse().ok(), digits }
    }

    fn is_followed_by(&self, next: &Self) -> bool {
        let following = self.number.and_then(|number| number.checked_add(1));
        let width = self.digits.len();
        self.stem == next.stem && following.is_some_and(|number| format!("{number:0width$}") == next.digits)
    }
}

/// Sorts the names, and joins those with consecutive numbers: `master01-03, master05`.
pub fn ranges<'a>(names: impl IntoIterator<Item = &'a str>) -> String {
    let mut names: Vec<_> = names.into_iter().map(Numbered::new).collect();
    names.sort_unstable();
    names.dedup();
    let range = |names: &[Numbered<'_>]| {
        let Numbered { stem, digits, .. } = names[0];
        // `ip-10-0-0-1-3` would look like one name.
        let to = if stem.ends_with('-') { ".." } else { "-" };
        match names {
            [_, .., last] => format!("{stem}{digits}{to}{}", last.digits),
            _ => format!("{stem}{digits}"),
        }
    };
    names.chunk_by(Numbered::is_followed_by).map(range).collect::<Vec<_>>().join(", ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_range_has_exactly_the_hosts_that_were_given() {
        for (names, short) in [
            ("master03 master01 master02 master01", "master01-03"),
            ("master01 master02 master04 node05", "master01-02, master04, node05"),
            ("m10 m9 m11", "m9-11"),
            ("m1 m02", "m1, m02"),
            ("ip-10-0-0-1 ip-10-0-0-2", "ip-10-0-0-1..2"),
            ("beta alpha master03.old", "alpha, beta, master03.old"),
            ("n4294967295 n4294967296", "n4294967296, n4294967295"),
        ] {
            assert_eq!(ranges(names.split(' ')), short);
        }
    }
}
