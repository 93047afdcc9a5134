//! Runs only one changing script at a time on each host. A script continues after its connection breaks or its deadline
//! passes, so it holds a lock on its host until it ends. The next script, of this or another run, does not start before
//! that. A script that hangs is ended by its host, so the lock is released even if banister is gone.

use std::time::Duration;

use super::{
    Do, Look, Op, Put, RemoteError, clean,
    script::{Script, balancer::PAUSE_SECONDS, lock::DIR, script},
};
use crate::cluster::HostName;

/// Exit status if another command still runs; standard error then names that command.
const BUSY: u32 = 46;

/// How long a script waits for the previous one to end.
pub const PATIENCE: Duration = Duration::from_secs(5);

/// Files are copied in parallel, so each one also waits for the others of its action.
const PATIENCE_OF_COPY: Duration = Duration::from_mins(5);

/// The time that a script gets to clean up after its limit, before it is killed.
const CLEANUP: Duration = Duration::from_secs(30);

/// The limit for a transfer that keeps making progress.
const LONGEST_TRANSFER: Duration = Duration::from_hours(24);

/// When a host ends a script by itself.
#[derive(Debug, Clone, Copy)]
pub struct Limit {
    pub time: Duration,
    /// For a transfer, only the time without progress counts, because the connection may be slow.
    pub is_transfer: bool,
}

impl Limit {
    /// The longest time that the script can run.
    pub fn total(self) -> Duration {
        if self.is_transfer { LONGEST_TRANSFER } else { self.time }
    }
}

/// How long a host lets an operation run. That is longer than banister waits, so a change that is merely slow can finish.
pub fn time_on_host(op: &Op, deadline: Duration) -> Duration {
    let deadline = deadline.max(op.deadline());
    match op {
        // The limit would also end the background job that resumes the load balancer.
        Op::Do(Do::PauseServer { .. } | Do::StopBalancer { is_pause: true, .. }) => {
            deadline + Duration::from_secs(PAUSE_SECONDS)
        }
        _ => deadline + deadline.clamp(Duration::from_mins(1), Duration::from_mins(5)),
    }
}

/// How long an operation waits for the lock of its host.
pub fn patience(op: &Op) -> Duration {
    if matches!(op, Op::Put(Put::ReceiveFile { .. })) { PATIENCE_OF_COPY } else { PATIENCE }
}

/// Whether an operation must not run while another one changes its host. The cluster lock and the history have their own guards.
pub fn alone(op: &Op) -> bool {
    match op {
        Op::Look(op) => *op == Look::Idle,
        Op::Do(Do::AcquireLock { .. } | Do::RenewLock { .. } | Do::ReleaseLock { .. })
        | Op::Put(Put::KeepHistory { .. }) => false,
        Op::Do(_) | Op::Put(_) => true,
    }
}

/// Wraps a script in the lock of its host. Background processes of the script do not hold the lock. At the limit, all
/// its processes get SIGTERM, and its `EXIT` trap runs.
pub fn guarded(script: &str, what: &str, patience: Duration, limit: Limit) -> String {
    let watch = if limit.is_transfer {
        script!("stall-watch.sh").word("stall_limit", limit.time.as_secs())
    } else {
        Script::default()
    };
    let prelude = watch.then(script!("exit-on-signal.sh")).render();
    script!("host-lock.sh")
        .word("dir", DIR)
        .word("summary", clean::line(what))
        .word("patience", patience.as_secs())
        .word("code_if_busy", BUSY)
        .word("limit", limit.total().as_secs())
        .word("cleanup", CLEANUP.as_secs())
        .word("script", format!("{prelude}\n{script}"))
        .render()
}

/// Returns an error if the [`guarded`] script did not start because another one still runs.
pub fn refusal(host: &HostName, what: &str, status: u32, stderr: &str) -> Option<RemoteError> {
    let running = clean::line(stderr.lines().next().unwrap_or_default());
    (status == BUSY).then(|| RemoteError::Busy { host: host.clone(), what: what.to_owned(), running })
}

#[cfg(test)]
mod tests {
    use std::{io::Write as _, process::Command};

    use super::*;
    use crate::remote::script::samples;

    /// Starts a guarded script, with a test directory in place of `/run/banister`.
    fn start(dir: &tempfile::TempDir, script: &str, what: &str) -> Command {
        start_with(dir, script, what, Limit { time: Duration::from_mins(10), is_transfer: false })
    }

    fn start_with(dir: &tempfile::TempDir, script: &str, what: &str, limit: Limit) -> Command {
        let own = dir.path().join("banister").display().to_string();
        let mut command = Command::new("sh");
        command.args(["-c", &guarded(script, what, Duration::from_secs(1), limit).replace(DIR, &own)]);
        command
    }

    #[test]
    fn the_lock_is_valid_shell() {
        let limit = Limit { time: PATIENCE, is_transfer: true };
        samples::check("host-lock", &guarded(":", "do nothing", PATIENCE, limit));
    }

    #[test]
    fn a_script_that_hangs_cleans_up_and_releases_the_lock() {
        for is_transfer in [false, true] {
            let dir = tempfile::tempdir().unwrap();
            let limit = Limit { time: Duration::from_secs(3), is_transfer };
            let script = "trap 'echo cleaned' EXIT; sleep 90 | cat; echo continued";
            let out = start_with(&dir, script, "a", limit).output().unwrap();
            assert!(!out.status.success());
            assert_eq!(out.stdout, b"cleaned\n");
            assert_eq!(start(&dir, "echo next", "b").output().unwrap().stdout, b"next\n");
        }
    }

    #[test]
    fn a_slow_transfer_outlasts_its_limit() {
        let dir = tempfile::tempdir().unwrap();
        let limit = Limit { time: Duration::from_secs(4), is_transfer: true };
        let script = "for _ in $(seq 40); do echo; sleep 0.2; done | wc -l";
        assert_eq!(start_with(&dir, script, "a", limit).output().unwrap().stdout, b"40\n");
    }

    #[test]
    fn a_script_waits_for_the_end_of_the_one_before_it_and_not_for_what_that_left_running() {
        let dir = tempfile::tempdir().unwrap();
        let mut first = start(&dir, "echo runs; read -r _; sleep 600 >/dev/null 2>&1 & echo $!", "it's a copy")
            .stdin(std::process::Stdio::piped())
            .stdout(std::process::Stdio::piped())
            .spawn()
            .unwrap();
        let mut said = std::io::BufReader::new(first.stdout.take().unwrap());
        let mut line = String::new();
        std::io::BufRead::read_line(&mut said, &mut line).unwrap();
        assert_eq!(line, "runs\n");
        let out = start(&dir, "echo no", "b").output().unwrap();
        assert_eq!(out.stdout, b"");
        let status = out.status.code().unwrap();
        let said_why = String::from_utf8(out.stderr).unwrap();
        let refusal = refusal(&HostName::new("m"), "b", u32::try_from(status).unwrap(), &said_why);
        assert!(matches!(refusal, Some(RemoteError::Busy { running, .. }) if running == "it's a copy"));
        first.stdin.take().unwrap().write_all(b"\n").unwrap();
        line.clear();
        std::io::BufRead::read_line(&mut said, &mut line).unwrap();
        first.wait().unwrap();
        let after = start(&dir, "echo yes; exit 3", "c").output().unwrap();
        Command::new("kill").arg(line.trim()).status().unwrap();
        assert_eq!((after.status.code(), &*after.stdout), (Some(3), &b"yes\n"[..]));
    }
}
