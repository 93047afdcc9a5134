//! The guard: every change of every procedure, resumed run and undo passes it. It judges the operation and the live
//! cluster, not what a step says about itself.
//!
//! | [`Rule`] | file |
//! |---|---|
//! | 1. the right cluster | `identity.rs`, `review/objects.rs` |
//! | 2. voters stay whole | `review/voters.rs`, `review/replacement.rs` |
//! | 3. only our own changes | `ledger.rs`, `review/files.rs`, `review/objects.rs` |
//! | 4. nothing is destroyed | `review/keys.rs` |
//! | 5. a true ending | `health.rs` |
//!
//! The same review runs three times: on a whole undo before its first action, on a step's plan before the question, and on
//! each operation right before it runs.

mod announce;
mod health;
mod identity;
mod impact;
mod ledger;
mod mandate;
mod review;
mod rule;
mod run;
mod site;
mod state;

pub use identity::Identity;
pub use impact::{Impact, MemberKey, Replacement};
pub use ledger::{Intended, Ledger};
pub use mandate::{Cas, EtcdToReplace, Mandate};
pub use rule::{GuardError, Rule};
pub use run::{Admit, Doubt, Guard, Proposal, Purpose, Reviewed};
pub use site::Site;
pub use state::{Sighting, Thing};
