//! Small pieces that several formats need.

use std::net::IpAddr;

use super::{EditError, Result};

/// Maximum size of a file that is neither JSON nor YAML, in bytes.
const LARGEST: usize = 1 << 20;

pub(super) fn check_size(text: &str) -> Result<()> {
    if text.len() > LARGEST {
        return Err(EditError::unclear(1, trs!("the file is larger than 1 MiB; split it")));
    }
    Ok(())
}

/// Line of an offset, counted from 1.
pub(super) fn line_of(text: &str, at: usize) -> usize {
    text[..at].matches('\n').count() + 1
}

/// An address as in a URL: IPv6 in brackets.
pub(super) fn url_host(ip: IpAddr) -> String {
    if ip.is_ipv6() { format!("[{ip}]") } else { ip.to_string() }
}

/// The lines of a text that the other one lacks.
pub fn only_in(text: &str, other: &str) -> String {
    text.split_inclusive('\n').filter(|line| !other.lines().any(|known| known.trim_end() == line.trim_end())).collect()
}
