//! Frees the Lease of a leader whose process has ended. The others would wait until it expires.

use serde_json::{Value, json};

use super::kubectl::shown;
use crate::{
    actions::{Action, ActionContext, ActionError, Shown},
    guard::Impact,
    remote::{
        kube::{ApiAt, KubeLook, bytes},
        script::processes::Program,
    },
};

/// Must follow the restart of the holder.
#[derive(Debug, Clone)]
pub struct FreeLease {
    at: ApiAt,
    program: Program,
    /// `HOSTNAME_UUID`: each process has its own.
    holder: String,
}

fn path(program: Program) -> String {
    format!("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/{}", program.name())
}

/// The holder, if it runs on a host with one of these names.
fn holder_on<'a>(lease: &'a Value, hostnames: &[&str]) -> Option<&'a str> {
    let holder = lease["spec"]["holderIdentity"].as_str()?;
    hostnames.contains(&holder.rsplit_once('_')?.0).then_some(holder)
}

/// `None` if another process leads by now. With the version, the API refuses the patch if that happens later.
fn without(lease: &Value, holder: &str) -> Option<Value> {
    let version = lease["metadata"]["resourceVersion"].as_str()?;
    let patch = json!({ "metadata": { "resourceVersion": version }, "spec": { "holderIdentity": "" } });
    (lease["spec"]["holderIdentity"] == holder).then_some(patch)
}

impl FreeLease {
    /// `None` unless the leader is on one of the hosts where the program will restart.
    pub async fn after_restarts(api: &KubeLook, at: &ApiAt, program: Program, hostnames: &[&str]) -> Option<Self> {
        let lease = api.find(&path(program)).await.ok()??;
        Some(Self { at: at.clone(), program, holder: holder_on(&lease, hostnames)?.to_owned() })
    }

    pub(in crate::actions) fn shown_for(at: &ApiAt, program: Program) -> Shown {
        let name = program.name();
        let command =
            format!(r#"-n kube-system patch lease {name} --type merge -p '{{"spec":{{"holderIdentity":""}}}}'"#);
        shown(at, tr!("release the Lease of {name}, if its old process still holds it", name), [command])
    }

    async fn free(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?;
        let path = path(self.program);
        if let Some(patch) = without(&api.get(&path).await?, &self.holder) {
            api.merge(&path, &bytes(&patch)).await?;
        }
        Ok(())
    }
}

impl Action for FreeLease {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        Self::shown_for(&self.at, self.program)
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        if let Err(why) = self.free(cx).await {
            cx.say(tr!("the Lease remains held until it expires: {why}", why));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn held_by(holder: &str) -> Value {
        json!({ "metadata": { "resourceVersion": "7" }, "spec": { "holderIdentity": holder } })
    }

    #[test]
    fn a_leader_that_does_not_restart_keeps_its_lease() {
        assert_eq!(holder_on(&held_by("m1_old"), &["m1"]), Some("m1_old"));
        for holder in ["m10_old", "m1", ""] {
            assert_eq!(holder_on(&held_by(holder), &["m1"]), None, "{holder}");
        }
    }

    #[test]
    fn a_new_leader_keeps_its_lease() {
        assert_eq!(without(&held_by("m1_old"), "m1_old"), Some(held_by("")));
        assert_eq!(without(&held_by("m1_new"), "m1_old"), None);
    }
}
