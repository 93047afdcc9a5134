//! Runs the operator's command that uploads a backup. The command can contain credentials, so it is never shown or stored.

use std::{
    fmt,
    io::{self, PipeReader, Read as _},
    os::unix::process::CommandExt as _,
    path::{Path, PathBuf},
    process::{Child, Command, ExitStatus, Stdio},
    sync::{Arc, Mutex, Weak, mpsc},
    thread,
    time::{Duration, Instant},
};

use rustix::process::{Pid, Signal, kill_process_group};

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, archive::on_disk, fail};
use crate::{
    backups,
    formats::secrets::masked,
    guard::Impact,
    remote::{clean, locked},
};

/// The environment variable with the path of the backup.
const VARIABLE: &str = "BANISTER_BACKUP";

/// Bytes at the end of the output that stay in memory.
const KEPT_BYTES: usize = 8 << 10;
const SHOWN_LINES: usize = 5;
const SHOWN_CHARACTERS: usize = 600;
/// A shorter word of the command is probably an ordinary one, which the error message needs.
const SHORTEST_SECRET: usize = 6;
const POLL: Duration = Duration::from_millis(50);
/// Time for a process to end after SIGTERM, and for the last output to arrive.
const GRACE: Duration = Duration::from_secs(2);

/// A shell command for this machine. It must come from the command line, never from a cluster file.
#[derive(Clone, PartialEq, Eq)]
pub struct UploadCommand(String);

impl fmt::Debug for UploadCommand {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("UploadCommand(..)")
    }
}

impl From<String> for UploadCommand {
    fn from(text: String) -> Self {
        Self(text)
    }
}

impl UploadCommand {
    /// A blank command would succeed without uploading anything, for example after a mistyped variable in a crontab.
    pub fn is_blank(&self) -> bool {
        self.0.trim().is_empty()
    }

    /// Returns the reason for a failure. The command is ended as soon as its `caller` no longer exists.
    fn execute(&self, backup: &Path, limit: Duration, caller: &Weak<()>) -> Result<(), String> {
        let (mut child, pipe) = self.spawn(backup).map_err(|error| error.to_string())?;
        let output = Arc::new(Mutex::new(Vec::new()));
        let (ended, end) = mpsc::channel();
        let kept = output.clone();
        thread::spawn(move || {
            keep_end(pipe, &kept);
            let _ = ended.send(());
        });
        let why = match wait(&mut child, limit, || caller.strong_count() > 0) {
            Some(status) if status.success() => return Ok(()),
            Some(status) => status.to_string(),
            None => {
                terminate(&mut child);
                tr!("it exceeded --upload-timeout, and was stopped after {seconds} s", seconds = limit.as_secs())
            }
        };
        // A process in the background can keep the pipe open.
        let _ = end.recv_timeout(GRACE);
        let last = self.last_lines(&locked(&output));
        Err(if last.is_empty() { why } else { format!("{why}: {last}") })
    }

    fn spawn(&self, backup: &Path) -> io::Result<(Child, PipeReader)> {
        let (reader, writer) = io::pipe()?;
        let mut shell = Command::new("/bin/sh");
        shell.arg("-c").arg(&self.0).env(VARIABLE, backup).process_group(0);
        Ok((shell.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer).spawn()?, reader))
    }

    /// The end of the output, without control characters. An error often repeats arguments, so they are masked.
    fn last_lines(&self, output: &[u8]) -> String {
        let mut text = clean::text(&String::from_utf8_lossy(output));
        if output.len() >= KEPT_BYTES {
            // The first word is incomplete, so it would not be recognized.
            text = text.split_once(char::is_whitespace).unwrap_or_default().1.to_owned();
        }
        let mut words: Vec<_> = self.0.split(|c: char| c.is_whitespace() || "\"'=:@,;&?".contains(c)).skip(1).collect();
        words.retain(|word| word.len() >= SHORTEST_SECRET);
        words.sort_by_key(|word| std::cmp::Reverse(word.len()));
        let text = words.into_iter().fold(masked(&text), |text, word| text.replace(word, "***"));
        let last = clean::tail(&text, SHOWN_LINES);
        last.chars().skip(last.chars().count().saturating_sub(SHOWN_CHARACTERS)).collect()
    }
}

fn keep_end(mut pipe: PipeReader, kept: &Mutex<Vec<u8>>) {
    let mut piece = vec![0; KEPT_BYTES];
    while let Ok(count @ 1..) = pipe.read(&mut piece) {
        let mut kept = locked(kept);
        kept.extend(&piece[..count]);
        let excess = kept.len().saturating_sub(KEPT_BYTES);
        kept.drain(..excess);
    }
}

/// `None` if the process has not ended in time.
fn wait(child: &mut Child, limit: Duration, is_wanted: impl Fn() -> bool) -> Option<ExitStatus> {
    let began = Instant::now();
    loop {
        let status = child.try_wait().ok()?;
        if status.is_some() || began.elapsed() >= limit || !is_wanted() {
            return status;
        }
        thread::sleep(POLL);
    }
}

/// Ends the shell and all that it has started. The shell is reaped last, so no other process can get its group's ID.
fn terminate(child: &mut Child) {
    let group = Pid::from_child(child);
    let _ = kill_process_group(group, Signal::TERM);
    thread::sleep(GRACE);
    let _ = kill_process_group(group, Signal::KILL);
    wait(child, GRACE, || true);
}

/// Uploads a backup, and stores the result in its records.
#[derive(Debug, Clone)]
pub struct UploadBackup {
    pub command: UploadCommand,
    pub limit: Duration,
    pub path: PathBuf,
    pub listed_in: PathBuf,
}

impl Action for UploadBackup {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let path = clean::line(&self.path.to_string_lossy());
        let comment = format!("# {}", tr!("run the command of --upload with {name}={path}", name = VARIABLE, path));
        Shown {
            host: None,
            title: tr!("run the upload command on this machine"),
            commands: comment.clone(),
            short: vec![ShortCommand::anywhere(comment)],
        }
    }

    async fn run(&self, _: &ActionContext) -> Result<(), ActionError> {
        let Self { command, limit, path, listed_in } = self.clone();
        let alive = Arc::new(());
        let caller = Arc::downgrade(&alive);
        let result = on_disk(move || {
            backups::record_upload(&path, &listed_in, false)?;
            let result = command.execute(&path, limit, &caller);
            backups::record_upload(&path, &listed_in, result.is_ok())?;
            Ok(result)
        });
        result.await?.or_else(|why| {
            fail(tr!(
                "the upload command failed ({why}); the backup is saved on this machine, and no older backup was deleted",
                why
            ))
        })
    }
}
