//! The only parser for JSON and YAML from hosts. Aliases can expand a few KiB of YAML to gigabytes, so it checks the
//! expanded size first.

use std::{cell::Cell, fmt};

use saphyr_parser::{Event, Parser};
use serde::de::{
    DeserializeOwned, DeserializeSeed, Deserializer, EnumAccess, Error, IgnoredAny, MapAccess, SeqAccess,
    VariantAccess, Visitor,
};

/// Maximum size of a text in bytes.
const LARGEST: usize = 2 << 20;

/// Maximum number of nodes and characters per byte of text. Without aliases there are at most 3.
const EXPANSION: usize = 4;

/// Maximum number of lists and mappings inside each other.
const DEEPEST: usize = 128;

/// Parse error. Contains nothing of the text, which may be secret.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum YamlError {
    /// The text is too large, or its aliases expand too much.
    #[error("{}", tr!("the file is too large, or its aliases (`*name`) expand to too much data"))]
    TooLarge,
    #[error("{}", tr!("the file is nested more than {levels} levels deep", levels = DEEPEST))]
    TooDeep,
    /// Number of the line that is neither JSON nor YAML, or that has unexpected content.
    #[error("{}", tr!("line {line} cannot be parsed", line = _0))]
    Line(usize),
}

/// Parses a text that has exactly one document. Empty ones, as after a last `---`, do not count.
pub fn parse<T: DeserializeOwned>(text: &str) -> Result<T, YamlError> {
    let mut all: Vec<T> = documents::<Option<T>>(text)?.into_iter().flatten().collect();
    match all.pop() {
        Some(only) if all.is_empty() => Ok(only),
        Some(_) => Err(YamlError::Line(1)),
        None => serde_yaml::from_str("").map_err(|_| YamlError::Line(1)),
    }
}

/// Writes a value for kubectl. That reads YAML 1.1, in which unquoted strings such as `on` or `1_0` have other types.
pub fn for_kubectl(value: &serde_json::Value) -> String {
    use serde_json::Value;

    /// The library has no option for quotes, but uses them for a string with control characters.
    fn marked(text: &str) -> String {
        let is_plain = text.starts_with(|first: char| first.is_ascii_alphabetic() || first == '/')
            && !["y", "n", "yes", "no", "on", "off"].iter().any(|word| text.eq_ignore_ascii_case(word));
        if is_plain || text.contains('\n') { text.into() } else { format!("\u{1}quoted\u{1}{text}") }
    }

    fn mark(value: &Value) -> Value {
        match value {
            Value::String(text) => marked(text).into(),
            Value::Array(all) => all.iter().map(mark).collect(),
            Value::Object(all) => all.iter().map(|(key, value)| (marked(key), mark(value))).collect(),
            other => other.clone(),
        }
    }

    serde_yaml::to_string(&mark(value)).unwrap_or_default().replace(r"\x01quoted\x01", "")
}

/// Parses all documents of a text: one for JSON, any number for YAML.
pub fn documents<T: DeserializeOwned>(text: &str) -> Result<Vec<T>, YamlError> {
    if text.len() > LARGEST {
        return Err(YamlError::TooLarge);
    }
    let text = text.strip_prefix('\u{feff}').unwrap_or(text);
    if let Ok(value) = serde_json::from_str(text) {
        return Ok(vec![value]);
    }
    check_depth(text)?;
    let left = Cell::new(text.len() * EXPANSION);
    let failed = |e: serde_yaml::Error| match left.get() {
        0 => YamlError::TooLarge,
        _ => YamlError::Line(e.location().map_or(1, |l| l.line())),
    };
    // Each alias starts with this character.
    if text.contains('*') {
        for document in serde_yaml::Deserializer::from_str(text) {
            Count(&left).deserialize(document).map_err(failed)?;
        }
    }
    serde_yaml::Deserializer::from_str(text).map(T::deserialize).collect::<Result<_, _>>().map_err(failed)
}

/// `serde_yaml` has the same limit, but first reads all brackets, in a time that grows with the square of their depth.
fn check_depth(text: &str) -> Result<(), YamlError> {
    if memchr::memchr2_iter(b'[', b'{', text.as_bytes()).count() <= DEEPEST {
        return Ok(());
    }
    let mut depth = 0_usize;
    let mut parser = Parser::new_from_str(text);
    while let Some(next) = parser.next_event() {
        match next {
            Ok((Event::SequenceStart(..) | Event::MappingStart(..), _)) => depth += 1,
            Ok((Event::SequenceEnd | Event::MappingEnd, _)) => depth = depth.saturating_sub(1),
            Ok(_) => {}
            Err(error) if error.info().contains("recursion") => return Err(YamlError::TooDeep),
            Err(error) => return Err(YamlError::Line(error.marker().line())),
        }
        if depth > DEEPEST {
            return Err(YamlError::TooDeep);
        }
    }
    Ok(())
}

/// Counts down nodes and characters, and fails at 0.
#[derive(Clone, Copy)]
struct Count<'a>(&'a Cell<usize>);

impl Count<'_> {
    fn take<E: Error>(self, size: usize) -> Result<(), E> {
        self.0.set(self.0.get().saturating_sub(size));
        if self.0.get() == 0 { Err(E::custom("too large")) } else { Ok(()) }
    }
}

impl<'de> DeserializeSeed<'de> for Count<'_> {
    type Value = ();

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<(), D::Error> {
        deserializer.deserialize_any(self)
    }
}

impl<'de> Visitor<'de> for Count<'_> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("YAML")
    }

    fn visit_unit<E: Error>(self) -> Result<(), E> {
        self.take(1)
    }

    fn visit_bool<E: Error>(self, _: bool) -> Result<(), E> {
        self.take(1)
    }

    fn visit_i64<E: Error>(self, _: i64) -> Result<(), E> {
        self.take(1)
    }

    fn visit_u64<E: Error>(self, _: u64) -> Result<(), E> {
        self.take(1)
    }

    fn visit_f64<E: Error>(self, _: f64) -> Result<(), E> {
        self.take(1)
    }

    fn visit_str<E: Error>(self, text: &str) -> Result<(), E> {
        self.take(1 + text.len())
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut items: A) -> Result<(), A::Error> {
        while items.next_element_seed(self)?.is_some() {}
        self.take(1)
    }

    fn visit_map<A: MapAccess<'de>>(self, mut entries: A) -> Result<(), A::Error> {
        while entries.next_entry_seed(self, self)?.is_some() {}
        self.take(1)
    }

    /// Counts a value with a YAML tag.
    fn visit_enum<A: EnumAccess<'de>>(self, tagged: A) -> Result<(), A::Error> {
        tagged.variant::<IgnoredAny>()?.1.newtype_variant_seed(self)
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::*;

    #[test]
    fn aliases_that_make_gigabytes_of_a_few_kib_are_an_error() {
        let list = |item: &str| vec![item; 2000].join(",");
        let bomb = format!("a: &a [{}]\nb: [{}]\n", list("x"), list("*a"));
        assert_eq!(parse::<Value>(&bomb), Err(YamlError::TooLarge));
        let long = format!("a: &a {}\nb: [{}]\n", "x".repeat(2000), list("*a"));
        assert_eq!(parse::<Value>(&long), Err(YamlError::TooLarge));
        assert_eq!(parse::<Value>(&" ".repeat(LARGEST + 1)), Err(YamlError::TooLarge));
    }

    #[test]
    fn whatever_has_no_aliases_is_small_enough() {
        for text in
            ["[[],[],{}]", "{a,b,c,d}", "?\n?\n", "- ~\n-\n-\n", "\"\\L\\L\\L\\L\"", "a: !t [1, -1, 1.5, true]\n"]
        {
            assert!(documents::<serde_yaml::Value>(text).is_ok() || text.starts_with('?'), "{text}");
            assert_ne!(documents::<serde_yaml::Value>(text), Err(YamlError::TooLarge), "{text}");
        }
    }

    #[test]
    fn json_yaml_and_several_documents_are_read() {
        assert_eq!(parse::<Value>("{\n\t\"a\": \"\\/\"\n}"), Ok(json!({ "a": "/" })));
        assert_eq!(parse::<Value>("a: &x 1\nb: *x\n"), Ok(json!({ "a": 1, "b": 1 })));
        assert_eq!(documents::<Value>("a: 1\n---\nb: 2\n"), Ok(vec![json!({ "a": 1 }), json!({ "b": 2 })]));
        assert_eq!(parse::<Value>("a: 1\n---\nb: 2\n"), Err(YamlError::Line(1)));
    }

    #[test]
    fn a_byte_order_mark_and_empty_documents_change_nothing() {
        for text in ["\u{feff}a: 1\n", "\u{feff}{\"a\": 1}", "a: 1\n---\n", "---\n# b\n---\na: 1\n---"] {
            assert_eq!(parse::<Value>(text), Ok(json!({ "a": 1 })), "{text}");
        }
    }

    #[test]
    fn too_many_levels_are_an_error_but_many_brackets_are_not() {
        for open in ["[", "{a: ", "[\"]\","] {
            assert_eq!(parse::<Value>(&format!("a: {}", open.repeat(60_000))), Err(YamlError::TooDeep), "{open}");
        }
        assert!(parse::<Value>(&"- {a: []}\n".repeat(1000)).is_ok());
    }

    #[test]
    fn an_error_tells_the_line_and_nothing_of_the_text() {
        assert_eq!(parse::<Value>("a: 1\nb: \"secret\n"), Err(YamlError::Line(3)));
        let error = parse::<std::collections::BTreeMap<String, u8>>("a: 1\nb: secret\n").unwrap_err();
        assert_eq!(error.to_string(), "line 2 cannot be parsed");
    }
}
