//! What a restore finds: the masters that are left, each copy of etcd's data, and earlier restores. [`examine`] follows the
//! decision tree of `docs/restore.md`.

mod aftermath;
mod bolt;
mod candidate;
mod changes;
mod choice;
mod contents;
mod damage;
mod examine;
mod external;
mod file;
mod keys;
mod kubelets;
mod limits;
mod live;
mod loss;
mod masters;
mod nodes;
mod objects;
mod record;
mod recovery;
mod sources;
mod startable;
mod texts;
mod usable;
pub mod verification;

pub use changes::{Departed, MasterChanges};
pub use choice::choose_backup;
pub use contents::{Revision, read_revision, read_snapshot_revision};
pub(super) use contents::{kube_system_in, kube_system_of_json};
pub(super) use damage::{find_damage, find_short_log, read_origin};
pub use examine::{Overwrite, Request, examine};
pub use external::Served;
pub use file::LocalSnapshot;
pub use keys::KeyEdit;
pub(crate) use limits::check_version;
pub use limits::of_preflight;
pub use limits::{check_lost, check_off};
pub use masters::{Lost, Survivor};
pub use nodes::{KubeletIdentity, NodesByName, ObsoleteNodes, has_address, has_master_role, nodes_by_name};
pub use objects::read_size;
pub use record::{ID, LastRestore, Record};
pub use recovery::{Chosen, Recovery};
pub use sources::{Place, Source};
pub use texts::{unread, unusable};
pub use usable::{Adjustments, Flaw};
