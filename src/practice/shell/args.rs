//! Separates the flags of a command from its operands. It covers the styles of GNU, Go and OpenSSL.

use std::str::FromStr;

use super::context::{Ran, fail, unsupported, usage};

/// In a list of flags, this means that everything from the first operand on is an operand.
const REST: &str = "...";

#[derive(Debug, Default)]
pub struct Args<'a> {
    /// Each flag under its first name, with its value.
    pub flags: Vec<(&'static str, &'a str)>,
    pub operands: Vec<&'a str>,
}

impl<'a> Args<'a> {
    /// `known` lists the flags, as in `-a|--all -n|--lines=`. A `=` marks a flag with a value, and `-NUMBER` is a name for `-5`.
    pub fn parse(known: &'static str, words: &'a [String]) -> Ran<Self> {
        let find = |name: &str| {
            let flag =
                known.split_whitespace().find(|flag| flag.trim_end_matches('=').split('|').any(|one| one == name))?;
            Some((flag.split(['|', '=']).next()?, flag.ends_with('=')))
        };
        let mut args = Self::default();
        let mut words = words.iter().map(String::as_str);
        while let Some(word) = words.next() {
            let (name, attached) = word.split_once('=').map_or((word, None), |(name, value)| (name, Some(value)));
            if word == "--" {
                args.operands.extend(&mut words);
            } else if !word.starts_with('-') || word == "-" || word.contains(' ') && known.ends_with(REST) {
                args.operands.push(word);
                if known.ends_with(REST) {
                    args.operands.extend(&mut words);
                }
            } else if let Some((flag, has_value)) = find(name) {
                if has_value {
                    args.flags.push((flag, attached.or_else(|| words.next()).ok_or_else(usage)?));
                } else if attached != Some("false") {
                    args.flags.push((flag, ""));
                }
            } else if let Some((flag, _)) = find("-NUMBER").filter(|_| word[1..].parse::<u32>().is_ok()) {
                args.flags.push((flag, &word[1..]));
            } else {
                for (at, letter) in word.char_indices().skip(1) {
                    let (flag, has_value) = find(&format!("-{letter}")).ok_or_else(|| unsupported(name))?;
                    if has_value {
                        let attached = Some(&word[at + 1..]).filter(|value| !value.is_empty());
                        args.flags.push((flag, attached.or_else(|| words.next()).ok_or_else(usage)?));
                        break;
                    }
                    args.flags.push((flag, ""));
                }
            }
        }
        Ok(args)
    }

    pub fn values(&self, flag: &'static str) -> impl Iterator<Item = &'a str> {
        self.flags.iter().filter(move |(name, _)| *name == flag).map(|(_, value)| *value)
    }

    pub fn value(&self, flag: &'static str) -> Option<&'a str> {
        self.values(flag).last()
    }

    pub fn required(&self, flag: &'static str) -> Ran<&'a str> {
        self.value(flag).ok_or_else(usage)
    }

    pub fn has(&self, flag: &'static str) -> bool {
        self.value(flag).is_some()
    }

    pub fn number<T: FromStr>(&self, flag: &'static str) -> Ran<Option<T>> {
        let parse = |value: &str| value.parse().map_err(|_| fail(format!("invalid number for {flag}: '{value}'")));
        self.value(flag).map(parse).transpose()
    }

    /// The operands after the first `skipped` ones, or else `default`.
    pub fn operands_or(&self, skipped: usize, default: &'a str) -> Vec<&'a str> {
        if self.operands.len() > skipped { self.operands[skipped..].to_vec() } else { vec![default] }
    }

    /// The operands, of which there must be at least one.
    pub fn some(&self) -> Ran<&[&'a str]> {
        if self.operands.is_empty() { Err(usage()) } else { Ok(&self.operands) }
    }
}
