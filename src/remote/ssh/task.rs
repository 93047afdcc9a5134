//! A task that does not outlive its owner.

/// Ends a task when the future that waits for it is dropped.
pub(super) struct Ends<T>(pub(super) tokio::task::JoinHandle<T>);

impl<T> Drop for Ends<T> {
    fn drop(&mut self) {
        self.0.abort();
    }
}
