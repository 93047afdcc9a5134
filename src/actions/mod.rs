//! Actions of a plan. Each action describes itself and runs itself, so that the screen shows exactly the commands that
//! run.

mod action;
pub mod alarm;
pub mod apiserver;
pub mod archive;
pub mod balancer;
pub mod batch;
pub mod bootstrap;
pub mod conditions;
mod context;
pub mod copy;
pub mod copy_cert;
pub mod crashes;
pub mod defrag;
pub mod detour;
pub mod endpoint;
mod error;
pub mod etcd;
pub mod handshake;
pub mod issue;
pub mod kube;
pub mod kubeadm;
pub mod kubelet_cert;
pub mod lock;
pub mod proxy;
pub mod reach;
pub mod renew;
pub mod restart;
pub mod restart_in_pod;
pub mod restore;
pub mod run;
pub mod sequence;
pub mod snapshot;
pub mod static_pods;
pub mod stream_snapshot;
pub mod test_tls;
pub mod tree;
mod undo;
pub mod undo_batch;
pub mod virtual_ip;
pub mod wait;

pub use action::{Action, ActionProgress, AnyAction, Shown};
pub use context::{ActionContext, Observer};
pub use error::{ActionError, fail};
pub use lock::Lease;
pub use undo::UndoAction;
