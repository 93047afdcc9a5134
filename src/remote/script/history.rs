//! The history that each master keeps for all operators: the latest run logs, and the record of the newest backup.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::script;
use crate::remote::{HostReader, Look, RemoteError};

pub const DIR: &str = "/var/lib/banister/history";

/// The name of the record of the newest backup.
pub const BACKUP: &str = "newest-backup.json";

/// The limits for the run logs of one master together.
pub const MOST_LOGS: usize = 100;
pub const MOST_BYTES: usize = 30 << 20;

/// The limit for one run log, in bytes.
pub const LARGEST_LOG: usize = 15 << 20;

/// The size of each run log in bytes, by its name.
pub type Sizes = BTreeMap<String, usize>;

pub fn path(name: &str) -> PathBuf {
    Path::new(DIR).join(name)
}

pub(super) fn list() -> String {
    format!("cd {DIR} 2>/dev/null || exit 0\nstat -c '%s %n' -- *.jsonl 2>/dev/null || :")
}

pub(super) fn keep(name: &str, offset: usize, length: usize) -> String {
    script!("keep-history.sh")
        .word("dir", DIR)
        .word("name", name)
        .word("offset", offset)
        .word("length", length)
        .word("most_logs", MOST_LOGS)
        .word("most_bytes", MOST_BYTES)
        .render()
}

/// The run logs that are within the limits, which the newest ones use first.
pub fn within_limits(mut all: Sizes) -> Sizes {
    all.retain(|_, size| *size <= LARGEST_LOG);
    let mut bytes = 0;
    let fits = |(_, size): &(String, usize)| {
        bytes += size;
        bytes <= MOST_BYTES
    };
    all.into_iter().rev().take(MOST_LOGS).take_while(fits).collect()
}

/// Each name becomes that of a file on the operator's machine, so only banister's own form is accepted.
fn parse(stdout: &str) -> Sizes {
    let entry = |line: &str| {
        let (size, name) = line.split_once(' ')?;
        let (time, pid) = name.strip_suffix(".jsonl")?.split_once("Z-")?;
        let is_plain = |part: &str| {
            (1..32).contains(&part.len()) && part.chars().all(|c| c.is_ascii_digit() || matches!(c, 'T' | '.'))
        };
        (is_plain(time) && is_plain(pid)).then_some((name.to_owned(), size.parse().ok()?))
    };
    within_limits(stdout.lines().filter_map(entry).collect())
}

impl HostReader<'_> {
    /// The run logs that this master keeps.
    pub async fn history(self) -> Result<Sizes, RemoteError> {
        Ok(parse(&self.ok(&Look::History).await?.text()))
    }
}

#[cfg(test)]
mod tests {
    use std::{fs::File, os::unix::fs::PermissionsExt as _};

    use super::*;
    use crate::remote::script::testing::{Place, text};

    fn name(second: usize) -> String {
        format!("20270110T{second:06}.000Z-7.jsonl")
    }

    /// Sends `content` to a script that expects `length` bytes, and returns whether it succeeds.
    fn store(place: &Place, name: &str, offset: usize, length: usize, content: &str) -> bool {
        let script = keep(name, offset, length).replace(DIR, &place.path("history").display().to_string());
        place.shell(&script).stdin(File::open(place.put("input", content, 0o600)).unwrap()).status().unwrap().success()
    }

    #[test]
    fn a_part_is_stored_only_whole_and_in_its_place() {
        let (place, name) = (Place::new(), name(1));
        assert!(store(&place, &name, 0, 2, "a\n") && store(&place, &name, 2, 2, "b\n"));
        assert!(!store(&place, &name, 2, 2, "c\n"), "the file is longer by now");
        assert!(!store(&place, &name, 4, 2, "c") && !store(&place, &name, 0, 2, "c"), "the connection broke");
        let file = place.path("history").join(&name);
        assert_eq!((text(&file).as_str(), place.names("history")), ("a\nb\n", vec![name]));
        assert_eq!(file.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    }

    #[test]
    fn the_oldest_logs_are_deleted_at_either_limit() {
        let place = Place::new();
        for second in 0..MOST_LOGS {
            place.put(&format!("history/{}", name(second)), "a\n", 0o600);
        }
        assert!(store(&place, BACKUP, 0, 2, "{}") && store(&place, &name(500), 0, 2, "a\n"));
        let names = place.names("history");
        assert_eq!((names.len(), &names[0]), (MOST_LOGS + 1, &name(1)));
        for second in [501, 502] {
            File::create(place.path("history").join(name(second))).unwrap().set_len(LARGEST_LOG as u64).unwrap();
        }
        assert!(store(&place, &name(503), 0, 2, "a\n"));
        assert_eq!(place.names("history"), [name(502), name(503), BACKUP.into()]);
    }

    #[test]
    fn a_host_cannot_choose_another_file_or_exceed_the_limits() {
        let listed = format!(
            "1 ../1Z-1.jsonl\n1 1Z-1/../a.jsonl\n1 /1Z-1.jsonl\n1 report.md\n{} {}\n2 {}\n",
            LARGEST_LOG + 1,
            name(1),
            name(2)
        );
        assert_eq!(parse(&listed), [(name(2), 2)].into());
        let many: Vec<_> = (0..999).map(|second| format!("1 {}", name(second))).collect();
        assert_eq!(parse(&many.join("\n")).len(), MOST_LOGS);
    }
}
