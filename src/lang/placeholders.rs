//! Fills in the placeholders of a text that is chosen at run time, which `format!` cannot do.

use std::fmt::Display;

/// Replaces each `{name}` with its value, and a doubled brace with one. An unknown name stays, because a wrong
/// translation must not stop a run.
///
/// Not generic: [`tr!`](crate::tr) calls it from thousands of places, and each would compile its own copy.
pub fn fill(text: &str, values: &[(&str, &dyn Display)]) -> String {
    let mut filled = String::with_capacity(text.len());
    let mut rest = text;
    while let Some(at) = rest.find(['{', '}']) {
        filled.push_str(&rest[..at]);
        let (brace, after) = rest[at..].split_at(1);
        if brace == "{"
            && let Some((name, after)) = after.split_once('}')
            && let Some((_, value)) = values.iter().find(|(known, _)| *known == name)
        {
            filled.push_str(&value.to_string());
            rest = after;
        } else {
            filled.push_str(brace);
            rest = after.strip_prefix(brace).unwrap_or(after);
        }
    }
    filled + rest
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_known_names_in_single_braces_are_replaced() {
        for (text, filled) in [
            ("共{n}台，{n}", "共3台，3"),
            ("{{n}} {{{n}}}", "{n} {3}"),
            ("{other} }n} {n", "{other} }n} {n"),
            ("{answer} {n}", "{n}}} 3"),
        ] {
            assert_eq!(fill(text, &[("n", &3), ("answer", &"{n}}}")]), filled);
        }
    }
}
