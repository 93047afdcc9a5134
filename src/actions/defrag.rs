//! Compacts etcd's history, and defragments one member at a time.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown,
    etcd::hand_over,
    fail,
    wait::{Check, Timer, poll},
};
use crate::{
    guard::Impact,
    inspect::show::bytes,
    remote::{
        etcd::{EtcdError, Member, Membership},
        short::word,
    },
};

/// Time for all members to serve, and the same while one of them may still be defragmented.
const SERVES: Duration = Duration::from_mins(1);
const ENDS: Duration = Duration::from_mins(15);
const PAUSE: Duration = Duration::from_secs(1);

/// Drops the history before a revision.
#[derive(Debug, Clone)]
pub struct Compact {
    pub revision: i64,
    /// IDs of the members that the run does not wait for.
    pub absent: Vec<u64>,
}

impl Action for Compact {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        Shown {
            host: None,
            title: tr!("etcd: compact the history before revision {revision}", revision = self.revision),
            commands: format!("etcdctl compact --physical {}   # through the API", self.revision),
            short: vec![ShortCommand::anywhere(format!("etcdctl compact --physical {}", self.revision))],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let seen = wait_until_all_serve(cx, &self.absent, SERVES).await?;
        for member in &seen.members {
            cx.etcd.compact(&seen, member, self.revision).await?;
        }
        Ok(())
    }
}

/// A member to defragment in this run.
#[derive(Debug)]
pub struct Candidate {
    pub id: u64,
    pub name: String,
    /// Of its file, at the start of the run.
    pub size: u64,
    /// Set after its defragmentation. etcd cannot tell whether one is still needed: it counts free pages only at a later write.
    pub size_after: OnceLock<u64>,
}

impl Candidate {
    pub fn is_open(&self) -> bool {
        self.size_after.get().is_none()
    }

    /// `None` while it is open.
    pub fn result(&self) -> Option<String> {
        let after = bytes(*self.size_after.get()?);
        Some(tr!("{name}: from {before} to {after}", name = self.name, before = bytes(self.size), after))
    }
}

/// Defragments one open candidate. It chooses only when it runs, because the leader can change at any time.
#[derive(Debug)]
pub struct DefragmentNext {
    pub candidates: Arc<[Candidate]>,
    pub compacted: Compact,
    /// From 1.
    pub number: usize,
}

impl DefragmentNext {
    /// Names the open candidates in their own order. The run moves the leader to the end.
    fn short(&self) -> Option<ShortCommand> {
        let done = self.candidates.len() - self.open().count();
        let Candidate { id, name, .. } = self.open().nth(self.number.checked_sub(done + 1)?)?;
        let endpoint = format!("$(etcdctl member list | awk -F', ' '/^{id:x},/ {{print $5}}')");
        Some(ShortCommand::anywhere(format!(
            "ETCDCTL_ENDPOINTS={endpoint} etcdctl defrag --command-timeout=15m  # {}",
            word(name)
        )))
    }

    fn open(&self) -> impl Iterator<Item = &Candidate> {
        self.candidates.iter().filter(|candidate| candidate.is_open())
    }

    /// Returns a candidate that is ready and does not lead, unless it is the only member.
    async fn choose(&self, cx: &ActionContext) -> Result<Option<(&Candidate, Membership)>, ActionError> {
        let seen = wait_until_all_serve(cx, &self.compacted.absent, SERVES).await?;
        let Some(next) = self.open().min_by_key(|candidate| seen.leader() == Some(candidate.id)) else {
            return Ok(None);
        };
        // After a killed run, the member can still be deleting its history, which would then stay in the new file.
        cx.etcd.compact(&seen, member_of(&seen, next)?, self.compacted.revision).await?;
        let timer = Timer::start(SERVES, PAUSE);
        loop {
            let seen = wait_until_all_serve(cx, &self.compacted.absent, SERVES).await?;
            if seen.members.len() == 1 || seen.leader() != Some(next.id) {
                return Ok(Some((next, seen)));
            }
            hand_over(cx, &seen, member_of(&seen, next)?).await?;
            timer.pause(cx, &tr!("transferring leadership away from {name}", name = next.name)).await?;
        }
    }
}

impl Action for DefragmentNext {
    fn impacts(&self) -> Vec<Impact> {
        self.open().map(|candidate| Impact::PausesMember(candidate.id)).collect()
    }

    fn shown(&self) -> Shown {
        let commands = [
            self.compacted.shown().commands,
            "etcdctl move-leader ID-OF-A-HEALTHY-VOTER   # if NEXT-MEMBER leads".into(),
            "etcdctl --endpoints NEXT-MEMBER defrag".into(),
        ];
        let title = tr!(
            "etcd: defragment member {number} of {all}, and wait until it responds",
            number = self.number,
            all = self.candidates.len()
        );
        Shown { host: None, title, commands: commands.join("\n"), short: Vec::from_iter(self.short()) }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let Some((next, seen)) = self.choose(cx).await? else { return Ok(()) };
        if let Some(alarm) = seen.alarms.iter().find(|alarm| !alarm.is_no_space()) {
            return fail(tr!("alarm {kind} is active", kind = alarm.kind));
        }
        let member = member_of(&seen, next)?;
        cx.lock.still().await?;
        cx.say(tr!("defragmenting {name}", name = next.name));
        let unanswered = match cx.etcd.defragment(&seen, member).await {
            Ok(()) => None,
            // It can still run. A second request would pause the member again right after it.
            Err(error) if error.outcome_unknown() => Some(error),
            Err(error) => return Err(error.into()),
        };
        let limit = if unanswered.is_some() { ENDS } else { SERVES };
        let now = wait_until_all_serve(cx, &self.compacted.absent, limit).await?;
        let size = file_size(member_of(&now, next)?);
        if let Some(error) = unanswered.filter(|_| size >= file_size(member)) {
            return Err(error.into());
        }
        next.size_after.get_or_init(|| size);
        cx.say(next.result().unwrap_or_default());
        Ok(())
    }
}

fn member_of<'m>(seen: &'m Membership, candidate: &Candidate) -> Result<&'m Member, EtcdError> {
    seen.by_id(candidate.id).ok_or(EtcdError::NoSuchMember { id: candidate.id })
}

fn file_size(member: &Member) -> u64 {
    member.status.as_ref().map_or(0, |status| status.db_size.unsigned_abs())
}

async fn wait_until_all_serve(cx: &ActionContext, absent: &[u64], limit: Duration) -> Result<Membership, ActionError> {
    poll(cx, Timer::start(limit, PAUSE), || async {
        Ok(all_serve(cx, absent).await.map_or_else(Check::NotYet, Check::Done))
    })
    .await
}

async fn all_serve(cx: &ActionContext, absent: &[u64]) -> Result<Membership, String> {
    let seen = cx.etcd.look().await.map_err(|e| e.to_string())?.without(absent);
    for member in &seen.members {
        cx.etcd.test_read(&seen, member).await.map_err(|e| e.to_string())?;
    }
    // The first sizes can be from before the end of a defragmentation.
    let seen = cx.etcd.look().await.map_err(|e| e.to_string())?.without(absent);
    match seen.members.iter().find(|member| !member.in_quorum()) {
        Some(member) => Err(format!("{}: {}", member.name, member.why_unhealthy())),
        None if seen.leader().is_none() => Err(tr!("etcd has no leader")),
        None => Ok(seen),
    }
}
