//! The flags and configuration fields that the simulated components know, and their errors for wrong ones.

use std::{collections::BTreeMap, fmt::Write as _, sync::LazyLock};

use bytes::Bytes;
use serde::Deserialize;
use serde_json::Value;

use super::plain::merge;
use crate::formats::flags::{flag, flags};

#[derive(Debug, Default, Deserialize)]
pub struct Options {
    /// The type and the help of each flag.
    flags: BTreeMap<String, String>,
    /// The defaults of the configuration file.
    #[serde(default)]
    fields: Value,
}

static ALL: LazyLock<BTreeMap<String, Options>> = LazyLock::new(|| {
    serde_yaml::from_str(include_str!("../../../assets/practice/components.yaml")).unwrap_or_default()
});

impl Options {
    pub fn of(program: &str) -> Option<&'static Self> {
        ALL.get(program)
    }

    /// The output of `--help`. `running` is the command line of the process.
    pub fn help(&self, running: &[String]) -> String {
        let mut all: BTreeMap<_, _> = flags(running).into_keys().map(|name| (name, "string")).collect();
        all.extend(self.flags.iter().map(|(name, about)| (name.clone(), about.as_str())));
        all.into_iter().fold("Flags:\n".to_owned(), |mut help, (name, about)| {
            let (kind, words) = about.split_once(' ').unwrap_or((about, ""));
            let _ = writeln!(help, "      --{name} {}   {words}", if kind == "bool" { "" } else { kind });
            help
        })
    }

    pub fn has_flag(&self, name: &str) -> bool {
        self.flags.contains_key(name)
    }

    /// Go's error for a value that does not have the type of its flag.
    pub fn wrong_value(&self, name: &str, value: &str) -> Option<String> {
        let syntax = |parser: &str| format!("strconv.{parser}: parsing {value:?}: invalid syntax");
        match self.flags.get(name)?.split(' ').next()? {
            "bool" => (!["true", "false", "1", "0"].contains(&value)).then(|| syntax("ParseBool")),
            "int" | "int32" => value.parse::<i64>().is_err().then(|| syntax("ParseInt")),
            "float" | "float32" => value.parse::<f64>().is_err().then(|| syntax("ParseFloat")),
            "duration" => wrong_duration(value),
            _ => None,
        }
    }

    /// The configuration of a process that has read this file.
    pub fn effective(&self, file: &[u8]) -> Value {
        let mut all = self.fields.clone();
        merge(&mut all, &serde_yaml::from_slice(file).unwrap_or_default());
        all
    }

    /// Returns the unknown fields of a configuration file, or the error for a value of the wrong type. The fields of the
    /// `running` file are known, too.
    pub fn decode(&self, file: &[u8], running: &[u8]) -> Result<Vec<String>, String> {
        let file: Value = serde_yaml::from_slice(file).map_err(|error| format!("yaml: {error}"))?;
        let mut unknown = Vec::new();
        compare("", &file, (&self.effective(running), &self.fields), &mut unknown)?;
        Ok(unknown)
    }
}

fn wrong_duration(value: &str) -> Option<String> {
    if value == "0" {
        return None;
    }
    if !value.starts_with(|c: char| c.is_ascii_digit()) {
        return Some(format!("time: invalid duration {value:?}"));
    }
    let mut units = value.split(|c: char| c.is_ascii_digit() || c == '.');
    match units.find(|unit| !["", "ns", "us", "ms", "s", "m", "h"].contains(unit)) {
        Some(unit) => Some(format!("time: unknown unit {unit:?} in duration {value:?}")),
        None => {
            value.ends_with(|c: char| c.is_ascii_digit()).then(|| format!("time: missing unit in duration {value:?}"))
        }
    }
}

fn type_of(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "bool",
        Value::Number(_) => "number",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}

fn compare(
    prefix: &str,
    file: &Value,
    (known, defaults): (&Value, &Value),
    unknown: &mut Vec<String>,
) -> Result<(), String> {
    for (name, value) in file.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
        let path = format!("{prefix}{name}");
        let Some(model) = known.get(name) else {
            unknown.push(path);
            continue;
        };
        let (found, wanted) = (type_of(value), type_of(model));
        if found != wanted {
            return Err(format!("json: cannot unmarshal {found} into Go struct field .{path} of type {wanted}"));
        }
        let is_map = name == "evictionHard" || defaults[name].as_object().is_some_and(serde_json::Map::is_empty);
        if !is_map {
            compare(&format!("{path}."), value, (model, &defaults[name]), unknown)?;
        }
    }
    Ok(())
}

/// What a component of the control plane checks before it serves. `read` opens the file that a flag names.
pub fn validate(program: &str, args: &[String], read: impl Fn(&str) -> Result<Bytes, String>) -> Result<(), String> {
    let Some(options) = Options::of(program) else { return Ok(()) };
    for (name, value) in flags(args) {
        if let Some(why) = options.wrong_value(&name, &value) {
            return Err(format!("invalid argument {value:?} for \"--{name}\" flag: {why}"));
        }
    }
    if flag(args, "oidc-issuer-url").is_some_and(|url| !url.starts_with("https://")) {
        return Err("invalid authentication configuration: jwt[0].issuer.url: URL scheme must be https".into());
    }
    let Some(path) = flag(args, "audit-policy-file") else { return Ok(()) };
    let failed = |why: String| format!("loading audit policy file: {why}: from file {path}");
    let policy: Value = serde_yaml::from_slice(&read(path).map_err(failed)?)
        .map_err(|error| failed(format!("failed decoding: yaml: {error}")))?;
    let is_level =
        |rule: &Value| ["None", "Metadata", "Request", "RequestResponse"].iter().any(|one| rule["level"] == *one);
    match policy["rules"].as_array().into_iter().flatten().enumerate().find(|(_, rule)| !is_level(rule)) {
        Some((at, rule)) => Err(failed(format!("rules[{at}].level: Unsupported value: {}", rule["level"]))),
        None => Ok(()),
    }
}
