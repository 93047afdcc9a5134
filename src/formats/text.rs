//! Small pieces that several formats need.

use std::net::IpAddr;

/// Line of an offset, counted from 1.
pub(super) fn line_of(text: &str, at: usize) -> usize {
    text[..at].matches('\n').count() + 1
}

/// An address as in a URL: IPv6 in brackets.
pub(super) fn url_host(ip: IpAddr) -> String {
    if ip.is_ipv6() { format!("[{ip}]") } else { ip.to_string() }
}
