//! Builds the command line that runs a script as root on a host, with or without sudo. For each host, a harmless test
//! script first checks that the login shell does not change a quoted script, and that the script runs as root. The startup files
//! of a login shell can print anything, so a script marks where its own output begins.

use base64::{Engine, engine::general_purpose::STANDARD};
use bytes::Bytes;
use russh::ChannelMsg;
use secrecy::{ExposeSecret, SecretString};

use super::{
    channel::Reading,
    launch::{Launch, SYSTEM_PATH},
};
use crate::remote::{SecretBytes, clean, script::script};

/// The line before a script's own output.
pub(super) const BEGIN: &str = "banister-output-begins";

/// Maximum length of the command line: Linux limits a single argument to 128 KiB, and sshd passes the whole line as
/// one.
const LONGEST: usize = 120 << 10;
/// Marks the end of the sudo password, which sudo may not have read.
const END_OF_PASSWORD: &str = "banister: end of password";
/// Test script with everything that a login shell might change: quotes, backslashes, an exclamation mark, a newline.
const PROBE: &str = "printf '%s\\n' 'it'\"'\"'s a\\\\b!\nc'; id -u";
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
    /// Returns the command line for the login shell. It prints [`BEGIN`] to both outputs first.
    pub fn command(&self, script: &str, launch: Launch) -> Result<String, String> {
        self.unmarked(&format!("echo {BEGIN}; echo {BEGIN} >&2; {script}"), launch)
    }

    /// The same without [`BEGIN`].
    pub fn unmarked(&self, script: &str, launch: Launch) -> Result<String, String> {
        self.line(&launch.launcher(), &(launch.prelude() + script))
    }

    /// Returns the command line for [`PROBE`]. It tests the login itself, so it runs in the login's environment.
    pub fn probe(&self) -> Result<String, String> {
        self.line("", &format!("PATH=\"${{PATH:+$PATH:}}{SYSTEM_PATH}\"\n{PROBE}"))
    }

    fn line(&self, launcher: &str, script: &str) -> Result<String, String> {
        let script = if let Rights::SudoPassword(_) = self.rights {
            script!("skip-password.sh").word("end_of_password", END_OF_PASSWORD).render() + "\n" + script
        } else {
            script.to_owned()
        };
        let shell = if self.encoded {
            format!("/bin/sh -c 'eval \"$(printf %s {} | base64 -d)\"'", STANDARD.encode(script))
        } else {
            format!("/bin/sh -c {}", quote(&script))
        };
        let shell = if launcher.is_empty() { shell } else { format!("{launcher} {shell}") };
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
    /// The login shell changed the script.
    Spoiled,
}

/// Parses the output of [`PROBE`].
pub(super) fn probed(stdout: &str) -> Probed {
    let uid = stdout.split_once(PROBED).and_then(|(_, rest)| rest.lines().next()?.parse().ok());
    uid.map_or(Probed::Spoiled, Probed::Clean)
}

/// The end of the output before [`BEGIN`].
#[derive(Default)]
pub(super) struct Greeting(Vec<u8>);

impl Greeting {
    /// Takes the next bytes. Returns those after [`BEGIN`] when that line is complete.
    pub fn skip(&mut self, data: &[u8]) -> Option<Bytes> {
        let line = format!("{BEGIN}\n");
        self.0.extend_from_slice(data);
        if let Some(at) = memchr::memmem::find(&self.0, line.as_bytes()) {
            return Some(self.0.split_off(at + line.len()).into());
        }
        self.0.drain(..self.0.len().saturating_sub(line.len()));
        None
    }
}

/// A command that has ended before [`BEGIN`].
pub(super) struct Ended {
    pub status: Option<u32>,
    /// Its last part, cleaned.
    pub stderr: String,
}

/// Reads until [`BEGIN`], and returns the bytes that came with it.
pub(super) async fn until_begin(read: &mut Reading) -> Result<Bytes, Ended> {
    const KEPT: usize = 1024;
    let mut greeting = Greeting::default();
    let mut status = None;
    let mut stderr = Vec::new();
    loop {
        match read.wait().await {
            Some(ChannelMsg::Data { data }) => {
                if let Some(rest) = greeting.skip(&data) {
                    return Ok(rest);
                }
            }
            Some(ChannelMsg::ExtendedData { data, .. }) => {
                stderr.extend_from_slice(&data);
                stderr.drain(..stderr.len().saturating_sub(KEPT));
            }
            Some(ChannelMsg::ExitStatus { exit_status }) => status = Some(exit_status),
            None | Some(ChannelMsg::Close | ChannelMsg::Failure) => {
                return Err(Ended { status, stderr: clean::text(&String::from_utf8_lossy(&stderr)) });
            }
            Some(_) => {}
        }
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
            let out = under(&shell.command(PROBE, Launch::Plain).unwrap(), b"", "");
            assert!(matches!(probed(&out), Probed::Clean(_)), "{encoded}: {out:?}");
        }
    }

    #[test]
    fn an_encoded_line_holds_nothing_a_shell_could_trip_over() {
        let line = RootShell { encoded: true, ..RootShell::default() }.command(PROBE, Launch::Downloading).unwrap();
        assert!(!line.contains(['\\', '!', '\n']), "{line}");
    }

    #[test]
    fn noise_and_damage_are_told_apart() {
        assert_eq!(probed("it's a\\\\b!\nc\n0\n"), Probed::Clean(0));
        assert_eq!(probed("Welcome!\nit's a\\\\b!\nc\n0\n"), Probed::Clean(0));
        assert_eq!(probed("it's a\\b!\nc\n0\n"), Probed::Spoiled);
        assert_eq!(probed(""), Probed::Spoiled);
    }

    #[test]
    fn a_sudo_password_never_reaches_the_script_whether_sudo_reads_it_or_not() {
        let shell = RootShell { rights: Rights::SudoPassword("hunter2".into()), encoded: false };
        let line = shell.unmarked("cat", Launch::Plain).unwrap();
        assert!(!line.contains("hunter2"), "the password must not be in argv");
        let mut stdin = shell.preamble().unwrap().expose().to_vec();
        stdin.extend_from_slice(b"content\n");
        let skip_options = "while [ \"$1\" != -- ]; do shift; done; shift";
        let reads = format!("read -r password; [ \"$password\" = hunter2 ] || exit 9; {skip_options}; exec \"$@\"");
        assert_eq!(under(&line, &stdin, &reads), "content\n");
        assert_eq!(under(&line, &stdin, &format!("{skip_options}; exec \"$@\"")), "content\n");
    }

    #[test]
    fn a_greeting_is_dropped_wherever_the_packets_end() {
        let all = format!("Welcome{BEGIN}\n{BEGIN}\nrest");
        for at in 0..all.len() {
            let (first, second) = all.as_bytes().split_at(at);
            let mut greeting = Greeting::default();
            let rest = match greeting.skip(first) {
                Some(rest) => [&rest[..], second].concat(),
                None => greeting.skip(second).unwrap().to_vec(),
            };
            assert_eq!(rest, format!("{BEGIN}\nrest").as_bytes(), "{at}");
        }
    }

    #[test]
    fn a_script_too_long_for_one_argument_is_refused() {
        assert!(RootShell::default().command(&"x".repeat(LONGEST), Launch::Plain).is_err());
    }
}
