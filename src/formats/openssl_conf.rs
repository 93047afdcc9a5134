//! Reads and adds SANs in an openssl.conf: the `IP.n` and `DNS.n` lines of the section that `subjectAltName` points to,
//! or the list after `subjectAltName` itself. New lines get the next free number; nothing is renumbered.

use std::collections::BTreeSet;

use super::{EditError, Result, check_size};
use crate::pki::San;

/// Returns the SANs in the order of the file. Ignores commented lines.
pub fn names(text: &str) -> Result<Vec<San>> {
    check_size(text)?;
    let place = find(text)?;
    Ok(match place.value.strip_prefix('@') {
        Some(section) => section_lines(text, section).iter().filter_map(|l| san(split_key(l.key).0, l.value)).collect(),
        None => {
            let items = place.value.split(',').filter_map(|one| one.trim().split_once(':'));
            items.filter_map(|(kind, value)| san(kind.trim(), value.trim())).collect()
        }
    })
}

/// Adds the missing SANs, each with the next free number of its kind.
pub fn with_names(text: &str, wanted: &[San]) -> Result<String> {
    let mut seen: BTreeSet<San> = names(text)?.into_iter().collect();
    let mut out = text.to_owned();
    for san in wanted.iter().filter(|san| seen.insert((*san).clone())) {
        let (kind, value) = match san {
            San::Ip(ip) => ("IP", ip.to_string()),
            San::Dns(name) => ("DNS", name.clone()),
            San::Other(other) => {
                let why = tr!("{other} is neither an address nor a DNS name; add it manually", other);
                return Err(EditError::unclear(1, why));
            }
        };
        let place = find(&out)?;
        out = match place.value.strip_prefix('@') {
            Some(section) => with_entry(&out, section, kind, &value, place.number)?,
            None => {
                let at = place.start + place.value_at + place.value.len();
                format!("{}, {kind}:{value}{}", &out[..at], &out[at..])
            }
        };
    }
    Ok(out)
}

/// One `key = value` line.
#[derive(Clone)]
struct Line<'a> {
    /// Counted from 1.
    number: usize,
    /// Offset in the file.
    start: usize,
    /// Text with its newline.
    raw: &'a str,
    section: &'a str,
    key: &'a str,
    value: &'a str,
    /// Offset of the value in the line.
    value_at: usize,
}

/// Finds `subjectAltName`. Its value is `@` and the section with the SANs, or the SANs themselves.
fn find(text: &str) -> Result<Line<'_>> {
    let mut found = lines(text);
    found.retain(|line| line.key == "subjectAltName");
    found.dedup_by(|a, b| a.value == b.value);
    let (number, why) = match &found[..] {
        [one] => {
            let is_unclear = one.raw.trim_end().ends_with('\\') || one.value.contains('$');
            if !is_unclear || one.value.starts_with('@') {
                return Ok(one.clone());
            }
            (one.number, trs!("subjectAltName spans several lines or uses a variable; add the addresses manually"))
        }
        [_, second, ..] => (
            second.number,
            trs!(
                "subjectAltName is set again here, with a different value; add the addresses manually to the \
                 one in use"
            ),
        ),
        [] => (
            1,
            trs!(
                "subjectAltName is missing; add `subjectAltName = @alt_names` and that section, with the SANs of the certificate in use"
            ),
        ),
    };
    Err(EditError::unclear(number, why))
}

fn lines(text: &str) -> Vec<Line<'_>> {
    let mut out = Vec::new();
    let mut start = 0;
    let mut section = "default";
    for (index, raw) in text.split_inclusive('\n').enumerate() {
        let code = &raw[..comment_at(raw)];
        if let Some(name) = code.trim().strip_prefix('[').and_then(|t| t.strip_suffix(']')) {
            section = name.trim();
        } else if let Some((key, value)) = code.split_once('=') {
            let value_at = key.len() + 1 + (value.len() - value.trim_start().len());
            let key = key.trim();
            let value = value.trim();
            out.push(Line { number: index + 1, start, raw, section, key, value, value_at });
        }
        start += raw.len();
    }
    out
}

/// Offset of the comment, or of the end of the line. A quoted or escaped `#` does not start a comment (config(5)).
fn comment_at(line: &str) -> usize {
    let mut quote = None;
    let mut escaped = false;
    for (at, c) in line.char_indices() {
        match c {
            _ if escaped => escaped = false,
            '\\' => escaped = true,
            '"' | '\'' if quote == Some(c) => quote = None,
            '"' | '\'' if quote.is_none() => quote = Some(c),
            '#' if quote.is_none() => return at,
            _ => {}
        }
    }
    line.len()
}

fn section_lines<'a>(text: &'a str, section: &str) -> Vec<Line<'a>> {
    lines(text).into_iter().filter(|line| line.section == section.trim()).collect()
}

/// Splits the key of a SAN, such as `IP.3`.
fn split_key(key: &str) -> (&str, Option<u32>) {
    key.split_once('.').map_or((key, None), |(kind, number)| (kind.trim(), number.trim().parse().ok()))
}

fn san(kind: &str, value: &str) -> Option<San> {
    let value = value.trim_matches(['"', '\'']);
    match kind {
        "IP" => value.parse().ok().map(San::Ip),
        "DNS" => Some(San::Dns(value.to_ascii_lowercase())),
        "email" | "URI" | "RID" | "dirName" | "otherName" => Some(San::Other(format!("{kind}:{value}"))),
        _ => None,
    }
}

/// Adds a line after the last one of its kind, or else at the end of the section. `used_at` is the line of
/// `subjectAltName`.
fn with_entry(text: &str, section: &str, kind: &str, value: &str, used_at: usize) -> Result<String> {
    let all = section_lines(text, section);
    let mut same = all.iter().filter(|line| split_key(line.key).0 == kind);
    let next = same.clone().filter_map(|line| split_key(line.key).1).max().unwrap_or(0) + 1;
    let Some(neighbour) = same.next_back().or(all.last()) else {
        let why = tr!(
            "subjectAltName points to the section {section}, which has no SANs; add the addresses manually",
            section = section.trim()
        );
        return Err(EditError::unclear(used_at, why));
    };
    let raw = neighbour.raw;
    let eol = if raw.ends_with("\r\n") { "\r\n" } else { "\n" };
    let indent = &raw[..raw.len() - raw.trim_start().len()];
    let equals = &raw[indent.len() + neighbour.key.len()..neighbour.value_at];
    let line = format!("{indent}{kind}.{next}{equals}{value}");
    let (before, after) = text.split_at(neighbour.start + raw.len());
    let (glue, tail) = if before.ends_with('\n') { ("", eol) } else { (eol, "") };
    Ok(format!("{before}{glue}{line}{tail}{after}"))
}

/// The text without the `DNS.n` and `IP.n` lines of these names. OpenSSL does not need consecutive numbers.
pub fn without_names(text: &str, names: &[San]) -> String {
    let is_removed = |line: &str| {
        let (key, value) = line.split('#').next().unwrap_or_default().split_once('=').unwrap_or_default();
        matches!(key.trim().split('.').next(), Some("DNS" | "IP")) && names.contains(&San::of_host(value.trim()))
    };
    text.split_inclusive('\n').filter(|line| !is_removed(line)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const RUNBOOK: &str = "[req]\nreq_extensions = v3_req\n[ v3_req ]\nbasicConstraints = CA:FALSE\nsubjectAltName = @alt_names\n[alt_names]\nDNS.1 = kubernetes\nDNS.2 = kubernetes.default\nIP.1 = 127.0.0.1\n#IP.9 = 10.10.33.41\nIP.3 = 100.64.0.1\nIP.4 = 10.10.33.37 # first\n";

    fn ip(s: &str) -> San {
        San::Ip(s.parse().unwrap())
    }

    fn dns(s: &str) -> San {
        San::Dns(s.into())
    }

    #[test]
    fn addresses_get_the_next_free_numbers_and_nothing_else_changes() {
        let out = with_names(RUNBOOK, &[ip("10.10.33.40"), ip("10.10.33.41"), ip("127.0.0.1")]).unwrap();
        assert_eq!(out, format!("{RUNBOOK}IP.5 = 10.10.33.40\nIP.6 = 10.10.33.41\n"));
        assert_eq!(
            with_names(&out, &[ip("10.10.33.41"), ip("10.10.33.40")]).unwrap(),
            out,
            "a second run adds nothing"
        );
    }

    #[test]
    fn names_go_beside_their_own_kind_in_their_form() {
        let text =
            "subjectAltName=@n\r\n[ n ]\r\n  DNS.1=a\r\n\tIP.07   =   10.0.0.1\r\n\r\n[other]\r\nIP.99 = 9.9.9.9";
        let out = with_names(text, &[ip("10.0.0.2"), dns("b")]).unwrap();
        assert_eq!(
            out,
            "subjectAltName=@n\r\n[ n ]\r\n  DNS.1=a\r\n  DNS.2=b\r\n\tIP.07   =   10.0.0.1\r\n\tIP.8   =   10.0.0.2\r\n\r\n[other]\r\nIP.99 = 9.9.9.9"
        );
    }

    #[test]
    fn a_last_line_without_an_end_and_a_first_address_are_handled() {
        let out = with_names("subjectAltName = @n\n[n]\nDNS.1 = a", &[ip("10.0.0.2"), ip("fd00::2")]).unwrap();
        assert_eq!(out, "subjectAltName = @n\n[n]\nDNS.1 = a\nIP.1 = 10.0.0.2\nIP.2 = fd00::2");
    }

    #[test]
    fn a_list_on_the_line_itself_is_extended() {
        let text = "[ext]\nsubjectAltName = DNS:a, IP:10.0.0.1 # names\n";
        assert_eq!(
            with_names(text, &[ip("10.0.0.1"), ip("10.0.0.2"), dns("b")]).unwrap(),
            "[ext]\nsubjectAltName = DNS:a, IP:10.0.0.1, IP:10.0.0.2, DNS:b # names\n"
        );
        assert_eq!(names(text).unwrap(), [dns("a"), ip("10.0.0.1")]);
    }

    #[test]
    fn what_is_unclear_is_refused_with_its_line() {
        let line = |text: &str| match with_names(text, &[ip("10.0.0.2")]) {
            Err(EditError::Unclear { line, .. }) => line,
            other => panic!("{other:?}"),
        };
        assert_eq!(line("[a]\nx = y\n"), 1);
        assert_eq!(line("[a]\nsubjectAltName = @b\n[c]\nsubjectAltName = @d\n"), 4);
        assert_eq!(line("[a]\nsubjectAltName = @b\n"), 2);
        assert_eq!(line("[a]\nsubjectAltName = DNS:a,\\\n  DNS:b\n"), 2);
    }
}
