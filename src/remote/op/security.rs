//! Warnings about the operations that weaken the security of a host.

use super::{Do, words::join};
use crate::remote::script::firewall::Protections;

impl Do {
    /// One sentence for each protection that it weakens. They name no host, so those of several hosts can be merged.
    pub fn security_warnings(&self) -> Vec<String> {
        match self {
            Self::FirewallOff(parts) => {
                let names = Protections { selinux: false, ..*parts }.names();
                let firewall = parts
                    .has_firewall()
                    .then(|| tr!("Turning off {names} weakens security: it no longer blocks any port.", names));
                let selinux =
                    parts.selinux.then(|| tr!("Making SELinux permissive weakens security: it only logs violations."));
                firewall.into_iter().chain(selinux).collect()
            }
            Self::OpenPorts { ports } => {
                vec![tr!("Opening TCP ports {ports} to all addresses weakens security.", ports = join(ports))]
            }
            Self::SetNonlocalBind { is_on: true, .. } => {
                vec![tr!("Setting ip_nonlocal_bind weakens security: any process can bind to any address.")]
            }
            _ => Vec::new(),
        }
    }
}
