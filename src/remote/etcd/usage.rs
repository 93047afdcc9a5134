//! Finds out which resources fill the database. etcd counts keys, but has no sizes: these come from reading values, as many as
//! the limits allow. Only their lengths are kept.

use std::{cmp::Reverse, time::Duration};

use etcd_client::{GetOptions, GetResponse};
use tokio::time::Instant;

use super::{EtcdApi, EtcdError, EtcdLook, Member, Membership};
use crate::remote::{Route, clean};

/// After this time, no further request starts.
const TIME: Duration = Duration::from_secs(15);
/// After this number of bytes, the rest of each resource is estimated.
const BYTES: u64 = 64 << 20;
const MOST_RESOURCES: usize = 2000;
const LONGEST_NAME: usize = 100;

/// Keys of a page. A value can have 1.5 MiB, so the first page always fits into an answer.
const FIRST_PAGE: u64 = 8;
const LARGEST_PAGE: u64 = 200;
const PAGE_BYTES: u64 = 2 << 20;
const LARGEST_ANSWER: usize = 16 << 20;

const REGISTRY: &str = "/registry/";

/// The current keys, without their history.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Usage {
    /// The largest first.
    pub resources: Vec<Resource>,
    /// Number of keys that were not reached within the limits.
    pub unread: u64,
}

/// The keys with one prefix.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Resource {
    /// Such as `events` or `cert-manager.io/orders`. Outside of Kubernetes, the prefix.
    pub name: String,
    pub keys: u64,
    read_keys: u64,
    read_bytes: u64,
    /// The range that was not read yet.
    next: Vec<u8>,
    end: Vec<u8>,
}

impl Resource {
    /// The resource that begins with this key.
    fn at(key: &[u8]) -> Self {
        let prefix = prefix_of(key);
        let end = match prefix {
            // `0` follows the slash.
            Some(prefix) => [&prefix[..prefix.len() - 1], b"0"].concat(),
            None => after(key),
        };
        let path: String = String::from_utf8_lossy(prefix.unwrap_or(key)).chars().take(LONGEST_NAME).collect();
        let name = clean::line(path.strip_prefix(REGISTRY).map_or(&path, |name| name.trim_end_matches('/')));
        Self { name, keys: 0, read_keys: 0, read_bytes: 0, next: key.to_vec(), end }
    }

    /// Of keys and values.
    pub fn bytes(&self) -> u64 {
        self.read_bytes.saturating_mul(self.keys) / self.read_keys.max(1)
    }

    pub fn is_estimate(&self) -> bool {
        self.read_keys < self.keys
    }

    fn page_size(&self) -> u64 {
        (PAGE_BYTES * self.read_keys / self.read_bytes.max(1)).clamp(FIRST_PAGE, LARGEST_PAGE)
    }
}

/// `/registry/RESOURCE/`, `/registry/GROUP/RESOURCE/` for a custom resource, or the directory of a shorter key. `None` for a
/// key beside the resources, such as `/registry/health`.
fn prefix_of(key: &[u8]) -> Option<&[u8]> {
    let slashes: Vec<_> = (1..key.len()).filter(|at| key[*at] == b'/').take(3).collect();
    let last = match slashes[..] {
        [root, group, resource] if key[root..group].contains(&b'.') => resource,
        [_, resource, ..] => resource,
        [root] if !key.starts_with(REGISTRY.as_bytes()) && !key.ends_with(b"/health") => root,
        _ => return None,
    };
    Some(&key[..=last])
}

fn after(key: &[u8]) -> Vec<u8> {
    [key, &[0]].concat()
}

impl EtcdLook {
    /// Reads from this member alone.
    pub async fn usage(&self, seen: &Membership, member: &Member) -> Result<Usage, EtcdError> {
        let scan = Scan { api: &self.0, route: self.0.route_of(seen, member)?, began: Instant::now() };
        let mut usage = scan.list().await?;
        scan.refine(&mut usage.resources).await;
        usage.resources.sort_by_key(|resource| Reverse(resource.bytes()));
        Ok(usage)
    }
}

struct Scan<'a> {
    api: &'a EtcdApi,
    route: Route,
    began: Instant,
}

impl Scan<'_> {
    /// Jumps from each resource to the next, and reads its first page.
    async fn list(&self) -> Result<Usage, EtcdError> {
        let mut resources = Vec::<Resource>::new();
        loop {
            let from = resources.last().map_or(vec![0], |last| last.end.clone());
            let rest = self.get(from, GetOptions::new().with_from_key().with_keys_only().with_limit(1)).await?;
            let may_continue = self.began.elapsed() < TIME && resources.len() < MOST_RESOURCES;
            let Some(first) = rest.kvs().first().filter(|_| may_continue) else {
                return Ok(Usage { resources, unread: rest.count().unsigned_abs() });
            };
            let mut resource = Resource::at(first.key());
            self.read_page(&mut resource).await?;
            resources.push(resource);
        }
    }

    /// Reads further pages of all resources in turn. An error leaves the estimates as they are.
    async fn refine(&self, resources: &mut [Resource]) {
        while self.began.elapsed() < TIME && resources.iter().map(|resource| resource.read_bytes).sum::<u64>() < BYTES {
            let open = resources.iter_mut().filter(|resource| resource.is_estimate());
            let Some(next) = open.min_by_key(|resource| resource.read_keys) else { return };
            if self.read_page(next).await.is_err() {
                return;
            }
        }
    }

    async fn read_page(&self, resource: &mut Resource) -> Result<(), EtcdError> {
        let options = GetOptions::new().with_range(resource.end.clone()).with_limit(resource.page_size().cast_signed());
        let page = self.get(resource.next.clone(), options).await?;
        resource.keys = resource.read_keys.saturating_add(page.count().unsigned_abs());
        for kv in page.kvs() {
            resource.read_keys += 1;
            resource.read_bytes += (kv.key().len() + kv.value().len()) as u64;
            resource.next = after(kv.key());
        }
        Ok(())
    }

    async fn get(&self, from: Vec<u8>, options: GetOptions) -> Result<GetResponse, EtcdError> {
        let call = |c: etcd_client::Client| async move {
            c.kv_client().max_decoding_message_size(LARGEST_ANSWER).get(from, Some(options.with_serializable())).await
        };
        self.api.ask(&self.route, "get", TIME, call).await
    }
}
