//! Small pieces that several formats need.

use std::net::IpAddr;

use similar::{Algorithm, DiffTag, capture_diff_slices};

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

/// The lines that an edit removes, and those that it adds, also if the text has the same line in another place.
pub fn changed_lines(old: &str, new: &str) -> [String; 2] {
    let [old, new] = [old, new].map(|text| text.lines().map(str::trim_end).collect::<Vec<_>>());
    let mut changes = capture_diff_slices(Algorithm::Myers, &old, &new);
    changes.retain(|change| change.tag() != DiffTag::Equal);
    let removed = changes.iter().flat_map(|change| &old[change.old_range()]);
    let added = changes.iter().flat_map(|change| &new[change.new_range()]);
    [removed.flat_map(|line| [line, "\n"]).collect(), added.flat_map(|line| [line, "\n"]).collect()]
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_changed_line_counts_even_if_the_text_has_it_in_another_place() {
        let old = "- name: a\r\n  readOnly: true\r\n- name: b\r\n";
        let new = "- name: a\n  readOnly: true\n- name: b\n  readOnly: true\n";
        assert_eq!(changed_lines(old, new), ["", "  readOnly: true\n"]);
        assert_eq!(changed_lines(new, old), ["  readOnly: true\n", ""]);
    }
}
