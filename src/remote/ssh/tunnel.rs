//! A channel as a byte stream.

use std::{
    any::Any,
    io,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicUsize, Ordering},
    },
    task::{Context, Poll, ready},
};

use bytes::{Buf, Bytes};
use russh::ChannelMsg;
use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    sync::mpsc::{UnboundedReceiver, UnboundedSender, unbounded_channel},
};

use super::{
    channel::{Channel, Closing, Reading},
    task::Ends,
};

/// Received data, or why the connection broke.
type Chunk = io::Result<Bytes>;

/// One unread channel stalls all others of its session, so a task reads each
/// tunnel into a queue with a size limit. A reader that is too slow loses only its own stream.
pub(super) struct Tunnel {
    incoming: UnboundedReceiver<Chunk>,
    chunk: Bytes,
    /// Number of bytes in the queue.
    unread: Arc<AtomicUsize>,
    outgoing: Pin<Box<dyn AsyncWrite + Send>>,
    _queueing: Ends<()>,
    _closing: Option<Closing>,
    _kept: Arc<dyn Any + Send + Sync>,
}

impl Tunnel {
    /// `first` has already arrived. At most `limit` bytes can wait unread. `kept` must exist as long as the tunnel, such as its
    /// session.
    pub fn new(channel: Channel, first: Bytes, limit: usize, kept: Arc<dyn Any + Send + Sync>) -> Self {
        let (queue, incoming) = unbounded_channel();
        let unread = Arc::new(AtomicUsize::new(0));
        let queueing = Ends(tokio::spawn(fill(queue, channel.read, unread.clone(), limit)));
        let (outgoing, closing) = channel.write.into_writer();
        Self { incoming, chunk: first, unread, outgoing, _queueing: queueing, _closing: closing, _kept: kept }
    }
}

/// Queues what arrives, and an error if the connection breaks.
async fn fill(queue: UnboundedSender<Chunk>, mut read: Reading, unread: Arc<AtomicUsize>, limit: usize) {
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
