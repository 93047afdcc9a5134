//! The user's settings for a host, as the system's ssh prints them.

use std::{collections::HashMap, ffi::OsString, time::Duration};

use super::Environment;
use crate::remote::clean;

/// Deadline for `ssh -G`: a `Match exec` block may run another program, which may log in to a CA.
const SSH_G_DEADLINE: Duration = Duration::from_mins(1);

/// Output of `ssh -G`: all values of every keyword, in order.
#[derive(Debug, Default)]
pub(super) struct Client(HashMap<String, Vec<String>>);

impl Client {
    pub fn parse(text: &str) -> Self {
        let mut all: HashMap<String, Vec<String>> = HashMap::new();
        for (key, value) in text.lines().filter_map(|l| l.trim().split_once(' ')) {
            all.entry(key.to_ascii_lowercase()).or_default().push(value.trim().to_owned());
        }
        Self(all)
    }

    pub fn one(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.first().map(String::as_str)
    }

    /// Whether there is no ssh on this machine.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn all(&self, key: &str) -> Option<impl Iterator<Item = &str>> {
        Some(self.0.get(key)?.iter().map(String::as_str).filter(|value| *value != "none"))
    }

    pub fn number(&self, key: &str) -> Option<u64> {
        self.one(key)?.parse().ok()
    }

    /// Adds those settings of another host that can also lead to this one.
    pub fn borrow_from(&mut self, mut other: Self) {
        let has_proxy = self.set("proxycommand").or(self.set("proxyjump")).is_some();
        // Without the token, the command leads to the other host.
        let takes_proxy = !has_proxy && other.set("proxycommand").is_some_and(|command| command.contains("%h"));
        for key in ["identityfile", "certificatefile"] {
            let own = self.0.entry(key.into()).or_default();
            let mut more = other.0.remove(key).unwrap_or_default();
            more.retain(|file| !own.contains(file));
            own.splice(..0, more);
        }
        let always =
            ["identityagent", "identitiesonly", "serveraliveinterval", "serveralivecountmax", "connecttimeout"];
        for key in always.into_iter().chain(takes_proxy.then_some("proxycommand")) {
            self.0.extend(other.0.remove_entry(key));
        }
    }

    /// Like [`Self::one`], for a keyword that `none` switches off.
    pub fn set(&self, key: &str) -> Option<&str> {
        self.one(key).filter(|value| *value != "none")
    }
}

/// Runs `ssh -G`. A missing ssh client is not an error, but a client that rejects its own settings is.
pub(super) async fn ask_client(
    env: &Environment,
    host: &str,
    user: Option<&str>,
    port: Option<u16>,
) -> Result<Client, String> {
    let Some((program, args)) = env.ssh_client.as_deref().and_then(<[OsString]>::split_first) else {
        return Ok(Client::default());
    };
    let mut command = tokio::process::Command::new(program);
    command.args(args).arg("-G");
    if let Some(user) = user {
        command.args(["-l", user]);
    }
    if let Some(port) = port {
        command.args(["-p", &port.to_string()]);
    }
    command.arg("--").arg(host).stdin(std::process::Stdio::null()).kill_on_drop(true);
    let output = match tokio::time::timeout(SSH_G_DEADLINE, command.output()).await {
        Err(_) => {
            return Err(tr!(
                "`ssh -G {host}` did not finish within {deadline} s; check your SSH config",
                host,
                deadline = SSH_G_DEADLINE.as_secs()
            ));
        }
        Ok(Err(e)) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Client::default()),
        Ok(Err(e)) => return Err(tr!("cannot run `ssh -G {host}`: {e}", host, e)),
        Ok(Ok(output)) => output,
    };
    if !output.status.success() {
        let why = clean::tail(&clean::text(&String::from_utf8_lossy(&output.stderr)), 3);
        return Err(tr!("`ssh -G {host}` failed: {why}; fix your SSH config", host, why));
    }
    Ok(Client::parse(&String::from_utf8_lossy(&output.stdout)))
}
