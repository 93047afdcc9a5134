//! Plans the replacements for the faulty files of one host.

use crate::{
    change::{Diff, FileChange, Rollout, repair::Replacement},
    inspect::{needs::Damage, transition::Document},
    remote::{SecretBytes, op::Owner},
    steps::{prelude::*, rollout::Planner},
};

pub const ABOUT: About = About::new("repair.files", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct ReplaceFiles(pub Vec<Replacement>);

/// An undo must not leave a component with a file that it cannot parse, or with half of an old key pair.
fn was_usable(cx: &Ctx, new: &Replacement) -> bool {
    let Some(needs) = cx.observed.host(&new.host).and_then(|seen| seen.needs.as_ref()) else { return true };
    let pairs = needs.pairs.iter().map(|pair| [&pair.cert, &pair.key]).filter(|pair| pair.contains(&&new.path));
    let mut files = pairs.flatten().chain([&new.path]).filter_map(|path| needs.files.get(path));
    !files.any(|file| matches!(file.damage, Some(Damage::Missing | Damage::Invalid(_))))
}

async fn change_of(cx: &Ctx, new: &Replacement, now: FileState) -> Result<FileChange> {
    let content = if now.kind == FileKind::File { cx.on(&new.host).secret(&new.path).await? } else { None };
    let is_restorable = content.is_some() && was_usable(cx, new);
    // Only the content that the check has judged may be replaced.
    let judged = FileState { sha256: now.sha256.as_ref().and(new.replaces.clone()), ..now };
    let old = Document::of_bytes(judged, content.unwrap_or_else(|| SecretBytes::new(Vec::new())));
    let mut change = FileChange {
        // Any other file can hold secrets that no mask knows.
        diff: if new.manifest_of.is_some() { Diff::Whole } else { Diff::Hidden },
        origin: Some(new.origin.clone()),
        is_restorable,
        ..FileChange::new(&new.host, old, new.content.clone())
    };
    let Owner { user, group } = new.owner.clone();
    change.new.file = FileState { mode: new.mode, user, group, ..change.new.file };
    Ok(change)
}

impl Planner for ReplaceFiles {
    const ABOUT: &'static About = &ABOUT;

    async fn plan(&self, cx: &Ctx) -> Result<Rollout> {
        let mut rollout = Rollout::default();
        let Some(host) = self.0.first().map(|file| &file.host) else { return Ok(rollout) };
        let states = cx.on(host).stat_all(self.0.iter().map(|file| file.path.clone()).collect()).await?;
        for (new, now) in self.0.iter().zip(states) {
            rollout.files.push(change_of(cx, new, now).await?);
        }
        // The next check decides what a faulty component needs after its manifest is back.
        rollout.idle.push(host.clone());
        Ok(rollout)
    }

    fn done(&self) -> String {
        tr!("written: {paths}", paths = join(self.0.iter().map(|file| file.path.display())))
    }

    fn risk(&self) -> Risk {
        if self.0.iter().any(|file| file.manifest_of.is_some()) { Risk::Disruptive } else { Risk::Reversible }
    }

    fn explain(&self, _: &Ctx, plan: &mut Plan) {
        for Replacement { path, origin, content, manifest_of, .. } in &self.0 {
            let path = path.display();
            if manifest_of.is_some() {
                plan.warn(tr!(
                    "{path} is {origin}; check in the diff that it has all settings that you need",
                    path,
                    origin
                ));
            } else if String::from_utf8_lossy(content.expose()).contains("EncryptionConfig") {
                plan.warn(tr!(
                    "{path} is {origin}; if a key was added since, add it again before the apiserver restarts",
                    path,
                    origin
                ));
            }
        }
    }
}
