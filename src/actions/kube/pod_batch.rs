//! Replaces a batch of the pods of a DaemonSet.

use std::{collections::HashMap, sync::Mutex};

use futures::{StreamExt as _, TryStreamExt as _, stream};

use crate::{
    actions::{
        ActionContext, ActionError,
        wait::{Check, Timer, poll},
    },
    inspect::{SIDE_BY_SIDE, side_by_side},
    remote::{
        kube::{KubeApi, KubeError, Pod},
        locked,
    },
};

/// For more nodes than this, one list of all pods is cheaper than a request for each node.
const FEW: usize = 32;

/// The pods of one DaemonSet.
pub(super) struct PodSet<'a> {
    pub api: &'a KubeApi,
    pub namespace: &'a str,
    pub selector: &'a str,
}

impl PodSet<'_> {
    /// Deletes the pods, and waits until `check` is done for each. It gets the pod's place in the batch, and the pods that
    /// its node has now.
    pub async fn replace<F>(
        &self,
        cx: &ActionContext,
        batch: &[&Pod],
        timer: Timer,
        check: impl Fn(usize, Vec<Pod>) -> F + Sync,
    ) -> Result<(), ActionError>
    where
        F: Future<Output = Result<Check, ActionError>> + Send,
    {
        let deletions = (0..batch.len()).map(|place| self.delete(cx, batch[place]));
        stream::iter(deletions).buffer_unordered(SIDE_BY_SIDE).try_collect::<()>().await?;
        let late: Mutex<Vec<_>> = Mutex::new((0..batch.len()).collect());
        poll(cx, timer, || async {
            let places = locked(&late).clone();
            let mut pods = match self.on(places.iter().map(|place| batch[*place].node.as_str()).collect()).await {
                Ok(pods) => pods,
                Err(refusal @ KubeError::Refused { status: 401 | 403, .. }) => return Err(refusal.into()),
                Err(why) => return Ok(Check::NotYet(why.to_string())),
            };
            let checks =
                places.iter().map(|place| check(*place, pods.entry(batch[*place].node.clone()).or_default().clone()));
            let checks: Vec<_> = side_by_side(checks).try_collect().await?;
            let (places, states): (_, Vec<_>) =
                places.into_iter().zip(checks).filter(|(_, state)| *state != Check::Done(())).unzip();
            *locked(&late) = places;
            Ok(states.into_iter().next().unwrap_or(Check::Done(())))
        })
        .await
    }

    async fn delete(&self, cx: &ActionContext, pod: &Pod) -> Result<(), ActionError> {
        cx.lock.still().await?;
        Ok(self.api.delete_pod(self.namespace, pod).await?)
    }

    /// The pods of at least these nodes, by node.
    async fn on(&self, nodes: Vec<&str>) -> Result<HashMap<String, Vec<Pod>>, KubeError> {
        let Self { api, namespace, selector } = self;
        let pods = if nodes.len() > FEW {
            api.pods(namespace, selector).await?
        } else {
            side_by_side(nodes.into_iter().map(|node| api.pods_on(namespace, selector, node))).try_concat().await?
        };
        let mut by_node = HashMap::<_, Vec<_>>::new();
        for pod in pods {
            by_node.entry(pod.node.clone()).or_insert_with(|| Vec::with_capacity(1)).push(pod);
        }
        Ok(by_node)
    }
}
