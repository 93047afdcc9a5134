//! Two-person approval: a second person confirms each quorum change with a code from their own terminal. This prevents
//! mistakes, not attacks: the operator is root on every host.

use std::fmt;

use ring::{
    digest::{SHA1_FOR_LEGACY_USE_ONLY, digest},
    hmac::{self, HMAC_SHA1_FOR_LEGACY_USE_ONLY},
    rand::{SecureRandom as _, SystemRandom},
};
use secrecy::{ExposeSecret, SecretSlice};

use super::step::StepId;
use crate::remote::clean;

/// Length of a secret in bytes.
const SECRET: usize = 10;

/// Letters of a pairing line, without letters that are easy to confuse (Crockford's Base32).
const LETTERS: &[u8; 32] = b"0123456789ABCDEFGHJKMNPQRSTVWXYZ";

/// Number of letters in a pairing line, with 5 bits each: the secret and a checksum of 10 bits.
const LENGTH: usize = 18;

/// Maximum length of a name in characters.
const NAME: usize = 40;

/// Name and secret of the second person.
///
/// `banister approve` creates the secret and shows it once, as a line that the second person types at the operator's
/// terminal when the run begins. Before each quorum change, the operator's screen shows the step and a new number. The
/// second person types both into `banister approve`, reads there what the step does, and gets a code of 6 digits: an
/// HOTP value (RFC 4226) of the secret over step and number. It is valid for this question only.
pub struct Pairing {
    name: String,
    secret: SecretSlice<u8>,
}

impl fmt::Debug for Pairing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Pairing({})", self.name)
    }
}

/// Approval of one step by the second person. Only [`Pairing::check`] creates it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Second {
    step: StepId,
    name: String,
}

impl Second {
    pub fn step(&self) -> &StepId {
        &self.step
    }

    pub fn name(&self) -> &str {
        &self.name
    }
}

/// Error in a pairing line. The message ends with the fix.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum PairingError {
    /// The line is not a name and 18 letters.
    #[error(
        "{}",
        trs!("this is not the line from `banister approve` (a name, a space and 18 characters); type it exactly as shown there")
    )]
    Form,
    /// The check letters at the end of the line don't match.
    #[error(
        "{}",
        trs!("the line contains a typo; compare it with `banister approve` and type it again")
    )]
    Check,
}

impl Pairing {
    /// Creates a pairing with a random secret.
    pub fn new(name: &str) -> Result<Self, String> {
        Ok(Self { name: one_word(name), secret: random::<SECRET>()?.to_vec().into() })
    }

    /// Line to type at the operator's terminal: `NAME XXXX-XXXX-XXXX-XXXX-XX`.
    pub fn line(&self) -> String {
        let bits = with_checksum(self.secret.expose_secret());
        let letter = |i: usize| char::from(LETTERS[usize::try_from(bits >> (5 * i) & 31).unwrap_or(0)]);
        let letters: Vec<char> = (0..LENGTH).rev().map(letter).collect();
        let groups: Vec<String> = letters.chunks(4).map(|group| group.iter().collect()).collect();
        format!("{} {}", self.name, groups.join("-"))
    }

    /// Reads a typed line. Accepts O for 0, and I and L for 1.
    pub fn parse(line: &str) -> Result<Self, PairingError> {
        let (name, letters) = line.trim().split_once(char::is_whitespace).ok_or(PairingError::Form)?;
        let mut bits = 0_u128;
        let mut length = 0;
        for c in letters.chars().filter(|c| !c.is_whitespace() && *c != '-') {
            let c = match c.to_ascii_uppercase() {
                'O' => '0',
                'I' | 'L' => '1',
                other => other,
            };
            let value = LETTERS.iter().position(|l| char::from(*l) == c).ok_or(PairingError::Form)?;
            bits = bits << 5 | value as u128;
            length += 1;
        }
        if length != LENGTH {
            return Err(PairingError::Form);
        }
        let secret = (bits >> 10).to_be_bytes()[16 - SECRET..].to_vec();
        if with_checksum(&secret) != bits {
            return Err(PairingError::Check);
        }
        Ok(Self { name: one_word(name), secret: secret.into() })
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    /// Code of 6 digits for a step and a number.
    pub fn code(&self, step: &str, number: &str) -> String {
        let key = hmac::Key::new(HMAC_SHA1_FOR_LEGACY_USE_ONLY, self.secret.expose_secret());
        let tag = hmac::sign(&key, format!("banister two keys\n{step}\n{number}").as_bytes());
        let digest: &[u8] = tag.as_ref();
        // RFC 4226, section 5.3: the last 4 bits are the offset of a 31-bit number.
        let at = usize::from(digest[19] & 0xf);
        let bits = digest[at..at + 4].iter().fold(0_u32, |bits, byte| bits << 8 | u32::from(*byte)) & 0x7fff_ffff;
        format!("{:06}", bits % 1_000_000)
    }

    /// Returns the approval if the code is right for this step and number.
    pub fn check(&self, step: &StepId, number: &str, code: &str) -> Option<Second> {
        let digits: String = code.chars().filter(|c| !c.is_whitespace()).collect();
        let right = self.code(&step.to_string(), number);
        let same =
            digits.len() == right.len() && digits.bytes().zip(right.bytes()).fold(0, |d, (a, b)| d | (a ^ b)) == 0;
        same.then(|| Second { step: step.clone(), name: self.name.clone() })
    }
}

/// Random number of 5 digits for one question.
pub fn number() -> Result<String, String> {
    Ok(format!("{:05}", u32::from_be_bytes(random::<4>()?) % 100_000))
}

fn random<const N: usize>() -> Result<[u8; N], String> {
    let mut bytes = [0; N];
    SystemRandom::new()
        .fill(&mut bytes)
        .map_err(|_| trs!("could not get random bytes from the system; try again").to_owned())?;
    Ok(bytes)
}

/// The secret as a number, followed by the first 10 bits of its SHA-1.
fn with_checksum(secret: &[u8]) -> u128 {
    let digest = digest(&SHA1_FOR_LEGACY_USE_ONLY, secret);
    let sum: &[u8] = digest.as_ref();
    let bits = secret.iter().fold(0_u128, |bits, byte| bits << 8 | u128::from(*byte));
    bits << 10 | u128::from(sum[0]) << 2 | u128::from(sum[1] >> 6)
}

/// Removes control characters from a name and replaces spaces with `-`.
fn one_word(name: &str) -> String {
    let word: String = clean::line(name).split_whitespace().collect::<Vec<_>>().join("-").chars().take(NAME).collect();
    if word.is_empty() { "approver".into() } else { word }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cluster::HostName;

    fn step(host: &str) -> StepId {
        StepId { kind: "etcd.promote", host: Some(HostName::new(host)) }
    }

    #[test]
    fn what_one_terminal_shows_the_other_takes() {
        let pairing = Pairing::new("Wang Fang\u{1b}[2J").unwrap();
        let line = pairing.line();
        assert!(line.starts_with("Wang-Fang ") && line.len() == "Wang-Fang ".len() + 22, "{line}");
        let sloppy = line.to_lowercase().replace('-', " ").replacen("wang fang", "Wang-Fang", 1).replace('0', "o");
        for typed in [line.clone(), format!("  {line} "), sloppy] {
            let operator = Pairing::parse(&typed).unwrap();
            assert_eq!(operator.name(), "Wang-Fang");
            let code = pairing.code("etcd.promote@master04", "48213");
            assert_eq!(code.len(), 6);
            let spaced = format!("{} {}", &code[..3], &code[3..]);
            let second = operator.check(&step("master04"), "48213", &spaced).unwrap();
            assert_eq!((second.name(), second.step()), ("Wang-Fang", &step("master04")));
        }
    }

    #[test]
    fn a_code_is_good_for_one_question_only() {
        let pairing = Pairing { name: "w".into(), secret: vec![7; SECRET].into() };
        let code = pairing.code("etcd.promote@master04", "48213");
        assert!(pairing.check(&step("master04"), "48213", &code).is_some());
        assert_eq!(pairing.check(&step("master05"), "48213", &code), None, "another step");
        assert_eq!(pairing.check(&step("master04"), "48214", &code), None, "another question");
        let other = Pairing { name: "w".into(), secret: vec![8; SECRET].into() };
        assert_eq!(other.check(&step("master04"), "48213", &code), None, "another person");
        for wrong in ["", "12345", "1234567", &format!("{code}0")] {
            assert_eq!(pairing.check(&step("master04"), "48213", wrong), None, "{wrong}");
        }
    }

    #[test]
    fn a_slip_in_the_line_is_told_at_once() {
        let line = Pairing::new("w").unwrap().line();
        let last = if line.ends_with('Z') { 'Y' } else { 'Z' };
        let wrong = format!("{}{last}", &line[..line.len() - 1]);
        assert_eq!(Pairing::parse(&wrong).unwrap_err(), PairingError::Check);
        for none in ["", "w", "w ABC", "w UUUU-UUUU-UUUU-UUUU-UU", &format!("{line}0")] {
            assert_eq!(Pairing::parse(none).unwrap_err(), PairingError::Form, "{none}");
        }
    }

    #[test]
    fn the_secret_shows_in_no_debug_and_numbers_differ() {
        let pairing = Pairing::new("w").unwrap();
        assert_eq!(format!("{pairing:?}"), "Pairing(w)");
        let numbers: std::collections::BTreeSet<_> = (0..8).map(|_| number().unwrap()).collect();
        assert!(numbers.len() > 1 && numbers.iter().all(|n| n.len() == 5), "{numbers:?}");
    }
}
