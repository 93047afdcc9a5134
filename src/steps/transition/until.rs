//! A wait for a state that a step reads itself.

use futures::future::BoxFuture;

use crate::{
    actions::{Observer, Shown, wait::Condition},
    steps::prelude::*,
};

pub(super) struct Until {
    title: &'static str,
    missing: Box<dyn Fn() -> BoxFuture<'static, Result<Vec<String>>> + Send + Sync>,
}

impl Until {
    /// An error counts as something that is missing, because the components are still settling.
    pub fn new<F>(title: &'static str, missing: impl Fn() -> F + Send + Sync + 'static) -> Self
    where
        F: Future<Output = Result<Vec<String>>> + Send + 'static,
    {
        Self { title, missing: Box::new(move || Box::pin(missing())) }
    }
}

impl std::fmt::Debug for Until {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.title)
    }
}

impl Condition for Until {
    const PAUSE: Duration = Duration::from_secs(1);
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let title = tr!("{wait} (at most {seconds} s)", wait = self.title, seconds = limit.as_secs());
        Shown { host: None, title, commands: String::new(), short: Vec::new() }
    }

    async fn check(&self, _: &Observer, (): &mut ()) -> Result<Vec<String>> {
        Ok((self.missing)().await.unwrap_or_else(|why| vec![why.to_string()]))
    }
}
