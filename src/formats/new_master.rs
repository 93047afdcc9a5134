//! Converts a file of a hand-built master for a new master in two edits: it completes the lists of all masters, and renames
//! what is the source master's own. [`mentions`] then finds the remaining references to that master.

use super::{
    Result,
    master_lists::Completion,
    renaming::{Reach, Renaming},
    roster::Listed,
    values::is_comment,
};
pub use super::{
    mentions::{Mention, mentions},
    secrets::masked,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Master {
    pub host: Listed,
    pub node_name: String,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Conversion {
    pub source: Master,
    pub(super) lists: Completion,
    renaming: Renaming,
}

impl Conversion {
    pub fn new(source: Master, new: Master, lists: Completion) -> Self {
        let renaming = Renaming {
            names: vec![(source.node_name.clone(), new.node_name), (source.host.name.clone(), new.host.name)],
            addresses: vec![(source.host.address, new.host.address)],
            reach: Reach::WholeValues,
            ..Renaming::default()
        };
        Self { source, lists, renaming }
    }

    /// Converts a JSON or YAML file.
    pub fn structured(&self, text: &str) -> Result<String> {
        self.renaming.file(&self.lists.structured(text)?, &[])
    }

    /// Converts an environment file or a unit.
    pub fn lines(&self, text: &str) -> String {
        self.renaming.lines(&self.lists.lines(text))
    }
}

/// Whether a text is an environment file: only comments and `NAME=value`, with continued lines.
pub fn is_environment(text: &str) -> bool {
    let is_name = |name: &str| !name.is_empty() && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
    let is_valid = |line: &str| {
        let code = line.trim_start();
        let assignment = code.strip_prefix("export ").unwrap_or(code).split_once('=');
        code.is_empty() || is_comment(line) || assignment.is_some_and(|(name, _)| is_name(name))
    };
    text.contains('=') && text.replace("\\\n", " ").lines().all(is_valid)
}

#[cfg(test)]
mod tests;
