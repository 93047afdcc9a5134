//! Waits for the controller of a DaemonSet or a Deployment.

use std::time::Duration;

use super::kubectl::shown;
use crate::{
    actions::{ActionError, Observer, Shown, wait::Condition},
    remote::kube::{ApiAt, KubeLook, Rollout},
};

/// All pods of a DaemonSet or a Deployment have its current template, and are Ready.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RolledOut {
    pub at: ApiAt,
    /// Path in the API.
    pub object: String,
    pub name: String,
}

impl Condition for RolledOut {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let title =
            tr!("wait until these pods run: {pods} (at most {seconds} s)", pods = self.name, seconds = limit.as_secs());
        let exact = shown(&self.at, title, [format!("get --raw {}", self.object)]);
        Shown { short: Vec::new(), ..exact }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let set = KubeLook::open(&observer.remote, &self.at).await?.get(&self.object).await?;
        let rollout = Rollout::of(&set);
        let late = rollout.late();
        Ok(Vec::from_iter((late > 0).then(|| tr!("{late} of {all} pods are not Ready yet", late, all = rollout.all))))
    }
}
