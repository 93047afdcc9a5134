//! Finds out whether a host without a working login still serves, by connecting to it from a different host.

use std::{net::Ipv4Addr, time::Duration};

use crate::{
    cluster::HostName,
    remote::{Reader, RemoteError, Target, timeout},
};

/// The deadline for one connection, including a new SSH login.
const DEADLINE: Duration = Duration::from_mins(1);

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum PortState {
    Open,
    /// The other host tried to connect, and was refused or got no response.
    Closed,
    /// The test itself failed, so the port may be open. Holds the reason.
    Unknown(String),
}

impl PortState {
    /// Connects to `target` from the host `via`.
    pub async fn test(remote: &Reader, via: &HostName, target: Target) -> Self {
        // A stalled SSH connection looks like a target that drops packets. The loopback interface always responds, so a
        // connection to it tells the two apart.
        let loopback = Target { address: Ipv4Addr::LOCALHOST.into(), ..target };
        match tokio::join!(Self::connect(remote, via, target), Self::connect(remote, via, loopback)) {
            (Self::Closed, unknown @ Self::Unknown(_)) => unknown,
            (state, _) => state,
        }
    }

    async fn connect(remote: &Reader, via: &HostName, target: Target) -> Self {
        match timeout(DEADLINE, remote.dial(via, target)).await {
            Ok(Ok(_)) => Self::Open,
            Ok(Err(RemoteError::Dial { .. })) => Self::Closed,
            Ok(Err(error)) => Self::Unknown(error.what()),
            Err(_) => Self::Unknown(tr!("SSH did not respond within {seconds} s", seconds = DEADLINE.as_secs())),
        }
    }
}

/// The blocker for a `host` whose port is in the state [`PortState::Unknown`].
pub fn unknown_power(host: &HostName, via: &HostName, why: &str) -> super::Finding {
    super::Finding::block(
        None,
        tr!("cannot test from {via} whether {host} is powered off: {why}", via, host, why),
        trs!("An unreachable host may still be running."),
        tr!(
            "Run the command again. If it fails again, fix the slow SSH login on {via}, or set `AllowTcpForwarding yes` in its sshd_config.",
            via
        ),
    )
}
