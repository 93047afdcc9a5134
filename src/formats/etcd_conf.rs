//! Reads and edits etcd's environment file: either `ETCD_OPTS="--flag value \ …"` as in the runbook, or one
//! `ETCD_FLAG=value` per line. Changes only values; spacing, comments and continued lines stay as they are.

use std::{collections::BTreeMap, ops::Range};

use super::{EditError, Result, check_size, line_of};

/// Returns the values of all flags, also from the text of a unit. A flag without a value is `true`. If a flag is set
/// more than once, the last value counts.
pub fn flags(text: &str) -> BTreeMap<String, String> {
    let value = |place: Option<Range<usize>>| place.map_or("true", |place| &text[place]).to_owned();
    find_all(text).into_iter().map(|found| (found.flag, value(found.value))).collect()
}

/// Returns the value of a flag; `None` if it is not set.
pub fn flag(text: &str, flag: &str) -> Result<Option<String>> {
    Ok(find(text, flag)?.map(|place| text[place].to_owned()))
}

/// Replaces the value of a flag. Fails if it is not set.
pub fn set_flag(text: &str, flag: &str, value: &str) -> Result<String> {
    let range = find(text, flag)?.ok_or_else(|| EditError::Missing(format!("--{flag}")))?;
    Ok(format!("{}{value}{}", &text[..range.start], &text[range.end..]))
}

/// Returns the first line that mentions `needle` as a whole word, counted from 1.
pub fn leftover(text: &str, needle: &str) -> Option<usize> {
    let inside = |c: char| c.is_alphanumeric() || c == '-' || c == '.';
    let is_leftover = |at: &usize| {
        !text[..*at].chars().next_back().is_some_and(inside) && !text[at + needle.len()..].starts_with(inside)
    };
    text.match_indices(needle).map(|(at, _)| at).find(is_leftover).map(|at| line_of(text, at))
}

/// The value of `--initial-cluster` for these pairs of name and peer URL.
pub fn join(members: &[(String, String)]) -> String {
    members.iter().map(|(name, url)| format!("{name}={url}")).collect::<Vec<_>>().join(",")
}

/// Adds a flag after another one, in the same form.
pub(super) fn insert_after(text: &str, after: &str, flag: &str, value: &str) -> Result<String> {
    let range = find(text, after)?.ok_or_else(|| EditError::Missing(format!("--{after}")))?;
    let line_start = text[..range.start].rfind('\n').map_or(0, |n| n + 1);
    if text[line_start..range.start].contains("--") {
        return Ok(format!("{} --{flag} {value}{}", &text[..range.end], &text[range.end..]));
    }
    let line_end = text[range.end..].find('\n').map_or(text.len(), |n| range.end + n);
    Ok(format!("{}\n{}={value}{}", &text[..line_end], variable(flag), &text[line_end..]))
}

/// Returns the flag that a variable sets: `data-dir` for `ETCD_DATA_DIR`.
pub fn flag_of(variable: &str) -> Option<String> {
    // etcd's container reads the image tag.
    let name = variable.strip_prefix("ETCD_").filter(|name| *name != "IMAGE_TAG")?;
    Some(name.to_lowercase().replace('_', "-"))
}

pub(super) fn variable(flag: &str) -> String {
    format!("ETCD_{}", flag.to_uppercase().replace('-', "_"))
}

/// Finds the value of a flag that may be set only once.
fn find(text: &str, flag: &str) -> Result<Option<Range<usize>>> {
    check_size(text)?;
    let mut found = find_all(text);
    found.retain(|one| one.flag == flag);
    if found.len() > 1 {
        let lines = found.iter().flat_map(|one| &one.value).map(|place| line_of(text, place.start).to_string());
        return Err(EditError::Twice { flag: flag.to_owned(), lines: lines.collect::<Vec<_>>().join(", ") });
    }
    Ok(found.pop().and_then(|one| one.value))
}

/// A flag in a text, with the places of its name and its value.
pub(super) struct Found {
    pub flag: String,
    pub name: Range<usize>,
    pub value: Option<Range<usize>>,
}

/// Finds all flags: `--flag=value`, `--flag value`, `--flag` or `ETCD_FLAG=value`.
pub(super) fn find_all(text: &str) -> Vec<Found> {
    let words = words(text);
    let mut found = Vec::new();
    for (number, &Range { start, end }) in words.iter().enumerate() {
        // In `ETCD_OPTS=--flag`, the flag starts after the `=`.
        let start = text[start..end].find("=--").map_or(start, |at| start + at + 1);
        let mut parts = text[start..end].splitn(2, '=');
        let name = parts.next().unwrap_or_default();
        let value = parts.next();
        let next = words.get(number + 1).cloned().unwrap_or(end..end);
        let is_before_flag = text[next.start..].starts_with("--");
        let flag = match (name.strip_prefix("--"), flag_of(name), value) {
            (Some(flag), ..) => flag.to_owned(),
            // `ETCD_OPTS="--flag …"` is not a flag itself.
            (None, Some(_), Some("")) if is_before_flag => continue,
            (None, Some(flag), Some(_)) => flag,
            _ => continue,
        };
        // A value on the next line needs a backslash before it.
        let between = &text[end..next.start];
        let next = (!is_before_flag && (!between.contains('\n') || between.contains('\\'))).then_some(next);
        let place = match value {
            Some("") if text[end..].starts_with("\"\"") || text[end..].starts_with("''") => Some(end + 1..end + 1),
            Some("") => next.or(Some(end..end)),
            Some(value) => Some(end - value.len()..end),
            None => next.filter(|next| !next.is_empty()),
        };
        found.push(Found { flag, name: start..start + name.len(), value: place });
    }
    found
}

/// Splits a text at spaces, quotes and backslashes. Ignores comment lines.
fn words(text: &str) -> Vec<Range<usize>> {
    let separates = |c: char| c.is_ascii_whitespace() || matches!(c, '"' | '\'' | '\\');
    let mut words = Vec::new();
    let mut line_start = 0;
    for line in text.split_inclusive('\n') {
        let mut start = line_start;
        for word in line.split(separates).take_while(|_| !line.trim_start().starts_with(['#', ';'])) {
            words.push(start..start + word.len());
            start += word.len() + 1;
        }
        line_start += line.len();
    }
    words.retain(|word| !word.is_empty());
    words
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        cluster::HostName,
        formats::etcd_member::{NewMember, Syntax, for_new_master},
    };

    const RUNBOOK: &str = r#"# etcd of master01, --name in a comment does not count
ETCD_IMAGE_TAG=v3.4.23
ETCD_OPTS="--name master01 \
  --listen-client-urls https://10.10.33.37:2379,https://127.0.0.1:2379 \
  --advertise-client-urls=https://10.10.33.37:2379 \
  --listen-peer-urls https://10.10.33.37:2380 \
  --initial-advertise-peer-urls https://10.10.33.37:2380 \
  --initial-cluster master01=https://10.10.33.37:2380,master02=https://10.10.33.38:2380 \
  --initial-cluster-token etcd-k8s-cluster \
  --initial-cluster-state new \
  --data-dir=/var/lib/etcd \
  --metrics basic"
"#;

    fn three() -> Vec<(String, String)> {
        [("master01", 37), ("master02", 38), ("master04", 40)]
            .map(|(n, i)| (n.to_owned(), format!("https://10.10.33.{i}:2380")))
            .to_vec()
    }

    fn joined(text: &str) -> Result<String, EditError> {
        let new = NewMember {
            name: "master04",
            host: &HostName::new("master04"),
            address: [10, 10, 33, 40].into(),
            members: &three(),
            files: &[],
        };
        for_new_master(Syntax::Words, text, &HostName::new("master01"), [10, 10, 33, 37].into(), &new)
    }

    #[test]
    fn a_new_masters_file_differs_only_in_name_addresses_members_and_state() {
        let out = joined(&RUNBOOK.replace("# etcd of master01", "# etcd")).unwrap();
        let expected = RUNBOOK
            .replace("# etcd of master01", "# etcd")
            .replace("--name master01", "--name master04")
            .replace("urls https://10.10.33.37", "urls https://10.10.33.40")
            .replace("urls=https://10.10.33.37", "urls=https://10.10.33.40")
            .replace(
                ",master02=https://10.10.33.38:2380",
                ",master02=https://10.10.33.38:2380,master04=https://10.10.33.40:2380",
            )
            .replace("state new", "state existing");
        assert_eq!(out, expected);
    }

    #[test]
    fn a_new_master_has_its_own_address_where_the_source_has_a_dns_name() {
        let text = "ETCD_NAME=a\nETCD_INITIAL_ADVERTISE_PEER_URLS=https://etcd-1.internal:2380\nETCD_ADVERTISE_CLIENT_URLS=https://localhost:2379,https://[::1]:2379,https://etcd-1.internal:2379\nETCD_INITIAL_CLUSTER=\n";
        let out = joined(text).unwrap();
        assert!(out.contains("PEER_URLS=https://10.10.33.40:2380\n"), "{out}");
        assert!(out.contains("=https://localhost:2379,https://[::1]:2379,https://10.10.33.40:2379\n"), "{out}");
    }

    #[test]
    fn an_unexplained_mention_of_the_source_is_refused() {
        assert!(matches!(joined(RUNBOOK), Err(EditError::Leftover { line: 1, .. })));
        let text = RUNBOOK.replace("# etcd of master01", "#").replace("--metrics", "--foo 10.10.33.37 --metrics");
        assert!(matches!(joined(&text), Err(EditError::Leftover { line: 12, .. })));
        let other = RUNBOOK.replace("# etcd of master01", "# 10.10.33.377 master01a");
        assert!(joined(&other).is_ok(), "longer words are other words");
    }

    #[test]
    fn initial_cluster_is_read_and_replaced_alone() {
        let now = flag(RUNBOOK, "initial-cluster").unwrap().unwrap();
        assert_eq!(now.split(',').nth(1), Some("master02=https://10.10.33.38:2380"));
        let out = set_flag(RUNBOOK, "initial-cluster", &join(&three())).unwrap();
        assert_eq!(flag(&out, "initial-cluster").unwrap(), Some(join(&three())));
        assert_eq!(set_flag(&out, "initial-cluster", &now).unwrap(), RUNBOOK, "nothing else was touched");
    }

    #[test]
    fn one_variable_a_line_works_too() {
        let text = "ETCD_NAME=\"master01\"\nETCD_LISTEN_PEER_URLS=https://10.10.33.37:2380\nETCD_INITIAL_CLUSTER='master01=https://10.10.33.37:2380'\n";
        assert_eq!(
            joined(text).unwrap(),
            "ETCD_NAME=\"master04\"\nETCD_LISTEN_PEER_URLS=https://10.10.33.40:2380\nETCD_INITIAL_CLUSTER='master01=https://10.10.33.37:2380,master02=https://10.10.33.38:2380,master04=https://10.10.33.40:2380'\nETCD_INITIAL_CLUSTER_STATE=existing\n"
        );
    }

    #[test]
    fn flags_are_read_in_every_form_and_comments_are_not() {
        for (text, expected) in [
            ("X=\"--data-dir=/a \\\n --name=b\"", "data-dir=/a name=b"),
            ("--data-dir /a --name=b", "data-dir=/a name=b"),
            ("ETCD_OPTS=\"--data-dir='/a' --name \\\n b\"", "data-dir=/a name=b"),
            ("ETCD_DATA_DIR=\"/a\"\nETCD_NAME=b\n", "data-dir=/a name=b"),
            ("ETCD_IMAGE_TAG=v3\n# --data-dir=/a\n", ""),
            ("--data-dir-x=/a", "data-dir-x=/a"),
            ("--force-new-cluster --name=b", "force-new-cluster=true name=b"),
            ("ExecStart=/etcd --force-new-cluster\nRestart=always\n", "force-new-cluster=true"),
            ("ETCD_NAME=\"\"\nETCD_DATA_DIR=/a", "data-dir=/a name="),
        ] {
            let found: Vec<_> = flags(text).into_iter().map(|(flag, value)| format!("{flag}={value}")).collect();
            assert_eq!(found.join(" "), expected, "{text}");
        }
    }

    #[test]
    fn an_empty_value_is_filled_inside_its_quotes() {
        for (text, expected) in [
            ("ETCD_INITIAL_CLUSTER=\"\"\n", "ETCD_INITIAL_CLUSTER=\"a=b\"\n"),
            ("X=\"--initial-cluster=\"", "X=\"--initial-cluster=a=b\""),
        ] {
            assert_eq!(set_flag(text, "initial-cluster", "a=b").unwrap(), expected);
        }
    }

    #[test]
    fn a_missing_or_doubled_flag_is_told() {
        assert_eq!(joined("ETCD_OPTS=\"\"").unwrap_err(), EditError::Missing("--name".into()));
        assert!(matches!(joined("A=\"--name a\n --name b\""), Err(EditError::Twice { .. })));
    }
}
