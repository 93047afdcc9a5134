//! The history on a master. It is apart from the host's other files, which describe the cluster.

use std::path::Path;

use super::Done;
use crate::{
    practice::host::Host,
    remote::script::history::{BACKUP, Sizes, within_limits},
};

fn sizes(host: &Host) -> Sizes {
    let logs = host.history.iter().filter(|(name, _)| *name != BACKUP);
    logs.map(|(name, content)| (name.clone(), content.len())).collect()
}

pub fn list(host: &Host) -> Done {
    Done::out(sizes(host).iter().map(|(name, size)| format!("{size} {name}\n")).collect::<Vec<_>>().concat())
}

pub fn read(host: &Host, path: &Path) -> Done {
    let content = path.file_name().and_then(|name| host.history.get(name.to_str()?));
    content.cloned().map_or_else(Done::not_there, Done::out)
}

pub fn keep(host: &mut Host, name: &str, offset: usize, content: &[u8]) -> Result<(), Done> {
    let fits = offset == 0 || host.history.get(name).is_some_and(|stored| stored.len() == offset);
    if !fits || host.files.writable().is_err() || host.files.free == 0 {
        return Err(Done::failed(1, ""));
    }
    let stored = host.history.entry(name.to_owned()).or_default();
    stored.truncate(offset);
    stored.extend(content);
    let kept = within_limits(sizes(host));
    host.history.retain(|name, _| name == BACKUP || kept.contains_key(name));
    Ok(())
}
