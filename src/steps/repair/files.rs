//! Writes the replacements for the faulty files of one host, and keeps the old ones as rollback copies.

use std::collections::BTreeSet;

use crate::{
    change::repair::NewFile,
    inspect::needs::Damage,
    pki::{CertInfo, SanDiff, sha256_hex},
    remote::op::Owner,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("repair.files", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct WriteFiles(pub Vec<NewFile>);

impl WriteFiles {
    fn pending<'a>(&'a self, states: &'a [FileState]) -> impl Iterator<Item = (&'a NewFile, &'a FileState)> {
        self.0.iter().zip(states).filter(|(new, now)| {
            now.sha256 != Some(sha256_hex(new.content.expose())) || now.mode != new.mode || now.owner() != new.owner
        })
    }
}

/// An undo must not leave a component with a file that it cannot parse, or with half of an old key pair.
fn was_usable(cx: &Ctx, new: &NewFile) -> bool {
    let Some(needs) = cx.observed.host(&new.host).and_then(|seen| seen.needs.as_ref()) else { return true };
    let pairs = needs.pairs.iter().map(|pair| [&pair.cert, &pair.key]).filter(|pair| pair.contains(&&new.path));
    let mut files = pairs.flatten().chain([&new.path]).filter_map(|path| needs.files.get(path));
    !files.any(|file| matches!(file.damage, Some(Damage::Missing | Damage::Invalid(_))))
}

async fn add_write(cx: &Ctx, new: &NewFile, now: &FileState, plan: &mut Plan) -> Result<()> {
    let NewFile { host, path, origin, .. } = new;
    if matches!(now.kind, FileKind::Dir | FileKind::Link) {
        plan.run(host, Do::MoveToBackup { path: path.clone(), backup: cx.backup_path("repair.moved", path) });
    }
    let Owner { user, group } = new.owner.clone();
    let like = FileState { mode: new.mode, user, group, ..now.clone() };
    let mut edit = cx.write_like(&ABOUT, host, like, Content::Secret(new.content.clone())).described(origin);
    let old = if now.kind == FileKind::File { cx.on(host).secret(path).await? } else { None };
    let text = |bytes: &[u8]| String::from_utf8_lossy(bytes).into_owned();
    if new.manifest_of.is_some() {
        edit = edit.with_whole_diff(old.as_ref().map(|old| text(old.expose())), text(new.content.expose()));
        plan.warn(tr!(
            "{path} is {origin}; check in the diff that it has all settings that you need",
            path = path.display(),
            origin
        ));
    } else if let Ok(cert) = CertInfo::from_pem(new.content.expose()) {
        let old = old.as_ref().and_then(|old| CertInfo::from_pem(old.expose()).ok());
        let sans = SanDiff::between(old.as_ref().map_or(&[], |old| &old.sans), &cert.sans);
        let replaces = old.map(|old| old.fingerprint);
        plan.view.certs.push(CertChange {
            host: host.clone(),
            path: path.clone(),
            replaces,
            sans,
            compared: Vec::new(),
            notes: Vec::new(),
        });
    } else if text(new.content.expose()).contains("EncryptionConfig") {
        plan.warn(tr!(
            "{path} is {origin}; if a key was added since, add it again before the apiserver restarts",
            path = path.display(),
            origin
        ));
    }
    if old.is_some() && was_usable(cx, new) {
        plan.write(edit);
    } else {
        plan.write_without_undo(edit);
    }
    Ok(())
}

impl StepOn<Node> for WriteFiles {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<FileState>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        Ok(cx.on(&node.name).stat_all(self.0.iter().map(|file| file.path.clone()).collect()).await?)
    }

    fn risk(&self, _: &Ctx) -> Risk {
        if self.0.iter().any(|file| file.manifest_of.is_some()) { Risk::Disruptive } else { Risk::Reversible }
    }

    fn probe(&self, _: &Ctx, node: &Node, states: &Self::State) -> Probe {
        if let Some((new, _)) =
            self.pending(states).find(|(new, now)| now.sha256.is_some() && now.sha256 != new.replaces)
        {
            return Probe::Blocked(vec![Finding::block(
                Some(&node.name),
                tr!("{thing} has changed since the plan was shown", thing = new.path.display()),
                trs!("banister would overwrite or delete the work of another person or program"),
                trs!("run again, and check the new plan"),
            )]);
        }
        match self.pending(states).count() {
            0 => Probe::Done(tr!("written: {paths}", paths = join(self.0.iter().map(|file| file.path.display())))),
            count => Probe::Todo(tr!("{n} file is missing or faulty" | "{n} files are missing or faulty" % count)),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, states: Self::State, plan: &mut Plan) -> Result<()> {
        plan.view.risk = self.risk(cx);
        let parents: BTreeSet<_> = self.0.iter().filter_map(|file| Some(file.path.parent()?.to_owned())).collect();
        for dir in cx.on(&node.name).stat_any_mode(parents.into_iter().collect()).await? {
            if dir.kind == FileKind::Absent {
                plan.run(&node.name, Do::MakeDir { path: dir.path, mode: 0o755, owner: Owner::root() });
            }
        }
        for (new, now) in self.pending(&states).collect::<Vec<_>>() {
            add_write(cx, new, now, plan).await?;
        }
        if plan.undo.is_empty() {
            plan.show_no_undo(trs!("not needed: it only replaces missing or unusable files"));
        }
        Ok(())
    }
}
