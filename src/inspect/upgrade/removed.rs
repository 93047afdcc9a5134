//! The flags, feature gates and admission plugins that a version no longer has. This table serves the report before the download.
//! It need not be complete, because the new binaries judge the flags before the first restart.

use crate::{
    formats::flags::Flags,
    remote::{
        Program::{self, Apiserver, ControllerManager, Etcd, Kubelet, Proxy, Scheduler},
        etcd::Version,
    },
};

const KUBERNETES: &[Program] = &[Apiserver, ControllerManager, Scheduler, Kubelet, Proxy];

/// The programs, the minor version, and the flags that it has removed. A `*` stands for the rest of a name.
const FLAGS: &[(&[Program], u16, &str)] = &[
    (&[Apiserver], 22, "kubelet-https"),
    (&[ControllerManager], 22, "horizontal-pod-autoscaler-use-rest-clients"),
    (&[Scheduler], 23, "algorithm-provider policy-config-file policy-configmap use-legacy-policy-config"),
    (&[Apiserver], 24, "insecure-port insecure-bind-address target-ram-mb"),
    (&[Apiserver, ControllerManager, Scheduler], 24, "port address"),
    (
        &[Kubelet],
        24,
        "network-plugin cni-bin-dir cni-conf-dir docker-endpoint image-pull-progress-deadline dynamic-config-dir",
    ),
    (&[Apiserver], 25, "service-account-api-audiences"),
    (&[ControllerManager], 25, "experimental-cluster-signing-duration deleting-pods-* register-retry-count"),
    (
        KUBERNETES,
        26,
        "logtostderr alsologtostderr log-dir log-file log-file-max-size stderrthreshold skip-headers one-output",
    ),
    (&[ControllerManager], 27, "pod-eviction-timeout enable-taint-manager"),
    (&[Kubelet], 27, "container-runtime"),
    (&[Kubelet], 31, "keep-terminated-pod-volumes iptables-masquerade-bit iptables-drop-bit"),
    (&[ControllerManager], 31, "volume-host-cidr-denylist volume-host-allow-local-loopback"),
    (&[Apiserver], 33, "cloud-provider cloud-config"),
    (&[Kubelet], 34, "register-schedulable"),
    (&[Kubelet], 35, "pod-infra-container-image"),
    (&[Etcd], 6, "enable-v2 experimental-enable-v2v3 proxy proxy-*"),
    (&[Etcd], 7, "experimental-*"),
];

const GATES: &[(u16, &str)] = &[
    (25, "TTLAfterFinished"),
    (
        27,
        "EphemeralContainers ExpandPersistentVolumes ExpandCSIVolumes CSIMigration IPv6DualStack DaemonSetUpdateSurge",
    ),
    (28, "PodSecurity MixedProtocolLBService CSIStorageCapacity ServiceInternalTrafficPolicy"),
    (29, "SeccompDefault GRPCContainerProbe JobTrackingWithFinalizers TopologyManager"),
    (32, "ValidatingAdmissionPolicy ServerSideApply CloudDualStackNodeIPs"),
    (33, "AppArmor PDBUnhealthyPodEvictionPolicy"),
];

const PLUGINS: &[(u16, &str)] = &[
    (20, "PodPreset"),
    (21, "DenyEscalatingExec DenyExecOnPrivileged"),
    (25, "PodSecurityPolicy"),
    (30, "SecurityContextDeny"),
    (31, "PersistentVolumeLabel"),
];

/// The flags that kubeadm itself has set, and that an upgrade of a kubeadm cluster removes.
const OF_KUBEADM: [(Program, &str); 7] = [
    (Apiserver, "insecure-port"),
    (ControllerManager, "port"),
    (Scheduler, "port"),
    (Kubelet, "container-runtime"),
    (Kubelet, "pod-infra-container-image"),
    (Etcd, "experimental-initial-corrupt-check"),
    (Etcd, "experimental-watch-progress-notify-interval"),
];

fn is_among(name: &str, patterns: &str) -> bool {
    patterns
        .split(' ')
        .any(|pattern| pattern.strip_suffix('*').map_or(pattern == name, |start| name.starts_with(start)))
}

fn is_removed(program: Program, flag: &str, version: Version) -> bool {
    FLAGS
        .iter()
        .any(|(programs, minor, names)| programs.contains(&program) && version.1 >= *minor && is_among(flag, names))
}

/// Those of kubeadm's own flags that this version of a program lacks.
pub fn dropped_flags(program: Program, version: Version) -> Vec<&'static str> {
    OF_KUBEADM
        .iter()
        .filter(|(own, flag)| *own == program && is_removed(program, flag, version))
        .map(|(_, flag)| *flag)
        .collect()
}

/// Each flag that this version of a program would reject, with the offending item if the flag is a list.
pub fn removed_settings(program: Program, flags: &Flags, version: Version) -> Vec<(String, Option<String>)> {
    let mut all: Vec<_> =
        flags.keys().filter(|flag| is_removed(program, flag, version)).map(|flag| (flag.clone(), None)).collect();
    for (flag, table) in
        [("feature-gates", GATES), ("enable-admission-plugins", PLUGINS), ("disable-admission-plugins", PLUGINS)]
    {
        let items = flags.get(flag).filter(|_| program != Etcd).into_iter().flat_map(|list| list.split(','));
        let names = items.filter_map(|item| item.trim().split('=').next());
        let gone = names.filter(|name| table.iter().any(|(minor, names)| version.1 >= *minor && is_among(name, names)));
        all.extend(gone.map(|name| (flag.to_owned(), Some(name.to_owned()))));
    }
    all
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_setting_counts_from_the_version_that_removes_it() {
        let flags = [("cloud-provider", "aws"), ("feature-gates", "A=true, AppArmor=true"), ("experimental-x", "1")];
        let flags = flags.map(|(name, value)| (name.to_owned(), value.to_owned())).into();
        let count = |program, version| removed_settings(program, &flags, version).len();
        assert_eq!([count(Apiserver, Version(1, 32, 9)), count(Apiserver, Version(1, 33, 0))], [0, 2]);
        assert_eq!([count(Etcd, Version(3, 6, 15)), count(Etcd, Version(3, 7, 0))], [0, 1]);
        assert_eq!(dropped_flags(Kubelet, Version(1, 34, 3)), ["container-runtime"]);
    }
}
