//! The IDs of members and clusters, as etcd computes them.

use sha1::{Digest, Sha1};

/// From peer URLs, token and, for an added member, the time in seconds.
pub fn member_id(peer_urls: &[String], token: &str, added: Option<i64>) -> u64 {
    let mut urls = peer_urls.to_vec();
    urls.sort();
    let text = urls.concat() + token + &added.map(|at| at.to_string()).unwrap_or_default();
    first_eight(&Sha1::digest(text))
}

/// From the sorted IDs of the first members.
pub fn cluster_id(members: impl IntoIterator<Item = u64>) -> u64 {
    let bytes: Vec<u8> = members.into_iter().flat_map(u64::to_be_bytes).collect();
    first_eight(&Sha1::digest(bytes))
}

fn first_eight(sum: &[u8]) -> u64 {
    sum.iter().take(8).fold(0, |id, byte| id << 8 | u64::from(*byte))
}
