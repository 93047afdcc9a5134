//! The calls that free up space in etcd's database.

use std::time::Duration;

use etcd_client::{AlarmAction, AlarmOptions, AlarmType, CompactionOptions, GetOptions};
use futures::{
    StreamExt as _,
    stream::{self, BoxStream},
};

use super::{EtcdApi, EtcdError, EtcdLook, Member, Membership, Refusal, error::translate, look::HEALTH_KEY};
use crate::remote::timeout;

/// Time for work on the whole database.
const REWRITE_WITHIN: Duration = Duration::from_mins(15);
/// Time for the next part of a snapshot.
const PART_WITHIN: Duration = Duration::from_mins(1);

/// Outside of `/registry`, so Kubernetes never sees it.
pub const TEST_KEY: &str = "/banister/write-test";

fn is_compacted<T>(answer: Result<T, EtcdError>) -> Result<bool, EtcdError> {
    match answer {
        Err(EtcdError::Refused { reason: Refusal::Compacted, .. }) => Ok(true),
        answer => answer.map(|_| false),
    }
}

impl EtcdLook {
    /// See [`EtcdApi::snapshot`].
    pub async fn snapshot(
        &self,
        seen: &Membership,
        member: &Member,
    ) -> Result<BoxStream<'static, Result<Vec<u8>, EtcdError>>, EtcdError> {
        self.0.snapshot(seen, member).await
    }

    /// Whether all revisions before this one are gone.
    pub async fn is_compacted_to(&self, seen: &Membership, revision: i64) -> Result<bool, EtcdError> {
        if revision <= 1 {
            return Ok(true);
        }
        let api = &self.0;
        let route = api.route(&seen.asked)?;
        let options = Some(GetOptions::new().with_revision(revision - 1));
        is_compacted(
            api.ask(&route, "get", api.change_within, |mut c| async move { c.get(HEALTH_KEY, options).await }).await,
        )
    }
}

impl EtcdApi {
    /// Drops the history before a revision on all members, and waits until this member has deleted it. It also waits if an
    /// earlier call has begun that.
    pub async fn compact(&self, seen: &Membership, member: &Member, revision: i64) -> Result<(), EtcdError> {
        let route = self.route_of(seen, member)?;
        let options = Some(CompactionOptions::new().with_physical());
        let answer =
            self.ask(&route, "compact", REWRITE_WITHIN, |mut c| async move { c.compact(revision, options).await });
        is_compacted(answer.await).map(drop)
    }

    /// The member serves no request until this ends. It continues after a timeout or a lost connection.
    pub async fn defragment(&self, seen: &Membership, member: &Member) -> Result<(), EtcdError> {
        let route = self.route_of(seen, member)?;
        self.ask(&route, "defrag", REWRITE_WITHIN, |mut c| async move { c.defragment().await }).await.map(drop)
    }

    /// A linearizable read. It succeeds only if the member is not being defragmented, and has caught up.
    pub async fn test_read(&self, seen: &Membership, member: &Member) -> Result<(), EtcdError> {
        let route = self.route_of(seen, member)?;
        self.ask(&route, "get", self.answer_within, |mut c| async move { c.get(HEALTH_KEY, None).await })
            .await
            .map(drop)
    }

    /// Writes [`TEST_KEY`] through a member, and deletes it.
    pub async fn test_write(&self, seen: &Membership, member: &Member) -> Result<(), EtcdError> {
        let route = self.route_of(seen, member)?;
        let wait = self.change_within;
        let put = self.ask(&route, "put", wait, |mut c| async move { c.put(TEST_KEY, "ok", None).await }).await;
        // A write that exceeds the quota can fail and still be stored.
        let deleted = self.ask(&route, "del", wait, |mut c| async move { c.delete(TEST_KEY, None).await }).await;
        put.and(deleted).map(drop)
    }

    /// Clears the NOSPACE alarm of the member with this ID, and no other alarm.
    pub async fn clear_no_space(&self, seen: &Membership, member: u64) -> Result<(), EtcdError> {
        let route = self.route(&seen.asked)?;
        let mut options = AlarmOptions::new();
        options.with_member(member);
        let call = |mut c: etcd_client::Client| async move {
            c.alarm(AlarmAction::Deactivate, AlarmType::Nospace, Some(options)).await
        };
        self.ask(&route, "alarm disarm", self.change_within, call).await.map(drop)
    }

    /// The parts of a member's database, followed by its SHA-256.
    pub async fn snapshot(
        &self,
        seen: &Membership,
        member: &Member,
    ) -> Result<BoxStream<'static, Result<Vec<u8>, EtcdError>>, EtcdError> {
        let what = "snapshot save";
        let route = self.route_of(seen, member)?;
        let parts = self.ask(&route, what, PART_WITHIN, |mut c| async move { c.snapshot().await }).await?;
        let parts = stream::try_unfold(parts, move |mut parts| {
            let host = route.via.clone();
            async move {
                let Ok(part) = timeout(PART_WITHIN, parts.message()).await else {
                    return Err(EtcdError::Timeout { host, what, seconds: PART_WITHIN.as_secs() });
                };
                Ok(part.map_err(|e| translate(&host, what, &e))?.map(|part| (part.blob().to_vec(), parts)))
            }
        });
        Ok(parts.boxed())
    }
}
