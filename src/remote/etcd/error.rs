//! Errors of etcd calls: etcd's own message and a fix.

use std::error::Error;

use tonic::Code;

use super::Version;
use crate::{
    cluster::HostName,
    remote::{
        RemoteError, clean,
        tls::{TlsError, error_chain, refusal},
    },
};
use Refusal::{AlreadyMember, Leader, LearnerNotInSync, NoPermission, NoSuchMember, NotLearner, Other, Unhealthy};

/// Error of an etcd call. If [`EtcdError::outcome_unknown`] is true after a change, read the member list again: the
/// change may have happened.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum EtcdError {
    /// Contains the error of each host that was asked.
    #[error("{}", tr!("no etcd member responded: {tried}", tried = tried.iter().map(ToString::to_string).collect::<Vec<_>>().join(" | ")))]
    NoAnswer { tried: Vec<EtcdError> },
    /// Our own certificate is not valid, so no member was asked.
    #[error("{}", tr!("etcd: {what}", what = _0))]
    Identity(TlsError),
    /// The host could not be reached, or could not connect to the port.
    #[error(transparent)]
    Remote(#[from] RemoteError),
    #[error("{}", tr!("{host}: etcd: {why}", host, why))]
    Tls { host: HostName, why: TlsError },
    /// The connection broke during the call.
    #[error("{}", tr!("{host}: lost the connection to etcd during {what} ({why}); check the member list before you continue", host, what, why))]
    Lost { host: HostName, what: &'static str, why: String },
    #[error("{}", tr!("{host}: etcd did not respond to {what} within {seconds} s; check the member list before you continue", host, what, seconds))]
    Timeout { host: HostName, what: &'static str, seconds: u64 },
    /// etcd refused the request with this message. `unknown` says whether the change may have happened anyway.
    #[error("{}", tr!("{host}: {what} refused: {why}; {fix}", host, what, why, fix))]
    Refused { host: HostName, what: &'static str, reason: Refusal, why: String, fix: &'static str, unknown: bool },
    /// The learner has not caught up with the leader yet: try again later.
    #[error("{}", tr!("{host}: learner {id} is not in sync with the leader yet; wait, then promote it again", host, id = format_args!("{id:x}")))]
    NotInSync { host: HostName, id: u64 },
    /// A member is too old for learners, or its version is unknown. A member without a name is named by its id.
    #[error("{}", tr!("{member} runs etcd {version}, but learners need 3.4.0 or later on every member; {fix}", member, version = version.map_or_else(|| trs!("of an unknown version").to_owned(), |v| v.to_string()), fix = if version.is_some() { trs!("add a voter instead") } else { trs!("start that member first") }))]
    NoLearners { member: String, version: Option<Version> },
    /// An old member ignored the learner flag and added a voter.
    #[error("{}", tr!("member {id} was added as a VOTER, not as a learner; start it or remove it immediately", id = format_args!("{id:x}")))]
    AddedAsVoter { id: u64 },
    /// The learner has never started; promoting it would add a voter that does not run.
    #[error("{}", tr!("member {id} has never started; start it, and promote it after it has caught up", id = format_args!("{id:x}")))]
    NotStarted { id: u64 },
    #[error("{}", tr!("member {id} is not in the member list; check the list again", id = format_args!("{id:x}")))]
    NoSuchMember { id: u64 },
    /// The leader is unknown, or runs on an unknown host.
    #[error("{}", tr!("{why}, so banister cannot transfer leadership; wait until the leader is on a host in the \
         cluster file", why))]
    NoLeader { why: String },
    #[error("{}", tr!("the members have no common revision for a hash; compare them with `etcdctl endpoint status --cluster`"))]
    NoCommonRevision,
    /// The host has no etcd address.
    #[error("{}", tr!("{host} has no etcd address in the cluster file; add it there", host))]
    UnknownHost { host: HostName },
    /// The answer is incomplete or cannot be parsed.
    #[error("{}", tr!("{host}: cannot parse etcd's response to {what}: {why}; compare the etcd versions of the members", host, what, why))]
    Unexpected { host: HostName, what: &'static str, why: String },
}

impl EtcdError {
    /// Whether a change may have happened although etcd did not confirm it.
    pub fn outcome_unknown(&self) -> bool {
        match self {
            Self::Lost { .. } | Self::Timeout { .. } | Self::Unexpected { .. } => true,
            Self::Refused { unknown, .. } => *unknown,
            // These errors occur before the request is sent, or their outcome is known.
            _ => false,
        }
    }
}

/// Error of the connector, passed through tonic's error chain.
#[derive(Debug, Clone, thiserror::Error)]
#[error(transparent)]
pub(super) struct ConnectError(pub EtcdError);

/// Converts an error of the client library. The library's error has no `source()`, so each variant is handled here.
pub(super) fn translate(host: &HostName, what: &'static str, error: &etcd_client::Error) -> EtcdError {
    match error {
        etcd_client::Error::GRpcStatus(status) => match status.source() {
            // The library created this status from a broken connection: the server's own statuses have no source.
            Some(source) => broken(host, what, source),
            None if is_broken(status) => lost(host, what, status.message()),
            None => refused(host, what, status),
        },
        etcd_client::Error::TransportError(e) => broken(host, what, e),
        other => EtcdError::Unexpected { host: host.clone(), what, why: clean::line(&other.to_string()) },
    }
}

/// Creates the error for a broken connection, with the innermost known reason. Also converts the errors of
/// [`tonic::transport::Endpoint`].
pub(super) fn broken(host: &HostName, what: &'static str, error: &(dyn Error + 'static)) -> EtcdError {
    if let Some(ConnectError(inner)) = error_chain(error).find_map(|e| e.downcast_ref()) {
        return inner.clone();
    }
    let refused = refusal(error).map(|refused| refused.to_string());
    let innermost = || error_chain(error).last().map(ToString::to_string).unwrap_or_default();
    lost(host, what, &refused.unwrap_or_else(innermost))
}

fn lost(host: &HostName, what: &'static str, why: &str) -> EtcdError {
    EtcdError::Lost { host: host.clone(), what, why: clean::line(why) }
}

fn is_broken(status: &tonic::Status) -> bool {
    let etcds_own = status.message().starts_with("etcdserver:") || status.message().starts_with("auth:");
    !etcds_own && matches!(status.code(), Code::Cancelled | Code::Unavailable | Code::Unknown)
}

/// Reason why etcd refused a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Refusal {
    /// A voter has not been connected for 5 s.
    Unhealthy,
    NoSuchMember,
    AlreadyMember,
    NotLearner,
    LearnerNotInSync,
    /// There is no leader now, or another one.
    Leader,
    /// etcd's authentication is enabled, and the user of the certificate lacks the permission.
    NoPermission,
    /// The revision is not after that of the last compaction.
    Compacted,
    Other,
}

/// Part of a message of etcd, and the fix. The messages are part of its API (`api/v3rpc/rpctypes/error.go`). The gRPC
/// codes are the same for several of them.
type Message = (Refusal, &'static str, &'static str);

/// Messages after which nothing has changed.
const REFUSED: [Message; 14] = [
    (Refusal::Compacted, "revision has been compacted", mark!("use a later revision")),
    (Other, "not enough started members", mark!("start every member in the list before you add another")),
    (Unhealthy, "unhealthy cluster", mark!("every voter must be connected for at least 5 s: find the one that is not")),
    (AlreadyMember, "URLs already exist", mark!("this address is already in the member list: check the list first")),
    (AlreadyMember, "ID already exist", mark!("this member is already in the member list: check the list first")),
    (Other, "too many learner", mark!("promote or remove the existing learner first")),
    (LearnerNotInSync, "in sync with leader", mark!("wait until the learner has caught up")),
    (NotLearner, "can only promote a learner", mark!("the member is already a voter: check the member list")),
    (NoSuchMember, "member not found", mark!("check the member list")),
    (Other, "bad leader transferee", mark!("only a started and connected voter can become the leader")),
    (Leader, "not leader", mark!("another member is now the leader: check the members, then try again")),
    (Other, "database space exceeded", mark!("compact and defragment etcd, then disarm the alarm")),
    (
        NoPermission,
        "permission denied",
        mark!("etcd authentication is enabled: use the client certificate of a user with this permission"),
    ),
    (
        NoPermission,
        "user name is empty",
        mark!("etcd authentication is enabled: use the client certificate of a user with this permission"),
    ),
];

/// Messages after which the change may have happened anyway.
const UNSURE: [Message; 5] = [
    (
        Other,
        "leader transfer took too long",
        mark!("leadership may have been transferred anyway: check which member is the leader"),
    ),
    (Leader, "leader changed", mark!("the leader changed during the request: check the members before you try again")),
    (Leader, "no leader", mark!("etcd has no quorum: start the stopped members first")),
    (Other, "request timed out", mark!("the change may have happened anyway: check the members before you continue")),
    (Other, "server stopped", mark!("this member is stopping: check the members before you continue")),
];

fn refused(host: &HostName, what: &'static str, status: &tonic::Status) -> EtcdError {
    let why = clean::line(status.message());
    let known = |(_, message, _): &&Message| why.contains(message);
    let (reason, fix, unknown) = if let Some((reason, _, fix)) = REFUSED.iter().find(known) {
        (*reason, crate::lang::words(fix), false)
    } else if let Some((reason, _, fix)) = UNSURE.iter().find(known) {
        (*reason, crate::lang::words(fix), true)
    } else if status.code() == Code::Unimplemented {
        (Other, trs!("this etcd version does not support the request"), false)
    } else {
        (Other, trs!("check the log of that member"), true)
    };
    EtcdError::Refused { host: host.clone(), what, reason, why, fix, unknown }
}
