//! Holds back a step of another procedure until the API runs on the restored data. Before, each of its reads would wait for its
//! deadline, or show the old data.

use std::sync::Arc;

use async_trait::async_trait;

use super::parts::has_api;
use crate::{
    engine::{SharedStep, Step},
    inspect::restore::Recovery,
    steps::prelude::*,
};

pub fn after_api(cx: &Arc<Ctx>, recovery: &Arc<Recovery>, step: SharedStep) -> SharedStep {
    Arc::new(AfterApi { cx: cx.clone(), recovery: recovery.clone(), step })
}

struct AfterApi {
    cx: Arc<Ctx>,
    recovery: Arc<Recovery>,
    step: SharedStep,
}

#[async_trait]
impl Step for AfterApi {
    fn about(&self) -> &'static About {
        self.step.about()
    }

    fn host(&self) -> Option<&HostName> {
        self.step.host()
    }

    fn risk(&self) -> Risk {
        self.step.risk()
    }

    fn skippable(&self) -> bool {
        self.step.skippable()
    }

    fn has_fixed_plan(&self) -> bool {
        self.step.has_fixed_plan()
    }

    fn follows(&self) -> bool {
        self.step.follows()
    }

    async fn probe(&self) -> Result<Probe> {
        if !has_api(&self.cx, &self.recovery).await? {
            return fail(tr!("etcd does not use the restored data yet"));
        }
        self.step.probe().await
    }

    async fn preview(&self) -> Result<Plan> {
        self.step.preview().await
    }

    async fn verify(&self) -> Result<Vec<String>> {
        self.step.verify().await
    }

    async fn safety_check(&self) -> Result<Vec<Finding>> {
        self.step.safety_check().await
    }
}
