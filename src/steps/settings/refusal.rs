//! The refusal of a change.

use crate::{inspect::Code, steps::prelude::*};

/// The error for a change that is refused before it begins.
pub fn refuse<T>(
    host: Option<&HostName>,
    what: impl Into<String>,
    why: impl Into<String>,
    fix: impl Into<String>,
) -> Result<T> {
    let finding =
        Finding::block(host, crate::remote::clean::line(&what.into()), why, crate::remote::clean::line(&fix.into()));
    Err(ActionError::Blocked(vec![Finding { code: Code::SettingRefused, ..finding }]))
}
