//! Turns a request into the files of each host, the proofs of their effect, and the edits of kubeadm's ConfigMaps.

use serde_json::Value;

use super::{
    Draft, Flag, Prover,
    fields::Field,
    in_order, paths, proofs, proxy, refuse,
    store::{Stored, StoredEdit},
    trial::test_flags,
};
use crate::{
    change::{
        Claim, Order, Rollout,
        settings::{Refusal, Request, Setting, Wish, caution, caution_about_file, installer_lines, refusal},
    },
    cluster::Role,
    formats::manifest_mount::Mount,
    inspect::{
        Component,
        installer::Installer,
        kubeadm::Settings,
        settings::{COMPONENTS, Key},
    },
    remote::{Program, SecretBytes, kube::KubeLook},
    steps::prelude::*,
};

pub struct Planned {
    pub rollout: Rollout,
    pub stored: Stored,
    /// The changes of a kube-proxy that runs as a DaemonSet.
    pub proxy: Vec<Field>,
    /// For the prompt.
    pub warnings: Vec<String>,
    /// For the result.
    pub remarks: Vec<Remark>,
    /// Whether any host has a file to change.
    pub has_changes: bool,
}

pub(super) struct Planner<'a> {
    pub cx: &'a Ctx,
    pub request: &'a Request,
    pub api: KubeLook,
    pub kubeadm: Option<Settings>,
    pub drafts: Vec<Draft<'a>>,
    pub prover: Prover,
    pub stored: Vec<StoredEdit>,
    pub proxy: Vec<Field>,
    pub warnings: Vec<String>,
    /// What an installer has to know.
    pub values: Vec<(Key, Option<Value>)>,
    pub mounts: Vec<(Program, Mount)>,
}

pub async fn plan(cx: &Ctx, request: &Request) -> Result<Planned> {
    cx.nodes()?;
    let api = cx.kube().await?.1;
    let mut planner = Planner {
        cx,
        request,
        kubeadm: Settings::read(&api).await?,
        api,
        drafts: in_order(cx).into_iter().filter_map(|node| Draft::new(cx, node)).collect(),
        prover: Prover::default(),
        stored: Vec::new(),
        proxy: Vec::new(),
        warnings: Vec::new(),
        values: Vec::new(),
        mounts: Vec::new(),
    };
    let settings = planner.with_presets().await?;
    for program in COMPONENTS {
        let own: Vec<_> = settings.iter().filter(|one| one.key.program == program).collect();
        if !own.is_empty() {
            Box::pin(planner.add(program, &own)).await?;
        }
    }
    let masters: Vec<_> = cx.answering().map(|node| &node.name).collect();
    let installer = Installer::recognize(&cx.remote, &masters).await;
    let Planner { drafts, prover, stored, proxy, warnings, values, mounts, .. } = planner;
    let tasks = installer.into_iter().flat_map(|installer| installer_lines(installer, &values, &mounts));
    let has_changes = drafts.iter().any(Draft::has_changes);
    let files = drafts.into_iter().flat_map(|draft| draft.files).collect();
    Ok(Planned {
        rollout: Rollout { files, order: Order::OnProbation, proofs: prover.proofs, ..Rollout::default() },
        stored: Stored(stored),
        proxy,
        warnings,
        remarks: prover.remarks.into_iter().chain(tasks.map(Remark::Task)).collect(),
        has_changes,
    })
}

impl<'a> Planner<'a> {
    /// The places of the drafts whose hosts run a program, each with that component.
    fn running(&self, program: Program) -> Vec<(usize, &'a Component)> {
        let is_its_place = |draft: &Draft<'_>| match program {
            Program::Kubelet | Program::Proxy => draft.node.role != Role::Etcd,
            Program::Etcd => self.cx.cluster.members().any(|member| member.name == draft.node.name),
            _ => draft.node.role == Role::Existing,
        };
        let drafts = self.drafts.iter().enumerate().filter(|(_, draft)| is_its_place(draft));
        drafts.filter_map(|(at, draft)| Some((at, draft.component(program)?))).collect()
    }

    /// The value that kubeadm gives a flag which the operator has not set.
    fn default_flag(&self, key: &Key) -> Option<String> {
        let settings = self.kubeadm.as_ref().filter(|settings| settings.generates(key.program))?;
        settings.default_flag(key.program, &key.name, self.cx.cluster.api_port(self.cx.source()))
    }

    async fn with_presets(&self) -> Result<Vec<Setting>> {
        let mut all = self.request.settings.clone();
        if self.request.presets.is_empty() {
            return Ok(all);
        }
        let version = self.api.get("/version").await?;
        let minor = version["gitVersion"].as_str().and_then(|text| text.split('.').nth(1)?.parse().ok()).unwrap_or(0);
        for preset in &self.request.presets {
            let running = self.running(preset.program());
            for (name, own) in preset.flags(minor) {
                let key = Key::new(preset.program(), name);
                let current =
                    running.iter().filter_map(|(_, one)| one.flag(name)).find(|current| preset.keeps(current, own));
                if all.iter().all(|one| one.key != key) {
                    all.push(Setting { key, wish: Wish::Value(current.unwrap_or(own).to_owned()) });
                }
            }
        }
        Ok(all)
    }

    async fn add(&mut self, program: Program, settings: &[&Setting]) -> Result<()> {
        let mut running = self.running(program);
        let name = program.name();
        let (flags, has_probes) = match running.first() {
            Some((at, first)) => (first.flags.clone(), !proofs::probes(&self.drafts[*at], first).await?.is_empty()),
            None => Default::default(),
        };
        for setting in settings {
            let default = self.default_flag(&setting.key).filter(|_| setting.wish == Wish::Unset);
            self.warnings.extend(caution(setting));
            if let Some(value) = &default {
                let stays = tr!("{key} is not removed, but has kubeadm's default, {value}", key = setting.key, value);
                self.warnings.push(stays.clone());
                self.prover.remark(Some(Remark::Verified(stays)));
            }
            let effective =
                Setting { key: setting.key.clone(), wish: default.map_or(setting.wish.clone(), Wish::Value) };
            if let Some(Refusal { why, fix }) = refusal(&effective, &flags, has_probes) {
                return refuse(None, tr!("{key} cannot be changed safely", key = setting.key), why, fix);
            }
        }
        if program == Program::Proxy && running.is_empty() {
            let (fields, remark) = Box::pin(proxy::plan(self.cx, &self.api, settings)).await?;
            self.prover.remark(remark);
            self.values.extend(fields.iter().map(|one| (one.key.clone(), one.value.clone())));
            self.proxy = fields;
            return Ok(());
        }
        self.leave_out(program, &mut running)?;
        let Some((_, first)) = running.first() else {
            return fail(tr!("no host in the cluster file runs {name} as a unit or a static pod", name));
        };
        if matches!(program, Program::Kubelet | Program::Proxy) && first.flag("config").is_some() {
            self.add_fields(&running, settings).await
        } else {
            self.add_flags(&running, settings).await
        }
    }

    /// Removes the nodes that cannot change now, and tells the operator. The control plane must change as a whole.
    fn leave_out(&mut self, program: Program, running: &mut Vec<(usize, &Component)>) -> Result<()> {
        let cx = self.cx;
        let works =
            |node: &&Node| running.iter().any(|(at, one)| self.drafts[*at].node.name == node.name && one.is_running());
        if !matches!(program, Program::Kubelet | Program::Proxy) {
            let hosts: Vec<_> = if program == Program::Etcd {
                cx.cluster.members().collect()
            } else {
                cx.cluster.masters.keep.iter().collect()
            };
            let Some(node) = hosts.into_iter().find(|node| !works(node)) else { return Ok(()) };
            return refuse(
                Some(&node.name),
                tr!("{name} is not running", name = program.name()),
                trs!("All masters must get the setting, and the others must carry the load while one restarts."),
                trs!("Run `banister repair` first."),
            );
        }
        let is_ready =
            |at: usize| cx.node_of(self.drafts[at].node).filter(|node| node.ready == crate::inspect::Ready::Yes);
        running.retain(|(at, one)| one.is_running() && is_ready(*at).is_some());
        let changed: std::collections::HashSet<_> =
            running.iter().filter_map(|(at, _)| is_ready(*at)).map(|node| &node.name).collect();
        let others: Vec<_> = cx.nodes()?.iter().map(|node| &node.name).filter(|name| !changed.contains(name)).collect();
        if !others.is_empty() {
            let left = tr!(
                "{name} keeps its old settings on {nodes}. Repeat this command once each of them is Ready, reachable and in the cluster file.",
                name = program.name(),
                nodes = some_of(&others)
            );
            self.warnings.push(left.clone());
            self.prover.remark(Some(Remark::Task(left)));
        }
        Ok(())
    }

    async fn add_flags(&mut self, running: &[(usize, &'a Component)], settings: &[&Setting]) -> Result<()> {
        let (first, model) = running[0];
        let program = model.program;
        let kubeadm = self.kubeadm.as_ref().filter(|settings| settings.generates(program));
        let mut flags = Vec::new();
        let mut uploads: Vec<(String, SecretBytes)> = Vec::new();
        for Setting { key, wish } in settings {
            let own = match wish {
                Wish::Value(value) => Some(value.clone()),
                Wish::Upload(local) => {
                    let content = paths::read_local(local).await?;
                    self.warnings.extend(caution_about_file(key, content.expose()));
                    uploads.push((key.name.clone(), content));
                    Some(paths::upload_path(key, local, model))
                }
                Wish::Unset => None,
            };
            flags.push(Flag { name: key.name.clone(), value: own.clone().or_else(|| self.default_flag(key)) });
            self.values.push((key.clone(), own.clone().map(Value::from)));
            self.stored.extend(kubeadm.map(|_| StoredEdit::Flag {
                program,
                name: key.name.clone(),
                values: Vec::from_iter(own),
            }));
        }
        let is_stored = kubeadm.is_some();
        let peers: Vec<_> = running.iter().map(|(at, _)| self.drafts[*at].node).collect();
        for (at, component) in running {
            let draft = &mut self.drafts[*at];
            let mounts = draft.provide(component, &flags, &uploads, &peers).await?;
            draft.set_flags(component, &flags, &mounts).await?;
            if *at == first {
                self.stored.extend(mounts.iter().filter(|_| is_stored).map(|mount| StoredEdit::mount(program, mount)));
                self.mounts.extend(mounts.into_iter().map(|mount| (program, mount)));
            }
        }
        // After an interruption, the first hosts have the settings already.
        let (at, component) = running.iter().find(|(at, _)| self.drafts[*at].has_changes()).unwrap_or(&running[0]);
        let stored = self.kubeadm.iter().flat_map(|settings| settings.extra_args(program.name()));
        let stored: Vec<_> = stored.map(|(name, _)| name).collect();
        self.prover.remark(Box::pin(test_flags(&self.drafts[*at], component, &flags, &stored)).await?);
        for (at, component) in running {
            self.prover.demand_running(&self.drafts[*at], component, &flags).await?;
            self.demand_effects(*at, component, &flags, *at == first).await?;
        }
        let is_elected = matches!(program, Program::ControllerManager | Program::Scheduler)
            && model.flag("leader-elect") != Some("false");
        if let Some((last, _)) = running.last().filter(|_| is_elected) {
            self.prover.demand(&self.drafts[*last], Claim::Leads(program));
        }
        Ok(())
    }
}
