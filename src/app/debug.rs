//! `--debug`: writes a log of what the program does to a file. Only banister's own events are logged, because those of the
//! SSH and TLS libraries can contain secrets.

use std::{
    fs::OpenOptions,
    os::unix::fs::OpenOptionsExt as _,
    path::PathBuf,
    sync::{Arc, Mutex},
    time::Instant,
};

use async_trait::async_trait;
use tracing::{Level, debug};
use tracing_subscriber::{filter::Targets, fmt, prelude::*};

use super::paths;
use crate::{
    cluster::HostName,
    remote::{BoxStream, Io, Op, Output, Remote, RemoteError, SharedRemote, Target},
};

/// Environment variable with a level, or with levels by module, such as `banister::remote=trace`.
const VARIABLE: &str = "BANISTER_LOG";

/// Starts the log if it was requested. Returns its path.
pub(super) fn start(requested: bool) -> Result<Option<PathBuf>, String> {
    let levels = std::env::var(VARIABLE).ok().filter(|v| !v.is_empty());
    if !requested && levels.is_none() {
        return Ok(None);
    }
    let targets = targets(levels.as_deref().unwrap_or("debug"))?;
    let path = paths::all_run_logs().join("debug.log");
    let open = || {
        std::fs::create_dir_all(paths::all_run_logs())?;
        OpenOptions::new().create(true).append(true).mode(0o600).open(&path)
    };
    let file = open().map_err(|e| {
        tr!("cannot write {path}: {why}; check free space and permissions", path = path.display(), why = e)
    })?;
    let lines = fmt::layer().with_ansi(false).with_writer(Mutex::new(file)).with_filter(targets);
    tracing_subscriber::registry().with(lines).init();
    debug!(version = env!("CARGO_PKG_VERSION"), pid = std::process::id(), "started");
    Ok(Some(path))
}

fn targets(levels: &str) -> Result<Targets, String> {
    if let Ok(level) = levels.parse::<Level>() {
        return Ok(Targets::new().with_target("banister", level));
    }
    let asked = levels.parse::<Targets>().unwrap_or_default();
    let ours: Vec<_> = asked.into_iter().filter(|(target, _)| target.starts_with("banister")).collect();
    if ours.is_empty() {
        return Err(tr!(
            "{variable}={levels} cannot be parsed; use a log level, such as debug or trace",
            variable = VARIABLE,
            levels
        ));
    }
    Ok(ours.into_iter().collect())
}

/// Logs every operation on the hosts.
pub(super) struct Logged(pub SharedRemote);

impl Logged {
    pub fn remote(remote: SharedRemote) -> SharedRemote {
        if tracing::enabled!(Level::DEBUG) { Arc::new(Self(remote)) } else { remote }
    }
}

#[async_trait]
impl Remote for Logged {
    fn allow_login(&self, host: &HostName) {
        self.0.allow_login(host);
    }

    fn add_host(&self, node: &crate::cluster::Node) {
        self.0.add_host(node);
    }

    async fn run(&self, host: &HostName, op: &Op, io: Io) -> Result<Output, RemoteError> {
        let began = Instant::now();
        let answer = self.0.run(host, op, io).await;
        let milliseconds = began.elapsed().as_millis();
        match &answer {
            Ok(out) => debug!(%host, op = op.summary(), status = out.status, bytes = out.stdout.len(), milliseconds),
            Err(error) => debug!(%host, op = op.summary(), %error, milliseconds),
        }
        answer
    }

    async fn dial(&self, via: &HostName, to: Target) -> Result<BoxStream, RemoteError> {
        let answer = self.0.dial(via, to).await;
        debug!(%via, %to, error = answer.as_ref().err().map(ToString::to_string), "connect");
        answer
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_events_of_banister_are_logged() {
        for levels in ["trace", "banister=trace,russh=trace", "trace,banister::remote=debug"] {
            let targets = targets(levels).unwrap();
            assert!(targets.would_enable("banister::remote", &Level::DEBUG), "{levels}");
            assert!(!targets.would_enable("russh", &Level::ERROR), "{levels}");
        }
        assert!(targets("loud please").is_err());
    }
}
