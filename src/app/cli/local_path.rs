//! Parses the arguments that name a place to write on this machine.

use std::{ffi::OsStr, path::PathBuf};

use clap::{
    Arg, Command, Error,
    builder::{PathBufValueParser, TypedValueParser},
    error::ErrorKind,
};

/// Refuses values that other tools treat as remote, or that a shell would have expanded. The file system accepts them as
/// relative paths, so keys would end up in an unexpected local directory.
#[derive(Debug, Clone, Copy)]
pub(super) struct LocalPath;

impl TypedValueParser for LocalPath {
    type Value = PathBuf;

    fn parse_ref(&self, command: &Command, arg: Option<&Arg>, value: &OsStr) -> Result<PathBuf, Error> {
        let flag = format!("--{}", arg.and_then(Arg::get_long).unwrap_or_default());
        match objection(&flag, &value.to_string_lossy()) {
            // clap's own message would repeat the value, and a URL can contain a password.
            Some(message) => Err(Error::raw(ErrorKind::ValueValidation, message + "\n")),
            None => PathBufValueParser::new().parse_ref(command, arg, value),
        }
    }
}

fn objection(flag: &str, value: &str) -> Option<String> {
    let first = value.split('/').next().unwrap_or_default();
    let is_share = value.starts_with("//") || value.starts_with(r"\\");
    if first == "." {
        None
    } else if first.contains(':') || value.contains("://") || is_share {
        Some(tr!(
            "{flag} needs a path on this machine, but its value looks like a URL or a remote location. Write to a local or \
             mounted directory, and copy the file from there. If this really is a local name, put ./ before it, as in ./name:",
            flag
        ))
    } else if first.starts_with(['~', '$']) {
        Some(tr!(
            "the value of {flag} begins with {sign}, which no shell has expanded. Write the full path, or put ./ before it \
             if this really is the name",
            flag,
            sign = &first[..1]
        ))
    } else {
        (value == "-").then(|| tr!("{flag} cannot write to standard output; give it a path on this machine", flag))
    }
}
