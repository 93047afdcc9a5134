//! Keys in etcd. Of their history, only the last deletion of each key is stored.

use std::{collections::BTreeMap, sync::Arc};

use etcd_client::proto::{
    PbDeleteRequest, PbDeleteResponse, PbKeyValue, PbPutRequest, PbPutResponse, PbRangeRequest, PbRangeResponse,
};
use ring::digest::{Context, SHA256};

#[derive(Debug, Clone)]
pub struct Store {
    /// Newest revision; 1 for an empty store.
    pub revision: i64,
    /// Revision of the last compaction; 0 if there was none.
    pub compacted: i64,
    /// The revision at which each key was last deleted, and its value before that.
    pub(super) deleted: BTreeMap<Vec<u8>, (i64, Option<PbKeyValue>)>,
    /// Copies share them until a write.
    keys: Arc<BTreeMap<Vec<u8>, PbKeyValue>>,
}

impl Default for Store {
    fn default() -> Self {
        Self { revision: 1, compacted: 0, deleted: BTreeMap::new(), keys: Arc::default() }
    }
}

impl Store {
    /// Size of the database in bytes, and the part of it that is in use.
    pub fn size(&self) -> (i64, i64) {
        let used: usize = self.keys.values().map(|kv| kv.key.len() + kv.value.len() + 48).sum();
        let used = i64::try_from(used).unwrap_or(i64::MAX) + 20_480;
        ((used / 4096 + 2) * 4096, used)
    }

    pub fn all(&self) -> impl Iterator<Item = &PbKeyValue> {
        self.keys.values()
    }

    pub fn has(&self, key: &str) -> bool {
        self.keys.contains_key(key.as_bytes())
    }

    pub(super) fn insert(&mut self, kv: PbKeyValue) {
        Arc::make_mut(&mut self.keys).insert(kv.key.clone(), kv);
    }

    pub(super) fn remove(&mut self, key: &[u8], revision: i64) {
        self.deleted.insert(key.into(), (revision, Arc::make_mut(&mut self.keys).remove(key)));
    }

    /// Hash of the keys that were last written up to this revision.
    pub fn hash(&self, revision: i64) -> u32 {
        let mut sum = Context::new(&SHA256);
        for kv in self.keys.values().filter(|kv| kv.mod_revision <= revision) {
            sum.update(&kv.key);
            sum.update(&kv.value);
        }
        sum.finish().as_ref().iter().take(4).fold(0, |hash, byte| hash << 8 | u32::from(*byte))
    }

    /// Fails unless the revision is after the last compaction, and exists.
    pub fn check_revision(&self, revision: i64) -> Result<(), tonic::Status> {
        let why = if revision <= self.compacted {
            "has been compacted"
        } else if revision > self.revision {
            "is a future revision"
        } else {
            return Ok(());
        };
        Err(tonic::Status::out_of_range(format!("etcdserver: mvcc: required revision {why}")))
    }

    fn within(&self, key: &[u8], end: &[u8]) -> Vec<&PbKeyValue> {
        match end {
            [] => self.keys.get(key).into_iter().collect(),
            [0] => self.keys.range(key.to_vec()..).map(|(_, kv)| kv).collect(),
            end if end <= key => Vec::new(),
            end => self.keys.range(key.to_vec()..end.to_vec()).map(|(_, kv)| kv).collect(),
        }
    }

    /// Reads keys in sorted order.
    pub fn range(&self, request: &PbRangeRequest) -> PbRangeResponse {
        let found = self.within(&request.key, &request.range_end);
        let count = i64::try_from(found.len()).unwrap_or(i64::MAX);
        let most = usize::try_from(request.limit).ok().filter(|n| *n > 0).unwrap_or(usize::MAX);
        let more = found.len() > most && !request.count_only;
        let mut kvs: Vec<_> = found.into_iter().take(if request.count_only { 0 } else { most }).cloned().collect();
        if request.keys_only {
            for kv in &mut kvs {
                kv.value.clear();
            }
        }
        PbRangeResponse { header: None, kvs, more, count }
    }

    /// Writes a key at a new revision.
    pub fn put(&mut self, request: &PbPutRequest) -> PbPutResponse {
        self.revision += 1;
        let old = self.keys.get(&request.key).cloned();
        let kv = PbKeyValue {
            key: request.key.clone(),
            value: request.value.clone(),
            create_revision: old.as_ref().map_or(self.revision, |o| o.create_revision),
            mod_revision: self.revision,
            version: old.as_ref().map_or(0, |o| o.version) + 1,
            lease: request.lease,
        };
        self.insert(kv);
        PbPutResponse { header: None, prev_kv: if request.prev_kv { old } else { None } }
    }

    /// Deletes keys at a new revision, if there are any.
    pub fn delete(&mut self, request: &PbDeleteRequest) -> PbDeleteResponse {
        let gone: Vec<_> = self.within(&request.key, &request.range_end).into_iter().cloned().collect();
        for kv in &gone {
            self.remove(&kv.key, self.revision + 1);
        }
        self.revision += i64::from(!gone.is_empty());
        let deleted = i64::try_from(gone.len()).unwrap_or(i64::MAX);
        PbDeleteResponse { header: None, deleted, prev_kvs: if request.prev_kv { gone } else { Vec::new() } }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::practice::etcd::database::{Database, status};

    fn store(pairs: &[(&str, &str)]) -> Store {
        let mut store = Store::default();
        for (key, value) in pairs {
            store.put(&PbPutRequest { key: (*key).into(), value: (*value).into(), ..PbPutRequest::default() });
        }
        store
    }

    #[test]
    fn keys_come_back_with_their_revisions() {
        let mut store = store(&[("/a", "1"), ("/b", "2"), ("/a", "3")]);
        let all =
            store.range(&PbRangeRequest { key: b"/".to_vec(), range_end: b"0".to_vec(), ..PbRangeRequest::default() });
        let seen: Vec<_> = all.kvs.iter().map(|kv| (kv.value.clone(), kv.mod_revision, kv.version)).collect();
        assert_eq!(seen, [(b"3".to_vec(), 4, 2), (b"2".to_vec(), 3, 1)]);
        let gone = store.delete(&PbDeleteRequest { key: b"/b".to_vec(), ..PbDeleteRequest::default() });
        assert_eq!((gone.deleted, store.revision, store.keys.len()), (1, 5, 1));
    }

    #[test]
    fn a_snapshot_is_read_back_and_a_broken_one_is_refused() {
        let mut bytes = Database { store: store(&[("/a", "1")]), ..Database::default() }.snapshot();
        assert!(status(&bytes, true).unwrap().contains("\"revision\":2,\"totalKey\":1,\"totalSize\":36864"));
        bytes[100] ^= 1;
        assert!(status(&bytes, true).unwrap_err().starts_with("expected sha256 ["));
        assert!(status(&bytes[..4096], true).unwrap_err().contains("missing hash"));
    }
}
