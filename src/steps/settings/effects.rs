//! The proofs for audit logging, OIDC, etcd's quota and a graceful shutdown. They follow from the flags, with or without a preset.

use super::{Flag, paths, plan::Planner, room};
use crate::{
    change::{
        ApiTest, Claim,
        settings::{AUDIT_POLICY, Preset},
    },
    inspect::{Component, database::quota_of},
    remote::Program,
    steps::prelude::*,
};

impl Planner<'_> {
    /// Adds the proofs for the flags whose effect banister can see.
    pub(super) async fn demand_effects(
        &mut self,
        at: usize,
        component: &Component,
        flags: &[Flag],
        is_first: bool,
    ) -> Result<()> {
        let draft = &self.drafts[at];
        let is_changed = |prefix: &str| flags.iter().any(|flag| flag.name.starts_with(prefix));
        let value = |name: &str| {
            flags.iter().find(|flag| flag.name == name).map_or(component.flag(name), |flag| flag.value.as_deref())
        };
        let quota = flags.iter().find(|flag| flag.name == "quota-backend-bytes");
        if let Some(quota) = quota
            .and_then(|flag| quota_of(&flag.value.iter().map(|value| (flag.name.clone(), value.clone())).collect()))
        {
            self.warnings.extend(room::check_quota(draft, quota).await?);
            self.prover.demand(draft, Claim::Quota(quota));
        }
        if component.program != Program::Apiserver {
            return Ok(());
        }
        if is_changed("audit-")
            && let Some(log) = value("audit-log-path")
        {
            let dir = paths::on_host(component, log)
                .parent()
                .map(Path::to_owned)
                .filter(|_| log.starts_with('/') && !log.starts_with("/dev/"));
            let is_ours = match value("audit-policy-file") {
                Some(policy) => draft.read(&paths::on_host(component, policy)).await?.text() == AUDIT_POLICY.1,
                None => false,
            };
            match dir.filter(|_| is_ours) {
                Some(dir) => self.prover.demand(draft, Claim::Api(ApiTest::Audits(dir))),
                None => self
                    .prover
                    .remark(Some(Remark::NotTested(tr!("whether the audit log records what your policy intends")))),
            }
        }
        if is_changed("oidc-")
            && let Some((issuer, client_id)) = value("oidc-issuer-url").zip(value("oidc-client-id"))
        {
            self.prover
                .demand(draft, Claim::Api(ApiTest::KnowsIssuer { issuer: issuer.into(), client_id: client_id.into() }));
            self.prover.remark(
                self.request.token_file.is_none().then(|| {
                    Remark::NotTested(tr!("a login with a real OIDC token; add --token-file FILE to test one"))
                }),
            );
        }
        if let Some(file) = &self.request.token_file {
            self.prover.demand(draft, Claim::Api(ApiTest::Authenticates(paths::read_local(file).await?)));
        }
        if self.request.presets.contains(&Preset::GracefulShutdown) && is_first {
            if self.cx.answering().count() == 1 {
                self.prover.remark(Some(Remark::NotTested(tr!(
                    "the shutdown itself, which would interrupt the only apiserver once more"
                ))));
            } else {
                self.prover.demand(draft, Claim::ShutsDownGracefully);
            }
            self.prover.remark(Some(Remark::Task(tr!("Make sure that the load balancer checks /readyz, and removes a failing apiserver within the shutdown delay."))));
        }
        Ok(())
    }
}
