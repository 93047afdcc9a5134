//! Gives the file of one master the name and addresses of another, and changes nothing else. The same file on the other
//! masters tells which values are a master's own: a virtual IP or the endpoint is the same there.

use std::{cmp::Reverse, collections::BTreeSet, net::IpAddr, ops::Range};

use super::{
    Result,
    structured::{self, with_host},
    url_host,
    values::{Changes, edit_lines, edit_structured, is_comment, keyed, names, plain_key, whole_and_words, words},
};

/// Settings that must be the same on all masters, even if their value is the address of one. With another issuer, for
/// example, a new apiserver would reject all existing tokens.
const OF_CLUSTER: [&str; 4] = ["serviceaccountissuer", "serviceaccountjwksuri", "apiaudiences", "oidcissuerurl"];

/// Settings that usually name a virtual IP or another service in a static pod.
const OF_SERVICES: [&str; 5] = ["externalhostname", "address", "vip", "vipaddress", "bgppeeraddress"];

pub(super) fn is_of_cluster(key: &str) -> bool {
    OF_CLUSTER.contains(&plain_key(key).as_str())
}

/// Which occurrences of a name or an address a [`Renaming`] replaces.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Reach {
    /// Those within values, too. This suits the files that a component is known to read.
    #[default]
    WithinValues,
    /// Only values that are a single name, address or URL. This suits files of unknown purpose, whose other occurrences the
    /// operator must judge.
    WholeValues,
}

/// Words of a text, and their replacements.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Words(Vec<(String, String)>);

impl Words {
    /// Of two pairs for the same word, the first one counts.
    pub fn new(pairs: impl IntoIterator<Item = (String, String)>) -> Self {
        let mut pairs: Vec<_> = pairs.into_iter().filter(|(old, _)| !old.is_empty()).collect();
        pairs.sort_by_key(|(old, _)| Reverse(old.len()));
        Self(pairs)
    }

    /// Replaces all these words with the same mark. Then the files of different masters can be compared.
    pub fn blanking(words: impl IntoIterator<Item = String>) -> Self {
        Self::new(words.into_iter().map(|word| (word, "*".to_owned())))
    }

    pub fn replace(&self, text: &str) -> String {
        let pairs: Vec<_> = self.0.iter().filter(|(old, _)| text.contains(old.as_str())).collect();
        let mut out = String::new();
        let mut at = 0;
        while let Some(next) = text[at..].chars().next() {
            if let Some((old, new)) = pairs.iter().find(|(old, _)| is_word_at(text, at, old)) {
                out.push_str(new);
                at += old.len();
            } else {
                out.push(next);
                at += next.len_utf8();
            }
        }
        out
    }
}

/// Whether a text has this name or address, and not only a longer one.
pub fn has_word(text: &str, word: &str) -> bool {
    text.match_indices(word).any(|(at, _)| is_word_at(text, at, word))
}

fn is_word_at(text: &str, at: usize, word: &str) -> bool {
    let (before, rest) = text.split_at(at);
    let Some(after) = rest.strip_prefix(word) else { return false };
    let joins = |c: char| c.is_alphanumeric() || (c == ':' && word.contains(':'));
    let has_more_numbers = after.strip_prefix('.').is_some_and(|rest| rest.starts_with(|c: char| c.is_ascii_digit()));
    let is_longer_address = word.parse::<IpAddr>().is_ok() && (before.ends_with('.') || has_more_numbers);
    !before.ends_with(joins) && !after.starts_with(joins) && !is_longer_address
}

/// How the files of one master become those of another.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Renaming {
    pub names: Vec<(String, String)>,
    pub addresses: Vec<(IpAddr, IpAddr)>,
    /// Names and addresses of all masters; see [`Words::blanking`].
    pub blank: Words,
    /// Host and port of the API for all nodes.
    pub endpoint: Option<String>,
    pub reach: Reach,
}

/// The values in the files of other masters, each with its key.
type Values = BTreeSet<(String, String)>;

impl Renaming {
    /// Converts JSON, YAML or lines of flags and variables. `peers` are the texts of this file on other masters.
    pub fn file(&self, text: &str, peers: &[&str]) -> Result<String> {
        let theirs: Values = peers.iter().flat_map(|peer| values(peer)).collect();
        let changes = |text: &str, key: &str| self.changes(text, key, &theirs);
        if structured::parse(text).is_ok() { edit_structured(text, changes) } else { Ok(edit_lines(text, changes)) }
    }

    /// Converts a file that is known to have lines of flags and variables.
    pub(super) fn lines(&self, text: &str) -> String {
        edit_lines(text, |text, key| self.changes(text, key, &Values::new()))
    }

    /// Replaces all names and addresses, for a text that is known to be a master's own.
    pub fn own(&self, text: &str) -> String {
        Words::new(self.names.iter().cloned().chain(self.address_words())).replace(text)
    }

    fn address_words(&self) -> impl Iterator<Item = (String, String)> {
        self.addresses.iter().map(|(old, new)| (old.to_string(), new.to_string()))
    }

    fn changes(&self, text: &str, key: &str, theirs: &Values) -> Changes {
        if self.reach == Reach::WholeValues {
            let rule = |value: &str, flag: &str| {
                self.whole_value(value).filter(|new| new != value && !is_of_cluster(key) && !is_of_cluster(flag))
            };
            return whole_and_words(text, key, rule);
        }
        let changed = parts(text, key).into_iter().rev().filter_map(|(part, key)| {
            let old = &text[part.clone()];
            let new = self.value(old, key, theirs);
            (new != old).then_some((part, new))
        });
        changed.collect()
    }

    fn whole_value(&self, value: &str) -> Option<String> {
        if value.contains(',') {
            return None;
        }
        if let Some((old, new)) = self.addresses.iter().find(|(old, _)| names(value, *old)) {
            return Some(with_host(value, *old, *new));
        }
        let renamed = |name: &str| self.names.iter().find(|(old, _)| old == name).map(|(_, new)| new.clone());
        let Some((scheme, rest)) = value.split_once("://").filter(|_| !value.contains([' ', '='])) else {
            return renamed(value);
        };
        // A URL with the old name, in any domain, gets the new address, which needs no DNS.
        let (host, tail) = rest.split_at(rest.find([':', '/']).unwrap_or(rest.len()));
        renamed(host.split('.').next()?)?;
        let (_, address) = self.addresses.first()?;
        Some(format!("{scheme}://{}{tail}", url_host(*address)))
    }

    fn value(&self, value: &str, key: &str, theirs: &Values) -> String {
        let own = self.own(value);
        if own == value || theirs.contains(&(key.to_owned(), value.to_owned())) {
            return value.to_owned();
        }
        let blank = self.blank.replace(value);
        if theirs.iter().any(|(other, theirs)| other == key && self.blank.replace(theirs) == blank) {
            return own;
        }
        // No other master tells. A name such as `master` or `kubernetes` can also be an ordinary word.
        let key = plain_key(key);
        let is_endpoint = self.endpoint.as_ref().is_some_and(|endpoint| value.contains(&format!("://{endpoint}")));
        if is_endpoint || is_of_cluster(&key) || OF_SERVICES.contains(&key.as_str()) {
            value.to_owned()
        } else if ["host", "hostname", "hostnameoverride", "nodename", "id"].iter().any(|end| key.ends_with(end)) {
            own
        } else {
            Words::new(self.address_words()).replace(value)
        }
    }
}

/// The words of a text with their keys. `key` is that of the whole text.
fn parts<'a>(text: &'a str, key: &'a str) -> Vec<(Range<usize>, &'a str)> {
    words(text).into_iter().map(|(part, flag)| (part, if flag.is_empty() { key } else { flag })).collect()
}

fn values(text: &str) -> Vec<(String, String)> {
    let of = |text: &str, key: &str| -> Vec<_> {
        parts(text, key).into_iter().map(|(part, key)| (key.to_owned(), text[part].to_owned())).collect()
    };
    match structured::parse(text) {
        Ok(docs) => keyed(&structured::texts(&docs)).flat_map(|(found, key)| of(&found.value, key)).collect(),
        Err(_) => text.lines().filter(|line| !is_comment(line)).flat_map(|line| of(line, "")).collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn renaming(name: &str) -> Renaming {
        let pair = |old: &str, new: &str| (old.parse().unwrap(), new.parse().unwrap());
        Renaming {
            names: vec![(name.into(), format!("{name}-new"))],
            addresses: vec![pair("10.0.0.1", "10.0.0.4"), pair("fd00::1", "fd00::4")],
            blank: Words::blanking([name, "m2", "10.0.0.1", "10.0.0.2", "fd00::1", "fd00::2"].map(str::to_owned)),
            endpoint: Some("10.0.0.1:6443".into()),
            reach: Reach::WithinValues,
        }
    }

    fn pod(name: &str, address: &str) -> String {
        format!(
            "metadata:\n  annotations:\n    endpoint: {address}:6443 # was 10.0.0.1\nspec:\n  containers:\n  - command:\n    - --advertise-address={address}\n    - --master\n    - https://10.0.0.1:6443\n    - --service-account-issuer=https://10.0.0.1\n    - --proxy=10.0.0.11,110.0.0.1\n    - --urls=https://127.0.0.1:1,https://{address}:1\n    env:\n    - {{ name: address, value: 10.0.0.1 }}\n    - {{ name: vip_nodename, value: {name} }}\n    livenessProbe: {{ httpGet: {{ host: {address} }} }}\n"
        )
    }

    #[test]
    fn only_a_masters_own_values_change_with_and_without_other_masters() {
        for peers in [&[pod("m2", "10.0.0.2").as_str()][..], &[]] {
            assert_eq!(renaming("m1").file(&pod("m1", "10.0.0.1"), peers).unwrap(), pod("m1-new", "10.0.0.4"));
        }
    }

    #[test]
    fn other_masters_tell_what_no_rule_knows() {
        let file = |name: &str| format!("hook: https://10.0.0.1:9000\nlog: /var/log/audit-{name}.log\n");
        assert_eq!(renaming("m1").file(&file("m1"), &[&file("m2")]).unwrap(), file("m1-new"));
    }

    #[test]
    fn a_name_that_is_an_ordinary_word_stays_in_other_settings() {
        let text = "command: [--cluster-name=kubernetes, --ca=/etc/kubernetes/ca.crt]\n";
        assert_eq!(renaming("kubernetes").file(text, &[]).unwrap(), text);
    }

    #[test]
    fn lines_of_flags_get_the_addresses_of_both_families() {
        let text = "# 10.0.0.1\nA=--node-ip=10.0.0.1,fd00::1\nB=\"--hostname-override=m1 --dns=fd00::1:a\"\n";
        let new = "# 10.0.0.1\nA=--node-ip=10.0.0.4,fd00::4\nB=\"--hostname-override=m1-new --dns=fd00::1:a\"\n";
        assert_eq!(renaming("m1").file(text, &[]).unwrap(), new);
    }
}
