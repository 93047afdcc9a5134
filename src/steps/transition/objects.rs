//! Brings the ConfigMaps and Secrets of the control plane in line with a transition.

use std::sync::Arc;

use base64::{Engine, engine::general_purpose::STANDARD};
use futures::future::try_join_all;
use serde_json::{Map, Value, json};

use super::{Transition, until::Until};
use crate::{
    actions::{
        conditions::SETTLES,
        kube::{DeleteObject, KubeUndo, PatchAll, SaveObject, SetData},
    },
    engine::plan::FileDiff,
    formats::{
        changed_lines,
        pem::{self, Block},
    },
    inspect::{endpoint::ApiMap, transition::Work},
    pki::now,
    remote::kube::{ApiAt, KubeLook, Object, bytes},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("change.objects", Risk::Disruptive, EtcdNeed::NotNeeded);

pub(super) const ROOT_CA: &str = "kube-root-ca.crt";
pub(in crate::steps) const TOKEN_TYPE: &str = "kubernetes.io/service-account-token";
const BOOTSTRAP_TOKENS: &str =
    "/api/v1/namespaces/kube-system/secrets?fieldSelector=type%3Dbootstrap.kubernetes.io/token";
/// Aggregated APIs read their CAs from it. The apiservers add CAs there, but remove only expired ones.
pub(super) const AGGREGATION: &str = "extension-apiserver-authentication";

pub struct UpdateObjects(pub Arc<Transition>);

pub(super) fn calico_secret(cx: &Ctx) -> Object {
    let calico = &cx.cluster.usual_layout().kube.calico;
    Object::new("secret", &calico.namespace, &calico.secret)
}

/// The objects that banister edits. Anyone could put a stolen key into another one, and would get its successor.
pub(super) fn owned(cx: &Ctx) -> Vec<Object> {
    let calico = &cx.cluster.usual_layout().kube.calico;
    let maps =
        [ApiMap::INFO, ApiMap::PROXY, ApiMap::SETTINGS].map(|map| Object::new("configmap", map.namespace, map.name));
    maps.into_iter()
        .chain([Object::new("configmap", &calico.namespace, &calico.configmap), calico_secret(cx)])
        .collect()
}

struct Entry {
    name: String,
    old: String,
    new: String,
}

pub struct State {
    at: ApiAt,
    edits: Vec<(Object, Vec<Entry>)>,
    obsolete: Vec<Object>,
    published: Published,
}

/// The objects that the controller-manager maintains.
#[derive(Default)]
struct Published {
    old_tokens: Vec<Object>,
    /// Those that it has not updated yet.
    late: Vec<Object>,
}

impl Published {
    async fn read(api: &KubeLook, transition: &Transition) -> Result<Self> {
        let mut found = Self::default();
        if transition.substitution.bundles.is_empty() && transition.token_key.is_none() {
            return Ok(found);
        }
        let maps = format!("/api/v1/configmaps?fieldSelector=metadata.name%3D{ROOT_CA}");
        let secrets = format!("/api/v1/secrets?fieldSelector=type%3D{TOKEN_TYPE}");
        let (maps, secrets) = tokio::try_join!(
            api.list_any(&maps, |map| Some((Object::of("configmap", map), map["data"].clone()))),
            api.list_any(&secrets, |secret| Some((Object::of("secret", secret), secret["data"].clone()))),
        )?;
        for (object, data) in maps.into_iter().chain(secrets) {
            let ca = data["ca.crt"].as_str().unwrap_or_default();
            let token = STANDARD.decode(data["token"].as_str().unwrap_or_default()).unwrap_or_default();
            let has_old_token =
                object.kind == "secret" && transition.token_key.as_ref().is_some_and(|key| !key.has_signed(&token));
            found.old_tokens.extend((has_old_token && !token.is_empty()).then(|| object.clone()));
            if has_old_token || transition.substitution.apply(ca) != ca {
                found.late.push(object);
            }
        }
        Ok(found)
    }
}

fn entries(object: &Value) -> impl Iterator<Item = (&String, &str)> {
    object["data"].as_object().into_iter().flatten().filter_map(|(name, text)| Some((name, text.as_str()?)))
}

impl UpdateObjects {
    async fn read_obsolete(&self, api: &KubeLook) -> Result<Vec<Object>> {
        let mut obsolete = Vec::new();
        let retired: Vec<_> = self.0.substitution.bundles.iter().flat_map(|bundle| &bundle.retired).collect();
        let mut has_old_data = false;
        if !retired.is_empty() {
            let object = Object::new("configmap", "kube-system", AGGREGATION);
            let map = api.find(&object.path()).await?.unwrap_or_default();
            let blocks: Vec<_> = entries(&map).flat_map(|(_, text)| pem::blocks(text)).collect();
            has_old_data = blocks.iter().filter_map(Block::cert).any(|ca| retired.iter().any(|old| ca.is_same_ca(old)));
            obsolete.extend(has_old_data.then_some(object));
        }
        // The old credentials could read these tokens, and each one obtains certificates from the new CA. They are deleted
        // first, because only the ConfigMap tells that restored data is older than the rotation.
        if self.0.has_revoked_clients() && (self.0.work == Some(Work::Rotation) || has_old_data) {
            obsolete.splice(0..0, api.list(BOOTSTRAP_TOKENS, |secret| Some(Object::of("secret", secret))).await?);
        }
        // `kubeadm join --certificate-key` would install the old files from this Secret.
        if self.0.work.is_some() && self.0.substitution.addresses.is_empty() {
            let object = Object::new("secret", "kube-system", "kubeadm-certs");
            obsolete.extend(api.raw(&object.path()).await?.map(|_| object));
        }
        Ok(obsolete)
    }

    fn edit(&self, cx: &Ctx, at: &ApiAt, object: Object, entries: Vec<Entry>, plan: &mut Plan) {
        let what = format!("{} {}", object.kind, object.name);
        let file = cx.backup_path(ABOUT.kind, format!("{}.json", object.name).as_ref());
        if self.0.undo_until.is_some_and(|until| until > now()) {
            plan.undo(UndoAction::Kube(KubeUndo::RestoreObject {
                at: at.clone(),
                object: object.path(),
                what: what.clone(),
                backup: file.clone(),
            }));
        }
        plan.add(SaveObject { at: at.clone(), object: object.path(), what, namespace: object.namespace.clone(), file });
        let mut data = Map::new();
        for Entry { name, old, new } in entries {
            if object.kind == "configmap" {
                let path = format!("{object}: {}", crate::remote::clean::line(&name)).into();
                let [removed, after] = changed_lines(&old, &new);
                let diff = FileDiff { host: HostName::new(&at.host), path, before: Some(removed), after, whole: None };
                plan.show_diff(diff, Masking::Objects);
            }
            data.insert(name, new.into());
        }
        plan.add(SetData {
            at: at.clone(),
            object,
            entries: data.keys().cloned().collect(),
            patch: bytes(&json!({ "data": data })),
        });
    }
}

impl StepOn<Cluster> for UpdateObjects {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let (at, api) = cx.kube().await?;
        let objects = owned(cx);
        let paths: Vec<_> = objects.iter().map(Object::path).collect();
        let values = try_join_all(paths.iter().map(|path| api.find(path))).await?;
        let mut edits = Vec::new();
        for (object, value) in objects.into_iter().zip(values) {
            let all = value.iter().flat_map(entries).map(|(name, old)| Entry {
                name: name.clone(),
                old: old.to_owned(),
                new: self.0.substitution.apply(old),
            });
            let changed: Vec<_> = all.filter(|entry| entry.new != entry.old).collect();
            edits.extend((!changed.is_empty()).then_some((object, changed)));
        }
        let (obsolete, published) = tokio::try_join!(self.read_obsolete(&api), Published::read(&api, &self.0))?;
        Ok(State { at, edits, obsolete, published })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        let all = state.edits.iter().map(|(object, _)| object).chain(&state.obsolete).chain(&state.published.late);
        match all.collect::<Vec<_>>().as_slice() {
            [] => Probe::Done(tr!("the ConfigMaps and Secrets of the control plane are up to date")),
            names => Probe::Todo(tr!("outdated: {names}", names = some_of(names))),
        }
    }

    async fn preview(
        &self,
        cx: &Ctx,
        _: &Cluster,
        State { at, edits, obsolete, published }: State,
        plan: &mut Plan,
    ) -> Result<()> {
        for (object, entries) in edits {
            self.edit(cx, &at, object, entries, plan);
        }
        let returning = obsolete.iter().find(|object| object.name == AGGREGATION).cloned();
        let deletes_tokens = obsolete.iter().any(|object| object.name.starts_with("bootstrap-token-"));
        if deletes_tokens {
            plan.warn(trs!("the bootstrap tokens are deleted, so create a new one before a node joins"));
        }
        for object in obsolete {
            plan.add(DeleteObject { at: at.clone(), object });
        }
        self.0.show_way_back(plan);
        if published.old_tokens.is_empty() && !deletes_tokens {
            plan.view.risk = Risk::Reversible;
        }
        if !published.old_tokens.is_empty() {
            let objects = published.old_tokens;
            let title = tr!("replace the token in {n} Secret" | "replace the tokens in {n} Secrets" % objects.len());
            plan.view.unavailable = Some(tr!("all copies of these tokens, permanently. Pods get the new ones"));
            plan.warn(trs!("the old tokens cannot be restored"));
            plan.add(PatchAll { at: at.clone(), title, objects, patch: json!({ "data": { "token": null } }) });
        }
        if self.0.work == Some(Work::Move) {
            return Ok(());
        }
        let shared = (cx.remote.clone(), at, self.0.clone(), returning);
        let missing = move || {
            let (remote, at, transition, returning) = shared.clone();
            async move {
                let api = KubeLook::open(&remote, &at).await?;
                let mut late = Published::read(&api, &transition).await?.late;
                if let Some(object) = returning
                    && api.raw(&object.path()).await?.is_none()
                {
                    late.push(object);
                }
                Ok(late.iter().map(|names| tr!("outdated: {names}", names)).collect())
            }
        };
        plan.wait(Until::new(trs!("wait until the CAs and tokens are published in all namespaces"), missing), SETTLES);
        Ok(())
    }
}
