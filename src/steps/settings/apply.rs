//! The step that gives the hosts their new settings.

use std::sync::Arc;

use super::Planned;
use crate::{
    change::Rollout,
    steps::{prelude::*, rollout::Planner},
};

pub const ABOUT: About = About::new("config.apply", Risk::Disruptive, EtcdNeed::NotNeeded);

pub struct NewSettings(pub Arc<Planned>);

impl Planner for NewSettings {
    const ABOUT: &'static About = &ABOUT;

    async fn plan(&self, _: &Ctx) -> Result<Rollout> {
        Ok(self.0.rollout.clone())
    }

    fn done(&self) -> String {
        tr!("all hosts run with the new files")
    }

    fn explain(&self, _: &Ctx, plan: &mut Plan) {
        self.0.warnings.iter().for_each(|warning| plan.warn(warning));
        plan.note(trs!("a host that fails its checks is rolled back, even if banister has been killed by then"));
    }
}
