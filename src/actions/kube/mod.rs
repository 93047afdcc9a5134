//! Actions that use the Kubernetes API. Each one is shown as the equivalent `kubectl` command.

mod calico;
mod calico_pods;
mod canary;
mod define;
mod drain;
pub(super) mod kubectl;
mod kubelet_access;
mod lease;
mod masters;
pub(super) mod node;
mod object;
mod patch;
mod pod_batch;
mod proxy_pods;
mod rollout;
mod save;
mod tokens;
mod undo;

pub use calico::{CERT_ENTRY, Calico, ENTRY, NewCert, SetEndpoints, SetSecret};
pub use calico_pods::{Pods, RollPods, stale_pods};
pub use canary::{CanaryPlace, CanaryResult, DeleteCanary, MASTER_TAINTS, RunCanary, canary_exists};
pub use define::{DefineObject, DeleteAddonPod, DeletePods, Undefine};
pub use drain::DrainNode;
pub(super) use drain::evict_some;
pub use kubelet_access::{BindKubeletClient, KubeletsAdmit};
pub use lease::FreeLease;
pub use masters::{StartMaster, Starting, WaitMasters};
pub use node::{DeleteNode, MarkNode, Marks};
pub use object::{ApplyMap, DeleteObject, PatchAll, SetData};
pub use patch::PatchObject;
pub use proxy_pods::{OldProxy, ProxyPods, RestartProxies};
pub use rollout::RolledOut;
pub use save::SaveObject;
pub use tokens::{Refusal, Tokens, TokensAccepted, ask_tokens};
pub use undo::KubeUndo;
