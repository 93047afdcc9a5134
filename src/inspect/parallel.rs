//! Reads thousands of hosts with little memory, and without a timeout for each one that is down.

use std::{collections::BTreeMap, time::Duration};

use futures::{
    FutureExt as _, Stream, StreamExt as _,
    stream::{self, BoxStream, FuturesUnordered},
};

/// Number of hosts that are read at the same time, as long as they answer.
pub const SIDE_BY_SIDE: usize = 64;

/// If no read ends for this time, they all wait for silent hosts. Then [`WIDENS`] times as many run.
const STALLED: Duration = Duration::from_secs(2);
const WIDENS: usize = 8;

/// Runs one read for each host, and gives the results in their order. A read is created only when it is its turn.
pub fn side_by_side<'a, F>(reads: impl IntoIterator<Item = F, IntoIter: Send + 'a>) -> BoxStream<'a, F::Output>
where
    F: Future<Output: Send> + Send + 'a,
{
    let numbered = reads.into_iter().enumerate().map(|(place, read)| read.map(move |result| (place, result)));
    let window = Window {
        waiting: numbered.fuse(),
        running: FuturesUnordered::new(),
        width: SIDE_BY_SIDE,
        early: BTreeMap::new(),
        given: 0,
    };
    window.results().boxed()
}

struct Window<I, F, T> {
    waiting: I,
    running: FuturesUnordered<F>,
    width: usize,
    /// Results that wait for those before them.
    early: BTreeMap<usize, T>,
    given: usize,
}

impl<I, F, T> Window<I, F, T>
where
    I: Iterator<Item = F> + Send,
    F: Future<Output = (usize, T)> + Send,
    T: Send,
{
    fn results(self) -> impl Stream<Item = T> + Send {
        stream::unfold(self, |mut window| async move { Some((window.next().await?, window)) })
    }

    async fn next(&mut self) -> Option<T> {
        loop {
            if let Some(result) = self.early.remove(&self.given) {
                self.given += 1;
                return Some(result);
            }
            let free = self.width - self.running.len();
            self.running.extend(self.waiting.by_ref().take(free));
            match tokio::time::timeout(STALLED, self.running.next()).await {
                Ok(ended) => self.early.extend([ended?]),
                Err(_) => self.width = self.width.saturating_mul(WIDENS),
            }
        }
    }
}
