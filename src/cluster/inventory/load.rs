//! Finds and reads the files of an inventory.

use std::{
    fs::File,
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use super::{Inventory, Place, Remark, Variable, groups::too_large, ini, tree::Tree, yaml};

const MOST_BYTES: usize = 4 << 20;
/// Levels below `group_vars/NAME`. Links can form a loop.
const DEEPEST: usize = 3;
const YAML: [&str; 3] = ["yml", "yaml", "json"];
const VAULT: &str = "$ANSIBLE_VAULT";

impl Inventory {
    /// Reads a file, or the files in a directory, and `group_vars` and `host_vars` beside them.
    pub fn load(path: &Path) -> Result<Self, Remark> {
        let mut inventory = Self::new(Place::of(path));
        if path.is_dir() {
            let is_source = |file: &PathBuf| has_yaml_name(file) || ["ini", "py", "sh"].contains(&extension(file));
            for file in list(path)?.into_iter().filter(|file| file.is_file()).filter(is_source) {
                inventory.add_file(&file)?;
            }
        } else {
            inventory.add_file(path)?;
        }
        inventory.measure_depths()?;
        let dir = if path.is_dir() { path } else { path.parent().unwrap_or(path) };
        for (name, group) in &mut inventory.groups {
            group.variables.beside = variables_of(name, &dir.join("group_vars"), &mut inventory.notes)?;
        }
        for (name, host) in &mut inventory.hosts {
            host.variables.beside = variables_of(name, &dir.join("host_vars"), &mut inventory.notes)?;
        }
        Ok(inventory)
    }

    fn add_file(&mut self, path: &Path) -> Result<(), Remark> {
        let file = Place::of(path);
        let text = read(&file)?;
        if text.starts_with("#!") || text.starts_with("\x7fELF") {
            return Err(dynamic(&file.at(1)));
        }
        if text.starts_with(VAULT) {
            let fix = trs!("pass a decrypted copy from `ansible-vault view`, or use `banister check USER@MASTER`");
            return Err(file.at(1).remark(trs!("the file is encrypted with Ansible Vault"), fix));
        }
        if !is_yaml(&text, path) {
            return ini::read(&text, &file, self);
        }
        let root = Tree::read(&text, &file)?;
        if file != self.place && yaml::has_settings(&root) {
            let fix = trs!("if it is the inventory, pass this file instead of its directory");
            self.notes.push(file.remark(trs!("skipped: it has settings instead of groups"), fix));
            return Ok(());
        }
        yaml::read(&root, &file, self)
    }
}

pub(super) fn dynamic(place: &Place) -> Remark {
    place.remark(
        trs!("this is a dynamic inventory, and banister runs no scripts or plugins"),
        trs!("pass the output of `ansible-inventory -i INVENTORY --list --yaml` as a file"),
    )
}

/// As in Ansible, a file `hosts.yml` can be INI, and a file `hosts` can be YAML.
fn is_yaml(text: &str, path: &Path) -> bool {
    let mut lines = text.lines().map(str::trim).filter(|line| !line.starts_with(['#', ';']));
    let first = lines.find_map(|line| line.split_whitespace().next()).unwrap_or_default();
    let looks_like_it = first.starts_with(['-', '{', '%']) || first.ends_with(':');
    looks_like_it || (YAML.contains(&extension(path)) && !text.lines().any(|line| line.starts_with('[')))
}

fn extension(path: &Path) -> &str {
    path.extension().and_then(|extension| extension.to_str()).unwrap_or_default()
}

fn has_yaml_name(path: &Path) -> bool {
    path.extension().is_none() || YAML.contains(&extension(path))
}

/// Only the first of `NAME`, `NAME.yml`, `NAME.yaml` and `NAME.json` counts.
fn variables_of(name: &str, dir: &Path, notes: &mut Vec<Remark>) -> Result<Vec<Variable>, Remark> {
    if name.is_empty() || name.contains('/') || name.starts_with('.') {
        return Ok(Vec::new());
    }
    let mut paths = [dir.join(name)].into_iter().chain(YAML.map(|end| dir.join(format!("{name}.{end}"))));
    paths.find(|path| path.exists()).map_or(Ok(Vec::new()), |path| variables_in(&path, 0, notes))
}

fn variables_in(path: &Path, depth: usize, notes: &mut Vec<Remark>) -> Result<Vec<Variable>, Remark> {
    let file = Place::of(path);
    let mut found = Vec::new();
    if depth > DEEPEST {
        return Err(too_large(&file));
    }
    if path.is_dir() {
        for inner in list(path)?.iter().filter(|inner| has_yaml_name(inner)) {
            found.extend(variables_in(inner, depth + 1, notes)?);
        }
        return Ok(found);
    }
    let text = read(&file)?;
    if text.starts_with(VAULT) {
        let fix = trs!("if it has SSH settings, put them into ~/.ssh/config");
        notes.push(file.at(1).remark(trs!("skipped: it is encrypted with Ansible Vault"), fix));
        return Ok(found);
    }
    yaml::variables(&*Tree::read(&text, &file)?, &file)
}

/// Sorted, without hidden files and the backups of editors.
fn list(dir: &Path) -> Result<Vec<PathBuf>, Remark> {
    let entries = dir.read_dir().and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let mut entries = entries.map_err(|error| unreadable(&Place::of(dir), &error))?;
    entries
        .retain(|entry| entry.file_name().to_str().is_some_and(|name| !name.starts_with('.') && !name.ends_with('~')));
    let mut paths: Vec<_> = entries.iter().map(std::fs::DirEntry::path).collect();
    paths.sort();
    Ok(paths)
}

/// Comments can have another encoding than UTF-8.
fn read(place: &Place) -> Result<String, Remark> {
    // A pipe would make the end of a run wait forever.
    if place.file.exists() && !place.file.is_file() {
        return Err(place.remark(trs!("this is not a regular file"), trs!("save the inventory as a file")));
    }
    let mut bytes = Vec::new();
    File::open(&place.file)
        .and_then(|file| file.take(MOST_BYTES as u64 + 1).read_to_end(&mut bytes))
        .map_err(|error| unreadable(place, &error))?;
    if bytes.len() > MOST_BYTES && !bytes.starts_with(b"\x7fELF") {
        return Err(too_large(place));
    }
    if bytes.starts_with(b"\xff\xfe") || bytes.starts_with(b"\xfe\xff") {
        return Err(place.at(1).remark(trs!("this line is not UTF-8 text"), trs!("save the file as UTF-8")));
    }
    Ok(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned())
}

fn unreadable(place: &Place, error: &io::Error) -> Remark {
    place.remark(tr!("cannot read the file: {error}", error), trs!("check the path and its permissions"))
}
