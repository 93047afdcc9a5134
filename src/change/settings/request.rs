//! The settings as the operator has typed them.

use std::{collections::BTreeSet, fmt, path::PathBuf, str::FromStr};

use super::Preset;
use crate::{formats::secrets::masked, inspect::settings::Key, remote::op::sha256_hex};

const LONGEST_VALUE: usize = 8 << 10;
const MOST_SETTINGS: usize = 100;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wish {
    Value(String),
    /// The flag names a copy of this file of the operator's machine.
    Upload(PathBuf),
    Unset,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Setting {
    pub key: Key,
    pub wish: Wish,
}

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Request {
    pub settings: Vec<Setting>,
    pub presets: Vec<Preset>,
    /// A file of the operator's machine with an OIDC token that each apiserver must accept.
    pub token_file: Option<PathBuf>,
}

impl Setting {
    fn new(key: &str, wish: Wish) -> Result<Self, String> {
        let key: Key = key.parse()?;
        if key.name.is_empty() {
            return Err(tr!("`{key}` names no setting; add a flag or a field, as in apiserver.event-ttl", key));
        }
        Ok(Self { key, wish })
    }

    pub fn unset(key: &str) -> Result<Self, String> {
        Self::new(key, Wish::Unset)
    }

    pub fn value(&self) -> Option<&str> {
        if let Wish::Value(value) = &self.wish { Some(value) } else { None }
    }
}

/// Parses `KEY=VALUE` or `KEY=@FILE`.
impl FromStr for Setting {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let Some((key, value)) = text.split_once('=') else {
            return Err(tr!("{key} has no value; write it as KEY=VALUE", key = Self::unset(text)?.key));
        };
        let setting = Self::new(
            key,
            value.strip_prefix('@').map_or_else(|| Wish::Value(value.into()), |file| Wish::Upload(file.into())),
        )?;
        let key = &setting.key;
        if value.is_empty() {
            Err(tr!("{key} has no value; to remove it, use `banister config unset`", key))
        } else if value.len() > LONGEST_VALUE || value.contains(char::is_control) {
            Err(tr!("the value of {key} must be one line of at most 8 KiB", key))
        } else {
            Ok(setting)
        }
    }
}

impl fmt::Display for Setting {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.wish {
            Wish::Value(value) => f.write_str(masked(&format!("--{}={value}", self.key)).trim_start_matches('-')),
            Wish::Upload(path) => write!(f, "{}=@{}", self.key, path.display()),
            Wish::Unset => self.key.fmt(f),
        }
    }
}

impl Request {
    /// Fails if the settings contradict each other, or lack one that a preset needs.
    pub fn new(settings: Vec<Setting>, presets: Vec<Preset>) -> Result<Self, String> {
        if settings.len() > MOST_SETTINGS {
            return Err(tr!("change at most {count} settings at a time", count = MOST_SETTINGS));
        }
        let mut keys = BTreeSet::new();
        if let Some(twice) = settings.iter().find(|one| !keys.insert(&one.key)) {
            return Err(tr!("{key} is given twice; separate the items of a list with commas", key = twice.key));
        }
        if let Some(missing) = presets.iter().flat_map(|preset| preset.required()).find(|key| !keys.contains(key)) {
            return Err(tr!("this preset also needs {key}=VALUE", key = missing));
        }
        Ok(Self { settings, presets, token_file: None })
    }

    /// Reads settings that are separated by spaces, with a shell's quotes.
    pub fn typed(text: &str, is_removal: bool, presets: Vec<Preset>) -> Result<Self, String> {
        let words = shell_words::split(text).map_err(|_| tr!("A quote is not closed."))?;
        let parse = |word: &String| if is_removal { Setting::unset(word) } else { word.parse() };
        let request = Self::new(words.iter().map(parse).collect::<Result<_, _>>()?, presets)?;
        if request.is_empty() {
            return Err(tr!(
                "Enter a setting, such as: {example}",
                example = if is_removal { "apiserver.event-ttl" } else { "apiserver.event-ttl=2h" }
            ));
        }
        Ok(request)
    }

    pub fn is_empty(&self) -> bool {
        self.settings.is_empty() && self.presets.is_empty()
    }

    /// A short word that is the same only for the same request.
    pub fn digest(&self) -> String {
        let settings: BTreeSet<_> =
            self.settings.iter().map(|one| format!("{} {}", one, one.wish == Wish::Unset)).collect();
        let words = settings.into_iter().chain(self.presets.iter().map(|preset| preset.name().to_owned()));
        sha256_hex(words.collect::<Vec<_>>().join("\n").as_bytes())[..8].to_owned()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_mistake_is_named() {
        for (typed, words) in [
            ("event-ttl=2h", "does not begin with a component"),
            ("apiserver=2h", "names no setting"),
            ("apiserver.event-ttl", "KEY=VALUE"),
            ("apiserver.event-ttl=", "config unset"),
            ("'apiserver.a b=1'", "not the name of a flag"),
            ("apiserver.v=1 kube-apiserver.--v=2", "given twice"),
            ("'apiserver.v=1\n2'", "one line"),
            (" ", "Enter a setting"),
        ] {
            let why = Request::typed(typed, false, Vec::new()).unwrap_err();
            assert!(why.contains(words), "{typed}: {why}");
        }
        assert!(Request::typed("", false, vec![Preset::Oidc]).unwrap_err().contains("oidc-issuer-url"));
    }
}
