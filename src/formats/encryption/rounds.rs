//! The three states through which an `EncryptionConfiguration` goes when Secrets get a new key. An apiserver in one state can
//! read whatever one in a neighboring state writes.

use serde_json::{Value, json};

use super::{
    EncryptionConfig, Resource, Sample,
    provider::{Cipher, Provider},
};

/// A file has this comment, followed by the name of the new key, until its last round. That lets any machine resume.
const UNFINISHED: &str = "# banister has not finished changing to the key ";

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum KeyRound {
    /// The new key is last, so it only decrypts.
    Add,
    /// It is first, so it also encrypts.
    Promote,
    /// It is the only one.
    Retire,
}

/// A provider with one key. It has no `Debug`, because it holds that key.
#[derive(Clone, PartialEq, Eq)]
pub struct EncryptionKey(Provider);

impl EncryptionKey {
    /// `aescbc` is weak, and `aesgcm` needs a new key after every 200,000 writes.
    pub fn secretbox(name: String, secret: [u8; 32]) -> Self {
        Self(Provider::Key { cipher: Cipher::Secretbox, name, secret: secret.into() })
    }

    pub fn name(&self) -> &str {
        match &self.0 {
            Provider::Identity => "",
            Provider::Key { name, .. } | Provider::Kms { name, .. } => name,
        }
    }

    /// As [`Sample::provider`] prints it.
    pub fn label(&self) -> String {
        let kind = match &self.0 {
            Provider::Identity => return "identity".into(),
            Provider::Key { cipher, .. } => cipher.name(),
            Provider::Kms { .. } => "kms",
        };
        format!("{kind}/{}", self.name().as_bytes().escape_ascii())
    }

    pub fn is_identity(&self) -> bool {
        self.0 == Provider::Identity
    }

    pub fn is_kms(&self) -> bool {
        matches!(self.0, Provider::Kms { .. })
    }

    /// Whether it is proven to decrypt a stored value.
    pub fn reads(&self, sample: &Sample) -> bool {
        self.0.reads(sample)
    }
}

impl EncryptionConfig {
    /// The name of the key to which the file with this text is changing.
    pub fn unfinished_key(text: &str) -> Option<&str> {
        text.lines().find_map(|line| line.strip_prefix(UNFINISHED)).map(str::trim)
    }

    /// The index of the entry that applies to Secrets.
    fn rule_of_secrets(&self) -> Option<usize> {
        self.rules_for(&Resource::secrets(), &Sample::default()).first().map(|rule| rule.index)
    }

    fn of_secrets(&self, list: &str) -> impl Iterator<Item = &Value> {
        let rule = self.rule_of_secrets().map(|index| &self.document["resources"][index]);
        rule.and_then(|rule| rule[list].as_array()).into_iter().flatten()
    }

    /// The keys with which an apiserver reads Secrets. It writes with the first one.
    pub fn keys_of_secrets(&self) -> Vec<EncryptionKey> {
        let all: Vec<_> = self.of_secrets("providers").flat_map(Provider::all_in).map(EncryptionKey).collect();
        if all.is_empty() { vec![EncryptionKey(Provider::Identity)] } else { all }
    }

    /// The resources that share these keys, as the file names them.
    pub fn resources_with_secrets(&self) -> Vec<String> {
        let all: Vec<_> = self.of_secrets("resources").filter_map(Value::as_str).map(str::to_owned).collect();
        if all.is_empty() { vec![Resource::secrets().to_string()] } else { all }
    }

    /// Whether the file has completed a round.
    pub fn has_reached(&self, round: KeyRound, key: &EncryptionKey) -> bool {
        let keys = self.keys_of_secrets();
        match round {
            KeyRound::Add => keys.contains(key),
            KeyRound::Promote => keys[0] == *key,
            KeyRound::Retire => keys == std::slice::from_ref(key),
        }
    }

    /// The file after a round. `None` if it has a KMS provider for Secrets.
    pub fn after(&self, round: KeyRound, key: &EncryptionKey) -> Option<Vec<u8>> {
        let mut keys = self.keys_of_secrets();
        keys.retain(|own| own != key && round != KeyRound::Retire);
        keys.insert(if round == KeyRound::Add { keys.len() } else { 0 }, key.clone());
        let providers: Value = keys.iter().map(|key| key.0.entry()).collect::<Option<_>>()?;
        let mut new = self.clone();
        if new.document.is_null() {
            new.document = json!({ "apiVersion": "apiserver.config.k8s.io/v1", "kind": "EncryptionConfiguration", "resources": [] });
        }
        let rules = new.document["resources"].as_array_mut()?;
        match self.rule_of_secrets() {
            Some(index) => rules[index]["providers"] = providers,
            None => rules.insert(0, json!({ "resources": ["secrets"], "providers": providers })),
        }
        let comment = if round == KeyRound::Retire { String::new() } else { format!("{UNFINISHED}{}\n", key.name()) };
        // After a comment, only YAML can follow.
        let entries = new.document.as_object()?.iter();
        let lines = entries.flat_map(|(name, value)| crate::formats::yaml_edit::entry(name, value, 0));
        Some(lines.fold(comment, |file, line| file + &line + "\n").into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn neighboring_rounds_read_what_the_other_writes() {
        let mut config = EncryptionConfig::default();
        for name in ["on", "2027"] {
            let key = EncryptionKey::secretbox(name.into(), [name.as_bytes()[0]; 32]);
            for round in [KeyRound::Add, KeyRound::Promote, KeyRound::Retire] {
                assert!(!config.has_reached(round, &key));
                let file = String::from_utf8(config.after(round, &key).unwrap()).unwrap();
                let next = EncryptionConfig::parse(file.as_bytes()).unwrap();
                let [before, after] = [&config, &next].map(EncryptionConfig::keys_of_secrets);
                assert!(before.contains(&after[0]) && after.contains(&before[0]), "{round:?}");
                assert!(next.has_reached(round, &key) && file.contains(&format!("name: \"{name}\"")));
                assert_eq!(EncryptionConfig::unfinished_key(&file), (round != KeyRound::Retire).then_some(name));
                config = next;
            }
        }
    }
}
