//! What the API tells about components whose processes run: whether each apiserver is ready, and whether a scheduler and a
//! controller-manager lead.

use std::collections::BTreeMap;

use futures::future::join_all;

use crate::{
    cluster::HostName,
    remote::{
        Reader,
        kube::{ApiAt, KubeError, KubeLook},
        script::processes::Program,
        tls::TlsError,
    },
};

#[derive(Debug, Default)]
pub(in crate::inspect) struct ApiState {
    /// Apiservers that are not ready, with the checks that have failed. `None` if one does not answer.
    pub unready: BTreeMap<HostName, Option<String>>,
    /// Whether each program has a leader. Old versions have no Lease.
    pub is_led: BTreeMap<Program, bool>,
}

impl ApiState {
    /// Asks all apiservers in parallel. One that has not answered when `give_up` ends is not ready.
    pub async fn read_unready(
        remote: &Reader,
        apiservers: &[ApiAt],
        give_up: impl Future<Output = ()> + Clone,
    ) -> BTreeMap<HostName, Option<String>> {
        let mut asking = Vec::new();
        for at in apiservers {
            asking.push(ask_ready(remote, at, give_up.clone()));
        }
        join_all(asking).await.into_iter().flatten().collect()
    }
}

async fn ask_ready(
    remote: &Reader,
    at: &ApiAt,
    give_up: impl Future<Output = ()>,
) -> Option<(HostName, Option<String>)> {
    let api = KubeLook::open(remote, at).await.ok()?;
    let failed = tokio::select! {
        biased;
        answer = api.ready() => match answer.err()? {
            KubeError::Refused { status: 500.., message, .. } => Some(message),
            KubeError::Tls { error, .. } if matches!(*error, TlsError::Timeout { .. }) => None,
            // The process list tells of a closed port, and a refused credential says nothing about the apiserver.
            _ => return None,
        },
        () = give_up => None,
    };
    Some((HostName::new(&at.host), failed))
}
