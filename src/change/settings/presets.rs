//! Ready-made changes. A preset only fills in settings that neither the operator nor the cluster has chosen.

use clap::ValueEnum;

use crate::{inspect::settings::Key, remote::Program};

/// The path and the content of the policy of [`Preset::Audit`].
pub const AUDIT_POLICY: (&str, &str) =
    ("/etc/kubernetes/audit/policy.yaml", include_str!("../../../assets/presets/audit-policy.yaml"));

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Preset {
    #[value(help = "Audit logging, with at most 600 MB of logs on each master")]
    Audit,
    #[value(help = "OIDC logins; needs apiserver.oidc-issuer-url and apiserver.oidc-client-id")]
    Oidc,
    #[value(help = "A quota of 8 GiB for etcd's database")]
    EtcdQuota,
    #[value(help = "Apiservers leave the load balancer before they stop")]
    GracefulShutdown,
}

impl Preset {
    pub fn name(self) -> &'static str {
        match self {
            Self::Audit => "audit",
            Self::Oidc => "oidc",
            Self::EtcdQuota => "etcd-quota",
            Self::GracefulShutdown => "graceful-shutdown",
        }
    }

    pub fn program(self) -> Program {
        if self == Self::EtcdQuota { Program::Etcd } else { Program::Apiserver }
    }

    /// The settings that only the operator knows.
    pub fn required(self) -> Vec<Key> {
        let names: &[_] = if self == Self::Oidc { &["oidc-issuer-url", "oidc-client-id"] } else { &[] };
        names.iter().map(|name| Key::new(self.program(), name)).collect()
    }

    /// Its flags for a minor version of Kubernetes.
    pub fn flags(self, minor: u32) -> Vec<(&'static str, &'static str)> {
        let since: &[(u32, &str, &str)] = match self {
            Self::Audit => &[
                (0, "audit-policy-file", AUDIT_POLICY.0),
                (0, "audit-log-path", "/var/log/kubernetes/audit/audit.log"),
                (0, "audit-log-maxage", "30"),
                (0, "audit-log-maxbackup", "5"),
                (0, "audit-log-maxsize", "100"),
            ],
            // Without a prefix, a group of the issuer could be `system:masters`.
            Self::Oidc => &[(0, "oidc-groups-claim", "groups"), (0, "oidc-groups-prefix", "oidc:")],
            Self::EtcdQuota => &[(0, "quota-backend-bytes", "8589934592")],
            // Together, they stay below the 30 s that kubelet grants a pod.
            Self::GracefulShutdown => &[
                (0, "shutdown-delay-duration", "15s"),
                (23, "shutdown-send-retry-after", "true"),
                (27, "shutdown-watch-termination-grace-period", "5s"),
            ],
        };
        since.iter().filter(|(first, ..)| minor >= *first).map(|(_, name, value)| (*name, *value)).collect()
    }

    /// Whether the value that the cluster has for one of its flags stays.
    pub fn keeps(self, current: &str, own: &str) -> bool {
        match self {
            Self::EtcdQuota => {
                current.parse::<i64>().is_ok_and(|bytes| bytes < 0 || own.parse().is_ok_and(|own: i64| bytes > own))
            }
            Self::GracefulShutdown => !["0", "0s", "false"].contains(&current),
            Self::Audit | Self::Oidc => !current.is_empty(),
        }
    }
}
