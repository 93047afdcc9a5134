//! The directories and binaries that the installation of a new master copies.

use std::path::{Path, PathBuf};

use crate::{
    cluster::{KubeLayout, Layout},
    inspect::HostSeen,
    remote::script::processes::Program,
};

/// File with Calico's name for the node. Calico does not accept a newline in it.
pub const NODENAME: &str = "/var/lib/calico/nodename";

/// Directories to copy besides Kubernetes' own one.
pub const TREES: [&str; 6] =
    ["/etc/calico", "/etc/cni", "/opt/cni", "/var/lib/calico", "/var/lib/cni", "/var/lib/kubelet"];

/// Files that belong to a single node and are created again when needed: kubelet's pods, rotated certificates, sockets,
/// CPU and device state and checkpoints, and the IP addresses of pods.
pub const NEVER: [&str; 14] = [
    "/var/lib/kubelet/pods",
    "/var/lib/kubelet/pki",
    "/var/lib/kubelet/plugins",
    "/var/lib/kubelet/plugins_registry",
    "/var/lib/kubelet/device-plugins",
    "/var/lib/kubelet/pod-resources",
    "/var/lib/kubelet/checkpoints",
    "/var/lib/kubelet/cpu_manager_state",
    "/var/lib/kubelet/memory_manager_state",
    "/var/lib/kubelet/dra_manager_state",
    "/var/lib/cni/networks",
    "/var/lib/cni/results",
    "/var/lib/cni/cache",
    NODENAME,
];

/// Programs of a master. The new master needs those that the source master has.
pub const BINARIES: [&str; 8] = ["dockerd", "docker", "containerd", "crio", "runc", "crictl", "kubelet", "kubectl"];

/// Further programs to copy together with a runtime.
pub const HELPERS: [&str; 9] = [
    "conmon",
    "crun",
    "pinns",
    "containerd-shim",
    "containerd-shim-runc-v1",
    "containerd-shim-runc-v2",
    "ctr",
    "docker-init",
    "docker-proxy",
];

/// Programs for the operator, which can be beside a kubelet outside of the search path.
pub const CLIENTS: [&str; 3] = ["kubectl", "crictl", "calicoctl"];

/// docker's settings. They must match kubelet's, for example the cgroup driver.
pub const DOCKER_CONFIG: &str = "/etc/docker/daemon.json";

/// Without this file, `crictl` does not find the runtime.
pub const CRICTL: &str = "/etc/crictl.yaml";

/// The binaries that a kubeadm master gets if no package has installed them on the others.
pub const KUBEADM_BINARIES: [&str; 4] = ["kubeadm", "kubelet", "kubectl", "crictl"];

/// The agent of a pod network brings only its own plugins.
pub const CNI_PLUGINS: &str = "/opt/cni/bin";

/// The directories that a master without kubeadm gets as a whole, starting with that of Kubernetes.
pub fn roots(kube: &KubeLayout, source: Option<&HostSeen>) -> Vec<PathBuf> {
    let mut roots = vec![kube.dir.clone()];
    if !kube.manifests.starts_with(&kube.dir) {
        roots.push(kube.manifests.clone());
    }
    roots.extend(TREES.map(PathBuf::from));
    let is_used = |runtime: &Program| source.is_some_and(|seen| seen.components.get(*runtime).is_some());
    let runtimes = [Program::Containerd, Program::Crio].into_iter().filter(is_used);
    roots.extend(runtimes.map(|runtime| Path::new("/etc").join(runtime.name())));
    roots
}

/// Whether a path holds the settings or certificates of etcd.
pub fn is_of_etcd(Layout { etcd, .. }: &Layout, path: &Path) -> bool {
    let is_own = [&etcd.dir, &etcd.config, &etcd.unit_file].into_iter().chain(etcd.files.all()).any(|own| own == path);
    is_own || path == etcd.flags_file() || path.starts_with(&etcd.pki)
}

/// Whether the steps that install etcd and Kubernetes are responsible for a path.
pub fn comes_with_installation(layout: &Layout, path: &Path) -> bool {
    let kube = &layout.kube;
    let is_in_directory = roots(kube, None).iter().chain([&kube.pki]).any(|dir| path.starts_with(dir));
    is_in_directory || path == kube.admin_conf || is_of_etcd(layout, path)
}
