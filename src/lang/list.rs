//! Lists in a sentence.

/// Joins items as `a, b and c`.
pub fn listed<T: ToString>(all: impl IntoIterator<Item = T>) -> String {
    let all: Vec<_> = all.into_iter().map(|t| t.to_string()).collect();
    match all.split_last() {
        Some((last, rest)) if !rest.is_empty() => tr!("{rest} and {last}", rest = rest.join(", "), last),
        _ => all.concat(),
    }
}

/// The first names of a list that can be long.
pub fn some_of(all: &[impl ToString]) -> String {
    const SHOWN: usize = 20;
    let names = all.iter().take(SHOWN).map(ToString::to_string).collect::<Vec<_>>().join(", ");
    match all.len().saturating_sub(SHOWN) {
        0 => names,
        more => tr!("{names} and {more} more", names, more),
    }
}
