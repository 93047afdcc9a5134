//! Reads parts of a database file, on a host or on this machine.

use std::{
    io::{self, Read, Seek, SeekFrom},
    ops::Range,
    path::PathBuf,
};

use ring::digest::{Context, SHA256};

use crate::{
    backups::{self, Source},
    cluster::HostName,
    pki::hex,
    remote::{Reader, script::databases::SUM},
};

/// A snapshot on this machine, or a backup that has one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LocalSnapshot {
    pub path: PathBuf,
    /// File with the key of an encrypted file.
    pub identity: Option<PathBuf>,
}

impl LocalSnapshot {
    pub fn open(&self) -> Result<Box<dyn Source>, String> {
        if !std::fs::metadata(&self.path).map_err(|e| e.to_string())?.is_file() {
            return Err(tr!("it is not a file"));
        }
        backups::open_snapshot(&self.path, self.identity.as_deref()).map_err(|e| e.to_string())
    }

    /// Compares the checksum at its end. Returns the sha256 of the whole snapshot.
    pub(in crate::inspect) async fn verify(&self, size: u64) -> Result<String, String> {
        let file = self.open()?;
        let sum = tokio::task::spawn_blocking(move || sum_if_intact(file, size)).await.map_err(|e| e.to_string())?;
        sum.map_err(|e| e.to_string())?.ok_or_else(|| tr!("it is damaged: its checksum is wrong"))
    }
}

fn sum_if_intact(mut file: impl Read, size: u64) -> io::Result<Option<String>> {
    let mut sum = Context::new(&SHA256);
    let mut piece = vec![0; 1 << 20];
    let mut database = file.by_ref().take(size.saturating_sub(SUM));
    while let count @ 1.. = database.read(&mut piece)? {
        sum.update(&piece[..count]);
    }
    let mut stored = Vec::new();
    file.take(SUM).read_to_end(&mut stored)?;
    let is_intact = sum.clone().finish().as_ref() == stored;
    sum.update(&stored);
    Ok(is_intact.then(|| hex(sum.finish().as_ref())))
}

pub(super) enum File {
    Here(Box<dyn Source>),
    OnHost { remote: Reader, host: HostName, path: PathBuf },
}

impl File {
    /// The parts, one after the other. Fails if the file ends before one of them does.
    pub async fn read(&mut self, parts: Vec<Range<u64>>) -> Result<Vec<u8>, String> {
        let wanted: u64 = parts.iter().map(|part| part.end - part.start).sum();
        let bytes = match self {
            _ if wanted == 0 => Vec::new(),
            Self::Here(file) => read_here(file, parts).map_err(|e| e.to_string())?,
            Self::OnHost { remote, host, path } => {
                remote.on(host).parts(path, parts).await.map_err(|e| e.to_string())?.into()
            }
        };
        if bytes.len() as u64 == wanted { Ok(bytes) } else { Err(tr!("it is truncated")) }
    }
}

fn read_here(file: &mut Box<dyn Source>, parts: Vec<Range<u64>>) -> io::Result<Vec<u8>> {
    let mut bytes = Vec::new();
    for part in parts {
        file.seek(SeekFrom::Start(part.start))?;
        file.by_ref().take(part.end - part.start).read_to_end(&mut bytes)?;
    }
    Ok(bytes)
}
