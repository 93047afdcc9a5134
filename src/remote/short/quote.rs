//! Quoting for commands that people paste. An interactive shell also expands `!`, `~` and braces.

use std::path::Path;

use crate::cluster::HostName;

/// Quotes a word unless all of its characters are harmless.
pub fn word(text: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_./:=,@+".contains(c);
    if !text.is_empty() && text.chars().all(is_plain) {
        return text.to_owned();
    }
    format!("'{}'", text.replace('\'', r"'\''"))
}

pub(super) fn words(all: impl IntoIterator<Item = impl AsRef<str>>) -> String {
    all.into_iter().map(|text| word(text.as_ref())).collect::<Vec<_>>().join(" ")
}

/// Quotes the argument that follows the last option, so that it cannot become an option itself.
pub(super) fn operand(text: &str) -> String {
    if text.starts_with('-') { format!("-- {}", word(text)) } else { word(text) }
}

/// Quotes a path, so that it cannot become an option either.
pub fn file(path: impl AsRef<Path>) -> String {
    let text = path.as_ref().to_string_lossy();
    if text.starts_with('-') { word(&format!("./{text}")) } else { word(&text) }
}

pub fn files(paths: impl IntoIterator<Item = impl AsRef<Path>>) -> String {
    paths.into_iter().map(file).collect::<Vec<_>>().join(" ")
}

/// Runs a command on another host, whose shell parses it a second time.
pub fn over_ssh(host: &HostName, command: &str) -> String {
    let is_plain = command.split(' ').all(|part| word(part) == part);
    format!("ssh {} {}", operand(host.as_str()), if is_plain { command.to_owned() } else { word(command) })
}
