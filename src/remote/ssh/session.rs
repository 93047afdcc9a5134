//! A logged-in connection with its channels: commands, and tunnels to other addresses.

use std::{
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    task::{Context, Poll, ready},
    time::Duration,
};

use bytes::{Buf, Bytes};
use russh::{
    Channel, ChannelMsg, ChannelOpenFailure, ChannelReadHalf, ChannelWriteHalf, Error, Sig,
    client::{Handle, Msg},
};
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::{
        OwnedSemaphorePermit, Semaphore,
        mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
    },
    time::{Instant, timeout},
};

use super::{
    Connected,
    handler::{Client, Noticed},
    task::Ends,
};

/// Maximum number of parallel commands in a session: sshd allows ten channels by default (`MaxSessions`), and two stay
/// free.
const EXECS: usize = 8;
/// Deadline for opening a channel.
pub(super) const OPEN: Duration = Duration::from_secs(5);
/// Maximum time for a host to remove channels that have ended.
const FREES: Duration = Duration::from_secs(5);
/// Pause between two attempts during that time.
const ASK_AGAIN: Duration = Duration::from_millis(100);

/// A logged-in connection.
pub(super) struct Session {
    handle: Handle<Client>,
    noticed: Arc<Noticed>,
    execs: Arc<Semaphore>,
    dead: AtomicBool,
    /// Details of the login, for the caller.
    pub facts: Connected,
}

/// Why no channel opened.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum NotOpened {
    /// The connection is lost; a new one may work.
    Gone,
    /// The host refused, with this code and message.
    Refused(ChannelOpenFailure, String),
    /// No answer within [`OPEN`].
    Slow,
}

impl Session {
    /// Expects a handle that has logged in.
    pub fn new(handle: Handle<Client>, noticed: Arc<Noticed>, facts: Connected) -> Self {
        Self { handle, noticed, execs: Arc::new(Semaphore::new(EXECS)), dead: AtomicBool::new(false), facts }
    }

    /// Whether the connection is still up, as far as is known.
    pub fn alive(&self) -> bool {
        !self.handle.is_closed() && !self.dead.load(Ordering::SeqCst)
    }

    /// Marks the connection as dead, because it stopped working before russh noticed.
    pub fn give_up(&self) {
        self.dead.store(true, Ordering::SeqCst);
    }

    /// Checks whether the host answers now; marks the connection as dead if it does not.
    pub async fn answers(&self) -> bool {
        if timeout(OPEN, self.handle.send_ping()).await.is_err() {
            self.give_up();
        }
        self.alive()
    }

    /// Waits for one of the [`EXECS`] places.
    pub async fn place(&self) -> Option<OwnedSemaphorePermit> {
        self.execs.clone().acquire_owned().await.ok()
    }

    /// Opens a channel for a command.
    ///
    /// A busy sshd still counts channels that have ended, and refuses a new one until it has removed them. Nothing has
    /// started in that case, so this tries again, for at most [`FREES`].
    pub async fn open_exec(&self) -> Result<Channel<Msg>, NotOpened> {
        let began = Instant::now();
        loop {
            match self.opened(timeout(OPEN, self.handle.channel_open_session()).await).await {
                Err(NotOpened::Refused(ChannelOpenFailure::ConnectFailed, _)) if began.elapsed() < FREES => {
                    tokio::time::sleep(ASK_AGAIN).await;
                }
                other => return other,
            }
        }
    }

    /// Opens a byte stream from the host to another address; at most `limit` bytes can wait unread.
    pub async fn open_tunnel(self: &Arc<Self>, host: &str, port: u16, limit: usize) -> Result<Tunnel, NotOpened> {
        let opening = self.handle.channel_open_direct_tcpip(host, port.into(), "127.0.0.1", 0);
        let channel = self.opened(timeout(OPEN, opening).await).await?;
        Ok(Tunnel::new(channel, limit, self.clone()))
    }

    async fn opened<E>(&self, result: Result<Result<Channel<Msg>, Error>, E>) -> Result<Channel<Msg>, NotOpened> {
        match result {
            Ok(Ok(channel)) => Ok(channel),
            Ok(Err(Error::ChannelOpenFailure(code))) => {
                let words = self.noticed.refusal(&code).await;
                Err(NotOpened::Refused(code, words))
            }
            Ok(Err(_)) => Err(NotOpened::Gone),
            Err(_) if !self.alive() => Err(NotOpened::Gone),
            Err(_) => Err(NotOpened::Slow),
        }
    }
}

/// Closes a channel when dropped, so that the command on the host notices.
pub(super) struct Closing {
    pub write: Arc<ChannelWriteHalf<Msg>>,
    /// Whether a command still runs and must get a signal first.
    pub running: bool,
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

/// Received data, or why the connection broke.
type Chunk = io::Result<Bytes>;

/// A direct-tcpip channel as a byte stream. One unread channel stalls all others of its session, so a task reads each
/// tunnel into a queue with a size limit. A reader that is too slow loses only its own stream.
pub(super) struct Tunnel {
    incoming: UnboundedReceiver<Chunk>,
    chunk: Bytes,
    /// Number of bytes in the queue.
    unread: Arc<AtomicUsize>,
    outgoing: Pin<Box<dyn AsyncWrite + Send>>,
    _queueing: Ends<()>,
    _closing: Closing,
    // A bastion's session must stay open as long as a connection through it.
    _session: Arc<Session>,
}

impl Tunnel {
    /// At most `limit` bytes can wait unread.
    pub fn new(channel: Channel<Msg>, limit: usize, session: Arc<Session>) -> Self {
        let (read, write) = channel.split();
        let (queue, incoming) = unbounded_channel();
        let unread = Arc::new(AtomicUsize::new(0));
        let queueing = Ends(tokio::spawn(fill(queue, read, unread.clone(), limit)));
        let outgoing = Box::pin(write.make_writer());
        let closing = Closing { write: Arc::new(write), running: false };
        let chunk = Bytes::new();
        Self { incoming, chunk, unread, outgoing, _queueing: queueing, _closing: closing, _session: session }
    }
}

/// Queues what arrives, and an error if the connection breaks.
async fn fill(queue: UnboundedSender<Chunk>, mut read: ChannelReadHalf, unread: Arc<AtomicUsize>, limit: usize) {
    let why = loop {
        match read.wait().await {
            Some(ChannelMsg::Data { data }) => {
                if unread.fetch_add(data.len(), Ordering::SeqCst) + data.len() > limit {
                    break trs!("too much unread data");
                }
                if queue.send(Ok(data)).is_err() {
                    return;
                }
            }
            // The other side closed the stream; the connection did not break.
            Some(ChannelMsg::Eof | ChannelMsg::Close) => return,
            None => break trs!("the SSH connection was lost"),
            Some(_) => {}
        }
    };
    let _ = queue.send(Err(io::Error::new(io::ErrorKind::ConnectionReset, why)));
}

impl AsyncRead for Tunnel {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.chunk.is_empty() {
            let Some(chunk) = ready!(self.incoming.poll_recv(cx)).transpose()? else { return Poll::Ready(Ok(())) };
            self.unread.fetch_sub(chunk.len(), Ordering::SeqCst);
            self.chunk = chunk;
        }
        let n = buf.remaining().min(self.chunk.len());
        buf.put_slice(&self.chunk[..n]);
        self.chunk.advance(n);
        Poll::Ready(Ok(()))
    }
}

impl AsyncWrite for Tunnel {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        // The channel's writer treats an empty buffer as an error.
        if buf.is_empty() {
            return Poll::Ready(Ok(0));
        }
        self.outgoing.as_mut().poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.outgoing.as_mut().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.outgoing.as_mut().poll_shutdown(cx)
    }
}
