//! Makes kubeadm keep the manual edits of manifests and of kubelet's configuration. It restarts nothing.

use std::{collections::BTreeMap, sync::Arc};

use futures::TryStreamExt as _;
use serde_json::Value;

use super::{
    Draft,
    fields::Field,
    in_order, refuse,
    store::{Stored, StoredEdit, read_maps},
};
use crate::{
    change::{Diff, FileChange, Rollout, settings::installer_lines},
    cluster::Role,
    formats::{renaming::has_word, secrets::masked},
    inspect::{
        POD_PROGRAMS, Runs,
        endpoint::MapSeen,
        installer::Installer,
        kubeadm::{EditKind, ManualEdit, PATCHES, Settings},
        parity::KUBEADM_CONFIG,
        settings::Key,
        side_by_side,
    },
    remote::Program,
    steps::{prelude::*, rollout::Planner},
};

pub const PATCH: About = About::new("config.patches", Risk::Reversible, EtcdNeed::NotNeeded);
pub const VERIFY: About = About::new("config.adopted", Risk::ReadOnly, EtcdNeed::NotNeeded);

/// What to do with a setting in which the hosts disagree.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub enum Disputes {
    #[default]
    Refuse,
    /// All hosts get the value of this one at the next upgrade.
    From(HostName),
    /// Each host keeps its own value in a patch.
    PerHost,
}

pub struct Adoption {
    pub stored: Stored,
    pub patches: Vec<FileChange>,
    /// The edits that stay unknown to kubeadm, by host, program and name.
    left: Vec<(HostName, Program, String)>,
    pub remarks: Vec<Remark>,
}

/// The file of one program on one host.
struct Edited<'a> {
    node: &'a Node,
    program: Program,
    text: String,
}

impl Edited<'_> {
    /// `maps` are the texts of kubeadm-config and kubelet-config.
    fn edits(&self, cx: &Ctx, maps: &[String]) -> Vec<ManualEdit> {
        if self.program == Program::Kubelet {
            return maps.get(1).map(|plain| ManualEdit::of_kubelet(plain, &self.text)).unwrap_or_default();
        }
        let settings =
            maps.first().and_then(|text| Settings::parse(text)).filter(|settings| settings.generates(self.program));
        settings.map(|settings| settings.edits_in(&self.text, cx.cluster.api_port(self.node))).unwrap_or_default()
    }

    /// The edit of a ConfigMap that gives all hosts the same. There is none for a secret, which all nodes could read there, or for
    /// a value that names this host.
    fn shared(&self, edit: &ManualEdit) -> Option<StoredEdit> {
        let program = self.program;
        let is_private = |name: &str, value: &str| {
            let flag = format!("--{name}={value}");
            masked(&flag) != flag
                || [self.node.address.to_string(), self.node.name.to_string()].iter().any(|own| has_word(value, own))
        };
        match edit.kind.clone() {
            EditKind::Flag { name, values } => (!values.iter().any(|value| is_private(&name, value)))
                .then(|| StoredEdit::Flag { program, name, values }),
            EditKind::Mount { inside, volume } => {
                (program != Program::Etcd).then_some(StoredEdit::Volume { program, inside, volume })
            }
            EditKind::Field { path, value } => (!is_private(&edit.name, &value.to_string())).then(|| {
                StoredEdit::Kubelet(Field {
                    key: Key::new(program, &path.join(".")),
                    value: Some(value).filter(|value| !value.is_null()),
                })
            }),
            EditKind::Other => None,
        }
    }
}

async fn read_files(cx: &Ctx) -> Result<Vec<Edited<'_>>> {
    let mut reads = Vec::new();
    for draft in in_order(cx).into_iter().filter(|node| node.role != Role::Etcd).filter_map(|node| Draft::new(cx, node))
    {
        let programs = POD_PROGRAMS.into_iter().filter(|_| draft.node.role == Role::Existing).chain([Program::Kubelet]);
        for component in programs.filter_map(|program| draft.component(program)) {
            let path = match &component.runs {
                Runs::StaticPod(manifest) => Some(manifest.clone()),
                _ => component.file("config").filter(|path| path.as_os_str() == KUBEADM_CONFIG),
            };
            let (node, program) = (draft.node, component.program);
            reads.extend(path.map(|path| async move {
                cx.on(&node.name).need_text(&path).await.map(|text| Edited { node, program, text })
            }));
        }
    }
    Ok(side_by_side(reads).try_collect().await?)
}

fn texts(maps: Vec<MapSeen>) -> Vec<String> {
    maps.into_iter().map(|seen| seen.text).collect()
}

pub async fn plan(cx: &Ctx, disputes: &Disputes) -> Result<Adoption> {
    let (maps, files) = tokio::try_join!(read_maps(cx), read_files(cx))?;
    if maps.is_empty() {
        return refuse(
            None,
            tr!("kubeadm does not manage this cluster"),
            trs!(
                "Nothing generates its files again, so manual edits are permanent already. An installer would overwrite them."
            ),
            trs!(
                "If an installer manages it, repeat an edit with `banister config set`, which prints the lines for that installer."
            ),
        );
    }
    if let Disputes::From(host) = disputes
        && files.iter().all(|file| file.node.name != *host)
    {
        return fail(tr!("{host} is not a reachable node of this cluster", host));
    }
    // For each setting, the hosts that have edited it, with what they would store.
    let mut all = BTreeMap::<_, Vec<_>>::new();
    let before = texts(maps.clone());
    for file in &files {
        let edits = file.edits(cx, &before);
        let patch = if edits.is_empty() {
            Vec::new()
        } else {
            ManualEdit::read_patch(&cx.remote, &file.node.name, file.program).await?
        };
        for edit in edits.into_iter().filter(|edit| !edit.is_in(&patch)) {
            all.entry((file.program, edit.name.clone()))
                .or_default()
                .extend(file.shared(&edit).map(|shared| (&file.node.name, shared)));
        }
    }
    let mut stored = Stored::default();
    let mut disputed = Vec::new();
    for ((program, name), edits) in all.iter().filter(|(_, edits)| !edits.is_empty()) {
        let hosts = files.iter().filter(|file| file.program == *program).count();
        if edits.len() == hosts && edits.iter().all(|(_, edit)| *edit == edits[0].1) {
            stored.0.push(edits[0].1.clone());
            continue;
        }
        if let Disputes::From(host) = disputes
            && !files.iter().any(|file| file.node.name == *host && file.program == *program)
        {
            return fail(tr!(
                "{host} does not run {program}, so it has no value for {name}",
                host,
                program = program.name(),
                name
            ));
        }
        let chosen = edits.iter().find(|(host, _)| *disputes == Disputes::From((*host).clone()));
        stored.0.extend(chosen.map(|(_, edit)| edit.clone()));
        let hosts: Vec<_> = edits.iter().map(|(host, _)| host).collect();
        disputed.push((
            *program,
            name,
            tr!("{name} of {program} (edited on {hosts})", name, program = program.name(), hosts = some_of(&hosts)),
        ));
    }
    let words: Vec<_> = disputed.iter().map(|(.., words)| words).collect();
    if *disputes == Disputes::Refuse && !disputed.is_empty() {
        return refuse(
            None,
            tr!("the hosts disagree about {settings}", settings = some_of(&words)),
            trs!("kubeadm's ConfigMaps have one value for all hosts, and only you know which one is right."),
            tr!(
                "Compare them with `banister config diff {cluster}`. Then add --from HOST to keep the values of one host, or --per-host to keep each host as it is.",
                cluster = cx.cluster.argument()
            ),
        );
    }
    let is_overruled = |program: Program, name: &String| {
        *disputes != Disputes::PerHost && disputed.iter().any(|(own, known, _)| (*own, *known) == (program, name))
    };
    let after = maps.iter().map(|seen| stored.edit(seen)).collect::<Result<Vec<_>>>()?;
    let mut adoption = Adoption { stored, patches: Vec::new(), left: Vec::new(), remarks: Vec::new() };
    for file in &files {
        adoption.add_patch(cx, file, file.edits(cx, &after), |name| is_overruled(file.program, name)).await?;
    }
    adoption.add_tasks();
    let masters: Vec<_> = cx.answering().map(|node| &node.name).collect();
    if let Some(installer) = Installer::recognize(&cx.remote, &masters).await {
        let settings: Vec<_> = adoption.stored.0.iter().filter_map(StoredEdit::setting).collect();
        adoption.remarks.extend(installer_lines(installer, &settings, &[]).into_iter().map(Remark::Task));
    }
    Ok(adoption)
}

impl Adoption {
    /// Puts those of the `edits` into a patch that are not overruled by another host.
    async fn add_patch(
        &mut self,
        cx: &Ctx,
        file: &Edited<'_>,
        edits: Vec<ManualEdit>,
        is_overruled: impl Fn(&String) -> bool,
    ) -> Result<()> {
        let mut operations: Vec<Value> = Vec::new();
        for edit in edits {
            if edit.patch.is_empty() || is_overruled(&edit.name) {
                self.left.push((file.node.name.clone(), file.program, edit.name));
                continue;
            }
            let new: Vec<_> = edit.patch.into_iter().filter(|one| !operations.contains(one)).collect();
            operations.extend(new);
        }
        let Some(mut draft) = Draft::new(cx, file.node) else { return Ok(()) };
        let current = draft.read(&ManualEdit::patch_file(file.program)).await?;
        // An outdated patch would bring back an edit that the operator has removed since.
        if !operations.is_empty() || current.file.kind != FileKind::Absent {
            let text = format!("{:#}\n", Value::from(operations));
            let is_secret = masked(&text) != text || text.contains("\"/spec/containers/0/env\"");
            draft.put(current, text.into(), None).diff = if is_secret { Diff::Hidden } else { Diff::Whole };
        }
        self.patches.extend(draft.files);
        Ok(())
    }

    fn add_tasks(&mut self) {
        if self.patches.iter().any(|patch| patch.new.text().contains('{')) {
            self.remarks.push(Remark::Task(tr!("Add `--patches {dir}` to each `kubeadm upgrade`.", dir = PATCHES)));
        }
        let mut left = BTreeMap::<_, Vec<_>>::new();
        self.left.iter().for_each(|(host, program, name)| left.entry((program.name(), name)).or_default().push(host));
        self.remarks.extend(left.into_iter().map(|((program, name), hosts)| {
            Remark::Task(tr!(
                "The next upgrade still changes {name} of {program} on {hosts}. Use `banister config set` to give all hosts the value that you want.",
                name,
                program,
                hosts = some_of(&hosts)
            ))
        }));
    }
}

pub struct WritePatches(pub Arc<Adoption>);

impl Planner for WritePatches {
    const ABOUT: &'static About = &PATCH;

    async fn plan(&self, _: &Ctx) -> Result<Rollout> {
        Ok(Rollout { files: self.0.patches.clone(), ..Rollout::default() })
    }

    fn done(&self) -> String {
        tr!("the patches in {dir} have the edits that no ConfigMap can hold", dir = PATCHES)
    }
}

/// Compares the files with kubeadm's settings again.
pub struct Compare(pub Arc<Adoption>);

impl StepOn<Cluster> for Compare {
    const ABOUT: &'static About = &VERIFY;
    /// The first edit that kubeadm does not know, apart from those that were left out.
    type State = Option<String>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let (maps, files) = tokio::try_join!(read_maps(cx), read_files(cx))?;
        let maps = texts(maps);
        for file in files {
            let (host, program) = (&file.node.name, file.program);
            for edit in file
                .edits(cx, &maps)
                .into_iter()
                .filter(|edit| !self.0.left.contains(&(host.clone(), program, edit.name.clone())))
            {
                if !edit.is_in(&ManualEdit::read_patch(&cx.remote, host, program).await?) {
                    return Ok(Some(tr!(
                        "kubeadm does not know {name} of {program} on {host}",
                        name = edit.name,
                        program = program.name(),
                        host
                    )));
                }
            }
        }
        Ok(None)
    }

    fn follows(&self, _: &Ctx, unknown: &Self::State) -> bool {
        unknown.is_some()
    }

    fn probe(&self, _: &Ctx, _: &Cluster, unknown: &Self::State) -> Probe {
        match unknown {
            Some(why) => Probe::Todo(why.clone()),
            None if self.0.left.is_empty() => Probe::Done(tr!(
                "kubeadm's settings match the manifests and kubelet's configuration on all reachable nodes"
            )),
            None => Probe::Done(tr!("kubeadm's settings match the files, except for the edits that remain for you")),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, _: Self::State, _: &mut Plan) -> Result<()> {
        Ok(())
    }

    fn remarks(&self, _: &Ctx, _: &Self::State) -> Vec<Remark> {
        self.0.remarks.clone()
    }
}
