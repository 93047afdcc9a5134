//! Finds out whether a name could be a real host, without connecting to it.

use std::{process::Stdio, time::Duration};

use tokio::{net::lookup_host, process::Command, time::timeout};

use super::{Environment, hostkey::Records, settings::resolve};
use crate::cluster::SshSettings;

/// A name that only gets the SSH settings that apply to all hosts.
const ANY_HOST: &str = "banister-any-host";
/// Deadline for resolving a name. It leaves the resolver time to try three unreachable name servers twice.
const LOOKUP: Duration = Duration::from_secs(35);

/// Whether this machine has SSH settings, a host key or an address for the name. Fails if it cannot find out.
pub async fn is_host_name(env: &Environment, name: &str) -> Result<bool, String> {
    let defaults = SshSettings::default();
    let own = resolve(env, name, None, &defaults).await?;
    // A bastion can resolve names that this machine cannot.
    if own.host != name || own.alias.is_some() || own.proxy.is_some() || !own.jumps.is_empty() {
        return Ok(true);
    }
    let usual = resolve(env, ANY_HOST, None, &defaults).await?;
    let has_settings = own.user != usual.user || own.port != usual.port || own.identities != usual.identities;
    if has_settings || Records::read(&own.known_hosts, None, name, own.port)?.has_own {
        return Ok(true);
    }
    timeout(LOOKUP, has_address(name)).await.map_err(|_| tr!("the DNS lookup timed out"))
}

/// Prefers `getent`, because a lookup inside this process cannot be canceled.
async fn has_address(name: &str) -> bool {
    let mut getent = Command::new("getent");
    match getent.args(["hosts", name]).stdin(Stdio::null()).kill_on_drop(true).output().await {
        Ok(output) => output.status.success(),
        Err(_) => lookup_host((name, 0)).await.is_ok(),
    }
}
