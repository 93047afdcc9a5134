//! Runs one command in one channel: sends its input, and returns its output and exit status. Closing the channel ends
//! the command.

use std::{
    pin::pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    time::Duration,
};

use bytes::{Bytes, BytesMut};
use russh::{ChannelMsg, Sig};
use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    sync::{broadcast, mpsc},
    task::JoinHandle,
    time::timeout,
};

use crate::remote::{Output, SecretBytes, Stdin, Stdout, clean};

use super::{
    channel::{CHUNK, Channel, Reading, Writing},
    root_shell::{BEGIN, Greeting},
};

/// Maximum size of a job's standard error: more ends the job.
const STDERR_MOST: usize = 8 << 20;
/// Size of the last part of standard error that [`Output::stderr`] contains.
const STDERR_KEPT: usize = 64 << 10;
/// Maximum length of a line of standard error; longer ones are split.
const LINE: usize = 16 << 10;
/// Maximum size of output that waits for a slow writer on a shared session.
const QUEUED: usize = 8 << 20;
/// Maximum wait for more output after the exit status: a child process may keep the output open.
const AFTER_EXIT: Duration = Duration::from_secs(10);

/// A command with its input and output.
#[derive(Default)]
pub(super) struct Job {
    /// Command line for the login shell.
    pub command: String,
    /// The command prints [`BEGIN`] first. All output before that is from the login shell, and is dropped.
    pub marked: bool,
    /// Data that comes first on standard input: a sudo password, the operation's own content.
    pub first: Vec<SecretBytes>,
    pub stdin: Option<Stdin>,
    /// Keep standard input open until the job ends, because the script watches it.
    pub keep_open: bool,
    /// `None` captures the output.
    pub stdout: Option<Stdout>,
    /// Maximum size of captured output, in bytes.
    pub most: usize,
    /// Set for a bulk stream, which has its own session: time limit for the host to send or receive the next bytes. On
    /// a shared session, a slow writer must not delay the others.
    pub still: Option<Duration>,
    /// Time limit for the result, after the host has received everything.
    pub rest: Option<Duration>,
    /// Receives the cleaned lines of standard error.
    pub lines: Option<broadcast::Sender<String>>,
}

/// Why a job has no result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Fault {
    /// The connection ended before an exit status came.
    Lost,
    /// The host made no progress for this time.
    Still(Duration),
    /// A local error, or an answer that cannot be parsed.
    Broken(String),
}

/// Waits for a host, at most for `limit`.
async fn within<T>(limit: Option<Duration>, wait: impl Future<Output = T>) -> Result<T, Fault> {
    match limit {
        Some(limit) => timeout(limit, wait).await.map_err(|_| Fault::Still(limit)),
        None => Ok(wait.await),
    }
}

/// Runs a job in the channel of its command. Dropping the future closes the channel.
pub(super) async fn run(channel: Channel, job: Job) -> Result<Output, Fault> {
    let Channel { read, mut write } = channel;
    let greeting = job.marked.then(Greeting::default);
    let still = job.still;
    let result = {
        let mut output =
            pin!(receive(read, greeting, Sink::new(job.stdout, job.most, still.is_none()), still, job.lines));
        let mut input = pin!(feed(&mut write, job.first, job.stdin, job.keep_open, still));
        tokio::select! {
            done = &mut output => done,
            // Everything is sent, or the source failed. If the channel accepts no more data, the output shows why.
            fed = &mut input => match fed {
                Ok(()) => within(job.rest, output).await.flatten(),
                Err(fault) => Err(fault),
            },
        }
    };
    if result.is_ok() {
        write.close();
    }
    result
}

async fn feed(
    write: &mut Writing,
    first: Vec<SecretBytes>,
    stdin: Option<Stdin>,
    keep_open: bool,
    still: Option<Duration>,
) -> Result<(), Fault> {
    for part in first {
        if !within(still, write.send(Bytes::copy_from_slice(part.expose()))).await? {
            return Ok(());
        }
    }
    if let Some(mut reader) = stdin {
        loop {
            let mut chunk = BytesMut::with_capacity(CHUNK);
            match reader.read_buf(&mut chunk).await {
                Ok(0) => break,
                Ok(_) if !within(still, write.send(chunk.freeze())).await? => return Ok(()),
                Ok(_) => {}
                // The channel closes without an end of file. The script detects incomplete data by its sha256.
                Err(e) => return Err(Fault::Broken(tr!("cannot read the data to send: {e}", e))),
            }
        }
    }
    if !keep_open {
        write.end_input().await;
    }
    Ok(())
}

async fn receive(
    mut read: Reading,
    mut greeting: Option<Greeting>,
    mut sink: Sink,
    still: Option<Duration>,
    lines: Option<broadcast::Sender<String>>,
) -> Result<Output, Fault> {
    // A host that receives data has no reason to print anything before the end.
    let still = if matches!(sink, Sink::Writer(_)) { still } else { None };
    let mut stderr = Stderr { lines, ..Stderr::default() };
    let mut status = None;
    let mut whole = false;
    while !(whole && status.is_some()) {
        let message = match status {
            None => within(still, read.wait()).await?,
            Some(_) => timeout(AFTER_EXIT, read.wait())
                .await
                .map_err(|_| Fault::Broken(crate::lang::words(HELD_OPEN).into()))?,
        };
        match message {
            Some(ChannelMsg::Data { data }) => match &mut greeting {
                None => sink.take(data).await?,
                Some(text) => {
                    if let Some(rest) = text.skip(&data) {
                        greeting = None;
                        sink.take(rest).await?;
                    }
                }
            },
            Some(ChannelMsg::ExtendedData { data, ext: 1 }) => stderr.take(&data)?,
            Some(ChannelMsg::ExitStatus { exit_status }) => status = Some(exit_status),
            Some(ChannelMsg::ExitSignal { signal_name, .. }) => status = Some(128 + number(&signal_name)),
            Some(ChannelMsg::Eof) => whole = true,
            Some(ChannelMsg::Failure) => {
                return Err(Fault::Broken(
                    trs!("sshd refused to run a command; check for ForceCommand or a restricted key").into(),
                ));
            }
            // The result is unknown if the channel closes without a status, or if the connection breaks before the
            // output ends.
            Some(ChannelMsg::Close) if status.is_some() => break,
            None | Some(ChannelMsg::Close) => return Err(Fault::Lost),
            Some(_) => {}
        }
    }
    let Some(status) = status else { return Err(Fault::Lost) };
    if greeting.is_some() && status == 0 {
        return Err(Fault::Broken(
            trs!("sshd refused to run a command; check for ForceCommand or a restricted key").into(),
        ));
    }
    Ok(Output { status, stdout: sink.finish().await?, stderr: stderr.finish() })
}

const HELD_OPEN: &str =
    mark!("it exited, but a child process is keeping its output open; check the processes on the host");

/// Destination of standard output.
enum Sink {
    Capture(BytesMut, usize),
    Writer(Stdout),
    Queue { chunks: mpsc::UnboundedSender<Bytes>, unread: Arc<AtomicUsize>, writing: JoinHandle<std::io::Result<()>> },
}

impl Sink {
    fn new(stdout: Option<Stdout>, most: usize, shared_session: bool) -> Self {
        match stdout {
            None => Self::Capture(BytesMut::new(), most),
            Some(writer) if !shared_session => Self::Writer(writer),
            Some(mut writer) => {
                let (chunks, mut queued) = mpsc::unbounded_channel::<Bytes>();
                let unread = Arc::new(AtomicUsize::new(0));
                let left = unread.clone();
                let writing = tokio::spawn(async move {
                    while let Some(chunk) = queued.recv().await {
                        writer.write_all(&chunk).await?;
                        if left.fetch_sub(chunk.len(), Ordering::SeqCst) == chunk.len() {
                            writer.flush().await?;
                        }
                    }
                    writer.shutdown().await
                });
                Self::Queue { chunks, unread, writing }
            }
        }
    }

    async fn take(&mut self, data: Bytes) -> Result<(), Fault> {
        match self {
            Self::Capture(kept, most) if kept.len() + data.len() > *most => Err(too_much(*most)),
            Self::Capture(kept, _) => {
                kept.extend_from_slice(&data);
                Ok(())
            }
            Self::Writer(writer) => writer.write_all(&data).await.map_err(|e| not_written(&e)),
            Self::Queue { chunks, unread, .. } => {
                let unread = unread.fetch_add(data.len(), Ordering::SeqCst) + data.len();
                if unread > QUEUED || chunks.send(data).is_err() {
                    return Err(Fault::Broken(trs!("its output arrives faster than banister reads it").into()));
                }
                Ok(())
            }
        }
    }

    async fn finish(self) -> Result<Bytes, Fault> {
        match self {
            Self::Capture(kept, _) => Ok(kept.freeze()),
            Self::Writer(mut writer) => {
                writer.shutdown().await.map_err(|e| not_written(&e))?;
                Ok(Bytes::new())
            }
            Self::Queue { chunks, writing, .. } => {
                drop(chunks);
                match writing.await {
                    Ok(Err(e)) => Err(not_written(&e)),
                    _ => Ok(Bytes::new()),
                }
            }
        }
    }
}

fn too_much(most: usize) -> Fault {
    Fault::Broken(tr!("it printed more than {most} MiB", most = most >> 20))
}

fn not_written(e: &std::io::Error) -> Fault {
    Fault::Broken(tr!("cannot write its output: {e}", e))
}

/// Sends each line of standard error as it arrives, and keeps the last part for the result.
#[derive(Default)]
struct Stderr {
    lines: Option<broadcast::Sender<String>>,
    came: usize,
    partial: Vec<u8>,
    kept: String,
}

impl Stderr {
    fn take(&mut self, mut data: &[u8]) -> Result<(), Fault> {
        self.came += data.len();
        if self.came > STDERR_MOST {
            return Err(too_much(STDERR_MOST));
        }
        while let Some(end) = data.iter().position(|b| matches!(b, b'\n' | b'\r')) {
            self.partial.extend_from_slice(&data[..end]);
            data = &data[end + 1..];
            self.line();
        }
        for piece in data.chunks(LINE) {
            self.partial.extend_from_slice(piece);
            if self.partial.len() >= LINE {
                self.line();
            }
        }
        Ok(())
    }

    fn line(&mut self) {
        let raw = std::mem::take(&mut self.partial);
        if raw.ends_with(BEGIN.as_bytes()) {
            self.kept.clear();
            return;
        }
        // `\r\n` causes an extra empty line; blank lines are skipped. After a change of the hostname, sudo complains at each
        // command.
        if raw.is_empty() || raw.starts_with(b"sudo: unable to resolve host ") {
            return;
        }
        let line = clean::line(&String::from_utf8_lossy(&raw));
        self.kept.push_str(&line);
        self.kept.push('\n');
        if self.kept.len() > STDERR_KEPT {
            let from = self.kept.ceil_char_boundary(self.kept.len() - STDERR_KEPT);
            // Cut at the start of a line.
            let cut = self.kept[from..].find('\n').map_or(from, |n| from + n + 1);
            self.kept.drain(..cut);
        }
        if let Some(lines) = &self.lines {
            // The job continues if nothing receives the lines.
            let _ = lines.send(line);
        }
    }

    fn finish(mut self) -> String {
        self.line();
        self.kept
    }
}

/// Linux number of a signal, for the exit status `128 + n`; 0 if it is unknown.
fn number(signal: &Sig) -> u32 {
    const FROM_1: [&str; 15] = [
        "HUP", "INT", "QUIT", "ILL", "TRAP", "ABRT", "BUS", "FPE", "KILL", "USR1", "SEGV", "USR2", "PIPE", "ALRM",
        "TERM",
    ];
    let name = match signal {
        Sig::Custom(name) => name.clone(),
        known => format!("{known:?}"),
    };
    (1..).zip(FROM_1).find(|(_, known)| *known == name).map_or(0, |(number, _)| number)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::lines::{UNREAD, lines};

    #[test]
    fn stderr_is_cut_into_clean_lines_and_only_the_tail_is_kept() {
        let (tx, mut rx) = broadcast::channel(UNREAD);
        let mut stderr = Stderr { lines: Some(tx), ..Stderr::default() };
        stderr.take(b"one\r\ntw").unwrap();
        assert_eq!(rx.try_recv().unwrap(), "one");
        assert!(rx.try_recv().is_err(), "an unfinished line waits");
        stderr.take(b"o\x1b[31m!\x1b[0m\n\n").unwrap();
        assert_eq!(rx.try_recv().unwrap(), "two!");
        for _ in 0..20_000 {
            stderr.take("é filler filler\n".as_bytes()).unwrap();
        }
        stderr.take(b"the end").unwrap();
        let kept = stderr.finish();
        assert!(
            kept.len() <= STDERR_KEPT && kept.starts_with("é filler") && kept.ends_with("the end\n"),
            "{}",
            kept.len()
        );
    }

    #[test]
    fn a_line_without_end_is_cut_not_hoarded() {
        let (tx, mut rx) = broadcast::channel(UNREAD);
        let mut stderr = Stderr { lines: Some(tx), ..Stderr::default() };
        stderr.take(&vec![b'x'; 3 * LINE + 5]).unwrap();
        assert_eq!(rx.len(), 3);
        assert_eq!(rx.try_recv().unwrap().len(), LINE);
        assert_eq!(stderr.partial.len(), 5);
    }

    #[tokio::test]
    async fn lines_that_nobody_reads_make_room_for_later_ones() {
        let (tx, mut rx) = lines();
        let mut stderr = Stderr { lines: Some(tx), ..Stderr::default() };
        for n in 0..1_000_000 {
            stderr.take(format!("{n}\n").as_bytes()).unwrap();
        }
        drop(stderr);
        let mut read = Vec::new();
        while let Some(line) = rx.next().await {
            read.push(line);
        }
        assert!((UNREAD..=2 * UNREAD).contains(&read.len()), "{}", read.len());
        assert_eq!(read.last().unwrap(), "999999");
    }

    #[test]
    fn a_host_that_never_stops_talking_is_cut_off() {
        let mut stderr = Stderr::default();
        let line = [b'x'; 1023].into_iter().chain([b'\n']).collect::<Vec<_>>();
        let taken = (0..STDERR_MOST).take_while(|_| stderr.take(&line).is_ok()).count();
        assert_eq!(taken * line.len(), STDERR_MOST);
    }
}
