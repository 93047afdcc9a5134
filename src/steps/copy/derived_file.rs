//! Files for a new master that are made from the source master's: expected and current content, and how to write them.

use super::copied::{self, Existing};
use crate::{
    formats::new_master::{Mention, Who, masked, mentions},
    remote::SecretBytes,
    steps::prelude::*,
};

/// A file of the new master.
#[derive(Debug)]
pub struct DerivedFile {
    /// The file on the source master. The new one gets the same path, mode and owner.
    pub source: FileState,
    /// The source master's text, with secrets masked.
    source_shown: String,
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
    /// Reads the current file on the new master. `text` is the expected one.
    pub async fn read(cx: &Ctx, new_master: &Node, who: &Who, existing: &Existing, text: String) -> Result<Self> {
        let now = copied::read(cx, &new_master.name, &existing.path).await?;
        let unexplained = |text: &str| mentions(text, who).iter().any(|m| m.explained.is_none());
        let by_hand = unexplained(&text) && now.as_ref().is_some_and(|now| !unexplained(now.text()));
        Ok(Self {
            source: cx.on(&cx.source().name).stat(&existing.path).await?,
            source_shown: masked(existing.text()),
            mentions: mentions(&text, who),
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
        let after = masked(self.text());
        let secret = after != self.text() || self.source.mode.is_multiple_of(0o100);
        let content = if secret { Content::Secret(self.text.clone()) } else { Content::Text(after.clone()) };
        let before = self.now.as_ref().map_or_else(|| self.source_shown.clone(), |now| masked(now.text()));
        let edit = cx.write_like(step, &new_master.name, self.source.clone(), content);
        plan.write(edit.with_whole_diff(Some(before), after));
    }

    pub fn absent(&self) -> bool {
        self.now_state.kind == FileKind::Absent
    }
}

/// A mention of the source master without a known reason, as text.
pub(super) fn describe(path: &Path, mention: &Mention) -> String {
    tr!("{path}:{line} still mentions {what}", path = path.display(), line = mention.line, what = mention.what)
}
