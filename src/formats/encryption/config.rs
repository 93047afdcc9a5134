//! Reads an `EncryptionConfiguration`, and adds the providers that stored objects need.

use serde_json::{Value, json};

use super::{
    Resource, Sample,
    provider::{Cipher, Provider},
    resource::Match,
};
use crate::formats::yaml;

/// The default is an apiserver without encryption. It has no `Debug`, because it holds keys.
#[derive(Clone, Default)]
pub struct EncryptionConfig {
    pub(super) document: Value,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Readability {
    Readable,
    /// The provider is configured, but only its plugin has the key.
    NeedsKms,
    Unreadable,
}

/// An entry of `resources` that applies to a resource.
pub(super) struct Rule<'a> {
    pub index: usize,
    pattern: &'a str,
    how: Match,
    providers: &'a [Value],
}

fn list(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

impl EncryptionConfig {
    /// Returns `None` for any other file. A parser's error is not passed on, because it can quote a key.
    pub fn parse(file: &[u8]) -> Option<Self> {
        // The kind has this short name before Kubernetes 1.13.
        const KIND: &str = "EncryptionConfig";
        let document: Value = yaml::parse(str::from_utf8(file).ok().filter(|text| text.contains(KIND))?).ok()?;
        (document["kind"].as_str()?.starts_with(KIND) && document["resources"].is_array()).then_some(Self { document })
    }

    pub(super) fn rules_for(&self, resource: &Resource, sample: &Sample) -> Vec<Rule<'_>> {
        let mut rules = Vec::new();
        for (index, entry) in list(&self.document["resources"]).iter().enumerate() {
            let providers = list(&entry["providers"]);
            for pattern in list(&entry["resources"]).iter().filter_map(Value::as_str) {
                rules.extend(resource.matched_by(pattern).map(|how| Rule { index, pattern, how, providers }));
            }
        }
        // A rule that only may apply can show that a value is readable, but not that it is unreadable.
        let best = rules.iter().map(|rule| rule.how).filter(|how| *how != Match::Possible).min();
        let admits_possible = best.map_or(sample.is_encrypted(), |how| how == Match::All);
        rules.retain(|rule| Some(rule.how) == best || (rule.how == Match::Possible && admits_possible));
        rules
    }

    /// Whether an apiserver with this configuration can read a stored object.
    pub fn readability(&self, resource: &Resource, sample: &Sample) -> Readability {
        let rules = self.rules_for(resource, sample);
        if rules.is_empty() && !sample.is_encrypted() {
            return Readability::Readable;
        }
        let providers = rules.iter().flat_map(|rule| rule.providers).flat_map(Provider::all_in);
        for provider in providers.filter(|provider| provider.claim(sample).is_some()) {
            match provider {
                _ if provider.reads(sample) => return Readability::Readable,
                Provider::Kms { .. } => return Readability::NeedsKms,
                // CBC does not always notice a wrong key, so the apiserver may never try the next one with this name.
                Provider::Key { cipher: Cipher::AesCbc, .. } => break,
                _ => {}
            }
        }
        Readability::Unreadable
    }

    /// The object in an encrypted value, if one of its keys fits.
    pub fn decrypt(&self, value: &[u8]) -> Option<Vec<u8>> {
        self.providers().find_map(|provider| provider.decrypt(value))
    }

    pub fn has_providers_of(&self, other: &Self) -> bool {
        other.providers().all(|needed| self.providers().any(|own| own == needed))
    }

    fn providers(&self) -> impl Iterator<Item = Provider> {
        list(&self.document["resources"]).iter().flat_map(|rule| list(&rule["providers"])).flat_map(Provider::all_in)
    }

    /// Adds the provider that reads an object, with its key from one of the `donors`. Returns `None` if none of them has it.
    ///
    /// The provider goes last, so new writes keep their key. Only a different key with the same name has to come after it.
    pub fn add_provider(&mut self, resource: &Resource, sample: &Sample, donors: &[Self]) -> Option<()> {
        let (provider, pattern) = if sample.is_encrypted() {
            donors.iter().flat_map(|donor| donor.rules_for(resource, sample)).find_map(|rule| {
                let provider = rule.providers.iter().flat_map(Provider::all_in).find(|one| one.reads(sample))?;
                Some((provider, rule.pattern.to_owned()))
            })?
        } else {
            (Provider::Identity, resource.to_string())
        };
        let entry = provider.entry()?;
        let rule = self.rules_for(resource, sample).first().map(|rule| rule.index);
        let rules = self.document.get_mut("resources")?.as_array_mut()?;
        let Some(index) = rule else {
            rules.push(json!({ "resources": [pattern], "providers": [Provider::Identity.entry(), entry] }));
            return Some(());
        };
        let providers = rules[index].get_mut("providers")?.as_array_mut()?;
        let has_same_name = |entry: &Value| Provider::all_in(entry).iter().any(|one| one.claim(sample).is_some());
        providers.insert(providers.iter().position(has_same_name).unwrap_or(providers.len()), entry);
        Some(())
    }

    /// The content of the file, without the comments of the original.
    pub fn to_file(&self) -> Vec<u8> {
        let yaml = serde_yaml::to_string(&self.document).ok().filter(|text| !text.lines().any(has_ambiguous_name));
        yaml.unwrap_or_else(|| format!("{:#}\n", self.document)).into()
    }
}

/// The apiserver reads YAML 1.1, in which unquoted names such as `on` or `2026_01` are not strings.
fn has_ambiguous_name(line: &str) -> bool {
    line.split_once("name: ").is_some_and(|(_, name)| {
        !name.starts_with(|first: char| first.is_alphabetic() || first == '\'')
            || ["y", "n", "yes", "no", "on", "off"].contains(&name.to_lowercase().as_str())
    })
}
