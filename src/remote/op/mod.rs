//! Operations that banister can run on a host. An operation only says what to do: [`super::script::shell`] renders it as a
//! POSIX shell script, and the practice cluster applies it to its model. The preview and the run use the same value.
//!
//! There are three kinds, by what they may do: [`Look`], [`Do`] and [`Put`].

mod any;
mod arguments;
mod balancer;
mod boot;
mod content;
mod r#do;
mod effect;
mod look;
mod probation;
mod put;
mod restore;
mod security;
mod sysctl;
mod upgrade;
mod words;

pub use any::Op;
pub use arguments::{EtcdctlAccess, JoinPhase, Owner, Runtime, UnitVerb};
pub use balancer::{Balancer, ConfPath, Starter};
pub use boot::{BootQuestion, Shutdown, Stop};
pub use content::{Content, SecretBytes, sha256_of};
pub use r#do::Do;
pub use effect::{Effect, Service};
pub use look::Look;
pub use probation::{RollbackTimer, TestStart, TimerVerb};
pub use put::{FileWrite, Put};
pub use restore::{FirstMember, RestoreOp, TRIAL_DEADLINE, staged};
pub(super) use words::list;

pub use crate::pki::{hex, sha256_hex};
pub use sysctl::Sysctl;
pub use upgrade::{Stage, UpgradeLook, UpgradeOp};
