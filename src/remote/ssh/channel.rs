//! Input and output of one command or tunnel: a channel of russh, or the pipes of a program on this machine.

use std::{os::unix::process::ExitStatusExt as _, pin::Pin, sync::Arc};

use bytes::{Bytes, BytesMut};
use russh::{ChannelMsg, ChannelReadHalf, ChannelWriteHalf, Sig, client::Msg};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    process::{Child, ChildStdin},
    sync::mpsc,
};

use super::task::Ends;

/// Size of one packet of a stream.
pub(super) const CHUNK: usize = 32 << 10;
/// Packets of a program that can wait unread.
const UNREAD: usize = 16;
/// Exit status of ssh after an error of its own. The result of the command is then unknown.
const SSH_FAILED: i32 = 255;

/// Dropping it closes the channel, or ends the program.
pub(super) struct Channel {
    pub read: Reading,
    pub write: Writing,
}

pub(super) enum Reading {
    Russh(ChannelReadHalf),
    Program { messages: mpsc::Receiver<ChannelMsg>, _running: Ends<()> },
}

pub(super) enum Writing {
    Russh(Closing),
    /// `None` after the end of the input.
    Program(Option<ChildStdin>),
}

impl Channel {
    /// `running` tells whether it has a command.
    pub fn of_russh(channel: russh::Channel<Msg>, running: bool) -> Self {
        let (read, write) = channel.split();
        Self { read: Reading::Russh(read), write: Writing::Russh(Closing { write: Arc::new(write), running }) }
    }

    /// Expects a child with pipes that is killed when it is dropped.
    pub fn of_program(mut child: Child) -> Self {
        let write = Writing::Program(child.stdin.take());
        let (sender, messages) = mpsc::channel(UNREAD);
        let running = tokio::spawn(async move {
            tokio::join!(
                pass_on(child.stdout.take(), &sender, |data| ChannelMsg::Data { data }),
                pass_on(child.stderr.take(), &sender, |data| ChannelMsg::ExtendedData { data, ext: 1 }),
            );
            let _ = sender.send(ChannelMsg::Eof).await;
            let ended = child.wait().await.ok().filter(|status| status.signal().is_none());
            let code = ended.and_then(|status| status.code()).filter(|code| *code != SSH_FAILED);
            if let Some(code) = code {
                let _ = sender.send(ChannelMsg::ExitStatus { exit_status: code.unsigned_abs() }).await;
            }
        });
        Self { read: Reading::Program { messages, _running: Ends(running) }, write }
    }
}

async fn pass_on(
    pipe: Option<impl AsyncRead + Unpin>,
    to: &mpsc::Sender<ChannelMsg>,
    message: fn(Bytes) -> ChannelMsg,
) {
    let Some(mut pipe) = pipe else { return };
    let mut buffer = BytesMut::with_capacity(CHUNK);
    while pipe.read_buf(&mut buffer).await.is_ok_and(|length| length > 0) {
        if to.send(message(buffer.split().freeze())).await.is_err() {
            return;
        }
        buffer.reserve(CHUNK);
    }
}

impl Reading {
    /// `None` if the connection is lost.
    pub async fn wait(&mut self) -> Option<ChannelMsg> {
        match self {
            Self::Russh(read) => read.wait().await,
            Self::Program { messages, .. } => messages.recv().await,
        }
    }
}

impl Writing {
    /// Returns `false` if the channel is closed.
    pub async fn send(&mut self, data: Bytes) -> bool {
        match self {
            Self::Russh(closing) => closing.write.data_bytes(data).await.is_ok(),
            Self::Program(Some(pipe)) => pipe.write_all(&data).await.is_ok(),
            Self::Program(None) => false,
        }
    }

    pub async fn end_input(&mut self) {
        match self {
            // If this fails, the channel is closed, and the output shows why.
            Self::Russh(closing) => drop(closing.write.eof().await),
            Self::Program(pipe) => *pipe = None,
        }
    }

    /// Closes the channel of a command that has ended.
    pub fn close(self) {
        if let Self::Russh(mut closing) = self {
            closing.running = false;
        }
    }

    /// The channel stays open as long as the second value exists.
    pub fn into_writer(self) -> (Pin<Box<dyn AsyncWrite + Send>>, Option<Closing>) {
        match self {
            Self::Russh(closing) => (Box::pin(closing.write.make_writer()), Some(closing)),
            Self::Program(Some(pipe)) => (Box::pin(pipe), None),
            Self::Program(None) => (Box::pin(tokio::io::sink()), None),
        }
    }
}

/// Closes a channel when dropped, so that the command on the host notices.
pub(super) struct Closing {
    write: Arc<ChannelWriteHalf<Msg>>,
    /// Whether a command still runs and must get a signal first.
    running: bool,
}

impl Drop for Closing {
    fn drop(&mut self) {
        let Ok(runtime) = tokio::runtime::Handle::try_current() else { return };
        let write = self.write.clone();
        let running = self.running;
        runtime.spawn(async move {
            // sshd passes signals on only for users other than root. The scripts that run as root watch their standard
            // input.
            if running {
                let _ = write.signal(Sig::TERM).await;
            }
            let _ = write.close().await;
        });
    }
}
