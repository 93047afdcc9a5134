//! The advice as data, and as lines for the operator.

use std::path::Path;

use serde::{Deserialize, Serialize};

use super::{Installer, Roster, edits::Editor, roster::Fate};
use crate::{cluster::inventory::Inventory, lang::listed, remote::clean};

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Advice {
    pub installer: String,
    pub why: String,
    pub edits: Vec<InventoryEdit>,
    pub notes: Vec<String>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Verb {
    Delete,
    /// Take the host out of a range.
    Exclude,
    /// Set a variable of a host that stays.
    Set,
    Append,
}

/// Never has the text of an existing line, which can contain a password.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct InventoryEdit {
    pub action: Verb,
    pub group: String,
    pub host: String,
    /// The new line, or the variable to set.
    pub text: String,
    pub file: Option<String>,
    /// The first and the last one, before any edit. A new line comes after them.
    pub lines: Option<[usize; 2]>,
}

impl Advice {
    /// `None` if neither an installer nor an inventory is known, or if the inventory is right already.
    pub fn new(installer: Option<Installer>, roster: &Roster, inventory: Option<&Path>) -> Option<Self> {
        let loaded = inventory.map(Inventory::load);
        let inventory = loaded.as_ref().and_then(|loaded| loaded.as_ref().ok());
        let installer = installer.or(inventory.map(Installer::of))?;
        let editor = Editor::new(installer, roster, inventory);
        let edits = editor.edits();
        if edits.is_empty() {
            return None;
        }
        let mut notes = notes(&editor, &edits);
        match &loaded {
            Some(Err(why)) => notes.push(tr!("Line numbers are unavailable: {why}", why)),
            Some(Ok(_)) if editor.inventory.is_none() => {
                notes.push(tr!(
                    "Line numbers are unavailable: `inventory` in the cluster file lists none of these masters."
                ));
            }
            _ => {}
        }
        let installer = installer.name().to_owned();
        let why = if roster.is_undo {
            tr!("Revert {installer}'s inventory, or its next run will reapply the rolled-back change.", installer)
        } else {
            tr!("Edit {installer}'s inventory, or its next run will restore the old host lists.", installer)
        };
        Some(Self { installer, why, edits, notes })
    }

    /// The edits below their files and groups.
    pub fn edit_lines(&self) -> Vec<String> {
        let mut lines = Vec::new();
        for of_file in self.edits.chunk_by(|a, b| a.file == b.file) {
            lines.extend(of_file[0].file.clone());
            for of_group in of_file.chunk_by(|a, b| a.group == b.group) {
                lines.push(format!("[{}]", of_group[0].group));
                lines.extend(of_group.iter().map(|edit| format!("  {}", edit.line())));
            }
        }
        lines.iter().map(|line| clean::line(line)).collect()
    }

    pub fn lines(&self) -> Vec<String> {
        [vec![self.why.clone()], self.edit_lines(), self.notes.clone()].concat()
    }
}

impl InventoryEdit {
    fn line(&self) -> String {
        let Self { host, text, .. } = self;
        let what = match self.action {
            Verb::Delete if self.file.is_some() && self.lines.is_none() => tr!("delete this file"),
            Verb::Delete => tr!("delete {host}", host),
            Verb::Exclude => tr!("take {host} out of the range", host),
            Verb::Set => tr!("for {host}, set {text}", host, text),
            Verb::Append => tr!("append {text}", text),
        };
        match self.lines {
            None => what,
            Some([_, line]) if self.action == Verb::Append => tr!("after line {line}: {what}", line, what),
            Some([first, last]) if first < last => tr!("lines {first}-{last}: {what}", first, last, what),
            Some([line, _]) => tr!("line {line}: {what}", line, what),
        }
    }
}

fn notes(editor: &Editor<'_>, edits: &[InventoryEdit]) -> Vec<String> {
    const KUBECONFIG: &str = "ansible-playbook -i clusters/NAME/hosts -e @clusters/NAME/config.yml -t create_kctl_cfg roles/deploy/deploy.yml";
    let has = |verb| edits.iter().any(|edit| edit.action == verb);
    let removed: Vec<_> = editor.roster.with(Fate::Removed).collect();
    let mut notes = Vec::new();
    if has(Verb::Append) && editor.installer != Installer::Kubeasz {
        notes.push(tr!("Keep a running existing host first in each group: the others copy from it."));
    }
    if has(Verb::Set) {
        notes.push(tr!("Without etcd_member_name, a member is named after its position in the group."));
    }
    if editor.inventory.is_none() && !removed.is_empty() {
        let hosts = listed(removed.iter().map(|host| editor.name_of(host)));
        notes.push(tr!("Delete {hosts} from all other groups, too.", hosts));
    }
    if editor.installer == Installer::Kubeasz && !editor.roster.is_undo && removed.iter().any(|host| host.is_master) {
        let command = KUBECONFIG;
        notes.extend(match editor.loses_first_master() {
            Some(true) => Some(tr!(
                "The first master has changed, so rebuild the deploy machine's kubeconfig: `{command}`",
                command
            )),
            Some(false) => None,
            None => Some(tr!(
                "If the first master has changed, rebuild the deploy machine's kubeconfig: `{command}`",
                command
            )),
        });
    }
    notes
}
