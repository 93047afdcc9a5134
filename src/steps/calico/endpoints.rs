//! Updates Calico's list of etcd members: in its ConfigMap, in its manifest, and in the settings of calicoctl and the CNI
//! plugin.

use crate::{
    actions::kube::{ENTRY, KubeUndo, SaveObject, SetEndpoints},
    engine::plan::FileDiff,
    formats::{EditError, manifest, master_lists::Completion},
    inspect::side_by_side,
    remote::{SecretBytes, kube::ApiAt},
    steps::{
        context::cannot_edit,
        etcd::members::{client_urls, stale_urls, with_all_members, with_member_lists},
        prelude::*,
    },
};
use std::collections::BTreeMap;

use futures::TryStreamExt;

pub const SECRET: About = About::new("calico.secret", Risk::Reversible, EtcdNeed::CanLoseOne);
pub const ENDPOINTS: About = About::new("calico.endpoints", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Message of each Calico step if there is nothing to do.
pub(super) const NONE: &str = mark!("no Calico installation uses etcd as its datastore");

/// Directories with the settings of calicoctl and the CNI plugin.
const SETTINGS: [&str; 2] = ["/etc/calico", "/etc/cni"];

/// Saves an object as it was before `step` first changed it, and adds the undo. Returns the path of the backup.
pub(super) fn save(
    plan: &mut Plan,
    cx: &Ctx,
    at: &ApiAt,
    step: &About,
    kind: &str,
    name: &str,
    object: String,
) -> PathBuf {
    let what = format!("{kind} {name}");
    let file = cx.backup_path(step.kind, format!("{name}.json").as_ref());
    plan.undo(UndoAction::Kube(KubeUndo::RestoreObject {
        at: at.clone(),
        object: object.clone(),
        what: what.clone(),
        backup: file.clone(),
    }));
    let namespace = cx.calico().namespace;
    plan.add(SaveObject { at: at.clone(), object, what, namespace, file: file.clone() });
    file
}

pub(super) fn restart_pods(cx: &Ctx, at: &ApiAt) -> UndoAction {
    let hosts = cx.node_hosts().into_iter().map(|(node, host)| (node, host.to_string())).collect();
    UndoAction::Kube(KubeUndo::RollPods { at: at.clone(), calico: cx.calico(), hosts })
}

/// Writes the members of a list to the ConfigMap and to Calico's files on each master.
pub struct UpdateEndpoints(pub MasterList);

pub struct MemberLists {
    at: ApiAt,
    /// The member list in the ConfigMap; `None` if there is none.
    list: Option<String>,
    /// New texts of its other entries that have an old list, such as the settings of the CNI plugin.
    further: BTreeMap<String, String>,
    stale: Vec<StaleFile>,
}

/// A file on a master that lacks members.
struct StaleFile {
    host: HostName,
    path: PathBuf,
    before: String,
    after: String,
}

async fn find_stale_files(cx: &Ctx, masters: &MasterList) -> Result<Vec<StaleFile>> {
    let mut stale = Vec::new();
    for node in masters.hosts(cx) {
        stale.extend(check_manifest(cx, masters, node).await?);
    }
    for node in masters.hosts(cx) {
        stale.extend(check_settings(cx, masters, node).await?);
    }
    // Without Calico's installer, nothing rewrites these files on workers. Sooner or later, all masters in them would be gone.
    let checks = cx.answering_workers().map(|node| check_settings(cx, masters, node));
    stale.extend(side_by_side(checks).try_concat().await?);
    Ok(stale)
}

/// Checks the settings of calicoctl and the CNI plugin on one host.
async fn check_settings(cx: &Ctx, masters: &MasterList, node: &Node) -> Result<Vec<StaleFile>> {
    let host = &node.name;
    let lists = masters.completion();
    // An abandoned removal can leave a single member. In the copy on a new master, that is the new one.
    let all = Completion { existing: masters.listed().map(Into::into).collect(), new: Vec::new() };
    let mut words = stale_urls(&cx.cluster, masters);

    words.extend(masters.members().listed().map(|n| n.address.to_string()));
    let found = cx.on(host).mentions(SETTINGS.map(PathBuf::from).to_vec(), Vec::new(), words).await?;
    let mut stale = Vec::new();
    for path in found {
        let secret = cx.on(host).need_secret(&path).await?;
        let Ok(text) = std::str::from_utf8(secret.expose()) else { continue };
        let after = match lists.structured(text) {
            // Neither JSON nor YAML, so it is not a settings file of Calico.
            Err(EditError::Unreadable(_)) => continue,
            _ if cx.cluster.has_external_etcd() => with_member_lists(&cx.cluster, masters, text),
            after => after.and_then(|after| all.of_client(&after)).map_err(cannot_edit(host, &path))?,
        };
        let after =
            stale_urls(&cx.cluster, masters).iter().fold(after, |text, url| without_url(cx, masters, &text, url));
        if after != text {
            stale.push(StaleFile { host: host.clone(), path, before: text.to_owned(), after });
        }
    }
    Ok(stale)
}

/// Takes a URL out of the lists in a text. Members that the text lacks take its place.
fn without_url(cx: &Ctx, masters: &MasterList, text: &str, url: &str) -> String {
    let is_missing = |node: &&Node| !client_urls(&cx.cluster, node).iter().any(|url| text.contains(url));
    match masters
        .serving
        .iter()
        .filter(is_missing)
        .map(|node| cx.cluster.client_url(node))
        .collect::<Vec<_>>()
        .join(",")
        .as_str()
    {
        "" => text.replace(&format!("{url},"), "").replace(&format!(",{url}"), ""),
        missing => text.replace(url, missing),
    }
}

/// Checks the manifest of Secret and ConfigMap on one master, if it exists.
async fn check_manifest(cx: &Ctx, masters: &MasterList, node: &Node) -> Result<Option<StaleFile>> {
    let host = &node.name;
    let path = &cx.layout(node).kube.calico.manifest;
    if cx.on(host).stat(path).await?.kind != FileKind::File {
        return Ok(None);
    }
    // The file can also contain the Secret, so neither the diff nor an error may show that part.
    let secret = cx.on(host).need_secret(path).await?;
    let odd = |why: &str| ActionError::NotVerified(format!("{host}: {} {why}", path.display()));
    let text =
        std::str::from_utf8(secret.expose()).map_err(|_| odd(trs!("is not UTF-8 text; fix it, then run again")))?;
    let entry =
        manifest::config_entry(text, ENTRY).map_err(|_| odd(trs!("is not valid YAML; fix it, then run again")))?;
    let Some(list) = entry else { return Ok(None) };
    let endpoints = with_all_members(&cx.cluster, masters, &list);
    if endpoints == list {
        return Ok(None);
    }
    let after = manifest::set_config_entry(text, ENTRY, &endpoints).map_err(|_| {
        odd(trs!("has etcd_endpoints in a format that banister cannot edit; add the new members manually"))
    })?;
    Ok(Some(StaleFile { host: host.clone(), path: path.clone(), before: text.to_owned(), after }))
}

impl StepOn<Cluster> for UpdateEndpoints {
    const ABOUT: &'static About = &ENDPOINTS;
    type State = MemberLists;

    fn relies_on(&self) -> &[Node] {
        &self.0.serving
    }

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<MemberLists> {
        let (at, api) = cx.kube().await?;
        let config = api.find(&cx.calico().configmap_path()).await?;
        let updated = |(name, text): (&String, &serde_json::Value)| {
            let after = with_member_lists(&cx.cluster, &self.0, text.as_str()?);
            (name != ENTRY && *text != after).then(|| (name.clone(), after))
        };
        let further = config.iter().filter_map(|map| map["data"].as_object()).flatten().filter_map(updated).collect();
        let list = config.and_then(|c| c["data"][ENTRY].as_str().map(str::to_owned));
        let stale = if list.is_some() { find_stale_files(cx, &self.0).await? } else { Vec::new() };
        Ok(MemberLists { at, list, further, stale })
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &MemberLists) -> Probe {
        let Some(list) = &seen.list else { return Probe::Done(crate::lang::words(NONE).into()) };
        let config_map = (with_all_members(&cx.cluster, &self.0, list) != *list || !seen.further.is_empty())
            .then(|| trs!("the ConfigMap").to_owned());
        let files = seen.stale.iter().map(|f| format!("{}:{}", f.host, f.path.display()));
        let stale: Vec<_> = config_map.into_iter().chain(files).collect();
        if !stale.is_empty() {
            return Probe::Todo(tr!("the list of members is out of date in {stale}", stale = listed(stale)));
        }
        Probe::Done(tr!(
            "ConfigMap {configmap} and Calico's files on the masters list all {members} members",
            configmap = cx.calico().configmap,
            members = self.0.members().listed().count()
        ))
    }

    async fn preview(
        &self,
        cx: &Ctx,
        _: &Cluster,
        MemberLists { at, list, further, stale }: MemberLists,
        plan: &mut Plan,
    ) -> Result<()> {
        let calico = cx.calico();
        plan.note(trs!("Secret values in these files are hidden in the diff and do not change"));
        let list = list.unwrap_or_default();
        let endpoints = with_all_members(&cx.cluster, &self.0, &list);
        if endpoints != list || !further.is_empty() {
            save(plan, cx, &at, &ENDPOINTS, "configmap", &calico.configmap, calico.configmap_path());
            plan.undo(restart_pods(cx, &at));
            plan.show_diff(
                FileDiff {
                    host: cx.source().name.clone(),
                    path: format!("ConfigMap {}/{}: {ENTRY}", calico.namespace, calico.configmap).into(),
                    before: Some(list.replace(',', ",\n")),
                    after: endpoints.replace(',', ",\n"),
                    whole: None,
                },
                Masking::Settings,
            );
            plan.add(SetEndpoints { at, calico, endpoints, further });
        }
        let edits = stale.into_iter().map(|StaleFile { host, path, before, after }| async move {
            let edit =
                cx.overwrite(&ENDPOINTS, &host, &path, Content::Secret(SecretBytes::new(after.clone().into()))).await?;
            Result::<_>::Ok(edit.with_diff(before, after).masked_as(Masking::Objects))
        });
        plan.write_all(&cx.cluster, side_by_side(edits).try_collect().await?);
        Ok(())
    }
}
