//! The part of `jq` that picks values out of the JSON of `kubectl`, `etcdctl` and `curl`.

use serde_json::Value;

use super::Tool;
use crate::practice::{
    ops::Done,
    shell::{
        args::Args,
        context::{Cx, Ran, lines, unsupported},
    },
};

pub const TOOLS: &[Tool] = &[Tool::new(
    "jq",
    "[-r] [-c] '.KEY[0].KEY[] | FILTER, FILTER' [FILE]
     'keys' | 'length' | 'select(FILTER == VALUE)' | 'select(FILTER != VALUE)'
     '{KEY, KEY: FILTER}' | '[FILTER]' | 'map(FILTER)'",
    "-r|--raw-output -c|--compact-output -M",
    jq,
)];

/// A filter can multiply its results at each stage.
const MOST_RESULTS: usize = 10_000;
/// The limit for brackets, stages and commas, because together they can multiply the size of a value.
const MOST_PARTS: usize = 16;

fn error(message: impl std::fmt::Display) -> Done {
    Done::failed(5, format!("jq: error: {message}\n"))
}

fn jq(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let filter = args.operands.first().unwrap_or(&".");
    if filter.matches(['(', '[', '{', '|', ',']).count() > MOST_PARTS {
        return Err(unsupported(filter));
    }
    let input = cx.text("jq: error: Could not open", args.operands_or(1, "-")[0])?;
    let mut results = Vec::new();
    for value in serde_json::Deserializer::from_str(&input).into_iter() {
        results.extend(evaluate(filter, value.map_err(error)?)?);
    }
    Ok(lines(results.iter().map(|value| match value {
        Value::String(text) if args.has("-r") => text.clone(),
        _ if args.has("-c") => value.to_string(),
        _ => format!("{value:#}"),
    })))
}

/// Splits at an operator that is outside of quotes and brackets.
fn split<'f>(filter: &'f str, operator: &str) -> Vec<&'f str> {
    let (mut parts, mut start, mut depth, mut is_quoted) = (Vec::new(), 0, 0, false);
    for (at, c) in filter.char_indices() {
        match c {
            '"' => is_quoted = !is_quoted,
            '(' | '[' | '{' if !is_quoted => depth += 1,
            ')' | ']' | '}' if !is_quoted => depth -= 1,
            _ if !is_quoted && depth == 0 && at >= start && filter[at..].starts_with(operator) => {
                parts.push(filter[start..at].trim());
                start = at + operator.len();
            }
            _ => {}
        }
    }
    parts.push(filter[start..].trim());
    parts
}

fn evaluate(filter: &str, input: Value) -> Ran<Vec<Value>> {
    let mut values = vec![input];
    for stage in split(filter, "|") {
        let mut next = Vec::new();
        for (value, term) in
            values.iter().flat_map(|value| split(stage, ",").into_iter().map(move |term| (value, term)))
        {
            next.extend(evaluate_term(term, value)?);
            if next.len() > MOST_RESULTS {
                return Err(error("cannot allocate memory"));
            }
        }
        values = next;
    }
    Ok(values)
}

fn evaluate_term(term: &str, input: &Value) -> Ran<Vec<Value>> {
    let between = |start: &str, end: char| term.strip_prefix(start)?.strip_suffix(end);
    if let Some(filter) = between("[", ']') {
        return Ok(vec![evaluate(filter, input.clone())?.into()]);
    }
    if let Some(filter) = between("map(", ')') {
        return Ok(vec![evaluate(&format!(".[] | {filter}"), input.clone())?.into()]);
    }
    if let Some(fields) = between("{", '}') {
        return object(fields, input).map(|object| vec![object]);
    }
    if let Some(condition) = between("select(", ')') {
        let (sides, is_equal) = match split(condition, "==") {
            sides if sides.len() == 2 => (sides, true),
            _ => (split(condition, "!="), false),
        };
        let [path, wanted] = sides[..] else { return Err(unsupported(term)) };
        let wanted: Value = serde_json::from_str(wanted).map_err(|_| unsupported(term))?;
        let passing = follow(path, input)?.into_iter().filter(|found| (**found == wanted) == is_equal);
        return Ok(passing.map(|_| input.clone()).collect());
    }
    Ok(vec![match (term, input) {
        ("length", Value::Array(items)) => items.len().into(),
        ("length", Value::Object(fields)) => fields.len().into(),
        ("length", Value::String(text)) => text.chars().count().into(),
        ("length", Value::Null) => 0.into(),
        ("keys", Value::Object(fields)) => {
            Vec::from_iter(fields.keys().cloned().collect::<std::collections::BTreeSet<_>>()).into()
        }
        ("keys", Value::Array(items)) => (0..items.len()).collect(),
        _ => return Ok(follow(term, input)?.into_iter().cloned().collect()),
    }])
}

/// Builds an object whose fields each have exactly one value.
fn object(fields: &str, input: &Value) -> Ran<Value> {
    let field = |field: &str| {
        let (key, filter) = match split(field, ":")[..] {
            [key] => (key, format!(".{key}")),
            [key, filter] => (key, filter.to_owned()),
            _ => return Err(unsupported(field)),
        };
        let [value] = <[Value; 1]>::try_from(evaluate(&filter, input.clone())?).map_err(|_| unsupported(field))?;
        Ok((key.trim_matches('"').to_owned(), value))
    };
    split(fields, ",").into_iter().map(field).collect::<Ran<_>>().map(Value::Object)
}

/// The values at a path such as `.items[].metadata["name"]`.
fn follow<'v>(path: &str, input: &'v Value) -> Ran<Vec<&'v Value>> {
    let mut values = vec![input];
    let mut rest = path.strip_prefix('.').ok_or_else(|| unsupported(path))?;
    while !rest.is_empty() {
        rest = rest.trim_start_matches(['.', '?']);
        let (key, after) = match rest.chars().next() {
            None => break,
            Some('[') => rest[1..].split_once(']').ok_or_else(|| unsupported(path))?,
            Some('"') => rest.split_at(rest[1..].find('"').ok_or_else(|| unsupported(path))? + 2),
            Some(c) if c.is_ascii_alphabetic() || c == '_' => {
                rest.split_at(rest.find(|c: char| !c.is_ascii_alphanumeric() && c != '_').unwrap_or(rest.len()))
            }
            Some(_) => return Err(unsupported(path)),
        };
        rest = after;
        let mut next = Vec::new();
        for value in values {
            match (value, key.parse::<usize>()) {
                (Value::Array(items), _) if key.is_empty() => next.extend(items),
                (Value::Object(fields), _) if key.is_empty() => next.extend(fields.values()),
                (_, _) if key.is_empty() && rest.starts_with('?') => {}
                (_, _) if key.is_empty() => {
                    return Err(error("Cannot iterate over a value that is no array or object"));
                }
                (Value::Array(_) | Value::Null, Ok(index)) => next.push(&value[index]),
                (Value::Object(_) | Value::Null, Err(_)) => next.push(&value[key.trim_matches('"')]),
                _ => return Err(error(format!("Cannot index this value with {key}"))),
            }
        }
        values = next;
    }
    Ok(values)
}
