//! Expands `~`, `${NAME}` and the percent tokens of `ssh_config(5)`, which `ssh -G` leaves in its output.

use std::{
    path::{Path, PathBuf},
    sync::LazyLock,
};

use sha1::{Digest as _, Sha1};

use crate::pki::hex;

/// Name of this machine.
static LOCAL: LazyLock<String> =
    LazyLock::new(|| std::fs::read_to_string("/proc/sys/kernel/hostname").unwrap_or_default().trim().to_owned());

/// Values of the tokens for one host.
pub(super) struct Tokens<'a> {
    pub home: &'a Path,
    pub local_user: &'a str,
    /// The host as it was given to ssh.
    pub given: &'a str,
    pub host: &'a str,
    pub port: u16,
    pub user: &'a str,
    pub key_alias: Option<&'a str>,
    pub jumps: &'a str,
}

impl Tokens<'_> {
    pub fn path(&self, text: &str) -> PathBuf {
        let text = self.expand(text.trim_matches('"'), true);
        text.strip_prefix("~/").map_or_else(|| PathBuf::from(&text), |below| self.home.join(below))
    }

    /// A command for the shell, which expands variables itself. A name from a cluster file or from a host must not add
    /// commands to it.
    pub fn command(&self, text: &str) -> Result<String, String> {
        let is_plain = |c: char| c.is_alphanumeric() || "._-:@\\%+/=,".contains(c);
        let odd =
            [self.given, self.host, self.user].into_iter().find(|v| v.starts_with('-') || !v.chars().all(is_plain));
        match odd {
            Some(name) => Err(tr!(
                "{name} cannot be part of a ProxyCommand; use a name without special characters",
                name = format_args!("{name:?}")
            )),
            None => Ok(self.expand(text, false)),
        }
    }

    /// What is unknown stays as it is.
    fn expand(&self, mut text: &str, variables: bool) -> String {
        let mut done = String::new();
        while let Some(first) = text.chars().next() {
            let variable = text.strip_prefix("${").filter(|_| variables).and_then(|rest| rest.split_once('}'));
            let token = text.strip_prefix('%').and_then(|rest| rest.split_at_checked(1));
            let found = variable
                .and_then(|(name, rest)| Some((std::env::var(name).ok()?, rest)))
                .or_else(|| token.and_then(|(name, rest)| Some((self.value(name)?, rest))));
            let (value, rest) = found.unwrap_or_else(|| (first.into(), &text[first.len_utf8()..]));
            done += &value;
            text = rest;
        }
        done
    }

    fn value(&self, token: &str) -> Option<String> {
        Some(match token {
            "%" => "%".into(),
            "C" => hex(&Sha1::digest(self.expand("%l%h%p%r%j", false))),
            "d" => self.home.display().to_string(),
            "h" => self.host.into(),
            "i" => rustix::process::getuid().as_raw().to_string(),
            "j" => self.jumps.into(),
            "k" => self.key_alias.unwrap_or(self.given).into(),
            "L" => LOCAL.split('.').next()?.into(),
            "l" => LOCAL.clone(),
            "n" => self.given.into(),
            "p" => self.port.to_string(),
            "r" => self.user.into(),
            "u" => self.local_user.into(),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_are_expanded_once_and_never_add_a_command() {
        let tokens = Tokens {
            home: Path::new("/home/ann"),
            local_user: "ann",
            given: "m1",
            host: "fe80::1%p",
            port: 22,
            user: "ops",
            key_alias: None,
            jumps: "",
        };
        assert_eq!(tokens.path("~/%n-%h-%r-%u-%%p-%z密%"), Path::new("/home/ann/m1-fe80::1%p-ops-ann-%p-%z密%"));
        assert_eq!(
            tokens.path("${CARGO_NO_SUCH}/${PATH}"),
            Path::new(&format!("${{CARGO_NO_SUCH}}/{}", std::env::var("PATH").unwrap()))
        );
        assert_eq!(tokens.command("nc %n %p ${PATH}").unwrap(), "nc m1 22 ${PATH}");
        for given in ["m1;id", "$(id)", "a b", "`id`", "-oX", "a'b"] {
            assert!(Tokens { given, ..tokens }.command("nc %n").is_err(), "{given}");
        }
    }
}
