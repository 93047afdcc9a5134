//! Chooses the new key, or finds that of an interrupted run, and plans the first round.

use ring::rand::{SecureRandom as _, SystemRandom};

use crate::{
    change::{Diff, Order, Proof, Rollout, WayBack},
    cluster::Role,
    formats::encryption::{EncryptionKey, KeyRound},
    inspect::{
        encryption::{Census, KUBESPRAY, Keyring, Scope, encryption_flag},
        installer::Installer,
        kubeadm::Settings,
    },
    remote::Program,
    steps::{
        prelude::*,
        settings::{
            Draft, Flag, Prover, in_order, refuse,
            store::{self, Stored, StoredEdit},
            test_flags,
        },
    },
};

/// The step that adds the flag and its mount to kubeadm's settings. No undo may take them out again.
pub const STORE: About = store::ABOUT.renamed("encryption.store");

const FLAG: &str = "encryption-provider-config";
const FILE: &str = "/etc/kubernetes/encryption/config.yaml";

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Wanted {
    #[default]
    Enable,
    Rotate,
}

pub struct KeyChange {
    pub key: EncryptionKey,
    pub scope: Scope,
    /// The encryption config of each master, in the order in which they change.
    pub files: Vec<(Node, PathBuf)>,
    /// The rollout of [`KeyRound::Add`]. `None` if the key is in use already, and only objects without it remain.
    pub first: Option<Rollout>,
    /// For each restart of an apiserver.
    pub proofs: Vec<Proof>,
    pub stored: Stored,
    pub remarks: Vec<Remark>,
    /// Whether another rotation has to follow, to give the key the name that the installer expects.
    pub is_intermediate: bool,
}

/// kubespray stores the key as text, so it gets only letters and digits.
fn new_key(name: &str, is_text: bool) -> Result<EncryptionKey> {
    let mut random = [0; 256];
    SystemRandom::new().fill(&mut random).or_else(|_| fail(tr!("this machine provides no random numbers")))?;
    let usable: Vec<_> = random.into_iter().filter(|byte| !is_text || byte.is_ascii_alphanumeric()).collect();
    usable
        .first_chunk()
        .map_or_else(|| new_key(name, is_text), |secret| Ok(EncryptionKey::secretbox(name.into(), *secret)))
}

/// The key of an interrupted run. After its last write, only a timer shows that it has not finished.
async fn unfinished_key(cx: &Ctx, keyrings: &[Keyring]) -> Result<Option<EncryptionKey>> {
    for keyring in keyrings {
        let keys = keyring.config.keys_of_secrets();
        if let Some(name) = &keyring.unfinished
            && let Some(key) = keys.iter().find(|key| key.name() == name)
        {
            return Ok(Some(key.clone()));
        }
    }
    for Keyring { host, path, config, .. } in keyrings {
        let unconfirmed = cx.on(host).unconfirmed_files().await?;
        if let [only] = &config.keys_of_secrets()[..]
            && path.as_ref().is_some_and(|path| unconfirmed.contains(path))
        {
            return Ok(Some(only.clone()));
        }
    }
    Ok(None)
}

/// Refuses a cluster in which an apiserver or an object could be left without its key.
async fn check(cx: &Ctx, keyrings: &[Keyring], scope: &Scope) -> Result<Census> {
    let all: Vec<_> = keyrings.iter().flat_map(|one| one.config.keys_of_secrets()).collect();
    if all.iter().any(EncryptionKey::is_kms) {
        return refuse(
            None,
            tr!("a KMS plugin encrypts the Secrets"),
            trs!("Its keys are outside the cluster."),
            trs!("Rotate the key in the KMS, as the manual of its plugin describes."),
        );
    }
    if let Some(resource) = scope.unsupported() {
        return refuse(
            None,
            tr!("the key of the Secrets also encrypts {resource}", resource),
            trs!(
                "banister cannot tell which keys in etcd belong to that resource, so it could not prove that none needs the old key."
            ),
            trs!(
                "Give `secrets` an entry of its own at the top of the encryption config, with the same providers, and run again."
            ),
        );
    }
    for writer in keyrings {
        let key = &writer.config.keys_of_secrets()[0];
        if let Some(reader) = keyrings.iter().find(|one| {
            !one.config.keys_of_secrets().contains(key) || one.config.resources_with_secrets() != scope.resources
        }) {
            return refuse(
                Some(&reader.host),
                tr!("its encryption config does not match that of {host}", host = writer.host),
                trs!("Its apiserver cannot read everything that the other one writes."),
                trs!(
                    "Give all masters a file with all of their keys, one master at a time. `banister encryption status` lists the keys."
                ),
            );
        }
    }
    let api = cx.kube().await?.1;
    let listed = api.find("/api/v1/namespaces/default/endpoints/kubernetes").await?.unwrap_or_default();
    let addresses = listed["subsets"]
        .as_array()
        .into_iter()
        .flatten()
        .flat_map(|subset| subset["addresses"].as_array().into_iter().flatten());
    if addresses.count() > keyrings.len() {
        return refuse(
            None,
            tr!("the cluster has more apiservers than the cluster file has masters"),
            trs!("An apiserver without the new key could not read any Secret."),
            trs!("Add the missing masters to the cluster file."),
        );
    }
    let census = scope.count(&cx.etcd, &all).await?;
    if !census.others.is_empty() {
        return refuse(
            None,
            tr!("no master has the key for these objects: {counts}", counts = Census::words(&census.others)),
            trs!("They cannot be encrypted again."),
            trs!(
                "Run `banister repair`, which looks for the key in the backups. If it is lost, delete those objects with etcdctl."
            ),
        );
    }
    Ok(census)
}

/// `None` if there is nothing to do.
pub async fn plan(cx: &Ctx, wanted: Wanted) -> Result<Option<KeyChange>> {
    let keyrings = Keyring::of_masters(&cx.cluster, &cx.observed, &cx.remote).await.or_else(fail)?;
    let scope = Scope::of(&cx.cluster, &cx.observed, &keyrings);
    let current = keyrings.first().map(|one| one.config.keys_of_secrets()).unwrap_or_default();
    let unfinished = unfinished_key(cx, &keyrings).await?;
    let is_on = keyrings.iter().all(|one| !one.config.keys_of_secrets()[0].is_identity());
    if wanted == Wanted::Rotate && !is_on && unfinished.is_none() {
        return refuse(
            None,
            tr!("Secrets are not encrypted at rest"),
            trs!("There is no key to replace."),
            tr!("Run `banister encryption enable {cluster}`.", cluster = cx.cluster.argument()),
        );
    }
    let census = check(cx, &keyrings, &scope).await?;
    let masters: Vec<_> = in_order(cx).into_iter().filter(|node| node.role == Role::Existing).collect();
    let installer = Installer::recognize(&cx.remote, &masters.iter().map(|node| &node.name).collect::<Vec<_>>()).await;
    let is_misnamed = keyrings.iter().any(Keyring::is_misnamed);
    let is_kubespray = installer == Some(Installer::Kubespray) || is_misnamed;
    let only_rewrites = wanted == Wanted::Enable && is_on && unfinished.is_none() && !is_misnamed;
    let resumed = (unfinished.is_some() && wanted == Wanted::Rotate).then(|| {
        Remark::Task(tr!(
            "This run has finished an earlier change. If the key of that change must be replaced too, rotate again."
        ))
    });
    let key = match unfinished {
        Some(key) => key,
        None if only_rewrites && !census.readable.contains_key("identity") => return Ok(None),
        None if only_rewrites => current[0].clone(),
        None if is_kubespray && current.iter().all(|key| key.name() != KUBESPRAY.1) => new_key(KUBESPRAY.1, true)?,
        None => {
            let names = (0..).map(|later| {
                (jiff::Timestamp::now() + Duration::from_secs(later)).strftime("key-%Y%m%d-%H%M%S").to_string()
            });
            new_key(
                &names.take(100).find(|name| current.iter().all(|key| key.name() != name)).unwrap_or_default(),
                false,
            )?
        }
    };
    let mut change = KeyChange {
        is_intermediate: is_kubespray && !only_rewrites && key.name() != KUBESPRAY.1,
        key,
        scope,
        files: Vec::new(),
        first: None,
        proofs: Vec::new(),
        stored: Stored::default(),
        remarks: resumed.into_iter().chain(installer.map(task_for)).collect(),
    };
    let usual = if is_kubespray { cx.layout(cx.source()).kube.pki.join(KUBESPRAY.0) } else { FILE.into() };
    let rollout = Box::pin(change.plan_first_round(cx, &masters, &keyrings, &usual)).await?;
    change.first = (!only_rewrites).then_some(rollout);
    Ok(Some(change))
}

fn task_for(installer: Installer) -> Remark {
    Remark::Task(match installer {
        Installer::Kubespray => tr!(
            "For kubespray, set `kube_encrypt_secret_data: true`. Without it, the next run leaves the Secrets unreadable."
        ),
        other => tr!(
            "Before {name} runs again, add --encryption-provider-config to its settings for the apiserver. Without it, the Secrets become unreadable.",
            name = other.name()
        ),
    })
}

impl KeyChange {
    /// `usual` is the path for an apiserver that has no encryption config yet.
    async fn plan_first_round(
        &mut self,
        cx: &Ctx,
        masters: &[&Node],
        keyrings: &[Keyring],
        usual: &Path,
    ) -> Result<Rollout> {
        let mut drafts: Vec<_> = masters.iter().filter_map(|node| Draft::new(cx, node)).collect();
        let existing = drafts.iter().find_map(|draft| encryption_flag(draft.component(Program::Apiserver)?));
        let (name, value) =
            existing.map_or((FLAG, usual.display().to_string()), |(name, value)| (name, value.to_owned()));
        let is_stored = Settings::read(&cx.kube().await?.1).await?.is_some();
        let mut prover = Prover::default();
        let mut is_tested = false;
        for draft in &mut drafts {
            let keyring = keyrings.iter().find(|one| one.host == *draft.host());
            let Some((apiserver, keyring)) = draft.component(Program::Apiserver).zip(keyring) else { continue };
            let (name, value) = encryption_flag(apiserver).unwrap_or((name, &value));
            let path = keyring.path.clone().unwrap_or_else(|| apiserver.on_host(value).unwrap_or_else(|| value.into()));
            let old = draft.read(&path).await?;
            if keyring.path.is_none() && old.file.kind != FileKind::Absent && !old.text().contains("# banister") {
                return refuse(
                    Some(draft.host()),
                    tr!("{path} exists, but the apiserver does not use it", path = path.display()),
                    trs!("It may hold the only copy of a key."),
                    trs!("Move it to a safe place, then run again."),
                );
            }
            let content = if keyring.config.has_reached(KeyRound::Add, &self.key) {
                Some(old.content().expose().to_vec())
            } else {
                keyring.config.after(KeyRound::Add, &self.key)
            };
            let content = content.map_or_else(|| fail(tr!("a KMS plugin encrypts the Secrets")), Ok)?;
            let file = draft.put(old, content, Some(apiserver));
            (file.diff, file.may_be_unread) = (Diff::Hidden, true);
            file.origin = Some(tr!("add the key {name} as the last provider", name = self.key.name()));
            let flag = [Flag { name: name.into(), value: Some(value.into()) }];
            let mount = Vec::from_iter(draft.mount(apiserver, value, false).await?);
            draft.set_flags(apiserver, &flag, &mount).await?;
            if is_stored && self.stored.0.is_empty() {
                self.stored.0.push(StoredEdit::Flag {
                    program: Program::Apiserver,
                    name: name.into(),
                    values: vec![value.into()],
                });
                self.stored.0.extend(mount.iter().map(|mount| StoredEdit::mount(Program::Apiserver, mount)));
            }
            if draft.has_changes() && !std::mem::replace(&mut is_tested, true) {
                prover.remark(Box::pin(test_flags(draft, apiserver, &flag, &[])).await?);
            }
            prover.demand_running(draft, apiserver, &flag).await?;
            self.files.push((draft.node.clone(), path));
        }
        self.proofs = prover.proofs;
        self.remarks.extend(prover.remarks);
        Ok(self.rollout(drafts))
    }

    /// No undo restores these files: after the next round, the old ones could not read the Secrets.
    pub(super) fn rollout(&self, drafts: Vec<Draft<'_>>) -> Rollout {
        Rollout {
            files: drafts.into_iter().flat_map(|draft| draft.files).collect(),
            order: Order::OnProbation,
            way_back: WayBack::Forward { attempt: 1 },
            proofs: self.proofs.clone(),
            ..Rollout::default()
        }
    }

    /// The current encryption config of each master.
    pub(super) async fn keyrings(&self, cx: &Ctx) -> Result<Vec<Keyring>> {
        let reads = self.files.iter().map(|(node, path)| Keyring::read(&cx.remote, &node.name, path.clone(), false));
        futures::future::try_join_all(reads).await.or_else(fail)
    }

    /// The blocker for a master that has not completed a round.
    pub(super) async fn behind(&self, cx: &Ctx, round: KeyRound) -> Result<Option<Finding>> {
        let keyrings = self.keyrings(cx).await?;
        Ok(keyrings.iter().find(|one| !one.config.has_reached(round, &self.key)).map(|late| {
            Finding::block(
                Some(&late.host),
                tr!("its encryption config has not completed the previous round"),
                trs!("Its apiserver could be left without a key that it needs."),
                trs!("Run the command again, which continues with that round."),
            )
        }))
    }
}
