//! Reads the flags on a command line, as the programs of etcd and Kubernetes do.

use std::{collections::BTreeMap, net::IpAddr};

/// Values of flags, by name without dashes.
pub type Flags = BTreeMap<String, String>;

/// Flags whose values add up if they are repeated. Of all others, the last value counts.
const LISTS: [&str; 2] = ["etcd-servers", "service-account-key-file"];

/// Returns all flags. The values of a repeated list are joined with commas.
pub fn flags(words: &[String]) -> Flags {
    let mut flags = Flags::new();
    for (name, value) in pairs(words) {
        let value = match flags.get(name) {
            Some(earlier) if LISTS.contains(&name) => format!("{earlier},{value}"),
            _ => value.to_owned(),
        };
        flags.insert(name.to_owned(), value);
    }
    flags
}

/// Returns the value of a flag, given without dashes. If it is repeated, the last value counts.
pub fn flag<'a>(words: &'a [String], name: &str) -> Option<&'a str> {
    values_of(words, name).last()
}

/// Returns each value of a flag that can be repeated.
pub fn values_of<'a>(words: &'a [String], name: &str) -> impl Iterator<Item = &'a str> {
    pairs(words).filter(move |(flag, _)| *flag == name).map(|(_, value)| value)
}

/// Whether the value of a switch turns it on. Go has several words for "off", and etcd ignores an empty variable.
pub fn is_on(value: &str) -> bool {
    !matches!(value.to_ascii_lowercase().as_str(), "" | "0" | "f" | "false")
}

/// Names and values, written as `--flag=value` or `--flag value`. `--flag` alone is `true`.
fn pairs(words: &[String]) -> impl Iterator<Item = (&str, &str)> {
    words.iter().enumerate().filter_map(move |(at, word)| {
        let flag = without_dashes(word)?;
        let next = words.get(at + 1).map(String::as_str).filter(|next| without_dashes(next).is_none());
        Some(flag.split_once('=').unwrap_or((flag, next.unwrap_or("true"))))
    })
}

/// Flag in a word, with its value after `=`. `None` for other words, such as `-1`.
fn without_dashes(word: &str) -> Option<&str> {
    // etcd accepts one dash, too. But `-c` and `-ec` are a shell's.
    let flag = word.strip_prefix("--").or_else(|| word.strip_prefix('-').filter(|flag| flag.len() > 2))?;
    flag.starts_with(|c: char| c.is_ascii_alphabetic()).then_some(flag)
}

/// Address and port of a URL. In `--initial-cluster`, it has a name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Url {
    pub name: String,
    pub address: IpAddr,
    pub port: u16,
}

/// Parses a list such as `https://10.0.0.1:2379,https://10.0.0.2:2379` or `m1=https://10.0.0.1:2380`. Leaves out URLs
/// with a DNS name or without a port.
pub fn urls(list: &str) -> Vec<Url> {
    urls_with(list, |_| None)
}

/// Like [`urls`], with the DNS names that `resolve` knows.
pub fn urls_with(list: &str, resolve: impl Fn(&str) -> Option<IpAddr>) -> Vec<Url> {
    let parse = |item: &str| {
        let (name, url) = item.split_once('=').unwrap_or(("", item));
        let url: hyper::Uri = url.trim().parse().ok()?;
        let host = url.host()?.trim_matches(['[', ']']);
        let address = host.parse().ok().or_else(|| resolve(host))?;
        Some(Url { name: name.trim().to_owned(), address, port: url.port_u16()? })
    };
    list.split(',').filter_map(parse).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn urls_are_read_with_and_without_names() {
        for (list, expected) in [
            ("https://10.0.0.1:2379,https://[fd00::1]:2379", " 10.0.0.1 2379, fd00::1 2379"),
            ("m1=https://10.0.0.1:2380, m2=https://10.0.0.2:2381", "m1 10.0.0.1 2380,m2 10.0.0.2 2381"),
            ("https://etcd.example.com:2379,https://10.0.0.1", ""),
            ("", ""),
        ] {
            let found: Vec<_> = urls(list).iter().map(|u| format!("{} {} {}", u.name, u.address, u.port)).collect();
            assert_eq!(found.join(","), expected, "{list}");
        }
    }

    #[test]
    fn flags_are_read_in_every_form() {
        for (line, expected) in [
            ("etcd --name=m1 --data-dir /d", "data-dir=/d name=m1"),
            ("etcd -name m1 -data-dir=/d", "data-dir=/d name=m1"),
            ("etcd --client-cert-auth --name m1 --debug", "client-cert-auth=true debug=true name=m1"),
            ("x --profiling=false --v 2 --oom -1", "oom=-1 profiling=false v=2"),
            ("x --eviction-hard= --v=1 --v=2", "eviction-hard= v=2"),
            ("x --etcd-servers=a,b --etcd-servers c", "etcd-servers=a,b,c"),
            ("sh -c x --a=b=c --", "a=b=c"),
        ] {
            let words: Vec<_> = line.split(' ').map(str::to_owned).collect();
            let found: Vec<_> = flags(&words).into_iter().map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(found.join(" "), expected, "{line}");
        }
    }

    #[test]
    fn one_flag_is_not_the_start_of_another() {
        let words = ["--etcd-servers=a", "--v=1", "--v", "2"].map(str::to_owned);
        assert_eq!(
            [flag(&words, "etcd-servers"), flag(&words, "v"), flag(&words, "etcd")],
            [Some("a"), Some("2"), None]
        );
    }
}
