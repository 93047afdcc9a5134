//! A stream whose writes fail if they make no progress. russh detects a dead host by unanswered keepalives, but sends
//! none while the socket accepts no data. So a host that freezes during an upload would block all callers until the
//! operation's deadline. Its reads fail after a time of silence that can change, which that of russh cannot.

use std::{
    io,
    pin::Pin,
    sync::{Arc, OnceLock},
    task::{Context, Poll},
    time::Duration,
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    time::Sleep,
};

/// Fails a write that makes no progress for the time `patience`.
pub(super) struct Unstalled<S> {
    inner: S,
    patience: Duration,
    timer: Option<Pin<Box<Sleep>>>,
    /// Seconds without data that a read survives. No limit until it is set.
    pub silence: Arc<OnceLock<u64>>,
    /// Counted one by one, so that a pause of this process is not the host's silence.
    silent_seconds: u64,
    second: Option<Pin<Box<Sleep>>>,
}

impl<S> Unstalled<S> {
    pub fn new(inner: S, patience: Duration) -> Self {
        Self { inner, patience, timer: None, silence: Arc::default(), silent_seconds: 0, second: None }
    }

    fn watch<T>(&mut self, cx: &mut Context<'_>, polled: Poll<io::Result<T>>) -> Poll<io::Result<T>> {
        if polled.is_ready() {
            self.timer = None;
            return polled;
        }
        let patience = self.patience;
        let timer = self.timer.get_or_insert_with(|| Box::pin(tokio::time::sleep(patience)));
        let late = || io::Error::new(io::ErrorKind::TimedOut, trs!("the host no longer accepts data"));
        timer.as_mut().poll(cx).map(|()| Err(late()))
    }
}

impl<S: AsyncRead + Unpin> AsyncRead for Unstalled<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.inner).poll_read(cx, buf);
        if polled.is_ready() {
            self.silent_seconds = 0;
            self.second = None;
            return polled;
        }
        while self.silence.get().is_none_or(|most| self.silent_seconds <= *most) {
            let second = self.second.get_or_insert_with(|| Box::pin(tokio::time::sleep(Duration::from_secs(1))));
            if second.as_mut().poll(cx).is_pending() {
                return Poll::Pending;
            }
            self.second = None;
            self.silent_seconds += 1;
        }
        Poll::Ready(Err(io::ErrorKind::TimedOut.into()))
    }
}

impl<S: AsyncWrite + Unpin> AsyncWrite for Unstalled<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        let polled = Pin::new(&mut self.inner).poll_write(cx, buf);
        self.watch(cx, polled)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.inner).poll_flush(cx);
        self.watch(cx, polled)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let polled = Pin::new(&mut self.inner).poll_shutdown(cx);
        self.watch(cx, polled)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};

    #[tokio::test(start_paused = true)]
    async fn a_write_that_stands_still_fails_and_a_slow_one_does_not() {
        let (ours, mut theirs) = tokio::io::duplex(4);
        let mut ours = Unstalled::new(ours, Duration::from_secs(5));
        let slow = tokio::spawn(async move {
            let mut buf = [0; 4];
            for _ in 0..5 {
                tokio::time::sleep(Duration::from_secs(4)).await;
                theirs.read_exact(&mut buf).await.unwrap();
            }
            theirs
        });
        ours.write_all(&[0; 24]).await.unwrap();
        let _theirs = slow.await.unwrap();
        let stuck = ours.write_all(&[0; 8]).await.unwrap_err();
        assert_eq!(stuck.kind(), io::ErrorKind::TimedOut);
    }

    #[tokio::test(start_paused = true)]
    async fn silence_counts_only_after_its_limit_is_set() {
        let (ours, mut theirs) = tokio::io::duplex(4);
        let mut ours = Unstalled::new(ours, Duration::from_secs(5));
        assert!(tokio::time::timeout(Duration::from_secs(30), ours.read_u8()).await.is_err());
        theirs.write_u8(1).await.unwrap();
        ours.read_u8().await.unwrap();
        ours.silence.set(3).unwrap();
        let began = tokio::time::Instant::now();
        assert_eq!(ours.read_u8().await.unwrap_err().kind(), io::ErrorKind::TimedOut);
        assert_eq!(began.elapsed().as_secs(), 4);
    }
}
