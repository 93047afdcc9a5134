//! Copies the cluster's certificates and keys to a new master, and verifies that all masters have the same ones.

use std::collections::BTreeSet;

use super::{copied, directories::Missing};
use crate::{
    actions::copy::{CopyFile, CopyFiles},
    steps::{
        certs::copy::{Expected, add_verified_copy},
        control_plane::{apiserver::Certs, cert::signed_sans, shared_keys},
        etcd::members::required_sans,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("kube.pki", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct CopyPki;

/// A file or directory of the source master, compared with the new master's.
pub struct Compared {
    theirs: FileState,
    /// Permission bits for the new master.
    mode: u32,
    /// Difference on the new master, if any.
    wrong: Option<String>,
}

/// Whether a file is a private key: it has a name that cfssl, openssl or kubeadm gives to keys, or only its owner has
/// access.
fn is_private(state: &FileState) -> bool {
    let name = state.path.file_name().unwrap_or_default().to_string_lossy().to_lowercase();
    let by_name = ["key.pem", ".key"].iter().any(|end| name.ends_with(end));
    let others = state.mode & 0o077;
    by_name || (state.kind == FileKind::File && others == 0)
}

/// Mode for the new master: that of the source master, but no access for group and others to keys, and no write access
/// for them to other files.
fn mode_for_new_master(state: &FileState) -> u32 {
    if state.kind == FileKind::File && is_private(state) { state.mode & 0o700 } else { state.mode & 0o7755 }
}

fn find_difference(theirs: &FileState, mode: u32, mine: &FileState) -> Option<String> {
    let name = theirs.path.display();
    if mine.kind == FileKind::Absent {
        return Some(tr!("{name} is missing", name));
    }
    if mine.kind != theirs.kind && mine.sha256.is_none() {
        return Some(tr!("{name} has a different file type", name));
    }
    if mine.sha256 != theirs.sha256 {
        return Some(tr!("{name} differs", name));
    }
    let owner = (&mine.user, &mine.group) != (&theirs.user, &theirs.group);
    (mine.mode & !mode != 0 || owner).then(|| {
        tr!(
            "{name} is {has_mode} {has_user}:{has_group}, not {mode} {owner}:{group}",
            name,
            has_mode = format_args!("{:04o}", mine.mode),
            has_user = mine.user,
            has_group = mine.group,
            mode = format_args!("{mode:04o}"),
            owner = theirs.user,
            group = theirs.group
        )
    })
}

/// Everything in the source master's PKI directory, the other files that all masters must share, and the further
/// ones that the units read. Links to files are followed.
async fn compare(cx: &Ctx, node: &Node) -> Result<Vec<Compared>> {
    let source = &cx.source().name;
    let pki = &cx.layout(cx.source()).kube.pki;
    let listed = cx.on(source).tree(pki).await?;
    if listed.is_empty() {
        return fail(tr!(
            "{source}: {pki} is empty or missing; set `layout.kubernetes.pki` to the right directory",
            source,
            pki = pki.display()
        ));
    }
    let mut theirs = vec![cx.on(source).stat(pki).await?];
    theirs.extend(listed);
    let special = copied::find_special(cx, node).await?;
    let shared = shared_keys::find_shared(cx).await?.into_iter().map(|f| f.path).chain(special.inputs.clone());
    let outside: BTreeSet<_> = shared.filter(|path| !path.starts_with(pki)).collect();
    let outside = Vec::from_iter(outside);
    if !outside.is_empty() {
        // A link to a file is copied as a regular file.
        let files = cx.on(source).stat_all(outside).await?.into_iter().filter(|s| s.sha256.is_some());
        theirs.extend(files.map(|s| FileState { kind: FileKind::File, ..s }));
    }
    let is_made = |path: &PathBuf| special.made().any(|made| made == path) || copied::is_of_etcd(cx, node, path);
    theirs.retain(|state| !is_made(&state.path));
    // The list does not contain files behind a link to a directory, so reject such a link.
    let odd = |s: &&FileState| match s.kind {
        FileKind::File => false,
        FileKind::Dir => s.link && &s.path != pki,
        _ => true,
    };
    if let Some(odd) = theirs.iter().find(odd) {
        return fail(tr!(
            "{source}: {path} is a special file or a link to a directory; replace it with a regular file or directory, then run again",
            source,
            path = odd.path.display()
        ));
    }
    let mine = cx.on(&node.name).stat_all(theirs.iter().map(|s| s.path.clone()).collect()).await?;
    let compared = theirs.into_iter().zip(mine).map(|(theirs, mine)| {
        let mode = mode_for_new_master(&theirs);
        Compared { wrong: find_difference(&theirs, mode, &mine), mode, theirs }
    });
    Ok(compared.collect())
}

/// Problems with the certificates and keys on a new master.
pub(super) async fn find_wrong(cx: &Ctx, node: &Node) -> Result<Vec<String>> {
    Ok(compare(cx, node).await?.into_iter().filter_map(|c| c.wrong).collect())
}

fn copy(cx: &Ctx, node: &Node, file: &Compared) -> CopyFile {
    CopyFile {
        secret: is_private(&file.theirs) || !file.theirs.path.starts_with(&cx.layout(cx.source()).kube.pki),
        mode: file.mode,
        ..cx.copy(&ABOUT, &cx.source().name, &file.theirs, &node.name)
    }
}

/// Whether the plan is known before the earlier steps have run. Those for units create some of its directories, and those
/// for the apiserver change the issuing directory.
pub(in crate::steps) fn can_plan_ahead(cx: &Ctx) -> bool {
    let kube = &cx.layout(cx.source()).kube;
    kube.units.all().next().is_none() && !kube.issue_dir.starts_with(&kube.pki)
}

pub struct PkiFiles {
    /// Blockers, if the existing masters have different files.
    findings: Vec<Finding>,
    /// The files that the new master needs.
    files: Vec<Compared>,
}

impl StepOn<Node> for CopyPki {
    const ABOUT: &'static About = &ABOUT;
    type State = PkiFiles;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let existing: Vec<_> = cx.answering().collect();
        let findings = shared_keys::compare(cx, &existing).await?.err().unwrap_or_default();
        Ok(PkiFiles { findings, files: compare(cx, node).await? })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        self.blockers_now(cx, node).await
    }

    /// Earlier steps can reissue the certificates that it copies.
    fn follows(&self, _: &Ctx, _: &Self::State) -> bool {
        true
    }

    fn probe(&self, cx: &Ctx, _: &Node, PkiFiles { findings, files }: &Self::State) -> Probe {
        if !findings.is_empty() {
            return Probe::Blocked(findings.clone());
        }
        let wrong: Vec<_> = files.iter().filter_map(|f| f.wrong.clone()).collect();
        match wrong.as_slice() {
            [] => Probe::Done(tr!("{wanted} files match {name}", wanted = files.len(), name = cx.source().name)),
            [one] => Probe::Todo(one.clone()),
            [first, rest @ ..] => Probe::Todo(tr!("{first}, and {rest} more", first, rest = rest.len())),
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, PkiFiles { files, .. }: Self::State, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        // A key that also comes with a copied directory is always written, so that the plan does not depend on that step.
        let due = files.into_iter().filter(|f| f.wrong.is_some() || copied::is_in_trees(cx, &f.theirs.path));
        let (dirs, files): (Vec<_>, Vec<_>) = due.partition(|f| f.theirs.kind == FileKind::Dir);
        plan.note(trs!("this includes the CA key and the service-account key: every master signs with them"));
        let pki = &cx.layout(cx.source()).kube.pki;
        let outside = files.iter().map(|file| file.theirs.path.clone()).filter(|path| !path.starts_with(pki));
        let missing = Missing::above(cx, node, outside.collect()).await?;
        missing.make(plan, host);
        for dir in &dirs {
            plan.run(host, Do::MakeDir { path: dir.theirs.path.clone(), mode: dir.mode, owner: dir.theirs.owner() });
        }
        for file in &files {
            plan.undo_run(host, cx.restore(&ABOUT, &file.theirs.path));
        }
        // Deepest directories first, and only those that are empty by then.
        for dir in dirs.iter().rev() {
            plan.undo_run(host, Do::RemoveEmptyDir { path: dir.theirs.path.clone() });
        }
        missing.remove(plan, host);
        let certs = Certs::read(cx, &cx.source().name).await?;
        let (served, files): (Vec<_>, Vec<_>) = files.into_iter().partition(|f| f.theirs.path == certs.in_use_path);
        if !files.is_empty() {
            plan.add(CopyFiles {
                title: tr!(
                    "{files} files from {name}:{pki}",
                    files = files.len(),
                    pki = pki.display(),
                    name = cx.source().name
                ),
                files: files.iter().map(|f| copy(cx, node, f)).collect(),
            });
        }
        if let Some(file) = served.first() {
            // A source master with a key of its own keeps its SANs, whatever the issued certificate has.
            let has_own_key = certs.issued.is_some() && !certs.same_key();
            let sans =
                if has_own_key { required_sans(&cx.cluster, &certs.in_use.sans) } else { signed_sans(cx, &certs) };
            let expected = Expected { like: &certs.in_use, sans: &sans, ca: cx.layout(cx.source()).kube.ca() };
            add_verified_copy(cx, copy(cx, node, file), expected, plan).await?;
        }
        Ok(())
    }

    async fn verify(
        &self,
        cx: &Ctx,
        node: &Node,
        PkiFiles { files, .. }: Self::State,
        _: String,
    ) -> Result<Vec<String>> {
        let masters: Vec<_> = cx.answering().chain([node]).collect();
        let mut results = vec![tr!(
            "{name}: {wanted} files match {source}",
            name = node.name,
            wanted = files.len(),
            source = cx.source().name
        )];
        results.extend(shared_keys::compare(cx, &masters).await?.map_err(ActionError::Blocked)?);
        Ok(results)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn file(name: &str, mode: u32) -> FileState {
        FileState {
            path: name.into(),
            kind: FileKind::File,
            link: false,
            mode,
            user: "root".into(),
            group: "root".into(),
            size: 1,
            changed: 0,
            sha256: Some("a".into()),
        }
    }

    #[test]
    fn keys_come_out_no_wider_than_0600() {
        assert_eq!(mode_for_new_master(&file("/p/ca-key.pem", 0o644)), 0o600);
        assert_eq!(mode_for_new_master(&file("/p/sa.key", 0o600)), 0o600);
        assert_eq!(mode_for_new_master(&file("/p/ca.key", 0o400)), 0o400);
        assert_eq!(mode_for_new_master(&file("/p/ca.pem", 0o644)), 0o644);
        assert_eq!(mode_for_new_master(&file("/p/ca.pem", 0o666)), 0o644);
        assert_eq!(mode_for_new_master(&file("/p/odd", 0o600)), 0o600);
    }

    #[test]
    fn a_tighter_mode_is_right_and_a_wider_one_is_not() {
        let theirs = file("/p/ca-key.pem", 0o600);
        let difference = |mine: &FileState| find_difference(&theirs, 0o600, mine);
        assert_eq!(difference(&file("/p/ca-key.pem", 0o400)), None);
        assert!(difference(&file("/p/ca-key.pem", 0o640)).unwrap().contains("0640 root:root, not 0600"));
        let other = FileState { sha256: Some("b".into()), ..theirs.clone() };
        assert_eq!(difference(&other).unwrap(), "/p/ca-key.pem differs");
    }
}
