//! Changes the settings of components, and keeps manual edits. [`plan`] and [`adopt::plan`] decide everything before the first
//! change.

pub mod adopt;
pub mod apply;
mod draft;
mod effects;
mod fields;
mod flags;
mod nodes;
mod paths;
mod plan;
mod proofs;
pub mod proxy;
mod room;
pub mod store;
mod trial;
mod units;
pub mod verify;

pub(super) use draft::{Draft, in_order};
pub(super) use flags::Flag;
pub use plan::{Planned, plan};
pub(super) use proofs::Prover;
pub(super) use trial::test_flags;

use crate::{inspect::Code, steps::prelude::*};

/// The error for a change that is refused before it begins.
pub(super) fn refuse<T>(
    host: Option<&HostName>,
    what: impl Into<String>,
    why: impl Into<String>,
    fix: impl Into<String>,
) -> Result<T> {
    let finding =
        Finding::block(host, crate::remote::clean::line(&what.into()), why, crate::remote::clean::line(&fix.into()));
    Err(ActionError::Blocked(vec![Finding { code: Code::SettingRefused, ..finding }]))
}
