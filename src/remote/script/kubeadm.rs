//! What the installed kubeadm can do: its script and its parser.

use super::shell::{NOT_THERE, q};
use crate::remote::op::JoinPhase;

#[derive(Debug, Default)]
pub struct KubeadmAbilities {
    /// Phases of `kubeadm join` that it can run on their own.
    pub phases: Vec<JoinPhase>,
    /// Whether its `admin.conf` has rights only through the group `kubeadm:cluster-admins`.
    pub uses_admin_group: bool,
}

/// For a phase that is hidden or unknown, kubeadm prints the help of the command above it, which has no `--config`.
pub fn script() -> String {
    format!(
        "command -v kubeadm >/dev/null || exit {NOT_THERE}\nfor p in {phases}; do\n  \
         if kubeadm join phase $p --help 2>&1 | grep -q '^  *--config '; then echo \"phase=$p\"; fi\ndone\n\
         if kubeadm init phase kubeconfig --help 2>&1 | grep -q super-admin; then echo super-admin=1; fi",
        phases = JoinPhase::NEEDED.map(|phase| q(phase.words())).join(" ")
    )
}

pub fn parse(stdout: &str) -> KubeadmAbilities {
    let has = |phase: &JoinPhase| stdout.lines().any(|line| line.strip_prefix("phase=") == Some(phase.words()));
    KubeadmAbilities {
        phases: JoinPhase::NEEDED.into_iter().filter(has).collect(),
        uses_admin_group: stdout.lines().any(|line| line == "super-admin=1"),
    }
}
