//! Chooses what must hold on each host after its restart.

use serde_json::Value;

use super::{Draft, Flag};
use crate::{
    change::{ApiTest, Claim, Proof},
    cluster::Role,
    formats::yaml,
    inspect::{Component, Runs},
    remote::Program,
    steps::prelude::*,
};

/// kubelet serves its port before it has checked its node, and fails a moment later if a setting does not fit that.
const KUBELET_SETTLES: u64 = 5;

/// Collects the proofs of a change.
#[derive(Default)]
pub struct Prover {
    pub proofs: Vec<Proof>,
    pub remarks: Vec<Remark>,
}

/// The ports and paths of a static pod's HTTP probes.
pub(super) async fn probes(draft: &Draft<'_>, component: &Component) -> Result<Vec<(u16, String)>> {
    let Runs::StaticPod(manifest) = &component.runs else { return Ok(Vec::new()) };
    let pod: Value = yaml::parse(draft.read(manifest).await?.text()).unwrap_or_default();
    let mut all = Vec::new();
    for container in pod["spec"]["containers"].as_array().into_iter().flatten() {
        for get in ["livenessProbe", "readinessProbe", "startupProbe"].map(|probe| &container[probe]["httpGet"]) {
            let named = container["ports"].as_array().into_iter().flatten().find(|port| port["name"] == get["port"]);
            let port =
                get["port"].as_u64().or_else(|| named?["containerPort"].as_u64()).and_then(|port| port.try_into().ok());
            all.extend(port.filter(|port| component.listens_on(*port)).zip(get["path"].as_str().map(str::to_owned)));
        }
    }
    all.sort();
    all.dedup();
    Ok(all)
}

impl Prover {
    pub fn demand(&mut self, draft: &Draft<'_>, claim: Claim) {
        self.proofs.push(Self::proof(draft, claim));
    }

    pub(super) fn proof(draft: &Draft<'_>, claim: Claim) -> Proof {
        let master = if draft.node.role == Role::Existing { draft.node } else { draft.cx.source() };
        Proof { host: draft.host().clone(), api: draft.cx.api_at(master), claim }
    }

    pub fn remark(&mut self, remark: Option<Remark>) {
        self.remarks.extend(remark.filter(|new| !self.remarks.contains(new)));
    }

    /// Demands those tests of an apiserver that pass now. After an interruption, its unconfirmed change may be why one fails.
    pub async fn demand_as_before(&mut self, draft: &Draft<'_>, tests: Vec<ApiTest>) -> Result<()> {
        let is_unconfirmed = !draft.cx.on(draft.host()).unconfirmed_files().await?.is_empty();
        let proofs: Vec<_> = tests.into_iter().map(|test| Self::proof(draft, Claim::Api(test))).collect();
        let results = futures::future::try_join_all(proofs.iter().map(|proof| draft.cx.missing(proof))).await?;
        for (proof, missing) in proofs.into_iter().zip(results) {
            if missing.is_empty() || is_unconfirmed {
                self.proofs.push(proof);
            } else {
                let claim = proof.claim.sentence();
                self.remark(Some(Remark::NotTested(tr!(
                    "whether {claim}, because that test already failed before the change",
                    claim
                ))));
            }
        }
        Ok(())
    }

    /// Demands that a component runs with its flags, and still does its job.
    pub async fn demand_running(&mut self, draft: &Draft<'_>, component: &Component, flags: &[Flag]) -> Result<()> {
        let program = component.program;
        let probes = probes(draft, component).await?;
        let mut ports: Vec<_> = probes.iter().map(|(port, _)| *port).collect();
        ports.dedup();
        let visible = flags.iter().filter(|_| component.config_file().is_none());
        let flags = visible.map(|flag| (flag.name.clone(), flag.value.clone())).collect();
        let seconds = if matches!(program, Program::Kubelet | Program::Proxy) { KUBELET_SETTLES } else { 0 };
        self.demand(draft, Claim::Runs { program, flags, ports, seconds });
        let tests = match program {
            Program::Apiserver => {
                let kubelet = draft.cx.node_of(draft.node).map(|node| ApiTest::ReachesKubelet(node.name.clone()));
                let probes = probes.into_iter().map(|(_, path)| ApiTest::Probe(path));
                probes.chain([ApiTest::Admits, ApiTest::ReadsSecrets, ApiTest::AcceptsTokens]).chain(kubelet).collect()
            }
            Program::Etcd if draft.node.role == Role::Existing => vec![ApiTest::ReadsSecrets],
            _ => return Ok(()),
        };
        self.demand_as_before(draft, tests).await
    }
}
