//! Reads from the start of etcd's write-ahead log which member a data directory belongs to. This also works while etcd is
//! stopped. The format is the same from 3.2 to 3.6.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::protobuf::{self, number};
use crate::remote::script::script;

/// Type of the record with the IDs. Each file has one, right after a checksum.
pub const METADATA: u64 = 1;

/// IDs that a data directory stores.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredMember {
    pub cluster: u64,
    pub member: u64,
}

/// Script of [`Look::StoredMember`](crate::remote::Look::StoredMember).
pub(in crate::remote) fn script(data: &Path, wal: Option<&Path>) -> String {
    let member = data.join("member");
    script!("stored-member.sh").path("member", &member).path("wal", wal.unwrap_or(&member.join("wal"))).render()
}

/// Takes the next frame from `rest`, and returns its record. Takes nothing if the frame is incomplete.
pub(super) fn next_record<'a>(rest: &mut &'a [u8]) -> Option<&'a [u8]> {
    // The highest byte of a frame's length has the number of padding bytes after the record.
    let (frame, after) = rest.split_first_chunk::<8>()?;
    let length = usize::try_from(u64::from_le_bytes(*frame) & (u64::MAX >> 8)).ok()?;
    *rest = after.get(length + usize::from(frame[7] & 7)..)?;
    Some(&after[..length])
}

/// A data directory that has data.
#[derive(Debug)]
pub struct StoredData {
    /// `None` if the write-ahead log cannot be parsed.
    pub member: Option<StoredMember>,
}

impl StoredMember {
    /// Parses the output of the script.
    pub fn parse(hex: &str) -> Option<Self> {
        let bytes: Vec<u8> =
            hex.split_whitespace().map(|byte| u8::from_str_radix(byte, 16).ok()).collect::<Option<_>>()?;
        let mut rest = bytes.as_slice();
        loop {
            let record = next_record(&mut rest)?;
            if number(record, 1) == Some(METADATA) {
                let ids = protobuf::bytes(record, 3)?;
                return Some(Self { member: number(ids, 1)?, cluster: number(ids, 2)? });
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Of etcd 3.4.23 with its default name and peer URL.
    const HEAD: &str = "04 00 00 00 00 00 00 84 08 04 10 00 00 00 00 00 20 00 00 00 00 00 00 00 08 01 10 bb 81 c7 fc 05 \
        1a 16 08 cd d2 91 8b d2 b8 81 cf 8e 01 10 b2 98 ea f1 94 83 86 fc cd 01 0e 00 00 00 00 00 00 82";

    #[test]
    fn a_data_directory_names_its_member_and_half_a_record_names_none() {
        let ids = StoredMember { cluster: 0xcdf8_1819_4e3a_8c32, member: 0x8e9e_05c5_2164_694d };
        assert_eq!(StoredMember::parse(HEAD), Some(ids));
        for end in 0..HEAD.len() {
            assert!(StoredMember::parse(&HEAD[..end]).is_none_or(|found| found.member == ids.member), "{end}");
        }
        for other in ["", "no hex", &"00 ".repeat(128), &"ff ".repeat(128)] {
            assert_eq!(StoredMember::parse(other), None, "{other}");
        }
    }
}
