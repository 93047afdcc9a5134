//! Text measured in columns, not bytes: cutting, wrapping, and number formats.

use std::time::Duration;

use crate::lang::{self, take};
pub use crate::lang::{age, bytes, fit, width};

/// Cuts the middle out of a text that is wider than `columns`. Its end gets the larger part.
pub fn fit_ends(text: &str, columns: usize) -> String {
    let start = take(text, columns * 2 / 5);
    let reversed: String = text.chars().rev().take(columns).collect();
    let end: String = take(&reversed, columns.saturating_sub(width(start) + 1)).chars().rev().collect();
    format!("{start}…{end}")
}

/// Cuts text, or adds spaces, to get exactly `columns`.
pub fn pad(text: &str, columns: usize) -> String {
    let cut = fit(text, columns);
    format!("{cut}{}", " ".repeat(columns.saturating_sub(width(&cut))))
}

/// Like [`pad`], but adds the spaces on the left, for numbers.
pub fn pad_left(text: &str, columns: usize) -> String {
    let cut = fit(text, columns);
    format!("{}{cut}", " ".repeat(columns.saturating_sub(width(&cut))))
}

/// Like [`take`], but ends at a space in the last quarter if there is one, so that words stay whole.
fn take_words(text: &str, columns: usize) -> &str {
    let taken = take(text, columns);
    if taken.len() == text.len() {
        return taken;
    }
    match taken.rfind(' ') {
        Some(blank) if width(&taken[..blank]) >= columns - columns / 4 => &taken[..=blank],
        _ => taken,
    }
}

/// Wraps prose at spaces and between Chinese characters. Newlines are kept, and an empty text has no lines.
pub fn wrap(text: &str, columns: usize) -> Vec<String> {
    let columns = columns.max(1);
    if width(text) <= columns && !text.contains('\n') && !text.trim_end().is_empty() {
        return vec![text.trim_end().to_owned()];
    }
    let options = lang::wrap_options(columns);
    text.trim_end().lines().flat_map(|line| textwrap::wrap(line, &options)).map(std::borrow::Cow::into_owned).collect()
}

/// Wraps code and logs at the last column, or at a space shortly before it. No text is dropped, and continued lines
/// start with `↪ `.
pub fn wrap_code(text: &str, columns: usize) -> Vec<String> {
    let columns = columns.max(4);
    let mut out = Vec::new();
    for line in text.lines() {
        let first = take_words(line, columns);
        out.push(first.to_owned());
        let mut rest = &line[first.len()..];
        while !rest.is_empty() {
            let part = take_words(rest, columns - 2);
            out.push(format!("↪ {part}"));
            rest = &rest[part.len()..];
        }
    }
    out
}

/// Wraps a command between its words. Only a word that is longer than a line is broken.
pub fn wrap_command(command: &str, columns: usize) -> Vec<String> {
    let options = textwrap::Options::new(columns.max(4))
        .subsequent_indent("↪ ")
        .word_separator(textwrap::WordSeparator::AsciiSpace)
        .word_splitter(textwrap::WordSplitter::NoHyphenation);
    textwrap::wrap(command, options).into_iter().map(std::borrow::Cow::into_owned).collect()
}

/// Two spaces and the bytes per second. Empty in the first 0.5 s, when the rate is not meaningful.
pub fn rate(done: u64, running: Duration) -> String {
    let millis = running.as_millis();
    if millis < 500 {
        return String::new();
    }
    let per_second = u128::from(done) * 1000 / millis;
    format!("  {}/s", bytes(u64::try_from(per_second).unwrap_or(u64::MAX)))
}

/// Formats a duration as `0.4 s`, `12 s`, `3 min 05 s` or `2 h 07 min`.
pub fn duration(d: Duration) -> String {
    let s = d.as_secs();
    match s {
        0..10 if d.subsec_millis() >= 50 || s == 0 => format!("{:.1} s", d.as_secs_f64()),
        0..60 => format!("{s} s"),
        60..3600 => tr!("{minutes} min {seconds} s", minutes = s / 60, seconds = format_args!("{:02}", s % 60)),
        _ => tr!("{hours} h {minutes} min", hours = s / 3600, minutes = format_args!("{:02}", s / 60 % 60)),
    }
}

/// The days that a certificate has left.
pub fn days(days: i64) -> String {
    if days < 0 { tr!("EXPIRED") } else { tr!("{days} days", days) }
}

/// Formats a short duration as `0.8 ms`, `12 ms` or `1.2 s`.
pub fn latency(d: Duration) -> String {
    match d.as_millis() {
        0..10 => format!("{:.1} ms", d.as_secs_f64() * 1000.0),
        10..1000 => format!("{} ms", d.as_millis()),
        _ => format!("{:.1} s", d.as_secs_f64()),
    }
}

/// Formats the difference to the operator's clock as `+0.2 s`.
pub fn clock_offset(offset_ms: i64) -> String {
    let sign = if offset_ms < 0 { '-' } else { '+' };
    let ms = offset_ms.unsigned_abs();
    format!("{sign}{}.{} s", ms / 1000, ms % 1000 / 100)
}

/// Draws values as a line of small bars. The highest one is full, and `×` marks a missing value.
pub fn sparkline(values: &[Option<u64>]) -> String {
    sparkline_of(values, values.iter().flatten().copied().max().unwrap_or(0))
}

/// Like [`sparkline`], but `most` is the value of a full bar.
pub fn sparkline_of(values: &[Option<u64>], most: u64) -> String {
    const BARS: [char; 8] = ['▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'];
    let most = most.max(1);
    let bar = |value: u64| BARS[usize::try_from(value.saturating_mul(7).div_ceil(most)).unwrap_or(7).min(7)];
    values.iter().map(|v| v.map_or('×', bar)).collect()
}

/// Percentage, rounded down: 100 means complete.
pub fn percent(done: u64, total: u64) -> usize {
    share(done, total, 100)
}

/// `done / total` of a number, rounded down.
pub fn share(done: u64, total: u64, number: usize) -> usize {
    let part = u128::from(done.min(total)) * number as u128 / u128::from(total.max(1));
    usize::try_from(part).unwrap_or(number)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn wide_glyphs_are_never_cut_in_half() {
        assert_eq!(fit("主节点", 6), "主节点");
        assert_eq!(fit("主节点", 5), "主节…");
        assert_eq!(width(&fit("主节点", 4)), 3);
        assert_eq!(pad("主节点", 4), "主… ");
        assert_eq!(fit("abc", 0), "");
        assert_eq!(pad_left("7", 3), "  7");
    }

    #[test]
    fn code_loses_no_character_when_wrapped() {
        let code = "etcd --initial-cluster=a=https://10.0.0.1:2380,主=b";
        for columns in 4..60 {
            let lines = wrap_code(code, columns);
            assert!(lines.iter().all(|l| width(l) <= columns), "{columns}");
            assert_eq!(lines.iter().map(|l| l.trim_start_matches("↪ ")).collect::<String>(), code, "{columns}");
        }
        assert_eq!(wrap_code("systemctl enable --now etcd", 21), ["systemctl enable ", "↪ --now etcd"]);
        assert_eq!(wrap_code("cat averylongnameofafile", 12), ["cat averylon", "↪ gnameofafi", "↪ le"]);
    }

    #[test]
    fn prose_is_wrapped_at_spaces_and_long_words_are_broken() {
        assert_eq!(wrap("one two three", 7), ["one two", "three"]);
        assert_eq!(wrap("--initial-cluster", 20), ["--initial-cluster"]);
        assert!(wrap("一二三四五六七八", 6).iter().all(|l| width(l) <= 6));
        assert!(wrap("", 10).is_empty());
    }

    #[test]
    fn a_sparkline_shows_the_highest_value_full_and_what_is_missing() {
        assert_eq!(sparkline(&[Some(0), Some(1), Some(8), None, Some(4)]), "▁▂█×▅");
        assert_eq!(sparkline(&[Some(0), Some(0)]), "▁▁");
        assert_eq!(sparkline(&[]), "");
    }

    #[test]
    fn numbers_read_well() {
        assert_eq!(bytes(1023), "1023 B");
        assert_eq!(bytes(1536), "1.5 KiB");
        assert_eq!(bytes(25 << 20), "25.0 MiB");
        assert_eq!(duration(Duration::from_millis(400)), "0.4 s");
        assert_eq!(duration(Duration::from_secs(12)), "12 s");
        assert_eq!(duration(Duration::from_secs(185)), "3 min 05 s");
        assert_eq!(latency(Duration::from_micros(800)), "0.8 ms");
        assert_eq!([share(1, 2, 4), share(9, 0, 3)], [2, 0]);
        assert_eq!(percent(999, 1000), 99);
    }
}
