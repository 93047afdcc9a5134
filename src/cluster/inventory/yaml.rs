//! Inventories and files of variables in YAML or JSON.

use super::{
    Entry, Inventory, Place, Remark, Syntax, Variable,
    load::dynamic,
    tree::{Pair, Tree},
};

/// Whether a file has settings, not groups: installers keep both in one directory.
pub(super) fn has_settings(root: &Tree) -> bool {
    let is_setting = |pair: &Pair<'_>| pair.value.text().is_some();
    root.pairs().is_none_or(|pairs| pairs.iter().any(is_setting) && pairs.iter().all(|pair| pair.key != "plugin"))
}

pub(super) fn read(root: &Tree, file: &Place, inventory: &mut Inventory) -> Result<(), Remark> {
    let groups = mapping(root, file)?;
    if let Some(plugin) = groups.iter().find(|pair| pair.key == "plugin" || pair.key == "_meta") {
        return Err(dynamic(&file.at(plugin.line)));
    }
    groups.iter().try_for_each(|group| read_group(group, file, inventory))
}

fn read_group(group: &Pair<'_>, file: &Place, inventory: &mut Inventory) -> Result<(), Remark> {
    // Ansible skips other keys, which often hold anchors.
    for Pair { key, line, value } in group.value.pairs().unwrap_or_default() {
        let entry = |host: &str, line, last_line| Entry {
            host: host.to_owned(),
            group: group.key.into(),
            place: file.at(line),
            last_line,
            syntax: Syntax::Yaml,
            is_in_range: false,
        };
        match (key, value.text()) {
            ("vars", _) => inventory.group(group.key).variables.inline.extend(variables(value, file)?),
            ("hosts", Some(only)) => inventory.add_hosts(&entry(only, value.line, value.line), &[])?,
            ("hosts", None) => {
                for host in mapping(value, file)? {
                    let entry = entry(host.key, host.line, host.line.max(host.value.last_line));
                    inventory.add_hosts(&entry, &variables(host.value, file)?)?;
                }
            }
            ("children", Some(only)) => inventory.add_child(group.key, only, file.at(line)),
            ("children", None) => {
                for child in mapping(value, file)? {
                    inventory.add_child(group.key, child.key, file.at(child.line));
                    read_group(&child, file, inventory)?;
                }
            }
            _ => {}
        }
    }
    Ok(())
}

pub(super) fn variables(tree: &Tree, file: &Place) -> Result<Vec<Variable>, Remark> {
    let variable =
        |pair: Pair<'_>| Variable { name: pair.key.into(), value: pair.value.value(), place: file.at(pair.line) };
    Ok(mapping(tree, file)?.into_iter().map(variable).collect())
}

fn mapping<'t>(tree: &'t Tree, file: &Place) -> Result<Vec<Pair<'t>>, Remark> {
    let fix = trs!("write `name:` or `name: value` lines, without `-`");
    tree.pairs().ok_or_else(|| file.at(tree.line).remark(trs!("Ansible needs a mapping here"), fix))
}
