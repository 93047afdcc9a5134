//! Shows requests to the API as `kubectl` commands.

use crate::{
    actions::{ShortCommand, Shown},
    cluster::HostName,
    remote::{kube::ApiAt, script::shell::qp, short::word},
};

/// Shows each list of arguments as `kubectl … # on HOST, through the API`, ready to copy. banister itself uses the API.
pub(in crate::actions) fn shown(at: &ApiAt, title: String, arguments: impl IntoIterator<Item = String>) -> Shown {
    let arguments = Vec::from_iter(arguments);
    let short = arguments.iter().map(|arguments| kubectl(arguments)).collect();
    let config = qp(&at.kubeconfig);
    let exact = |a: String| format!("kubectl --kubeconfig={config} {a}   # on {}, through the API", at.host);
    let commands: Vec<String> = arguments.into_iter().map(exact).collect();
    Shown { host: None, title, commands: commands.join("\n"), short }
}

pub(super) fn kubectl(arguments: &str) -> ShortCommand {
    ShortCommand::anywhere(format!("kubectl {arguments}"))
}

/// A command that reads or writes a file on this host.
pub(super) fn kubectl_on(host: &str, arguments: &str) -> ShortCommand {
    ShortCommand { hosts: vec![HostName::new(host)], ..kubectl(arguments) }
}

/// Replaces the pods of a DaemonSet, for an action that learns their names only when it runs.
pub(super) fn restart_pods(namespace: &str, daemonset: &str) -> Vec<ShortCommand> {
    vec![kubectl(&format!("-n {} rollout restart daemonset/{}", word(namespace), word(daemonset)))]
}
