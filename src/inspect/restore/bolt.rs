//! Reads etcd's database, a file of bbolt, page by page. So a few reads tell what a file of any size has, no tool has to run on
//! its host, and nothing can change it: old versions of etcdctl write to the file whose status they print.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
};

use super::file::File;

const MAGIC: u64 = 0xED0C_DAED;
/// Size of the header of a page or a bucket, and of each element in a page.
const HEADER: usize = 16;
/// Size of a meta page up to its checksum.
const META: usize = HEADER + 56;
const BRANCH: u64 = 1;
const LEAF: u64 = 2;
/// Number of pages that one command reads in advance.
const AHEAD: usize = 32;
/// Limits in bytes: of one read, and of one walk. The second one also ends a loop of pages.
const LARGEST_READ: u64 = 16 << 20;
const LONGEST_WALK: usize = 16 << 20;
/// Bytes that a scan reads with one command.
const SCANNED_AT_ONCE: u64 = 8 << 20;

pub(super) struct Database {
    file: File,
    meta: Meta,
    buckets: Vec<Entry>,
}

#[derive(Clone)]
pub(super) struct Entry {
    pub key: Vec<u8>,
    pub value: Vec<u8>,
    /// Of the value, in the file.
    pub offset: u64,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Order {
    Forward,
    Backward,
}

struct Meta {
    page_size: u64,
    root: u64,
    pages: u64,
    transaction: u64,
}

enum Node {
    Branch(Vec<u64>),
    Leaf(Vec<Entry>),
}

pub(super) fn damaged() -> String {
    tr!("it is damaged: a page cannot be parsed")
}

/// A little-endian number of `size` bytes.
fn number(bytes: &[u8], at: usize, size: usize) -> Option<u64> {
    Some(bytes.get(at..at + size)?.iter().rev().fold(0, |number, byte| number << 8 | u64::from(*byte)))
}

fn length(bytes: &[u8], at: usize, size: usize) -> Option<usize> {
    number(bytes, at, size)?.try_into().ok()
}

impl Meta {
    fn place(start: u64) -> Vec<Range<u64>> {
        std::iter::once(start..start + META as u64 + 8).collect()
    }

    fn parse(page: &[u8]) -> Option<Self> {
        let fnv = |sum: u64, byte: &u8| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        let sum = page.get(HEADER..META)?.iter().fold(0xcbf2_9ce4_8422_2325, fnv);
        let meta = Self {
            page_size: number(page, HEADER + 8, 4)?,
            root: number(page, HEADER + 16, 8)?,
            pages: number(page, HEADER + 40, 8)?,
            transaction: number(page, HEADER + 48, 8)?,
        };
        let is_plausible = (512..=1 << 16).contains(&meta.page_size) && meta.pages < 1 << 40;
        (number(page, HEADER, 4)? == MAGIC && number(page, META, 8)? == sum && is_plausible).then_some(meta)
    }
}

impl Node {
    /// `offset` is that of the page in the file.
    fn parse(page: &[u8], offset: u64) -> Option<Self> {
        let elements = (1..=length(page, 10, 2)?).map(|index| index * HEADER);
        // Entries that overlap could fill the memory.
        let mut end = 0;
        let entry = |at: usize| {
            let key = Some(at + length(page, at + 4, 4)?).filter(|key| *key >= end)?;
            let value = key + length(page, at + 8, 4)?;
            end = value + length(page, at + 12, 4)?;
            Some(Entry {
                key: page.get(key..value)?.into(),
                value: page.get(value..end)?.into(),
                offset: offset + value as u64,
            })
        };
        match number(page, 8, 2)? {
            BRANCH => elements.map(|at| number(page, at + 8, 8)).collect::<Option<_>>().map(Self::Branch),
            LEAF => elements.map(entry).collect::<Option<_>>().map(Self::Leaf),
            _ => None,
        }
    }
}

impl Database {
    /// The error says why the file cannot be used.
    pub async fn open(mut file: File) -> Result<Self, String> {
        // A loss of power can leave one of the two half written.
        let first = Meta::parse(&file.read(Meta::place(0)).await?);
        let second = file.read(Meta::place(first.as_ref().map_or(4096, |meta| meta.page_size))).await;
        let both = first.into_iter().chain(second.ok().and_then(|page| Meta::parse(&page)));
        let meta = both.max_by_key(|meta| meta.transaction).ok_or_else(|| tr!("it is not an etcd snapshot"))?;
        let mut database = Self { file, meta, buckets: Vec::new() };
        let mut buckets = Vec::new();
        let keep = |entry| {
            buckets.push(entry);
            true
        };
        database.walk_from(Node::Branch(vec![database.meta.root]), Order::Forward, keep).await?;
        Ok(Self { buckets, ..database })
    }

    /// The least size of a complete file.
    pub fn size(&self) -> u64 {
        self.meta.pages * self.meta.page_size
    }

    /// Fails if the file is shorter than its header says.
    pub async fn read_last_page(&mut self) -> Result<(), String> {
        let end = self.size();
        self.file.read(std::iter::once(end.saturating_sub(1)..end).collect()).await.map(drop)
    }

    pub fn has(&self, bucket: &str) -> bool {
        self.buckets.iter().any(|entry| entry.key == bucket.as_bytes())
    }

    /// All entries of a small bucket.
    pub async fn entries(&mut self, bucket: &str) -> Result<Vec<Entry>, String> {
        let mut all = Vec::new();
        let keep = |entry| {
            all.push(entry);
            true
        };
        self.walk(bucket, Order::Forward, keep).await?;
        Ok(all)
    }

    /// Visits the entries of a bucket until `visit` returns `false`. Returns `false` if [`LONGEST_WALK`] has ended it before.
    pub async fn walk(&mut self, bucket: &str, order: Order, visit: impl FnMut(Entry) -> bool) -> Result<bool, String> {
        self.walk_from(self.root_of(bucket)?, order, visit).await
    }

    /// Visits all entries of a bucket of any size, in no particular order. It reads the file in large pieces.
    pub async fn scan(&mut self, bucket: &str, mut visit: impl FnMut(Entry)) -> Result<(), String> {
        let mut take = |node, below: &mut Vec<u64>| match node {
            Node::Leaf(entries) => entries.into_iter().for_each(&mut visit),
            Node::Branch(pages) => below.extend(pages),
        };
        let mut level = Vec::new();
        take(self.root_of(bucket)?, &mut level);
        let mut seen = BTreeSet::new();
        let pages_at_once = SCANNED_AT_ONCE / self.meta.page_size;
        while !level.is_empty() {
            let mut ids = std::mem::take(&mut level);
            if !ids.iter().all(|id| *id < self.meta.pages && seen.insert(*id)) {
                return Err(damaged());
            }
            ids.sort_unstable();
            for near in ids.chunk_by(|one, next| one / pages_at_once == next / pages_at_once) {
                for node in self.read_nodes(near).await? {
                    take(node, &mut level);
                }
            }
        }
        Ok(())
    }

    /// Reads sorted pages in one piece, including the pages between them.
    async fn read_nodes(&mut self, ids: &[u64]) -> Result<Vec<Node>, String> {
        let (Some(first), Some(last)) = (ids.first(), ids.last()) else { return Ok(Vec::new()) };
        let size = self.meta.page_size;
        let mut bytes = self.file.read(std::iter::once(first * size..last * size).collect()).await?;
        bytes.append(&mut self.read_pages(&[*last]).await?.remove(last).ok_or_else(damaged)?);
        let node = |id: &u64| {
            let page = bytes.get(usize::try_from((id - first) * size).ok()?..)?;
            Node::parse(page, id * size).filter(|_| number(page, 0, 8) == Some(*id))
        };
        ids.iter().map(node).collect::<Option<_>>().ok_or_else(damaged)
    }

    /// A missing bucket counts as empty.
    fn root_of(&self, bucket: &str) -> Result<Node, String> {
        let Some(bucket) = self.buckets.iter().find(|entry| entry.key == bucket.as_bytes()) else {
            return Ok(Node::Leaf(Vec::new()));
        };
        // A small bucket has its page inside.
        let root = match number(&bucket.value, 0, 8) {
            Some(0) => bucket.value.get(HEADER..).and_then(|page| Node::parse(page, bucket.offset + HEADER as u64)),
            page => page.map(|page| Node::Branch(vec![page])),
        };
        root.ok_or_else(damaged)
    }

    async fn walk_from(
        &mut self,
        mut node: Node,
        order: Order,
        mut visit: impl FnMut(Entry) -> bool,
    ) -> Result<bool, String> {
        let mut waiting = Vec::new();
        let mut ahead = BTreeMap::new();
        let mut read = 0;
        loop {
            let continues = match (node, order) {
                (Node::Leaf(entries), Order::Forward) => entries.into_iter().all(&mut visit),
                (Node::Leaf(entries), Order::Backward) => entries.into_iter().rev().all(&mut visit),
                (Node::Branch(mut pages), _) => {
                    if order == Order::Forward {
                        pages.reverse();
                    }
                    waiting.extend(pages);
                    true
                }
            };
            let Some(id) = waiting.pop().filter(|_| continues) else { return Ok(true) };
            if !ahead.contains_key(&id) {
                if read > LONGEST_WALK {
                    return Ok(false);
                }
                let next: Vec<_> = [id].into_iter().chain(waiting.iter().rev().take(AHEAD).copied()).collect();
                ahead = self.read_pages(&next).await?;
                read += ahead.values().map(Vec::len).sum::<usize>();
            }
            let page = ahead.remove(&id).filter(|page| number(page, 0, 8) == Some(id));
            node = page.and_then(|page| Node::parse(&page, id * self.meta.page_size)).ok_or_else(damaged)?;
        }
    }

    /// The first of these pages, and as many of the others as are small. A page with large values continues in the next ones.
    async fn read_pages(&mut self, ids: &[u64]) -> Result<BTreeMap<u64, Vec<u8>>, String> {
        let size = self.meta.page_size;
        if ids.iter().any(|id| *id >= self.meta.pages) {
            return Err(damaged());
        }
        let heads = self.file.read(ids.iter().map(|id| id * size..(id + 1) * size).collect()).await?;
        let heads = heads.chunks(heads.len() / ids.len());
        let mut rests = Vec::new();
        let mut total = 0;
        for (id, head) in ids.iter().zip(heads.clone()) {
            let more = number(head, 12, 4).ok_or_else(damaged)? * size;
            total += more;
            if total > if rests.is_empty() { LARGEST_READ } else { LARGEST_READ / 16 } {
                break;
            }
            rests.push((id + 1) * size..(id + 1) * size + more);
        }
        let bytes = self.file.read(rests.iter().filter(|rest| !rest.is_empty()).cloned().collect()).await?;
        let mut bytes = bytes.as_slice();
        let whole = |((id, head), rest): ((&u64, &[u8]), Range<u64>)| {
            Some((*id, [head, bytes.split_off(..rest.count())?].concat()))
        };
        ids.iter().zip(heads).zip(rests).map(whole).collect::<Option<_>>().ok_or_else(damaged)
    }
}
