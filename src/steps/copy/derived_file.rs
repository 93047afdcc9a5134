//! Files for a new master that are made from the source master's: expected and current content, and how to write them.

use super::copied::{self, Existing};
use crate::{
    formats::{
        EditError,
        new_master::{Conversion, Mention, is_environment, mentions},
    },
    inspect::FlagSource,
    remote::{Look, SecretBytes},
    steps::{etcd::members::with_all_members, prelude::*},
};

/// A file of the new master.
#[derive(Debug)]
pub struct DerivedFile {
    /// The file on the source master. The new one gets the same path, mode and owner.
    pub source: FileState,
    /// The source master's text.
    source_text: SecretBytes,
    /// Expected content.
    text: SecretBytes,
    /// Current file on the new master.
    now: Option<Existing>,
    now_state: FileState,
    /// Mentions of the source master in the expected content.
    pub mentions: Vec<Mention>,
    /// Whether the operator wrote this file because banister cannot make it. Such a file stays as it is.
    pub by_hand: bool,
}

impl DerivedFile {
    /// Fetches all that [`Self::read`] needs for these files, with one command for each host.
    pub async fn prepare(cx: &Ctx, new_master: &Node, files: &[Existing]) {
        let states: Vec<_> = files.iter().map(|file| Look::Stat { paths: vec![file.path.clone()] }).collect();
        let contents = files.iter().map(|file| Look::ReadSecret { path: file.path.clone() });
        let of_new_master = contents.chain(states.clone()).collect();
        tokio::join!(cx.remote.prepare(&cx.source().name, states), cx.remote.prepare(&new_master.name, of_new_master));
    }

    /// Reads the current file on the new master. `text` is the expected one.
    pub async fn read(
        cx: &Ctx,
        new_master: &Node,
        conversion: &Conversion,
        existing: &Existing,
        text: String,
    ) -> Result<Self> {
        let now = copied::read(cx, &new_master.name, &existing.path).await?;
        let unexplained = |text: &str| mentions(text, conversion).iter().any(|m| m.explained.is_none());
        let by_hand = unexplained(&text) && now.as_ref().is_some_and(|now| !unexplained(now.text()));
        Ok(Self {
            source: cx.on(&cx.source().name).stat(&existing.path).await?,
            source_text: SecretBytes::new(existing.text().into()),
            mentions: mentions(&text, conversion),
            text: SecretBytes::new(text.into_bytes()),
            now,
            now_state: cx.on(&new_master.name).stat(&existing.path).await?,
            by_hand,
        })
    }

    fn text(&self) -> &str {
        std::str::from_utf8(self.text.expose()).unwrap_or_default()
    }

    /// Whether content, mode and owner are as expected.
    pub fn right(&self) -> bool {
        let theirs = &self.source;
        let mine = &self.now_state;

        self.now.as_ref().is_some_and(|now| now.text() == self.text())
            && (theirs.mode, &theirs.user, &theirs.group) == (mine.mode, &mine.user, &mine.group)
    }

    /// Mentions of the source master without a known reason. Empty if the operator has written the new master's file by
    /// hand without such mentions.
    pub fn unexplained(&self) -> Vec<String> {
        let unexplained = self.mentions.iter().filter(|m| m.explained.is_none() && !self.by_hand);
        unexplained.map(|m| describe(&self.source.path, m)).collect()
    }

    /// Adds the file to the plan, with its undo and diff. If the new master has no such file, the diff is against the
    /// source master's.
    pub fn write(&self, plan: &mut Plan, cx: &Ctx, new_master: &Node, step: &About) {
        let before = self
            .now
            .as_ref()
            .map_or_else(|| String::from_utf8_lossy(self.source_text.expose()), |now| now.text().into());
        let edit = cx.write_like(step, &new_master.name, self.source.clone(), Content::Secret(self.text.clone()));
        plan.write(
            edit.adapted_from(&cx.source().name).with_whole_diff(Some(before.into_owned()), self.text().to_owned()),
        );
    }

    pub fn absent(&self) -> bool {
        self.now_state.kind == FileKind::Absent
    }
}

/// A mention of the source master without a known reason, as text.
pub(super) fn describe(path: &Path, mention: &Mention) -> String {
    tr!("{path}:{line} still refers to {what}", path = path.display(), line = mention.line, what = mention.what)
}

/// Findings for mentions without a known reason.
pub(super) fn blockers(cx: &Ctx, node: &Node, unexplained: impl Iterator<Item = String>) -> Vec<Finding> {
    let finding = |what: String| {
        Finding::block(
            Some(&node.name),
            what,
            trs!("its purpose is unknown, and the new master may fail when the other one is down"),
            tr!(
                "fix the file on {name}, or create it manually on {new_master} without this reference; then run again",
                name = cx.source().name,
                new_master = node.name
            ),
        )
    };
    unexplained.map(finding).collect()
}

/// Text for the new master. Changes values in JSON and YAML, and flags and variables in environment files. Other files
/// stay as they are, so each mention of the source master in them needs a known reason.
pub(super) fn for_new_master(cx: &Ctx, file: &Existing, conversion: &Conversion) -> Result<String, EditError> {
    match conversion.structured(file.text()) {
        Err(EditError::Unreadable(_)) if is_environment(file.text()) => Ok(unit_for_new_master(cx, file, conversion)),
        Err(EditError::Unreadable(_)) => Ok(file.text().to_owned()),
        made => Ok(with_members(cx, &FlagSource::Manifest(file.path.clone()), file.text(), made?)),
    }
}

/// Like [`for_new_master`], for a unit or one of its environment files.
pub(super) fn unit_for_new_master(cx: &Ctx, file: &Existing, conversion: &Conversion) -> String {
    with_members(cx, &FlagSource::UnitFile(file.path.clone()), file.text(), conversion.lines(file.text()))
}

/// Gives `made` the `--etcd-servers` that the source master will have. The conversion only knows lists of addresses.
fn with_members(cx: &Ctx, source: &FlagSource, of_source: &str, made: String) -> String {
    let list = source.flag(of_source, "etcd-servers").ok().flatten().filter(|list| !list.contains('$'));
    let masters = cx.while_adding();
    let list = list.filter(|list| list.contains(',') || masters.serving.len() == 1);
    let all = list.map(|list| with_all_members(&cx.cluster, &masters, &list));
    all.and_then(|all| source.with_flag(&made, "etcd-servers", &all).ok()).unwrap_or(made)
}
