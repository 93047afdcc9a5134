//! Sizes and ages, with their units.

/// Formats bytes as `512 B` or `1.5 MiB`.
#[expect(clippy::cast_precision_loss, reason = "three digits are shown")]
pub fn bytes(n: u64) -> String {
    let units = [(40_u32, "TiB"), (30, "GiB"), (20, "MiB"), (10, "KiB")];
    let Some((bits, unit)) = units.into_iter().find(|(bits, _)| n >> *bits > 0) else { return format!("{n} B") };
    let value = n as f64 / (1_u64 << bits) as f64;
    if value < 100.0 { format!("{value:.1} {unit}") } else { format!("{value:.0} {unit}") }
}

/// Seconds in one unit, as in kubectl.
pub fn age(seconds: u64) -> String {
    match seconds {
        0..120 => tr!("{n} s", n = seconds),
        120..7_200 => tr!("{n} min", n = seconds / 60),
        7_200..172_800 => tr!("{n} h", n = seconds / 3600),
        _ => tr!("{n} d", n = seconds / 86_400),
    }
}
