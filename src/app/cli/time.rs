//! The values of flags that take a time.

use std::time::Duration;

/// A whole number with one of these units, multiplied by the unit's factor.
fn amount(text: &str, units: &[(char, u32)]) -> Option<u32> {
    units.iter().find_map(|(unit, factor)| text.strip_suffix(*unit)?.parse::<u32>().ok()?.checked_mul(*factor))
}

pub(super) fn duration(text: &str) -> Result<Duration, String> {
    let seconds = amount(text, &[('s', 1), ('m', 60), ('h', 3600)]);
    seconds
        .map(|seconds| Duration::from_secs(seconds.into()))
        .ok_or_else(|| tr!("write seconds, minutes or hours, such as 90s, 30m or 2h"))
}

pub(super) fn hours(text: &str) -> Result<u32, String> {
    amount(text, &[('h', 1), ('d', 24)]).ok_or_else(|| tr!("write hours or days, such as 36h or 7d"))
}
