//! Reads the cluster file again, and changes it for an action of the cluster view or for `add`, `remove` and `replace`.

use std::{
    fs,
    io::{self, Write as _},
    os::unix::fs::{MetadataExt as _, fchown},
    path::Path,
    sync::Arc,
};

use crate::{
    app::session::Hosts,
    cluster::{
        Cluster, HostName, Node, Role,
        file::{self, Edit},
    },
    engine::plan::FileDiff,
};

pub fn read_again(hosts: &Hosts) -> Result<Hosts, String> {
    match hosts {
        Hosts::Real(cluster) if cluster.path.is_file() => {
            Ok(Hosts::Real(Arc::new(file::load(&cluster.path).map_err(|e| e.to_string())?))
                .limited(cluster.max_unavailable))
        }
        _ => Ok(hosts.clone()),
    }
}

/// The hosts after the edit, and the change of their file. Writes nothing.
pub fn preview(hosts: &Hosts, edit: &Edit) -> Result<(Hosts, Option<FileDiff>), String> {
    if *edit == Edit::default() {
        return Ok((read_again(hosts)?, None));
    }
    let cluster = hosts.cluster();
    let before = if hosts.practice() {
        file::write(cluster)
    } else {
        fs::read_to_string(&cluster.path).map_err(|_| cannot_edit(&cluster.path))?
    };
    preview_of(before, hosts, edit)
}

fn cannot_edit(path: &Path) -> String {
    tr!("banister cannot edit {file}: change `masters:` in a cluster file, then apply it", file = path.display())
}

/// Explains a duplicate host without the line numbers of a text that was never saved.
fn conflict(cluster: &Cluster, edit: &Edit) -> Option<String> {
    let staying = cluster.hosts().filter(|node| node.role != Role::Removed && !edit.remove.contains(&node.name));
    let mut known: Vec<_> = staying.map(|node| (&node.name, &node.address)).collect();
    for (name, address) in &edit.add {
        if let Some((other, _)) = known.iter().find(|(_, taken)| *taken == address) {
            return Some(tr!(
                "cannot add {name}: {other} has the same address, {address}; choose a different one",
                name,
                other,
                address
            ));
        }
        if known.iter().any(|(other, _)| *other == name) {
            return Some(tr!("cannot add {name}: another host has the same name; choose a different one", name));
        }
        known.push((name, address));
    }
    None
}

/// Like [`preview`], for a file with this text.
pub fn preview_of(before: String, hosts: &Hosts, edit: &Edit) -> Result<(Hosts, Option<FileDiff>), String> {
    let path = hosts.cluster().path.clone();
    let after = edit.apply(&before).ok_or_else(|| cannot_edit(&path))?;
    let edited = file::parse(&after, &path, std::env::home_dir().as_deref())
        .map_err(|e| conflict(hosts.cluster(), edit).unwrap_or_else(|| e.to_string()))?;
    Ok(match hosts.clone() {
        Hosts::Real(_) => (
            Hosts::Real(Arc::new(edited)).limited(hosts.cluster().max_unavailable),
            Some(FileDiff { host: HostName::new(""), path, before: Some(before), after, whole: None }),
        ),
        Hosts::Practice(mut practice) => {
            let cluster = Arc::make_mut(&mut practice.cluster);
            cluster.masters = edited.masters;
            cluster.endpoint = edited.endpoint;
            (Hosts::Practice(practice), None)
        }
    })
}

/// Replaces the file at once, with the same mode and owner, unless it has changed since the preview.
pub fn save(change: &FileDiff) -> Result<(), String> {
    let file = change.path.display();
    if fs::read_to_string(&change.path).ok() != change.before {
        return Err(tr!("{file} has changed since the plan was made: stop, then choose the action again", file));
    }
    let replace = || -> io::Result<()> {
        let path = change.path.canonicalize()?;
        let old = path.metadata()?;
        let mut new = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(&path))?;
        new.write_all(change.after.as_bytes())?;
        fchown(&new, Some(old.uid()), Some(old.gid()))?;
        new.as_file().set_permissions(old.permissions())?;
        new.as_file().sync_all()?;
        Ok(new.persist(path).map(drop)?)
    };
    replace().map_err(|why| tr!("{path}: {why}; check free space and permissions", path = file, why))
}

/// Deletes the entries of hosts whose removal is complete. Returns whether the file had any.
pub fn forget(path: &Path, removed: &[Node]) -> Result<bool, String> {
    let Ok(before) = fs::read_to_string(path) else { return Ok(false) };
    let after =
        removed.iter().fold(before.clone(), |text, node| Edit::without_removed(&text, &node.name).unwrap_or(text));
    let staying = |text: &str| {
        let cluster = file::parse(text, path, std::env::home_dir().as_deref()).ok()?;
        Some(
            cluster
                .hosts()
                .filter(|node| node.role != Role::Removed)
                .map(|node| (node.name.clone(), node.address))
                .collect::<Vec<_>>(),
        )
    };
    if after == before || staying(&after) != staying(&before) {
        return Ok(false);
    }
    save(&FileDiff { host: HostName::new(""), path: path.into(), before: Some(before), after, whole: None })?;
    Ok(true)
}

/// Reverses [`save`].
pub fn revert(change: &FileDiff) -> Result<(), String> {
    let original = change.before.clone().unwrap_or_default();
    save(&FileDiff { before: Some(change.after.clone()), after: original, ..change.clone() })
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn the_file_changes_only_when_it_is_saved_and_never_loses_an_edit_by_hand() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("prod.yaml");
        let text = "cluster: prod\nmasters:\n  - { name: m1, address: 10.0.0.1 }\n";
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
        let hosts = Hosts::Real(Arc::new(file::load(&path).unwrap()));
        for typed in ["m2 10.0.0.1", "m1 10.0.0.2", "m2 10.0.0.2, m3 10.0.0.2"] {
            let error = preview(&hosts, &Edit::adding(typed, None).unwrap()).err().unwrap();
            assert!(error.contains("has the same") && !error.contains("line"), "{error}");
        }
        let change = preview(&hosts, &Edit::adding("m2 10.0.0.2", None).unwrap()).unwrap().1.unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), text);
        fs::write(&path, format!("{text}# by hand\n")).unwrap();
        assert!(save(&change).unwrap_err().contains("has changed"));
        fs::write(&path, text).unwrap();
        save(&change).unwrap();
        assert_eq!(read_again(&hosts).unwrap().cluster().masters.keep.len(), 2);
        assert_eq!(path.metadata().unwrap().mode() & 0o777, 0o640);
        revert(&change).unwrap();
        assert_eq!(fs::read_to_string(&path).unwrap(), text);
    }
}
