//! How many workers or pods change at a time.

use std::{collections::HashMap, fmt, num::NonZeroUsize, str::FromStr};

use super::{Cluster, HostName};

/// The limit of a batch, from `--max-unavailable`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum MaxUnavailable {
    Count(NonZeroUsize),
    /// From 1 to 100. Rounded up, as in a DaemonSet.
    Percent(u8),
}

impl Default for MaxUnavailable {
    fn default() -> Self {
        Self::Percent(10)
    }
}

impl FromStr for MaxUnavailable {
    type Err = &'static str;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        let limit = match text.strip_suffix('%') {
            Some(percent) => percent.parse().ok().filter(|percent| (1..=100).contains(percent)).map(Self::Percent),
            None => text.parse().ok().map(Self::Count),
        };
        limit.ok_or("write a whole number of at least 1, such as 20, or a percentage from 1% to 100%")
    }
}

impl fmt::Display for MaxUnavailable {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Count(count) => write!(f, "{count}"),
            Self::Percent(percent) => write!(f, "{percent}%"),
        }
    }
}

impl MaxUnavailable {
    /// `all` includes those that are up to date, so that a continued run has the same limit.
    pub fn of(self, all: usize) -> Batches {
        Batches::up_to(match self {
            Self::Count(count) => count.get(),
            Self::Percent(percent) => (all * usize::from(percent)).div_ceil(100),
        })
    }
}

/// Batches that double up to a limit: 1, 2, 4, …
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Batches {
    next: usize,
    limit: usize,
}

impl Batches {
    const ALL_AT_ONCE: Self = Self { next: usize::MAX, limit: usize::MAX };

    pub fn up_to(limit: usize) -> Self {
        Self { next: 1, limit: limit.max(1) }
    }

    /// The batches after the first one.
    #[must_use]
    pub fn doubled(self) -> Self {
        Self { next: self.next.saturating_mul(2).min(self.limit), ..self }
    }

    pub fn split<T>(mut self, todo: impl IntoIterator<Item = T>) -> Vec<Vec<T>> {
        let mut todo = todo.into_iter().peekable();
        let mut batches = Vec::new();
        while todo.peek().is_some() {
            batches.push(todo.by_ref().take(self.next).collect());
            self = self.doubled();
        }
        batches
    }
}

/// The changes of one host, in their order.
#[derive(Debug)]
pub struct OnHost<T> {
    pub host: HostName,
    pub changes: Vec<T>,
}

impl Cluster {
    fn chosen_limit(&self) -> Option<MaxUnavailable> {
        self.max_unavailable.or(self.worker_batch.and_then(NonZeroUsize::new).map(MaxUnavailable::Count))
    }

    pub fn worker_batches(&self) -> Batches {
        self.chosen_limit().unwrap_or_default().of(self.workers.len())
    }

    /// Workers without the API are unavailable already. They all change at once, unless the operator has set a limit.
    pub fn batches_in_outage(&self) -> Batches {
        self.chosen_limit().map_or(Batches::ALL_AT_ONCE, |limit| limit.of(self.workers.len()))
    }

    pub fn is_worker(&self, host: &HostName) -> bool {
        self.workers.named(host).is_some()
    }

    /// Puts the changes of workers into batches. Each change of another host stays alone, and none moves past it.
    pub fn in_batches<T>(
        &self,
        changes: impl IntoIterator<Item = T>,
        host_of: impl Fn(&T) -> HostName,
    ) -> Vec<Vec<OnHost<T>>> {
        let mut batches = Vec::new();
        let mut workers: Vec<OnHost<T>> = Vec::new();
        let mut places: HashMap<HostName, usize> = HashMap::new();
        for change in changes {
            let host = host_of(&change);
            if let Some(place) = places.get(&host) {
                workers[*place].changes.push(change);
            } else if self.is_worker(&host) {
                places.insert(host.clone(), workers.len());
                workers.push(OnHost { host, changes: vec![change] });
            } else {
                places.clear();
                batches.extend(self.worker_batches().split(workers.drain(..)));
                batches.push(vec![OnHost { host, changes: vec![change] }]);
            }
        }
        batches.extend(self.worker_batches().split(workers));
        batches
    }
}
