//! Copies files between hosts, and to and from the operator's machine.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    pin::{Pin, pin},
    task::{Context, Poll},
};

use futures::future::select;
use tokio::{
    io::{AsyncReadExt, AsyncWrite, AsyncWriteExt, DuplexStream},
    sync::mpsc::UnboundedSender,
};

use super::{
    Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown,
    batch::{Job, in_parallel},
    fail,
};
use crate::{
    backups::{PrivateFile, PublicKey},
    cluster::HostName,
    guard::Impact,
    remote::{
        Io, Look, Op, Put,
        op::Owner,
        short::{file, files, install, over_ssh, word},
    },
};

/// Copies a file between two hosts through the operator's machine, without writing it to disk there.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyFile {
    pub from: HostName,
    pub from_path: PathBuf,
    /// Whether it is a private key.
    pub secret: bool,
    /// Size in bytes.
    pub size: u64,
    pub to: HostName,
    pub to_path: PathBuf,
    pub mode: u32,
    pub owner: Owner,
    /// sha256 of the source, in lower-case hex.
    pub sha256: String,
    /// Backup path for the old file on the target.
    pub backup: Option<PathBuf>,
}

impl CopyFile {
    /// The short command that prints the source on the target host.
    pub(super) fn short_read(&self) -> String {
        let read = format!("cat {}", file(&self.from_path));
        if self.from == self.to { read } else { over_ssh(&self.from, &read) }
    }

    fn short(&self) -> ShortCommand {
        let read = self.short_read();
        ShortCommand::on(&self.to, format!("{read} | {}", install(&self.to_path, self.mode, &self.owner)))
    }

    fn ops(&self) -> (Op, Op) {
        let path = self.from_path.clone();
        let read = if self.secret { Look::ReadSecret { path } } else { Look::ReadFile { path } };
        let write = Put::ReceiveFile {
            path: self.to_path.clone(),
            mode: self.mode,
            owner: self.owner.clone(),
            sha256: self.sha256.clone(),
            backup: self.backup.clone(),
        };
        (read.into(), write.into())
    }
}

impl Action for CopyFile {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.to, [self.ops().1])
    }

    fn shown(&self) -> Shown {
        let (read, write) = self.ops();
        Shown {
            host: Some(self.to.clone()),
            title: tr!(
                "copy {from_path} from {source} to {to_path} ({mode} {owner})",
                from_path = self.from_path.display(),
                source = self.from,
                to_path = self.to_path.display(),
                mode = format_args!("{:04o}", self.mode),
                owner = self.owner
            ),
            commands: tr!(
                "# on {source}:\n{script}\n# send the output to {to}:\n{into}",
                source = self.from,
                script = read.script(),
                to = self.to,
                into = write.script()
            ),
            short: vec![self.short()],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let (read, write) = self.ops();
        stream(cx, (&self.from, &read), (&self.to, &write), self.size, self.size).await
    }
}

/// Sends the output of an operation on one host to an operation on another host. `size` is the expected number of
/// bytes, `most` the limit.
pub(super) async fn stream(
    cx: &ActionContext,
    (from, read): (&HostName, &Op),
    (to, write): (&HostName, &Op),
    size: u64,
    most: u64,
) -> Result<(), ActionError> {
    let (writer, reader) = pipe(cx, size, most);
    let source = pin!(async {
        let io = Io { stdout: Some(Box::pin(writer)), ..Io::default() };
        cx.run_ok(from, read, io).await
    });
    let sink = pin!(async {
        let io = Io { stdin: Some(Box::pin(reader)), ..Io::default() };
        cx.run_ok(to, write, io).await
    });
    // If one side fails, the other one fails because of it. So the first failure names the right host. Both run to the
    // end.
    let (first, other) = select(sink, source).await.factor_first();
    let second = other.await;
    first.and(second)?;
    Ok(())
}

/// Copies files between hosts, a few in parallel.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyFiles {
    /// Short description of the files.
    pub title: String,
    /// No two files may have the same target.
    pub files: Vec<CopyFile>,
}

/// Number of files to copy in parallel. Each needs a session on both hosts.
const COPIES: usize = 4;

impl CopyFiles {
    /// Files that keep their paths, and get the same mode and owner, share one command.
    fn short(&self) -> Vec<ShortCommand> {
        let mut groups: BTreeMap<_, Vec<_>> = BTreeMap::new();
        for copy in &self.files {
            let new_path = (copy.from_path != copy.to_path).then_some(&copy.to_path);
            groups.entry((&copy.to, &copy.from, new_path, copy.mode, copy.owner.to_string())).or_default().push(copy);
        }
        groups.values().map(|same| if let [only] = same[..] { only.short() } else { through_tar(same) }).collect()
    }
}

fn through_tar(copies: &[&CopyFile]) -> ShortCommand {
    let CopyFile { from, to, to_path, mode, owner, .. } = copies[0];
    let has_all = |dir: &&Path| copies.iter().all(|copy| copy.to_path.starts_with(dir));
    let dir = to_path.ancestors().find(has_all).unwrap_or(Path::new("/"));
    let names = files(copies.iter().filter_map(|copy| copy.to_path.strip_prefix(dir).ok()));
    let permissions = format!("--mode={mode:o} --owner={} --group={}", word(&owner.user), word(&owner.group));
    let pack = over_ssh(from, &format!("tar -chC {} {permissions} {names}", file(dir)));
    ShortCommand::on(to, format!("{pack} | tar -xpC {}", file(dir)))
}

impl Action for CopyFiles {
    fn impacts(&self) -> Vec<Impact> {
        self.files.iter().flat_map(CopyFile::impacts).collect()
    }

    fn shown(&self) -> Shown {
        let shown: Vec<_> = self.files.iter().map(Action::shown).collect();
        Shown {
            host: shown.first().and_then(|s| s.host.clone()),
            title: tr!("copy {title}", title = self.title),
            commands: shown.into_iter().map(|s| s.commands).collect::<Vec<_>>().join("\n"),
            short: self.short(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        // The files are small, so report the number of copied files instead of bytes.
        let quiet = &cx.quiet();
        let copies =
            self.files.iter().map(|file| Job { name: file.to_path.display().to_string(), work: file.run(quiet) });
        let copies = copies.collect();
        in_parallel(cx, COPIES, copies).await
    }
}

/// Sends a file from the operator's machine to a host. The file is already in memory and checked.
#[derive(Debug, Clone)]
pub struct SendFile {
    /// The tarball that contains the file, for display only.
    pub source: String,
    pub bytes: bytes::Bytes,
    pub to: HostName,
    /// Operation that writes the file.
    pub op: Put,
}

impl SendFile {
    fn short(&self) -> Vec<ShortCommand> {
        let Put::ReceiveFile { path, mode, owner, .. } = &self.op else {
            return ShortCommand::of(&self.to, [self.op.clone()]);
        };
        let member = Path::new("*").join(path.file_name().unwrap_or_default());
        let unpack = format!("tar -xzOf {} --wildcards {}", file(&self.source), file(member));
        vec![ShortCommand::anywhere(format!("{unpack} | {}", over_ssh(&self.to, &install(path, *mode, owner))))]
    }
}

impl Action for SendFile {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.to, [self.op.clone()])
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(self.to.clone()),
            title: tr!("{summary} from {source}", summary = self.op.summary(), source = self.source),
            commands: self.op.script(),
            short: self.short(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let op = self.op.clone().into();
        let size = self.bytes.len() as u64;
        let (mut writer, reader) = pipe(cx, size, size);
        // The host reports a failed transfer, so this side's error does not matter.
        let send = async move { writer.write_all(&self.bytes).await };
        let io = Io { stdin: Some(Box::pin(reader)), ..Io::default() };
        let (ran, _) = tokio::join!(cx.run(&self.to, &op, io), send);
        ran?.checked(&self.to, &op)?;
        Ok(())
    }
}

/// Fetches a snapshot from a host to the operator's machine (mode 0600). The file gets its name only after its sha256
/// matches.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FetchFile {
    pub from: HostName,
    pub path: PathBuf,
    /// File on the operator's machine. Its directory is created if needed (0700).
    pub local: PathBuf,
    /// The snapshot has at least this revision.
    pub revision: i64,
    pub encrypt_to: Vec<PublicKey>,
}

impl Action for FetchFile {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let read = Look::ReadFile { path: self.path.clone() };
        let fetch = over_ssh(&self.from, &read.short().unwrap_or_default());
        Shown {
            host: None,
            title: tr!(
                "fetch {path} from {source} to {local} (0600)",
                path = self.path.display(),
                source = self.from,
                local = self.local.display()
            ),
            commands: tr!("# on {source}:\n{script}", source = self.from, script = read.script()),
            short: vec![ShortCommand::anywhere(format!(
                "{fetch}{} | install -D -m 600 /dev/stdin {}",
                through_age(&self.encrypt_to),
                file(&self.local)
            ))],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let state = cx.reader().on(&self.from).stat_large(&self.path, None).await?;
        let Some(sha) = state.sha256 else {
            return fail(tr!("{source}: {path} is not a file", source = self.from, path = self.path.display()));
        };
        let not_written = |error| local(&self.local, &error);
        let mut file = PrivateFile::create(&self.local, &self.encrypt_to).map_err(not_written)?;
        let read = Op::Look(Look::ReadFile { path: self.path.clone() });
        let (writer, reader) = pipe(cx, state.size, state.size);
        let io = Io { stdout: Some(Box::pin(writer)), ..Io::default() };
        let (ran, stored) = tokio::join!(cx.run(&self.from, &read, io), store(reader, &mut file));
        stored.map_err(not_written)?;
        ran?.checked(&self.from, &read)?;
        if finish_snapshot(file, sha, self.revision).await.map_err(not_written)? {
            return Ok(());
        }
        fail(tr!(
            "the copy of {path} from {source} has a different sha256; run again",
            path = self.path.display(),
            source = self.from
        ))
    }
}

async fn store(mut from: DuplexStream, to: &mut PrivateFile) -> std::io::Result<()> {
    let mut piece = vec![0; 64 << 10];
    while let count @ 1.. = from.read(&mut piece).await? {
        to.append(&piece[..count])?;
    }
    Ok(())
}

/// Runs [`PrivateFile::finish_snapshot`], which reads the whole file.
async fn finish_snapshot(file: PrivateFile, sha256: String, revision: i64) -> std::io::Result<bool> {
    Ok(tokio::task::spawn_blocking(move || file.finish_snapshot(&sha256, revision)).await??.is_some())
}

/// The part of a pipeline that encrypts. It is empty without recipients.
pub(super) fn through_age(to: &[PublicKey]) -> String {
    let flags: Vec<_> = to.iter().map(|key| format!("-r {}", key.as_str())).collect();
    if to.is_empty() { String::new() } else { format!(" | age {}", flags.join(" ")) }
}

pub(super) fn local(path: &Path, error: &std::io::Error) -> ActionError {
    ActionError::Local {
        path: path.to_owned(),
        why: tr!("{error}; free up space or use another directory, then run again", error),
    }
}

/// Pipe for a transfer of about `size` bytes, and not more than `most`.
pub(super) fn pipe(cx: &ActionContext, size: u64, most: u64) -> (Counted, DuplexStream) {
    let (inner, reader) = tokio::io::duplex(256 << 10);
    (Counted { inner, done: 0, total: size, most, progress: cx.progress.clone() }, reader)
}

/// Writing end of a pipe. Reports the number of bytes. Fails above the limit, because a host may send data without end.
pub(super) struct Counted {
    inner: DuplexStream,
    done: u64,
    total: u64,
    most: u64,
    progress: UnboundedSender<ActionProgress>,
}

impl AsyncWrite for Counted {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<std::io::Result<usize>> {
        if self.done + buf.len() as u64 > self.most {
            let why =
                tr!("received more than the expected {most} bytes; if the file changed, run again", most = self.most);
            return Poll::Ready(Err(std::io::Error::other(why)));
        }
        let written = std::task::ready!(Pin::new(&mut self.inner).poll_write(cx, buf))?;
        self.done += written as u64;
        let _ = self.progress.send(ActionProgress::Bytes { done: self.done, total: self.total });
        Poll::Ready(Ok(written))
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.inner).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Pin::new(&mut self.inner).poll_shutdown(cx)
    }
}
