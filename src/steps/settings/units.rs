//! Sets flags in a systemd unit, whose command can come from the unit itself, from a drop-in or from an environment file.

use super::{Draft, Flag, refuse};
use crate::{
    formats::{EditError, flags::Flags, unit, unit_flags},
    inspect::{Component, Modified, Runs, drop_ins, flags_of, read_unit, transition::Document},
    remote::Program,
    steps::{context::cannot_edit, prelude::*},
};

/// The files of a unit in the order in which systemd reads them.
struct Unit<'a> {
    component: &'a Component,
    name: &'a str,
    texts: Vec<String>,
    /// The index of the first environment file.
    environment: usize,
}

impl Unit<'_> {
    /// The flags of its next start.
    fn flags(&self) -> Flags {
        let whole = unit::with_specifiers(&self.texts[..self.environment].join("\n"), self.name);
        let mut variables = unit::environment(&whole);
        variables.extend(self.texts[self.environment..].iter().flat_map(|text| unit::variables(text)));
        flags_of(self.component.program, &unit::command(&whole, &variables), variables)
    }

    /// Takes the first edit after which only this flag differs. It tries the files in this `order`.
    fn set(&mut self, flag: &Flag, order: &[usize]) -> bool {
        let mut wanted = self.flags();
        match &flag.value {
            // systemd would expand these, and a shell could.
            Some(value) if value.contains(|c: char| c.is_whitespace() || "$%\\\"'`;&|<>()".contains(c)) => {
                return false;
            }
            Some(value) => wanted.insert(flag.name.clone(), value.clone()),
            None => wanted.remove(&flag.name),
        };
        if self.flags() == wanted {
            return true;
        }
        for at in order {
            let original = self.texts[*at].clone();
            for edited in unit_flags::edits(&original, &flag.name, flag.value.as_deref()) {
                self.texts[*at] = edited;
                if self.flags() == wanted {
                    return true;
                }
            }
            self.texts[*at] = original;
        }
        false
    }
}

pub(super) async fn set_flags(draft: &mut Draft<'_>, component: &Component, flags: &[Flag]) -> Result<()> {
    let (host, remote) = (draft.host(), &draft.cx.remote);
    let program = component.program.name();
    let Runs::Unit(name) = &component.runs else { return Ok(()) };
    let installed = read_unit(remote, host, component.program, name).await?;
    let Some((file, source)) = installed.and_then(|one| Some((one.unit?.file, one.source?))) else {
        return fail(tr!("{host} has no unit or manifest for {name}", host, name = program));
    };
    let mut documents: Vec<Document> = vec![draft.read_text(&file).await?];
    for path in drop_ins(remote, host, &file).await? {
        documents.push(draft.read(&path).await?);
    }
    let environment = documents.len();
    for path in unit::environment_files(&documents.iter().map(Document::text).collect::<Vec<_>>().join("\n")) {
        documents.push(draft.read(&path).await?);
    }
    let mut unit =
        Unit { component, name, texts: documents.iter().map(|one| one.text().to_owned()).collect(), environment };

    let is_own = |name: &String| flags.iter().any(|flag| flag.name == *name);
    // A member with data ignores these flags, and kubespray changes them after the first start.
    let is_inert = |name: &String| component.program == Program::Etcd && name.starts_with("initial-cluster");
    let next = unit.flags();
    let unloaded = next
        .keys()
        .chain(component.flags.keys())
        .find(|name| !is_own(name) && !is_inert(name) && next.get(*name) != component.flags.get(*name));
    let is_newer = |one: &&Document| draft.seen.modified_since_start(&one.file, component) == Modified::Yes;
    if let Some((flag, newer)) = unloaded.zip(documents.iter().find(is_newer)) {
        return refuse(
            Some(host),
            tr!(
                "{path} was edited after {name} started, and has a different --{flag}",
                path = newer.file.path.display(),
                name = program,
                flag
            ),
            trs!("A restart would also apply that edit, and a rollback could not take it back."),
            tr!(
                "Revert the edit, or apply it with `systemctl daemon-reload && systemctl restart {unit}`.",
                unit = name
            ),
        );
    }

    let mut order: Vec<_> = (0..documents.len()).rev().collect();
    order.sort_by_key(|at| documents[*at].file.path != source.path());
    if let Some(flag) = flags.iter().find(|flag| !unit.set(flag, &order)) {
        return Err(cannot_edit(host, source.path())(EditError::Elusive(format!("--{}", flag.name))));
    }
    let is_outdated = !flags.iter().all(|flag| flag.is_in(component));
    for (document, text) in documents.into_iter().zip(unit.texts) {
        let has_flag = || flags.iter().any(|flag| crate::formats::etcd_conf::flags(&text).contains_key(&flag.name));
        if text != document.text() || document.file.path == source.path() || has_flag() {
            draft.put(document, text.into(), Some(component)).may_be_unread |= is_outdated;
        }
    }
    Ok(())
}
