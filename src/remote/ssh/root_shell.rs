//! Builds the command line that runs a script as root on a host, with or without sudo. For each host, a harmless test
//! script first checks that the login shell does not change a quoted script, that it prints nothing itself, and that
//! the script runs as root.

use base64::{Engine, engine::general_purpose::STANDARD};
use secrecy::{ExposeSecret, SecretString};

use crate::remote::SecretBytes;

/// Maximum length of the command line: Linux limits a single argument to 128 KiB, and sshd passes the whole line as
/// one.
const LONGEST: usize = 120 << 10;
/// Marks the end of the sudo password, which sudo may not have read.
const END_OF_PASSWORD: &str = "banister: end of password";
/// Test script with everything that a login shell might change: quotes, backslashes, an exclamation mark, a newline.
pub(super) const PROBE: &str = "printf '%s\\n' 'it'\"'\"'s a\\\\b!\nc'; id -u";
/// Output of [`PROBE`] before the user id.
const PROBED: &str = "it's a\\\\b!\nc\n";
/// Maximum number of attempts to enter the sudo password.
pub(super) const ATTEMPTS: usize = 3;

/// User rights for a script.
#[derive(Clone, Default)]
pub(super) enum Rights {
    /// Rights of the login user.
    #[default]
    Own,
    /// Root through sudo, without a password.
    Sudo,
    /// Root through sudo, with this password.
    SudoPassword(SecretString),
    /// The same for the first test of the password, with a script that reads no input. Sends only one line: sudo would
    /// read a second line as a second attempt, and failed attempts can lock an account.
    SudoTry(SecretString),
}

/// Settings to run scripts on one host.
#[derive(Clone, Default)]
pub(super) struct RootShell {
    pub rights: Rights,
    /// Send scripts in base64, because the login shell (fish, csh) changes quoted scripts.
    pub encoded: bool,
}

impl RootShell {
    /// Returns the command line for the login shell.
    pub fn command(&self, script: &str) -> Result<String, String> {
        // Programs must answer in English, because banister parses the answers.
        let mut whole = String::from("export LC_ALL=C\n");
        if let Rights::SudoPassword(_) = self.rights {
            // If sudo needed no password, the password is still in standard input. Skip it, so that it never becomes
            // content.
            whole += "while IFS= read -r banister_line && [ \"$banister_line\" != '";
            whole += END_OF_PASSWORD;
            whole += "' ]; do :; done\n";
        }
        let script = whole + script;
        let shell = if self.encoded {
            format!("/bin/sh -c 'eval \"$(printf %s {} | base64 -d)\"'", STANDARD.encode(script))
        } else {
            format!("/bin/sh -c {}", quote(&script))
        };
        let line = match self.rights {
            Rights::Own => format!("exec {shell}"),
            Rights::Sudo => format!("exec sudo -n -- {shell}"),
            // `-k`: sudo always reads the password, even if it has just checked it, so that the script never gets it.
            Rights::SudoPassword(_) | Rights::SudoTry(_) => format!("exec sudo -k -S -p '' -- {shell}"),
        };
        if line.len() > LONGEST {
            return Err(tr!(
                "its script is too long for a shell ({length} bytes); this is a bug in banister",
                length = line.len()
            ));
        }
        Ok(line)
    }

    /// Data that must come first on standard input.
    pub fn preamble(&self) -> Option<SecretBytes> {
        match &self.rights {
            Rights::SudoPassword(password) => {
                Some(SecretBytes::new(format!("{}\n{END_OF_PASSWORD}\n", password.expose_secret()).into_bytes()))
            }
            Rights::SudoTry(password) => Some(SecretBytes::new(format!("{}\n", password.expose_secret()).into_bytes())),
            Rights::Own | Rights::Sudo => None,
        }
    }
}

/// Quotes a text with single quotes, for every Bourne shell.
fn quote(text: &str) -> String {
    format!("'{}'", text.replace('\'', "'\\''"))
}

/// Result of [`PROBE`].
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Probed {
    /// The script ran unchanged, with this user id.
    Clean(u32),
    /// The login shell printed this text first.
    Noisy(String),
    /// The login shell changed the script.
    Spoiled,
}

/// Parses the output of [`PROBE`].
pub(super) fn probed(stdout: &str) -> Probed {
    let Some((noise, rest)) = stdout.split_once(PROBED) else { return Probed::Spoiled };
    match rest.trim_end().parse() {
        Ok(uid) if noise.is_empty() => Probed::Clean(uid),
        Ok(_) => Probed::Noisy(noise.to_owned()),
        Err(_) => Probed::Spoiled,
    }
}

#[cfg(test)]
mod tests {
    use std::{io::Write, process::Stdio};

    use super::*;
    use crate::remote::script::testing::Place;

    /// Runs the line like a login shell, with this standard input and a fake `sudo` first in `PATH`. Returns the
    /// output.
    fn under(line: &str, stdin: &[u8], sudo: &str) -> String {
        let place = Place::new();
        place.program("sudo", sudo);
        let mut child = place.shell(line).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(stdin).unwrap();
        String::from_utf8(child.wait_with_output().unwrap().stdout).unwrap()
    }

    #[test]
    fn a_script_arrives_unharmed_plain_and_encoded() {
        for encoded in [false, true] {
            let shell = RootShell { encoded, ..RootShell::default() };
            let out = under(&shell.command(PROBE).unwrap(), b"", "");
            assert!(matches!(probed(&out), Probed::Clean(_)), "{encoded}: {out:?}");
        }
    }

    #[test]
    fn an_encoded_line_holds_nothing_a_shell_could_trip_over() {
        let line = RootShell { encoded: true, ..RootShell::default() }.command(PROBE).unwrap();
        assert!(!line.contains(['\\', '!', '\n']), "{line}");
    }

    #[test]
    fn noise_and_damage_are_told_apart() {
        assert_eq!(probed("it's a\\\\b!\nc\n0\n"), Probed::Clean(0));
        assert_eq!(probed("Welcome!\nit's a\\\\b!\nc\n0\n"), Probed::Noisy("Welcome!\n".into()));
        assert_eq!(probed("it's a\\b!\nc\n0\n"), Probed::Spoiled);
        assert_eq!(probed(""), Probed::Spoiled);
    }

    #[test]
    fn a_sudo_password_never_reaches_the_script_whether_sudo_reads_it_or_not() {
        let shell = RootShell { rights: Rights::SudoPassword("hunter2".into()), encoded: false };
        let line = shell.command("cat").unwrap();
        assert!(!line.contains("hunter2"), "the password must not be in argv");
        let mut stdin = shell.preamble().unwrap().expose().to_vec();
        stdin.extend_from_slice(b"content\n");
        let skip_options = "while [ \"$1\" != -- ]; do shift; done; shift";
        let reads = format!("read -r password; [ \"$password\" = hunter2 ] || exit 9; {skip_options}; exec \"$@\"");
        assert_eq!(under(&line, &stdin, &reads), "content\n");
        assert_eq!(under(&line, &stdin, &format!("{skip_options}; exec \"$@\"")), "content\n");
    }

    #[test]
    fn a_script_too_long_for_one_argument_is_refused() {
        assert!(RootShell::default().command(&"x".repeat(LONGEST)).is_err());
    }
}
