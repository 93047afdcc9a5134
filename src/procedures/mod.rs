//! Procedures: what banister can do to a cluster. Each one has its own file with its steps and all of its rules, and
//! [`prepare`] makes a run of it.

mod backup;
mod backup_dir;
pub mod catalog;
mod clients;
mod defrag;
mod edits;
mod examination;
mod external_etcd;
mod goal;
pub mod history;
mod inventory;
mod joining;
mod leaving;
mod list;
mod masters;
mod named_change;
pub mod offer;
mod phases;
mod procedure;
mod profile;
mod rebuild;
mod renew;
mod repair;
mod restore;
mod run;
mod run_logs;
mod undo;
mod verify_backup;

pub use backup::BackUp;
pub use defrag::Defrag;
pub use examination::Examination;
pub use goal::Goal;
pub use list::Steps;
pub use masters::Masters;
pub use named_change::NamedChange;
pub use procedure::Procedure;
pub use profile::{Listing, Nature, Profile, Urgency};
pub use rebuild::Rebuild;
pub use renew::Renew;
pub use repair::Repair;
pub use restore::Restore;
pub use run::{Prepared, Task, Workplace, operator_name, prepare};
pub use run_logs::{RoutineLogs, RunLogDir, RunLogs};
pub use undo::Undo;
pub use verify_backup::VerifyBackup;
