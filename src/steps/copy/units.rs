//! Units and ports of a master: container runtime, kubelet, and the control plane's listeners.

use super::inputs;
use crate::{
    inspect::kubelet::{Named, named},
    remote::script::processes::Program,
    steps::prelude::*,
};

/// Units of container runtimes, the most likely one first.
const RUNTIMES: [&str; 4] = ["docker", "containerd", "crio", "cri-o"];

/// The socket at which the source master's kubelet finds its runtime; empty if its settings do not name one.
pub(super) async fn endpoint(cx: &Ctx) -> Result<String> {
    let kubelet = inputs::on_source(cx, Program::Kubelet);
    Ok(match kubelet.and_then(|kubelet| kubelet.flag("container-runtime-endpoint")) {
        Some(endpoint) => endpoint.to_owned(),
        None => {
            inputs::config_of(cx, kubelet).await?["containerRuntimeEndpoint"].as_str().unwrap_or_default().to_owned()
        }
    })
}

/// Unit of the container runtime: the one behind the [`endpoint`], or the one that the source master's kubelet unit names,
/// or else one that runs there.
pub(in crate::steps) async fn runtime(cx: &Ctx) -> Result<String> {
    let endpoint = endpoint(cx).await?;
    if let Some(named) = RUNTIMES.into_iter().find(|runtime| endpoint.contains(runtime)) {
        return Ok(named.into());
    }
    let host = &cx.source().name;
    let text = cx.on(host).text(&cx.layout(host).kube.kubelet_unit_file).await?.unwrap_or_default();
    if let Some(named) = named_runtime(&text) {
        return Ok(named.into());
    }
    for unit in RUNTIMES {
        if cx.on(host).unit(unit).await?.active == "active" {
            return Ok(unit.into());
        }
    }
    fail(tr!(
        "{host}: no container runtime is running ({known}); start the one that kubelet uses, then run again",
        host,
        known = join(RUNTIMES)
    ))
}

/// The runtime that a unit file requires or starts after.
fn named_runtime(unit: &str) -> Option<&'static str> {
    let words = |key: &str| {
        let lines = unit.lines().filter_map(move |l| l.trim().strip_prefix(key)?.trim_start().strip_prefix('='));
        lines.flat_map(str::split_whitespace).map(|w| w.trim_end_matches(".service")).collect::<Vec<_>>()
    };
    let all = ["Requires", "BindsTo", "Wants", "After"].map(words).concat();
    RUNTIMES.into_iter().find(|r| all.contains(r))
}

/// Control plane ports that are in use on a host, with their programs.
pub(in crate::steps) async fn listeners(cx: &Ctx, host: &HostName) -> Result<Vec<(u16, String)>> {
    // controller-manager and scheduler have two ports each: the old HTTP port, and the HTTPS port that exists since
    // Kubernetes 1.12 and 1.13.
    let ports = [cx.cluster.ports.api, 10250, 10251, 10252, 10257, 10259];
    let mut listeners = cx.on(host).facts(&ports, Vec::new()).await?.listeners;
    // A plan shows them, and a restart can change the host's order.
    listeners.sort();
    Ok(listeners)
}

/// Name under which a host's kubelet registers: `--hostname-override`, or else the hostname.
pub(super) async fn kubelet_name(cx: &Ctx, host: &HostName) -> Result<String> {
    let unit = &cx.layout(host).kube.kubelet_unit_file;
    match named(&cx.remote, host, unit).await? {
        Named::Flag(name) => Ok(name),
        // kubelet converts it to lowercase.
        Named::Hostname => Ok(cx.on(host).hostname().await?.to_lowercase()),
        Named::NoUnit => fail(tr!(
            "{host}: {unit} does not exist; run again to install it, or set `layout.kubernetes.kubelet_unit_file` to the right path",
            host,
            unit = unit.display()
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_runtime_is_the_one_kubelet_needs() {
        assert_eq!(named_runtime("[Unit]\nAfter=docker.service\nRequires=docker.service\n"), Some("docker"));
        assert_eq!(named_runtime("[Unit]\nWants = network-online.target containerd.service\n"), Some("containerd"));
        assert_eq!(named_runtime("[Unit]\nAfter=network.target\n"), None);
    }
}
