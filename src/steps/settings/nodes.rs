//! Plans the same fields for the kubelet or the kube-proxy of every node.

use futures::{StreamExt as _, TryStreamExt as _};
use serde_json::Value;

use super::{
    Draft, Prover,
    fields::{Field, apply_all},
    plan::Planner,
    proxy::is_current,
    room,
    store::StoredEdit,
    trial::Subject,
};
use crate::{
    change::{Claim, Proof, settings::Setting},
    formats::yaml,
    inspect::{
        Component, SIDE_BY_SIDE,
        settings::{Relays, proxy_reports},
    },
    remote::Program,
    steps::prelude::*,
};

impl<'a> Planner<'a> {
    pub(super) async fn add_fields(&mut self, running: &[(usize, &'a Component)], settings: &[&Setting]) -> Result<()> {
        let (cx, api) = (self.cx, &self.api);
        let (first, model) = running[0];
        let program = model.program;
        let config_of = |draft: &Draft<'_>, component: &Component| {
            component.file("config").map_or_else(
                || {
                    fail(tr!(
                        "{host}: {name} has no configuration file, unlike on other nodes",
                        host = draft.host(),
                        name = program.name()
                    ))
                },
                Ok,
            )
        };
        let node_of = |draft: &Draft<'_>| {
            cx.node_of(draft.node).filter(|_| program == Program::Kubelet).map(|node| node.name.clone())
        };
        let relays = &Relays::open(&cx.remote, cx.answering().map(|master| cx.api_at(master)).collect()).await;
        let report = |node: Option<String>| async move { relays.ask(&node?).await?.ok() };

        let draft = &self.drafts[first];
        let path = config_of(draft, model)?;
        let old = draft.read_text(&path).await?;
        let file: Value = yaml::parse(old.text()).unwrap_or_default();
        let known = report(node_of(draft)).await.map_or_else(|| file.clone(), |(_, reported)| reported);
        let mut fields = settings.iter().map(|setting| Field::of(setting, &known)).collect::<Result<Vec<_>>>()?;
        fields.extend(Field::default_thresholds(&fields, &file, &known));
        let new = apply_all(&fields, old.text()).map_err(crate::steps::context::cannot_edit(draft.host(), &path))?;
        if let Some(process) = &model.process {
            let subject = Subject { cx, node: draft.node, program, pid: process.pid };
            self.prover.remark(Box::pin(subject.test_file([old.text(), &new], &fields, &known)).await?);
        }

        let components: std::collections::HashMap<_, _> = running.iter().copied().collect();
        let fields = &fields;
        let mut edits = Vec::new();
        for (at, draft) in self.drafts.iter_mut().enumerate() {
            let Some(component) = components.get(&at).copied() else { continue };
            edits.push(Box::pin(async move {
                let node = node_of(draft);
                let (relay, reported) = report(node.clone()).await.unzip();
                let path = config_of(draft, component)?;
                if let Some(node) = &node {
                    let current = match reported.clone() {
                        Some(reported) => reported,
                        None => yaml::parse(draft.read_text(&path).await?.text()).unwrap_or_default(),
                    };
                    room::check_pods(api, draft, node, fields, &current).await?;
                }
                let is_loaded = if program == Program::Proxy {
                    proxy_reports(&cx.remote, draft.host()).await.and_then(|all| is_current(fields, &all)) == Some(true)
                } else {
                    reported.as_ref().is_some_and(|all| fields.iter().all(|field| field.is_in(all)))
                };
                draft.set_fields(component, &path, fields, is_loaded).await?;
                let mut prover = Prover::default();
                prover.demand_running(draft, component, &[]).await?;
                let visible = fields
                    .iter()
                    .filter(|_| reported.is_some())
                    .filter_map(|one| Some((one.key.path(), one.value.clone()?)));
                if let Some(node) = node {
                    let proof = Prover::proof(draft, Claim::KubeletReports { node, fields: visible.collect() });
                    prover.proofs.push(Proof { api: relay.cloned().unwrap_or(proof.api), ..proof });
                }
                Result::<(Vec<Proof>, bool)>::Ok((prover.proofs, reported.is_some()))
            }));
        }
        let results: Vec<_> = futures::stream::iter(edits).buffered(SIDE_BY_SIDE).try_collect().await?;
        for (proofs, is_reported) in results {
            self.prover.proofs.extend(proofs);
            self.prover.remark((!is_reported).then(|| {
                Remark::NotTested(tr!(
                    "whether each {name} uses the values in its file, because not all of them report their settings",
                    name = program.name()
                ))
            }));
        }
        self.values.extend(fields.iter().map(|one| (one.key.clone(), one.value.clone())));
        let is_stored = self.kubeadm.is_some() && program == Program::Kubelet;
        self.stored.extend(fields.iter().filter(|_| is_stored).cloned().map(StoredEdit::Kubelet));
        Ok(())
    }
}
