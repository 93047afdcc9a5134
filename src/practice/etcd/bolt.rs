//! Writes and reads the file format of bbolt. Each bucket has leaf pages, and one branch page if there are several.

use std::collections::BTreeMap;

const PAGE: usize = 4096;
/// Size of the header of a page, and of each element in it.
const HEADER: usize = 16;
const MAGIC: usize = 0xED0C_DAED;
const BRANCH: usize = 1;
const LEAF: usize = 2;
const META: usize = 4;
const FREE_LIST: usize = 16;

pub type Bucket = BTreeMap<Vec<u8>, Vec<u8>>;
pub type Buckets = BTreeMap<String, Bucket>;

/// Little-endian numbers, each with its size.
fn numbers(all: &[(usize, usize)]) -> Vec<u8> {
    let mut bytes = Vec::new();
    for (number, size) in all {
        bytes.extend_from_slice(&(*number as u64).to_le_bytes()[..*size]);
    }
    bytes
}

/// Returns the ID of the page.
fn add_page(file: &mut Vec<u8>, kind: usize, count: usize, body: &[u8]) -> usize {
    let id = file.len() / PAGE;
    let pages = (HEADER + body.len()).div_ceil(PAGE);
    file.extend(numbers(&[(id, 8), (kind, 2), (count, 2), (pages - 1, 4)]));
    file.extend_from_slice(body);
    file.extend(vec![0; pages * PAGE - HEADER - body.len()]);
    id
}

fn add_leaf(file: &mut Vec<u8>, entries: &[(&Vec<u8>, &Vec<u8>)], has_buckets: bool) -> usize {
    let mut elements = Vec::new();
    let mut data = Vec::new();
    for (key, value) in entries {
        let distance = entries.len() * HEADER - elements.len() + data.len();
        elements.extend(numbers(&[(has_buckets.into(), 4), (distance, 4), (key.len(), 4), (value.len(), 4)]));
        data.extend_from_slice(key);
        data.extend_from_slice(value);
    }
    add_page(file, LEAF, entries.len(), &[elements, data].concat())
}

fn add_bucket(file: &mut Vec<u8>, bucket: &Bucket) -> usize {
    let entries: Vec<_> = bucket.iter().collect();
    let leaves = entries.chunks(entries.len().isqrt().max(16));
    let count = leaves.len();
    if count < 2 {
        return add_leaf(file, &entries, false);
    }
    let mut elements = Vec::new();
    let mut keys = Vec::new();
    for leaf in leaves {
        let (first, _) = leaf[0];
        let distance = count * HEADER - elements.len() + keys.len();
        elements.extend(numbers(&[(distance, 4), (first.len(), 4), (add_leaf(file, leaf, false), 8)]));
        keys.extend_from_slice(first);
    }
    add_page(file, BRANCH, count, &[elements, keys].concat())
}

pub fn write(buckets: &Buckets) -> Vec<u8> {
    let mut file = vec![0; 2 * PAGE];
    let free_list = add_page(&mut file, FREE_LIST, 0, &[]);
    let mut roots = Bucket::new();
    for (name, bucket) in buckets {
        roots.insert(name.clone().into(), numbers(&[(add_bucket(&mut file, bucket), 8), (0, 8)]));
    }
    let root = add_leaf(&mut file, &Vec::from_iter(&roots), true);
    let mut metas = Vec::new();
    for transaction in 0..2 {
        let mut meta = numbers(&[MAGIC, 2, PAGE, 0].map(|number| (number, 4)));
        meta.extend(numbers(&[root, 0, free_list, file.len() / PAGE, transaction].map(|number| (number, 8))));
        let fnv = |sum: u64, byte: &u8| (sum ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        meta.extend(meta.iter().fold(0xcbf2_9ce4_8422_2325, fnv).to_le_bytes());
        add_page(&mut metas, META, 0, &meta);
    }
    file[..metas.len()].copy_from_slice(&metas);
    file
}

fn number(bytes: &[u8], at: usize, size: usize) -> Option<usize> {
    Some(bytes.get(at..at + size)?.iter().rev().fold(0, |number, byte| number << 8 | usize::from(*byte)))
}

pub fn has_magic(file: &[u8]) -> bool {
    number(file, HEADER, 4) == Some(MAGIC)
}

fn read_page(file: &[u8], id: usize, is_root: bool) -> Option<Bucket> {
    let page = file.get(id.checked_mul(PAGE)?..)?;
    let kind = number(page, 8, 2).filter(|kind| *kind == LEAF || (is_root && *kind == BRANCH))?;
    let mut bucket = Bucket::new();
    for at in (1..=number(page, 10, 2)?).map(|index| index * HEADER) {
        if kind == BRANCH {
            bucket.extend(read_page(file, number(page, at + 8, 8)?, false)?);
        } else {
            let (key, rest) = page.get(at + number(page, at + 4, 4)?..)?.split_at_checked(number(page, at + 8, 4)?)?;
            bucket.insert(key.into(), rest.get(..number(page, at + 12, 4)?)?.into());
        }
    }
    Some(bucket)
}

/// Reads a file of [`write`]. `None` if it is damaged.
pub fn read(file: &[u8]) -> Option<Buckets> {
    let roots = read_page(file, number(file, 2 * HEADER, 8).filter(|_| has_magic(file))?, false)?;
    let bucket = |(name, root): (Vec<u8>, Vec<u8>)| {
        Some((String::from_utf8(name).ok()?, read_page(file, number(&root, 0, 8)?, true)?))
    };
    roots.into_iter().map(bucket).collect()
}
