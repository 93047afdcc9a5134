//! Finds the end of etcd's write-ahead log, and the writes there that `--force-new-cluster` would drop.
//!
//! etcd syncs an entry before it replies to the client, but records the commit only with a later write. After a crash, the next
//! leader commits such entries again. `--force-new-cluster` discards them instead, so a restore marks them as committed in its copy.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{
    protobuf::{self, bytes_field, number_field},
    wal::next_record,
};
use crate::remote::{HostReader, RemoteError};

/// Types of records.
const ENTRY: u64 = 2;
const STATE: u64 = 3;
const FIRST_CHECKSUM: u64 = 4;
const SNAPSHOT: u64 = 5;

/// Bytes in one read.
const PIECE: u64 = 8 << 20;
/// The size with which etcd creates each file. It starts the next one when that is used up.
const ALLOCATED: u64 = 64_000_000;
/// Limits the bytes that are read from one file.
const LONGEST: u64 = 2 * ALLOCATED;
/// A log that etcd has created beside an older database ends within these bytes, because that etcd never serves.
const RECREATED: u64 = 1 << 20;

/// A record that marks the last entries of a log as committed.
#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize, Deserialize)]
pub struct CommitRecord {
    /// Name of the last file of the log.
    pub segment: String,
    /// The end of the last intact record in that file.
    pub offset: u64,
    pub frame: Vec<u8>,
    /// Number of the entries that it commits.
    pub entries: u64,
}

impl CommitRecord {
    /// Reads the log in `dir`. Returns `None` if it has no uncommitted entries, or if it is missing.
    pub async fn for_log(host: HostReader<'_>, dir: &Path) -> Result<Option<Self>, RemoteError> {
        let Some(segment) = Segment::last_in(host, dir).await? else { return Ok(None) };
        Ok(segment.read_end(host, dir, LONGEST).await?.and_then(|end| end.commit_record(&segment.name)))
    }
}

/// The index of the last entry of the log in `dir`, if that log may have been cut off or created again. Returns `None` for a
/// long log of the usual size, which would take too long to read in a check.
pub async fn last_index_if_short(host: HostReader<'_>, dir: &Path) -> Result<Option<u64>, RemoteError> {
    let Some(segment) = Segment::last_in(host, dir).await? else { return Ok(None) };
    let last_byte = ALLOCATED - 1;
    let around_end = std::iter::once(last_byte..last_byte + 2).collect();
    let has_usual_size = host.parts(&dir.join(&segment.name), around_end).await?.len() == 1;
    let end = segment.read_end(host, dir, if has_usual_size { RECREATED } else { LONGEST }).await?;
    Ok(end.map(|end| end.last.max(end.snapshot)))
}

/// A file of the log.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Segment {
    name: String,
    first_index: u64,
}

impl Segment {
    async fn last_in(host: HostReader<'_>, dir: &Path) -> Result<Option<Self>, RemoteError> {
        let names = host.names(dir).await?;
        Ok(names.iter().filter_map(|name| Some(Self { first_index: first_index(name)?, name: name.clone() })).max())
    }

    /// Returns `None` if its records do not end within `limit` bytes.
    async fn read_end(&self, host: HostReader<'_>, dir: &Path, limit: u64) -> Result<Option<LogEnd>, RemoteError> {
        let mut end = LogEnd { last: self.first_index.saturating_sub(1), ..LogEnd::default() };
        let mut unread = Vec::new();
        let size = PIECE.min(limit);
        for start in (0..limit.div_ceil(size)).map(|number| number * size) {
            let piece = host.parts(&dir.join(&self.name), std::iter::once(start..start + size).collect()).await?;
            unread.extend_from_slice(&piece);
            let mut rest = unread.as_slice();
            if end.read(&mut rest) || piece.len() as u64 != size {
                return Ok(Some(end));
            }
            unread = rest.to_vec();
        }
        Ok(None)
    }
}

/// The index of the first entry in a file named `SEQUENCE-INDEX.wal`.
fn first_index(name: &str) -> Option<u64> {
    let (sequence, index) = name.strip_suffix(".wal")?.split_once('-')?;
    u64::from_str_radix(sequence, 16).and(u64::from_str_radix(index, 16)).ok()
}

/// The state of a log after the records that were read so far.
#[derive(Default)]
struct LogEnd {
    offset: u64,
    checksum: u32,
    term: u64,
    vote: u64,
    committed: u64,
    /// Index of the last entry.
    last: u64,
    /// Index of the last snapshot. A member that has received one from its leader lacks the entries before it.
    snapshot: u64,
    /// Indexes of the entries that change the members.
    member_changes: Vec<u64>,
    /// Whether a damaged record is followed by intact ones. Cutting the log there would hide a loss.
    is_damaged: bool,
}

impl LogEnd {
    /// Takes the complete records from `rest`. Returns whether the log has ended.
    fn read(&mut self, rest: &mut &[u8]) -> bool {
        loop {
            let before = rest.len();
            let Some(record) = next_record(rest) else { return false };
            if self.add(record).is_none() {
                self.is_damaged = next_record(rest).is_some_and(|next| !next.is_empty());
                return true;
            }
            self.offset += (before - rest.len()) as u64;
        }
    }

    /// Returns `None` for the zeros after the last record, and for a record that was only partly written.
    fn add(&mut self, record: &[u8]) -> Option<()> {
        let kind = protobuf::number(record, 1)?;
        let checksum = u32::try_from(protobuf::number(record, 2).unwrap_or(0)).ok()?;
        let data = protobuf::bytes(record, 3).unwrap_or_default();
        if kind != FIRST_CHECKSUM && checksum != crc32c(self.checksum, data) {
            return None;
        }
        self.checksum = checksum;
        let field = |number| protobuf::number(data, number).unwrap_or(0);
        if kind == STATE {
            self.term = field(1);
            self.vote = field(2);
            self.committed = field(3);
        } else if kind == SNAPSHOT {
            self.snapshot = self.snapshot.max(field(1));
        } else if kind == ENTRY {
            self.term = self.term.max(field(2));
            // A new leader can replace earlier entries.
            self.last = field(3);
            self.member_changes.retain(|index| (self.committed..self.last).contains(index));
            self.member_changes.extend((field(1) != 0).then_some(self.last));
        }
        Some(())
    }

    /// Stops before an uncommitted change of the members, which could remove this member.
    fn commit_record(&self, segment: &str) -> Option<CommitRecord> {
        let change = self.member_changes.iter().find(|index| **index > self.committed);
        let last = change.map_or(self.last, |index| index - 1);
        let state = [(1, self.term), (2, self.vote), (3, last)];
        let state = state.map(|(field, value)| number_field(field, value.cast_signed())).concat();
        (last > self.committed && !self.is_damaged).then(|| CommitRecord {
            segment: segment.into(),
            offset: self.offset,
            frame: frame(STATE, self.checksum, &state),
            entries: last - self.committed,
        })
    }
}

/// Encodes a record that follows one with the checksum `previous`.
fn frame(kind: u64, previous: u32, data: &[u8]) -> Vec<u8> {
    let checksum = crc32c(previous, data);
    let record = [number_field(1, kind.cast_signed()), number_field(2, checksum.into()), bytes_field(3, data)].concat();
    let padding = record.len().next_multiple_of(8) - record.len();
    let flags = if padding == 0 { 0 } else { (0x80 | padding as u64) << 56 };
    [(record.len() as u64 | flags).to_le_bytes().to_vec(), record, vec![0; padding]].concat()
}

/// Continues a CRC-32 with the Castagnoli polynomial.
fn crc32c(previous: u32, data: &[u8]) -> u32 {
    static TABLE: std::sync::LazyLock<Vec<u32>> = std::sync::LazyLock::new(|| {
        let shift = |sum: u32, _| (sum >> 1) ^ ((sum & 1) * 0x82f6_3b78);
        (0..256).map(|byte| (0..8).fold(byte, shift)).collect()
    });
    let table = TABLE.as_slice();
    !data.iter().fold(!previous, |sum, byte| table[(sum & 0xff) as usize ^ usize::from(*byte)] ^ (sum >> 8))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn end_of(log: &[u8]) -> LogEnd {
        let mut end = LogEnd::default();
        assert!(end.read(&mut [log, &[0; 64]].concat().as_slice()));
        end
    }

    /// Each record has a type and three numbers: for an entry its type, term and index.
    fn log(records: &[(u64, [i64; 3])]) -> Vec<u8> {
        let mut log = Vec::new();
        for (kind, numbers) in records {
            let data: Vec<_> = (1..).zip(numbers).flat_map(|(field, number)| number_field(field, *number)).collect();
            log.extend(frame(*kind, end_of(&log).checksum, &data));
        }
        log
    }

    fn committed_by_restore(log: &[u8]) -> Option<u64> {
        let record = end_of(log).commit_record("last.wal")?;
        Some(end_of(&[&log[..usize::try_from(record.offset).unwrap()], &record.frame].concat()).committed)
    }

    #[test]
    fn the_checksum_matches_the_standard_check_value() {
        assert_eq!(crc32c(crc32c(0, b"1234"), b"56789"), 0xe306_9283);
    }

    #[test]
    fn only_intact_writes_are_committed() {
        let start = [(ENTRY, [0, 2, 1]), (STATE, [2, 7, 1]), (ENTRY, [0, 2, 2]), (ENTRY, [0, 2, 3])];
        let followed_by = |record| committed_by_restore(&log(&[&start[..], &[record]].concat()));
        let whole = log(&start);
        assert_eq!(committed_by_restore(&whole), Some(3));
        assert_eq!(committed_by_restore(&whole[..whole.len() - 9]), Some(2), "a torn write");
        assert_eq!(followed_by((STATE, [2, 7, 3])), None, "already committed");
        assert_eq!(followed_by((ENTRY, [0, 3, 2])), Some(2), "replaced by a new leader");
        assert_eq!(followed_by((ENTRY, [1, 2, 4])), Some(3), "a change of the members");
    }
}
