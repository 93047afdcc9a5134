//! Suggestions for misspelled names.

/// The known name that is most like the typed one, if it differs in at most a third of its characters.
pub fn closest<'k>(typed: &str, known: impl IntoIterator<Item = &'k str>) -> Option<&'k str> {
    let typed = typed.chars().take(64).collect::<String>().to_lowercase();
    let allowed = (typed.chars().count() / 3).clamp(1, 3);
    let distances = known.into_iter().map(|name| (strsim::osa_distance(&typed, name), name));
    distances.filter(|(distance, _)| *distance <= allowed).min_by_key(|(distance, _)| *distance).map(|(_, name)| name)
}
