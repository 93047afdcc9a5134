//! Reads all values below a prefix at one revision, in pages of a bounded size.

use std::time::Duration;

use etcd_client::GetOptions;

use super::{EtcdError, EtcdLook, Membership};
use crate::remote::Route;

const PAGE_WITHIN: Duration = Duration::from_secs(30);
/// A value can have 1.5 MiB. A page that exceeds the limit of an answer is read again with the smaller size.
const KEYS: [i64; 2] = [250, 8];
const LARGEST_ANSWER: usize = 16 << 20;

pub struct Pages {
    etcd: EtcdLook,
    route: Route,
    /// The range that remains. `None` after the last page.
    from: Option<Vec<u8>>,
    end: Vec<u8>,
    is_frozen: bool,
    /// 0 stands for the current one.
    revision: i64,
}

impl EtcdLook {
    /// Reads from the member that has given the list. `prefix` ends with a slash. With `is_frozen`, all pages have the revision of
    /// the first one.
    pub fn pages(&self, seen: &Membership, prefix: &str, is_frozen: bool) -> Result<Pages, EtcdError> {
        // `0` follows the slash.
        let end = format!("{}0", prefix.trim_end_matches('/')).into();
        Ok(Pages {
            etcd: self.clone(),
            route: self.0.route(&seen.asked)?,
            from: Some(prefix.into()),
            end,
            is_frozen,
            revision: 0,
        })
    }
}

impl Pages {
    /// Keeps only what `read` returns for each key and its value. `None` after the last page.
    pub async fn next<T>(&mut self, read: impl Fn(&str, &[u8]) -> Option<T>) -> Result<Option<Vec<T>>, EtcdError> {
        let Some(from) = self.from.clone() else { return Ok(None) };
        let get = |keys| {
            let options = GetOptions::new().with_range(self.end.clone()).with_revision(self.revision).with_limit(keys);
            let from = from.clone();
            let call = |client: etcd_client::Client| async move {
                client.kv_client().max_decoding_message_size(LARGEST_ANSWER).get(from, Some(options)).await
            };
            self.etcd.0.ask(&self.route, "get", PAGE_WITHIN, call)
        };
        let page = match get(KEYS[0]).await {
            Ok(page) => page,
            Err(_) => get(KEYS[1]).await?,
        };
        if self.is_frozen && self.revision == 0 {
            self.revision = page.header().map_or(0, etcd_client::ResponseHeader::revision);
        }
        self.from = page.kvs().last().filter(|_| page.more()).map(|last| [last.key(), &[0]].concat());
        Ok(Some(page.kvs().iter().filter_map(|one| read(&String::from_utf8_lossy(one.key()), one.value())).collect()))
    }
}
