//! Rule 4: etcd's data is moved, never deleted, and a private key is deleted only if it has a verified copy.

use std::{collections::BTreeSet, path::Path};

use super::{Review, voters::overlap};
use crate::{
    cluster::HostName,
    formats::{
        kubeconfig::{Kubeconfig, Pem, decode},
        pem::KEY_MARKS,
    },
    guard::{GuardError, Impact, Rule, Thing, ledger::Verdict, state::State},
    remote::{SecretBytes, op::Effect},
};

fn contains(file: &SecretBytes, text: &str) -> bool {
    memchr::memmem::find(file.expose(), text.as_bytes()).is_some()
}

pub(super) fn has_private_key(file: &SecretBytes) -> bool {
    KEY_MARKS.iter().any(|mark| contains(file, mark))
}

/// The key in a kubeconfig that has only one.
fn only_key(file: &SecretBytes) -> Option<SecretBytes> {
    let config = Kubeconfig::parse(file.expose()).ok()?;
    let is_only = memchr::memmem::find_iter(file.expose(), KEY_MARKS[1]).count() == 1;
    match config.current_user()?.key()? {
        Pem::Inside(data) if is_only => decode(data).map(SecretBytes::new),
        _ => None,
    }
}

impl Review<'_> {
    pub(super) async fn check_keys(&mut self, host: &HostName, effect: &Effect) -> Result<(), GuardError> {
        match (effect, self.taken_away(host, effect)) {
            (Effect::Moves(_) | Effect::ReplacesTree(_), _) => {}
            (_, Some(path)) => {
                self.check_data(host, path).await?;
                // It holds only copies, and what kubelet has made since. The old directory is in the backup.
                if !matches!(effect, Effect::RestoresTree(_)) {
                    self.check_deleted(host, path).await?;
                }
            }
            (Effect::Writes { path, sha256, backup }, None) => {
                let thing = Thing::file(host, path);
                let now = self.state(host, path);
                // An existing backup is not made again.
                let kept = backup.as_ref().map(|backup| self.state(host, backup).sum);
                let is_kept = kept.is_some_and(|kept| kept.is_none() || kept == now.sum);
                if now.sum.is_some()
                    && now.sum != *sha256
                    && !is_kept
                    && !self.ledger.has_left(&thing, now.sum.as_deref())
                {
                    // In a file that also has a certificate, banister changes only that, or an address.
                    let is_key =
                        |file: SecretBytes| contains(&file, KEY_MARKS[0]) && !contains(&file, "CERTIFICATE-----");
                    if self.small_file(host, path).await?.is_some_and(is_key) {
                        self.need_copy(host, path, &now).await?;
                    }
                }
            }
            _ => {}
        }
        Ok(())
    }

    async fn check_data(&mut self, host: &HostName, path: &Path) -> Result<(), GuardError> {
        let etcd = &self.site.cluster.layout(host).etcd;
        if overlap(&etcd.data.join("member"), path) && self.remote.on(host).etcd_data(etcd).await?.is_some() {
            self.refuse(Rule::NothingDestroyed.broken(
                Some(host),
                &tr!("{thing} contains etcd data and would be deleted", thing = Thing::file(host, path)),
                trs!("move the data to another directory, then run again"),
            ));
        }
        Ok(())
    }

    async fn check_deleted(&mut self, host: &HostName, path: &Path) -> Result<(), GuardError> {
        for (thing, now) in self.files_at(host, path) {
            let Thing::File { path, .. } = &thing else { continue };
            // Without a key that the undone step has made, the host is as it was before.
            if self.terms.is_undo && self.ledger.may_delete(&thing, &now) != Verdict::Doubtful {
                continue;
            }
            if now.is_dir {
                let words = KEY_MARKS.map(str::to_owned).into();
                let keys =
                    self.remote.on(host).mentions(vec![path.clone()], Vec::new(), words).await?.into_iter().collect();
                for (key, now) in self.site.read_files(host, keys).await? {
                    if let Thing::File { path, .. } = &key {
                        self.need_copy(host, path, &now).await?;
                    }
                }
            } else if let Some(file) = self.small_file(host, path).await?.filter(has_private_key)
                && !self.has_admin_key(host, path, &file).await
            {
                self.need_copy(host, path, &now).await?;
            }
        }
        Ok(())
    }

    /// Whether a kubeconfig has only the key that the administrator has on a master that stays.
    async fn has_admin_key(&self, host: &HostName, path: &Path, file: &SecretBytes) -> bool {
        let Some(key) = only_key(file) else { return false };
        let mut masters: Vec<_> = self.site.masters().collect();
        // This file is a temporary copy, and a run that continues a join can remove the master that it came from.
        if path.ends_with("bootstrap-kubelet.conf") {
            let leaving = self.site.cluster.masters.remove.iter();
            masters.extend(leaving.filter(|master| self.site.observed.host(&master.name).is_some()));
        }
        masters.retain(|master| master.name != *host);
        for master in masters {
            let theirs = self.remote.on(&master.name).secret(&self.site.cluster.layout(master).kube.admin_conf).await;
            if theirs.is_ok_and(|theirs| theirs.as_ref().and_then(only_key).as_ref() == Some(&key)) {
                return true;
            }
        }
        false
    }

    /// Refuses unless the step's backup or a master that stays has a file with the same checksum.
    async fn need_copy(&mut self, host: &HostName, key: &Path, now: &State) -> Result<(), GuardError> {
        let copy = |impact: &Impact| match impact {
            Impact::OnHost(on, Effect::Copies { path, to }) if on == host => {
                Some(to.iter().chain(key.strip_prefix(path).ok()?).collect())
            }
            Impact::OnHost(on, Effect::Writes { path, sha256, .. }) if on == host && *sha256 == now.sum => {
                Some(path.clone())
            }
            _ => None,
        };
        let copies: BTreeSet<_> = self.terms.on(Some(host)).filter_map(copy).collect();
        if !copies.is_empty() && !self.is_now {
            return Ok(());
        }
        let mut places = vec![(host, copies)];
        for master in
            self.site.masters().chain(&self.site.cluster.etcd_hosts.keep).filter(|master| master.name != *host)
        {
            let ca_keys = self.site.observed.host(&master.name).into_iter().flat_map(|seen| seen.ca_keys.clone());
            places.push((&master.name, ca_keys.chain([key.to_owned()]).collect()));
        }
        for (host, paths) in places {
            let states = self.site.read_files(host, paths).await.unwrap_or_default();
            if states.values().any(|state| state.sum == now.sum) {
                return Ok(());
            }
        }
        self.refuse(Rule::NothingDestroyed.broken(
            Some(host),
            &tr!(
                "{thing} contains the only copy of a private key, which would be lost",
                thing = Thing::file(host, key)
            ),
            trs!("copy it to a remaining master, or move it to a safe place; then run again"),
        ));
        Ok(())
    }
}
