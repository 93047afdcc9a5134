//! The settings of a master's kubelet that a new master's host must fit.

use serde_json::Value;

use crate::{
    cluster::HostName,
    formats::yaml,
    inspect::HostSeen,
    remote::{Reader, RemoteError, clean, op::Runtime, script::processes::Program},
};

/// kubelet's default since 1.27.
pub(super) const CONTAINERD: &str = "unix:///run/containerd/containerd.sock";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KubeletSettings {
    pub runtime: Runtime,
    /// That of the runtime, as these settings spell it. Before 1.24, kubeadm wrote no scheme.
    pub socket: String,
    /// `systemd` or `cgroupfs`.
    pub driver: String,
    /// Image of the sandbox, if kubelet chooses it and not the runtime.
    pub sandbox: Option<String>,
    pub allows_swap: bool,
    /// Whether its settings allow cgroup v1, whatever the default is.
    pub allows_cgroup_v1: bool,
    pub has_node_ip: bool,
}

impl KubeletSettings {
    /// Reads the configuration file that the flags of the host's kubelet name.
    pub async fn read(remote: &Reader, host: &HostName, seen: Option<&HostSeen>) -> Result<Self, RemoteError> {
        let kubelet = seen.and_then(|seen| seen.components.get(Program::Kubelet));
        let text = match kubelet.and_then(|kubelet| kubelet.file("config")) {
            Some(path) => remote.on(host).lossy_text(&path).await?,
            None => None,
        };
        Ok(Self::of(&kubelet.map(|kubelet| kubelet.flags.clone()).unwrap_or_default(), &text.unwrap_or_default()))
    }

    /// `config` is the text of its configuration file.
    pub fn of(flags: &crate::formats::flags::Flags, config: &str) -> Self {
        let config = yaml::parse::<Value>(config).unwrap_or_default();
        let flag = |name: &str| flags.get(name).map(String::as_str);
        let setting = |name, key: &str| flag(name).or(config[key].as_str()).filter(|v| !v.is_empty()).map(clean::line);
        let is_off = |name, key: &str| flag(name).map_or(config[key] == false, |value| value == "false");
        let socket = setting("container-runtime-endpoint", "containerRuntimeEndpoint");
        let runtime = match &socket {
            Some(socket) if socket.ends_with("/dockershim.sock") => Runtime::Dockershim,
            Some(socket) => Runtime::Cri(format!("unix://{}", socket.trim_start_matches("unix://"))),
            // kubeadm sets this flag only for docker.
            None if flag("network-plugin").is_some() => Runtime::Dockershim,
            None => Runtime::Cri(CONTAINERD.into()),
        };
        let uses_docker = runtime == Runtime::Dockershim;
        Self {
            socket: socket.filter(|_| !uses_docker).unwrap_or_else(|| runtime.socket().into()),
            runtime,
            driver: setting("cgroup-driver", "cgroupDriver").unwrap_or_else(|| "cgroupfs".into()),
            sandbox: flag("pod-infra-container-image").filter(|_| uses_docker).map(clean::line),
            allows_swap: is_off("fail-swap-on", "failSwapOn"),
            allows_cgroup_v1: is_off("fail-cgroupv1", "failCgroupV1"),
            has_node_ip: flag("node-ip").is_some(),
        }
    }
}
