//! Why a file cannot be edited.

pub(super) type Result<T, E = EditError> = std::result::Result<T, E>;

/// Reason why a file can't be edited. The caller adds host and path. The message shows nothing else of the file,
/// because it may contain secrets.
#[derive(Debug, Clone, thiserror::Error, PartialEq, Eq)]
pub enum EditError {
    /// A required flag or entry is missing.
    #[error("{}", tr!("has no {what}; add it as on the other masters, then run again", what = _0))]
    Missing(String),
    #[error("{}", tr!("has --{flag} more than once (lines {lines}); keep one, then run again", flag, lines))]
    Twice {
        /// Without dashes.
        flag: String,
        /// Line numbers, separated by commas.
        lines: String,
    },
    #[error("{}", tr!("is not valid JSON or YAML: {what}; fix it, then run again", what = _0))]
    Unreadable(String),
    /// The value was parsed, but its position in the text is not certain.
    #[error("{}", tr!("has {what} in a form that banister cannot edit; change it manually, then run again", what = _0))]
    Elusive(String),
    /// The new file would still mention the host that it was copied from.
    #[error(
        "{}", tr!("line {line} contains {needle} for an unknown purpose, so banister does not copy the file; \
             change that line or copy the file manually, then run again", line, needle))]
    Leftover {
        /// Counted from 1.
        line: usize,
        /// Name or address that was found.
        needle: String,
    },
    /// The text is not clear enough to edit it without guessing.
    #[error("{}", tr!("line {line}: {why}, then run again", line, why))]
    Unclear {
        /// Counted from 1.
        line: usize,
        /// Problem, and how to fix it by hand.
        why: String,
    },
}

impl EditError {
    pub(super) fn unclear(line: usize, why: impl Into<String>) -> Self {
        Self::Unclear { line, why: why.into() }
    }
}
