//! Proposes edits that set or remove a flag in a unit or an environment file. Which of them is right depends on the unit's other
//! files, so the caller tests each one.

use super::etcd_conf::{find_all, variable};

/// The texts in which a flag may have this value, the most likely first. `None` removes it.
pub fn edits(text: &str, flag: &str, value: Option<&str>) -> Vec<String> {
    let all = find_all(text);
    let splice = |from: usize, to: usize, new: &str| format!("{}{new}{}", &text[..from], &text[to..]);
    let line_start = |at: usize| text[..at].rfind('\n').map_or(0, |end| end + 1);
    let line_end = |at: usize| text[at..].find('\n').map_or(text.len(), |end| at + end + 1);
    let newline = if text.contains("\r\n") { "\r\n" } else { "\n" };
    let mut edits = Vec::new();
    for own in all.iter().filter(|one| one.flag == flag) {
        let (start, end) = (own.name.start, own.value.as_ref().unwrap_or(&own.name).end);
        match (value, &own.value) {
            (Some(value), Some(place)) => edits.push(splice(place.start, place.end, value)),
            (Some(value), None) => edits.push(splice(end, end, &format!("={value}"))),
            (None, _) => {
                let before = text[..start].trim_end_matches([' ', '\t', '\r', '\n', '\\']).len();
                let after = text.len() - text[end..].trim_start_matches(' ').len();
                if text[start..].starts_with("--") {
                    let is_first = text[..start].ends_with(['"', '\'', '=']);
                    edits.push(if is_first { splice(start, after, "") } else { splice(before, end, "") });
                }
                edits.push(splice(line_start(start), line_end(end), ""));
            }
        }
    }
    let Some(value) = value.filter(|_| edits.is_empty()) else { return edits };
    for other in all.iter().rev() {
        let lead = &text[line_start(other.name.start)..other.name.start];
        edits.push(if !text[other.name.start..].starts_with("--") {
            let close = if lead.ends_with('"') { "\"" } else { "" };
            let at = line_start(other.name.start);
            splice(at, at, &format!("{lead}{}={value}{close}{newline}", variable(flag)))
        } else if lead.trim().is_empty() {
            splice(other.name.start, other.name.start, &format!("--{flag}={value} \\{newline}{lead}"))
        } else {
            splice(other.name.start, other.name.start, &format!("--{flag}={value} "))
        });
    }
    edits
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_is_added_in_the_style_of_its_file_and_removed_without_a_trace() {
        for (without, with) in [
            ("ExecStart=/x \\\n  --a=1 \\\n  --b 2\n", "ExecStart=/x \\\n  --a=1 \\\n  --new=3 \\\n  --b 2\n"),
            ("ExecStart=/x --a=1\n", "ExecStart=/x --new=3 --a=1\n"),
            ("# c\r\nETCD_NAME=a\r\n", "# c\r\nETCD_NEW=3\r\nETCD_NAME=a\r\n"),
            ("Environment=\"ETCD_NAME=a\"\n", "Environment=\"ETCD_NEW=3\"\nEnvironment=\"ETCD_NAME=a\"\n"),
            ("OPTS=\"--a=1\"\n", "OPTS=\"--new=3 --a=1\"\n"),
        ] {
            assert_eq!(edits(without, "new", Some("3"))[0], with);
            assert_eq!(edits(with, "new", None)[0], without);
            assert_eq!(edits(with, "new", Some("4")), [with.replace('3', "4")]);
        }
    }
}
