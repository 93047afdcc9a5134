//! Lets steps share the answers of hosts while nothing changes. Many steps read the same files, and each command costs a
//! round trip and a login shell.

use std::sync::OnceLock;

use super::SharedStep;
use crate::remote::Reader;

/// The answers that the hosts have given to some steps. It must be dropped before the next prompt or action, because
/// the hosts can change from then on.
#[derive(Default)]
pub struct SharedReads(OnceLock<Reader>);

impl SharedReads {
    /// The same step, which uses these answers and adds its own.
    pub(super) fn attach(&self, step: &SharedStep) -> SharedStep {
        step.sharing(self).unwrap_or_else(|| step.clone())
    }

    /// The reader that holds the answers. The first step creates it.
    pub(crate) fn reader(&self, create: impl FnOnce() -> Reader) -> Reader {
        self.0.get_or_init(create).clone()
    }
}
