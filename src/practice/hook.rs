//! Observer of every change, before it is made and before it is answered. Tests use it to cause faults in between.

use std::time::Duration;

use async_trait::async_trait;

use crate::cluster::HostName;

/// Operation or API call that changes something.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Mutation {
    /// Host that is changed, or whose API is called.
    pub host: HostName,
    /// Summary, such as `etcd member add` or `PATCH /api/v1/nodes/NAME`.
    pub what: String,
}

/// Whether the answer to a change arrives.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reply {
    Given,
    Lost,
}

/// Observer of changes. Each change waits until the method returns.
#[async_trait]
pub trait Hook: Send + Sync {
    /// Returns a delay to break the connection now. The command then still runs, after this delay.
    async fn late(&self, _: &Mutation) -> Option<Duration> {
        None
    }

    /// Called before the change is made.
    async fn before(&self, change: &Mutation);

    /// Called after the change was made, and before it is answered.
    async fn after(&self, change: &Mutation) -> Reply;
}
