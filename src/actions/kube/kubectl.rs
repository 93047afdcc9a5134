//! Shows requests to the API as `kubectl` commands.

use crate::{
    actions::Shown,
    remote::{kube::ApiAt, script::shell::qp},
};

/// Shows each list of arguments as `kubectl … # on HOST, through the API`, ready to copy. banister itself uses the API.
pub(super) fn shown(at: &ApiAt, title: String, arguments: impl IntoIterator<Item = String>) -> Shown {
    let config = qp(&at.kubeconfig);
    let kubectl = |a: String| format!("kubectl --kubeconfig={config} {a}   # on {}, through the API", at.host);
    let commands: Vec<String> = arguments.into_iter().map(kubectl).collect();
    Shown { host: None, title, commands: commands.join("\n") }
}
