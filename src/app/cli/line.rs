//! The command line as it was typed, from which an error message derives the corrected command.

use std::fmt;

use crate::remote::clean;

/// The arguments, without the name of the program.
#[derive(Clone, PartialEq, Eq)]
pub struct Line(pub(super) Vec<String>);

impl Line {
    pub fn typed() -> Self {
        let mut words: Vec<_> = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned()).collect();
        // An upload command can contain credentials, and errors also appear in JSON.
        let mut follows_upload = false;
        for word in &mut words {
            if follows_upload {
                *word = "COMMAND".into();
            } else if word.starts_with("--upload=") {
                *word = "--upload=COMMAND".into();
            }
            follows_upload = *word == "--upload";
        }
        Self(words)
    }

    /// Replaces the first occurrence of a word, if there is one.
    pub fn replacing(&self, old: &str, new: &[&str]) -> Self {
        let mut words = self.0.clone();
        if let Some(at) = words.iter().position(|word| word == old) {
            words.splice(at..=at, new.iter().map(|word| (*word).to_owned()));
        }
        Self(words)
    }

    pub(super) fn with(&self, flag: &str) -> Self {
        Self([&self.0[..], &[flag.to_owned()]].concat())
    }

    /// Moves a word to the front.
    pub(super) fn starting_with(&self, word: &str) -> Self {
        Self([vec![word.to_owned()], self.replacing(word, &[]).0].concat())
    }

    /// An error message that ends with this command, on a line of its own.
    pub fn suggested(&self, problem: &str) -> String {
        format!("{}\n    {self}", tr!("{problem}. Did you mean:", problem = clean::line(problem)))
    }
}

impl fmt::Display for Line {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("banister")?;
        for word in &self.0 {
            // A private key can be given to --encrypt-to by mistake.
            let word = if word.to_uppercase().contains("AGE-SECRET-KEY") { "KEY".into() } else { clean::line(word) };
            // An equals sign is special only before the name of a program.
            let is_plain = word.split('=').all(|part| shell_words::quote(part) == part);
            write!(f, " {}", if is_plain { word.as_str().into() } else { shell_words::quote(&word) })?;
        }
        Ok(())
    }
}
