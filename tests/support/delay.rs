//! A long way for bytes.

use std::time::Duration;

use tokio::{
    io::{self, AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    sync::mpsc,
    time::{Instant, sleep_until},
};

/// Connects two streams until both have ended. Each byte arrives after half a round trip.
pub async fn relay(near: impl AsyncRead + AsyncWrite, far: impl AsyncRead + AsyncWrite, round_trip: Duration) {
    let (from_near, to_near) = io::split(near);
    let (from_far, to_far) = io::split(far);
    tokio::join!(one_way(from_near, to_far, round_trip / 2), one_way(from_far, to_near, round_trip / 2));
}

async fn one_way(mut from: impl AsyncRead + Unpin, mut to: impl AsyncWrite + Unpin, delay: Duration) {
    let (sent, mut under_way) = mpsc::unbounded_channel();
    let read = async move {
        let mut buffer = vec![0; 64 << 10];
        while let Ok(length @ 1..) = from.read(&mut buffer).await {
            let _ = sent.send((Instant::now() + delay, buffer[..length].to_vec()));
        }
    };
    let write = async {
        while let Some((arrives, bytes)) = under_way.recv().await {
            sleep_until(arrives).await;
            to.write_all(&bytes).await?;
        }
        to.shutdown().await
    };
    // An error only means that one side has closed the connection.
    let _ = tokio::join!(read, write);
}
