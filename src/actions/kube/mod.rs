//! Actions that use the Kubernetes API. Each one is shown as the equivalent `kubectl` command.

mod calico;
mod drain;
mod masters;
mod node;
mod patch;
mod tokens;
mod undo;

pub use calico::{CERT_ENTRY, Calico, ENTRY, NewCert, Pods, RollPods, SaveObject, SetEndpoints, SetSecret, stale_pods};
pub use drain::{DrainNode, Evictable};
pub use masters::{StartMaster, Starting, WaitMasters};
pub use node::{DeleteNode, MarkNode, Marks};
pub use patch::PatchObject;
pub use tokens::{Refusal, Tokens, TokensAccepted, ask_tokens};
pub use undo::KubeUndo;

use super::Shown;
use crate::remote::{kube::ApiAt, script::shell::qp};

/// Shows each list of arguments as `kubectl … # on HOST, through the API`, ready to copy. banister itself uses the API.
fn shown(at: &ApiAt, title: String, arguments: impl IntoIterator<Item = String>) -> Shown {
    let config = qp(&at.kubeconfig);
    let kubectl = |a: String| format!("kubectl --kubeconfig={config} {a}   # on {}, through the API", at.host);
    let commands: Vec<String> = arguments.into_iter().map(kubectl).collect();
    Shown { host: None, title, commands: commands.join("\n") }
}
