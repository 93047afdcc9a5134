//! Rule 3 for the files of an undo: it restores and deletes only what banister left, and keeps certificates with their keys.

use std::path::{Path, PathBuf};

use super::{Judged, Review, keys::has_private_key};
use crate::{
    cluster::HostName,
    guard::{Doubt, GuardError, Impact, Rule, Thing, ledger::Verdict},
    pki::{CertInfo, PrivateKey},
    remote::{SecretBytes, op::Effect},
};

/// Words in a file that must not be shown.
const SECRET: [&str; 5] = ["-----begin ", "key-data", "token", "secret", "password"];

fn showable(file: Option<SecretBytes>) -> Option<String> {
    let text = String::from_utf8(file?.expose().to_vec()).ok()?;
    let lower = text.to_lowercase();
    let lines = lower.lines().filter(|line| !line.contains("--"));
    let is_secret =
        lower.contains(SECRET[0]) || lines.into_iter().any(|line| SECRET.iter().any(|word| line.contains(word)));
    (!is_secret).then_some(text)
}

/// Usual names of the key of a certificate.
fn key_paths(cert: &Path) -> [PathBuf; 2] {
    let stem = cert.file_stem().unwrap_or_default().to_string_lossy();
    [cert.with_extension("key"), cert.with_file_name(format!("{stem}-key.pem"))]
}

impl Review<'_> {
    pub(super) async fn check_own_files(&mut self, host: &HostName, effect: &Effect) -> Result<(), GuardError> {
        if !self.terms.is_undo {
            return Ok(());
        }
        match (effect, self.taken_away(host, effect)) {
            // The undo of its directory is judged instead.
            (Effect::Restores { path, .. }, _) if self.is_in_restored_tree(host, path) => {}
            (Effect::Deletes(_) | Effect::Restores { .. }, Some(path)) => {
                for (thing, now) in self.files_at(host, path) {
                    self.apply(self.ledger.may_delete(&thing, &now), thing, None);
                }
            }
            (Effect::RestoresTree(_), Some(path)) => {
                for (thing, now) in self.files_at(host, path) {
                    if !thing.is_live() && !self.ledger.has_found(&thing, &now) {
                        self.apply(self.ledger.may_replace(&thing, &now), thing, None);
                    }
                }
            }
            (Effect::Restores { path, backup }, None) => self.check_restore(host, path, backup).await?,
            _ => {}
        }
        self.accept_generated(host).await
    }

    /// Ends the doubts about files whose content kubeadm has generated. Their host records that even if banister is killed.
    async fn accept_generated(&mut self, host: &HostName) -> Result<(), GuardError> {
        let Judged { doubts, states, .. } = &mut self.judged;
        let is_open = |doubt: &Doubt| doubt.is_interrupted && doubt.thing.host().as_ref() == Some(host);
        if doubts.iter().any(is_open)
            && let Some(list) = self.remote.on(host).bytes(&self.site.generated).await?
        {
            let list = String::from_utf8_lossy(&list);
            let is_listed = |sum: &str| list.lines().any(|line| line.split(' ').next() == Some(sum));
            let sum_of = |doubt: &Doubt| states.get(&doubt.thing).and_then(|state| state.sum.clone());
            doubts.retain(|doubt| !(is_open(doubt) && sum_of(doubt).is_some_and(|sum| is_listed(&sum))));
        }
        Ok(())
    }

    fn is_in_restored_tree(&self, host: &HostName, path: &Path) -> bool {
        self.terms.on(Some(host)).any(|impact| {
            matches!(impact, Impact::OnHost(on, Effect::RestoresTree(root)) if on == host && path.starts_with(root))
        })
    }

    async fn check_restore(&mut self, host: &HostName, path: &Path, backup: &Path) -> Result<(), GuardError> {
        let thing = Thing::file(host, path);
        let now = self.state(host, path);
        let old = self.state(host, backup);
        // Without a backup, the file was never changed, and the undo does nothing.
        if old.sum.is_none() || old.sum == now.sum {
            return Ok(());
        }
        let verdict = self.ledger.may_restore(&thing, &now, old.sum.as_deref());
        let (current, restored) = tokio::try_join!(self.small_file(host, path), self.small_file(host, backup))?;
        if verdict != Verdict::Changed && self.separates_pair(host, path, current.as_ref(), restored.as_ref()).await? {
            self.refuse(Rule::OwnChanges.broken(
                Some(host),
                &tr!("{thing} now has a different key, which the old certificate does not match", thing),
                trs!("keep the current certificates: another program has renewed them with new keys"),
            ));
            return Ok(());
        }
        self.apply(verdict, thing, showable(current).zip(showable(restored)));
        Ok(())
    }

    /// Whether the restored file is a certificate that its key will not match.
    async fn separates_pair(
        &self,
        host: &HostName,
        path: &Path,
        current: Option<&SecretBytes>,
        restored: Option<&SecretBytes>,
    ) -> Result<bool, GuardError> {
        let cert = |file: Option<&SecretBytes>| CertInfo::from_pem(file?.expose()).ok();
        let Some(old) = cert(restored.filter(|file| !has_private_key(file))) else { return Ok(false) };
        if cert(current).is_some_and(|current| current.key_fingerprint == old.key_fingerprint) {
            return Ok(false);
        }
        for key in key_paths(path) {
            let backup = self.terms.on(Some(host)).find_map(|impact| match impact {
                Impact::OnHost(on, Effect::Restores { path, backup }) if on == host && *path == key => Some(backup),
                _ => None,
            });
            for candidate in backup.into_iter().chain([&key]) {
                if let Some(pem) = self.remote.on(host).secret(candidate).await? {
                    return Ok(!PrivateKey::from_pem(pem.expose()).is_ok_and(|key| key.matches(&old)));
                }
            }
        }
        // A CA has no key beside it on most hosts.
        Ok(!old.is_ca && cert(current).is_some())
    }

    /// `texts` are the current and the restored content, if they can be shown.
    pub(super) fn apply(&mut self, verdict: Verdict, thing: Thing, texts: Option<(String, String)>) {
        let (found, fix) = match verdict {
            Verdict::Ours => return,
            Verdict::Doubtful | Verdict::Unannounced => {
                let is_interrupted = verdict == Verdict::Unannounced;
                return self.judged.doubts.push(Doubt { thing, is_interrupted, texts });
            }
            Verdict::Changed => (
                tr!("{thing} was modified after banister last changed it", thing),
                trs!(
                    "keep the later change, or revert it first; `banister report` lists the rollback copies for a \
                     manual rollback"
                ),
            ),
            Verdict::Existed => (
                tr!("the rollback would delete {thing}, which existed before the run", thing),
                trs!("keep it, and roll back the rest manually; `banister report` lists the actions"),
            ),
        };
        self.refuse(Rule::OwnChanges.broken(thing.host().as_ref(), &found, fix));
    }
}
