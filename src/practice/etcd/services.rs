//! gRPC services of one etcd process. They have only the methods that banister and its tests use.

use std::time::Duration;

use async_trait::async_trait;
use etcd_client::proto as pb;
use futures::stream::{self, BoxStream, Empty};
use tonic::{Request, Response, Status};

use super::{
    model::{Cluster, Member, Process},
    rules::{self, Asked},
    space::NOSPACE,
    store::Store,
};
use crate::{
    cluster::HostName,
    practice::{
        hook::Reply,
        world::{Shared, World},
    },
    remote::etcd::Version,
};

/// Time after which etcd reports a timeout: 5 s and two election timeouts.
const REQUEST: Duration = Duration::from_secs(7);
/// Polling interval for a leader.
const LOOK: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub struct At {
    pub shared: Shared,
    pub host: HostName,
    pub pid: u32,
}

type Answer<T> = Result<Response<T>, Status>;

fn unknown<T>(method: &str) -> Answer<T> {
    Err(Status::unimplemented(format!("unknown method {method}; the practice cluster has no more of etcd")))
}

fn stopped() -> Status {
    Status::unavailable("etcdserver: server stopped")
}

/// Process and cluster that a call refers to.
struct Here<'a> {
    process: &'a Process,
    cluster: &'a Cluster,
    now: Duration,
    false_list: bool,
}

impl Here<'_> {
    /// Whether its requests reach a leader with quorum.
    fn led(&self) -> bool {
        self.cluster.leader_seen_by(self.process.member) != 0
    }

    /// Whether it leads and waits for the next leader: etcd accepts an unreachable voter, and 3.3 also an unknown ID.
    fn waits_for(&self, next: u64) -> bool {
        let waits = match self.cluster.members.get(&next) {
            Some(member) => !member.learner && !self.cluster.linked(self.process.member, next),
            None => !self.process.version.has_learners(),
        };
        waits && self.cluster.leader == Some(self.process.member)
    }

    /// The keys that this member has.
    fn store(&self) -> &Store {
        self.cluster.behind.get(&self.process.member).map_or(&self.cluster.store, |own| &own.store)
    }

    fn learner(&self) -> bool {
        self.cluster.members.get(&self.process.member).is_some_and(|m| m.learner)
    }

    fn check_voter(&self) -> Result<(), Status> {
        if self.learner() { Err(Status::unavailable("etcdserver: rpc not supported for learner")) } else { Ok(()) }
    }

    fn so_far(&self, of: i64) -> i64 {
        self.process.share_of(of, self.cluster, self.now)
    }

    fn header(&self) -> pb::PbResponseHeader {
        pb::PbResponseHeader {
            cluster_id: self.cluster.id,
            member_id: self.process.member,
            revision: self.so_far(self.store().revision),
            raft_term: self.cluster.term,
        }
    }
}

fn listed(member: &Member) -> pb::PbMember {
    pb::PbMember {
        id: member.id,
        name: member.name.clone(),
        peer_ur_ls: member.peer_urls.clone(),
        client_ur_ls: member.client_urls.clone(),
        is_learner: member.learner,
    }
}

fn list(cluster: &Cluster) -> Vec<pb::PbMember> {
    cluster.members.values().map(listed).collect()
}

impl At {
    /// Waits while the host is frozen, or the member is being defragmented.
    async fn ready(&self) {
        self.shared.awake(&self.host).await;
        while self.is_paused() {
            tokio::time::sleep(LOOK).await;
        }
    }

    fn is_paused(&self) -> bool {
        let world = self.shared.lock_to_read();
        self.here(&world).is_ok_and(|here| here.cluster.space.is_paused(here.process.member, here.now))
    }

    /// Reads the state of the process. Fails if the process has ended.
    async fn read<T>(&self, read: impl FnOnce(&Here<'_>) -> Result<T, Status> + Send) -> Result<T, Status> {
        self.ready().await;
        let world = self.shared.lock_to_read();
        read(&self.here(&world)?)
    }

    fn here<'a>(&self, world: &'a World) -> Result<Here<'a>, Status> {
        let process = world.etcd.process(&self.host, self.pid).ok_or_else(stopped)?;
        let cluster = world.etcd.clusters.get(&process.cluster).ok_or_else(stopped)?;
        let false_list = world.etcd.false_lists.contains(&self.host);
        Ok(Here { process, cluster, now: world.clock.now(), false_list })
    }

    /// Changes the members, the leader or the database, and reports this to the hook.
    async fn change<T>(
        &self,
        what: &str,
        change: impl FnOnce(&mut Cluster, Asked, pb::PbResponseHeader) -> Result<T, Status> + Send,
    ) -> Answer<T> {
        self.shared.before(&self.host, what).await;
        let done = self.through_leader(change).await?;
        self.shared.note_change();
        match self.shared.after(&self.host, what).await {
            Reply::Given => Ok(done),
            Reply::Lost => Err(Status::unavailable("connection closed")),
        }
    }

    /// Waits for a leader as etcd does, then reads or changes the cluster.
    async fn through_leader<T>(
        &self,
        work: impl FnOnce(&mut Cluster, Asked, pb::PbResponseHeader) -> Result<T, Status> + Send,
    ) -> Answer<T> {
        let clock = self.shared.clock();
        let began = clock.now();
        loop {
            self.ready().await;
            {
                let mut world = self.shared.lock_to_read();
                let here = self.here(&world)?;
                here.check_voter()?;
                if here.led() {
                    let asked = Asked { at: here.process.member, version: here.process.version, now: here.now };
                    let header = here.header();
                    let id = here.cluster.id;
                    let cluster = world.etcd.clusters.get_mut(&id).ok_or_else(stopped)?;
                    return work(cluster, asked, header).map(Response::new);
                }
            }
            if clock.now() > began + REQUEST {
                return Err(Status::unavailable("etcdserver: request timed out"));
            }
            clock.sleep(LOOK).await;
        }
    }
}

#[async_trait]
impl pb::PbClusterService for At {
    async fn member_add(&self, request: Request<pb::PbMemberAddRequest>) -> Answer<pb::PbMemberAddResponse> {
        let request = request.into_inner();
        // Simulated time: a client that waits for the next second gets a new id.
        let second = i64::try_from(self.shared.clock().now().as_secs()).unwrap_or_default();
        self.change("etcd member add", |cluster, asked, header| {
            let member = rules::add(cluster, &request.peer_ur_ls, request.is_learner, asked, second)?;
            let member = Some(listed(&member));
            let members = list(cluster);
            Ok(pb::PbMemberAddResponse { header: Some(header), member, members })
        })
        .await
    }

    async fn member_remove(&self, request: Request<pb::PbMemberRemoveRequest>) -> Answer<pb::PbMemberRemoveResponse> {
        self.change("etcd member remove", |cluster, asked, header| {
            rules::remove(cluster, request.into_inner().id, asked)?;
            Ok(pb::PbMemberRemoveResponse { header: Some(header), members: list(cluster) })
        })
        .await
    }

    async fn member_update(&self, request: Request<pb::PbMemberUpdateRequest>) -> Answer<pb::PbMemberUpdateResponse> {
        let request = request.into_inner();
        self.change("etcd member update", |cluster, _, header| {
            rules::update(cluster, request.id, &request.peer_ur_ls)?;
            Ok(pb::PbMemberUpdateResponse { header: Some(header), members: list(cluster) })
        })
        .await
    }

    async fn member_list(&self, _: Request<pb::PbMemberListRequest>) -> Answer<pb::PbMemberListResponse> {
        self.read(|here| {
            here.check_voter()?;
            let mut members = list(here.cluster);
            if here.false_list {
                members.pop();
            }
            Ok(Response::new(pb::PbMemberListResponse { header: Some(here.header()), members }))
        })
        .await
    }

    async fn member_promote(
        &self,
        request: Request<pb::PbMemberPromoteRequest>,
    ) -> Answer<pb::PbMemberPromoteResponse> {
        let id = request.into_inner().id;
        let progress = {
            let world = self.shared.lock_to_read();
            let Here { cluster, now, .. } = self.here(&world)?;
            world.etcd.of_member(cluster.id, id).map_or(0.0, |p| p.progress(cluster, now))
        };
        self.change("etcd member promote", |cluster, asked, header| {
            rules::promote(cluster, id, progress, asked)?;
            Ok(pb::PbMemberPromoteResponse { header: Some(header), members: list(cluster) })
        })
        .await
    }
}

#[async_trait]
impl pb::PbMaintenanceService for At {
    type SnapshotStream = BoxStream<'static, Result<pb::PbSnapshotResponse, Status>>;

    async fn alarm(&self, request: Request<pb::PbAlarmRequest>) -> Answer<pb::PbAlarmResponse> {
        let pb::PbAlarmRequest { action, member_id, alarm } = request.into_inner();
        self.through_leader(|cluster, _, header| {
            // The answer contains the changed alarm. A query returns the alarms of one type; 0 is every type.
            let alarms: Vec<_> = match action {
                1 => {
                    cluster.alarms.insert((member_id, alarm));
                    vec![(member_id, alarm)]
                }
                2 => cluster.alarms.take(&(member_id, alarm)).into_iter().collect(),
                _ => cluster.alarms.iter().filter(|(_, kind)| alarm == 0 || alarm == *kind).copied().collect(),
            };
            let alarms = alarms.into_iter().map(|(member_id, alarm)| pb::PbAlarmMember { member_id, alarm }).collect();
            Ok(pb::PbAlarmResponse { header: Some(header), alarms })
        })
        .await
    }

    async fn status(&self, _: Request<pb::PbStatusRequest>) -> Answer<pb::PbStatusResponse> {
        self.read(|here| {
            let index = here.so_far(i64::try_from(here.cluster.index).unwrap_or(i64::MAX)).unsigned_abs();
            let mut status = pb::PbStatusResponse {
                header: Some(here.header()),
                version: here.process.version.to_string(),
                db_size: here.so_far(here.cluster.file_size(here.process.member)),
                leader: here.cluster.leader_seen_by(here.process.member),
                raft_index: index,
                raft_term: here.cluster.term,
                is_learner: here.learner(),
                ..pb::PbStatusResponse::default()
            };
            // etcd 3.3 reports no errors, no applied index and no size in use.
            if here.process.version.has_learners() {
                status.raft_applied_index = index;
                status.db_size_in_use = here.so_far(here.cluster.size_in_use());
                if !here.led() {
                    status.errors.push("etcdserver: no leader".to_owned());
                }
                let kind = |k: i32| if k == NOSPACE { "NOSPACE" } else { "CORRUPT" };
                let alarms = here.cluster.alarms.iter();
                status.errors.extend(alarms.map(|(m, k)| format!("memberID:{m} alarm:{} ", kind(*k))));
            }
            if here.process.version >= Version(3, 6, 0) {
                status.db_size_quota = here.process.config.quota;
            }
            Ok(Response::new(status))
        })
        .await
    }

    async fn defragment(&self, _: Request<pb::PbDefragmentRequest>) -> Answer<pb::PbDefragmentResponse> {
        let answer = self
            .change("etcd defrag", |cluster, asked, header| {
                cluster.defragment(asked.at, asked.now);
                Ok(pb::PbDefragmentResponse { header: Some(header) })
            })
            .await?;
        self.read(|_| Ok(answer)).await
    }

    async fn hash(&self, _: Request<pb::PbHashRequest>) -> Answer<pb::PbHashResponse> {
        unknown("Hash")
    }

    async fn hash_kv(&self, request: Request<pb::PbHashKvRequest>) -> Answer<pb::PbHashKvResponse> {
        let wanted = request.into_inner().revision;
        self.read(|here| {
            here.check_voter()?;
            let store = &here.cluster.store;
            if wanted != 0 {
                store.check_revision(wanted)?;
            }
            let hash_revision = if wanted == 0 { store.revision } else { wanted };
            let hash = store.hash(hash_revision);
            Ok(Response::new(pb::PbHashKvResponse {
                header: Some(here.header()),
                hash: if here.cluster.diverged.contains(&here.process.member) { !hash } else { hash },
                compact_revision: store.compacted,
                hash_revision,
            }))
        })
        .await
    }

    async fn snapshot(&self, _: Request<pb::PbSnapshotRequest>) -> Answer<Self::SnapshotStream> {
        let file = self.read(|here| Ok(here.cluster.database(here.process.member).snapshot())).await?;
        let part = |blob: &[u8]| Ok(pb::PbSnapshotResponse { blob: blob.into(), ..Default::default() });
        Ok(Response::new(Box::pin(stream::iter(file.chunks(32 << 10).map(part).collect::<Vec<_>>()))))
    }

    async fn move_leader(&self, request: Request<pb::PbMoveLeaderRequest>) -> Answer<pb::PbMoveLeaderResponse> {
        let to = request.into_inner().target_id;
        while self.read(|here| Ok(here.waits_for(to))).await? {
            self.shared.clock().sleep(LOOK).await;
        }
        self.change("etcd move-leader", |cluster, asked, header| {
            rules::move_leader(cluster, to, asked)?;
            Ok(pb::PbMoveLeaderResponse { header: Some(header) })
        })
        .await
    }

    async fn downgrade(&self, _: Request<pb::PbDowngradeRequest>) -> Answer<pb::PbDowngradeResponse> {
        unknown("Downgrade")
    }
}

#[async_trait]
impl pb::PbKvService for At {
    type RangeStreamStream = Empty<Result<pb::PbRangeStreamResponse, Status>>;

    async fn range(&self, request: Request<pb::PbRangeRequest>) -> Answer<pb::PbRangeResponse> {
        let request = request.into_inner();
        let answer = |store: &Store, header| pb::PbRangeResponse { header: Some(header), ..store.range(&request) };
        if request.revision > 0 {
            // The revision of the last compaction can still be read.
            self.read(|here| match here.store() {
                store if store.compacted == request.revision => Ok(()),
                store => store.check_revision(request.revision),
            })
            .await?;
        }
        if request.serializable {
            return self.read(|here| Ok(Response::new(answer(here.store(), here.header())))).await;
        }
        self.through_leader(|cluster, _, header| Ok(answer(&cluster.store, header))).await
    }

    async fn range_stream(&self, _: Request<pb::PbRangeRequest>) -> Answer<Self::RangeStreamStream> {
        unknown("RangeStream")
    }

    async fn put(&self, request: Request<pb::PbPutRequest>) -> Answer<pb::PbPutResponse> {
        let request = request.into_inner();
        if request.key.is_empty() {
            return Err(Status::invalid_argument("etcdserver: key is not provided"));
        }
        let quota = self.read(|here| Ok(here.process.config.quota)).await?;
        self.through_leader(|cluster, asked, mut header| {
            if cluster.file_size(asked.at) >= quota {
                cluster.alarms.insert((asked.at, NOSPACE));
            }
            if cluster.alarms.iter().any(|(_, kind)| *kind == NOSPACE) {
                return Err(Status::resource_exhausted("etcdserver: mvcc: database space exceeded"));
            }
            cluster.index += 1;
            let done = cluster.store.put(&request);
            header.revision = cluster.store.revision;
            Ok(pb::PbPutResponse { header: Some(header), ..done })
        })
        .await
    }

    async fn delete_range(&self, request: Request<pb::PbDeleteRequest>) -> Answer<pb::PbDeleteResponse> {
        self.through_leader(|cluster, _, mut header| {
            cluster.index += 1;
            let done = cluster.store.delete(&request.into_inner());
            header.revision = cluster.store.revision;
            Ok(pb::PbDeleteResponse { header: Some(header), ..done })
        })
        .await
    }

    async fn txn(&self, _: Request<pb::PbTxnRequest>) -> Answer<pb::PbTxnResponse> {
        unknown("Txn")
    }

    async fn compact(&self, request: Request<pb::PbCompactionRequest>) -> Answer<pb::PbCompactionResponse> {
        let revision = request.into_inner().revision;
        self.change("etcd compact", |cluster, _, header| {
            cluster.store.check_revision(revision)?;
            cluster.compact(revision);
            Ok(pb::PbCompactionResponse { header: Some(header) })
        })
        .await
    }
}
