//! Compares the data of the members, as `etcdctl endpoint hashkv --cluster --rev N` does.

use std::{fmt, time::Duration};

use futures::future::try_join_all;

use super::{EtcdApi, EtcdError, EtcdLook, Member, Membership, Refusal};

/// A member reads its whole database for a hash.
const HASH_WITHIN: Duration = Duration::from_mins(2);

/// A compaction or a write between the calls spoils a round.
const ROUNDS: usize = 8;
const PAUSE: Duration = Duration::from_millis(250);

/// With this revision, a member takes its current one.
const CURRENT: i64 = 0;

/// The hashes of the voters that answer, all of the same revisions.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hashes {
    pub revision: i64,
    /// Never empty.
    pub members: Vec<MemberHash>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct MemberHash {
    pub id: u64,
    pub name: String,
    pub hash: u32,
}

impl Hashes {
    pub fn agree(&self) -> bool {
        self.members.windows(2).all(|pair| pair[0].hash == pair[1].hash)
    }
}

impl fmt::Display for Hashes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let revision = self.revision;
        if let Some(first) = self.members.first().filter(|_| self.agree()) {
            let names = self.members.iter().map(|member| member.name.as_str()).collect::<Vec<_>>().join(", ");
            return f.write_str(&tr!(
                "{names}: hash {hash} at revision {revision}",
                names,
                hash = first.hash,
                revision
            ));
        }
        let each: Vec<_> = self.members.iter().map(|member| format!("{} {}", member.name, member.hash)).collect();
        f.write_str(&tr!(
            "the members have different data at revision {revision}: {hashes}",
            revision,
            hashes = each.join(", ")
        ))
    }
}

/// A hash covers the revisions after `compacted`, up to `revision`.
struct Answer {
    compacted: i64,
    revision: i64,
    member: MemberHash,
}

impl EtcdLook {
    /// Reads the hash of each voter that answers; a learner gives none. A difference counts when two rounds show it.
    pub async fn same_hash(&self) -> Result<Hashes, EtcdError> {
        let mut has_differed = false;
        for _ in 0..ROUNDS {
            match self.hashes_of(&self.look().await?).await? {
                Some(hashes) if hashes.agree() || has_differed => return Ok(hashes),
                Some(_) => has_differed = true,
                None => {}
            }
            tokio::time::sleep(PAUSE).await;
        }
        Err(EtcdError::NoCommonRevision)
    }

    /// One round of [`Self::same_hash`]. `None` if the answers cannot be compared.
    pub async fn hashes_of(&self, seen: &Membership) -> Result<Option<Hashes>, EtcdError> {
        let voters: Vec<_> = seen.members.iter().filter(|member| !member.learner && member.status.is_ok()).collect();
        let Some(common) = voters.iter().flat_map(|member| &member.status).map(|status| status.revision).min() else {
            return Ok(None);
        };
        let ask_all = |revision| {
            try_join_all(voters.iter().map(|member| self.0.hash(seen, member, revision)).collect::<Vec<_>>())
        };
        let answers = match ask_all(common).await {
            // Older versions also refuse the revision of the last compaction, which can still be the current one.
            Err(EtcdError::Refused { reason: Refusal::Compacted, .. }) => ask_all(CURRENT).await?,
            answers => answers?,
        };
        let Answer { compacted, revision, .. } = answers[0];
        let are_comparable = answers.iter().all(|other| other.compacted == compacted && other.revision == revision);
        Ok(are_comparable
            .then(|| Hashes { revision, members: answers.into_iter().map(|answer| answer.member).collect() }))
    }
}

impl EtcdApi {
    async fn hash(&self, seen: &Membership, member: &Member, revision: i64) -> Result<Answer, EtcdError> {
        let route = self.route_of(seen, member)?;
        let answer = self.ask(&route, "hashkv", HASH_WITHIN, |mut c| async move { c.hash_kv(revision).await }).await?;
        let current = answer.header().map_or(0, etcd_client::ResponseHeader::revision);
        Ok(Answer {
            // Without a compaction, it is -1 or 0.
            compacted: answer.compact_version().max(0),
            revision: if revision == CURRENT { current } else { revision },
            member: MemberHash { id: member.id, name: member.name.clone(), hash: answer.hash() },
        })
    }
}
