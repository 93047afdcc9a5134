//! Runs an action over SSH, without an engine.

use std::{collections::BTreeMap, sync::Arc};

use banister::{
    actions::ActionContext,
    cluster::HostName,
    guard::{Admit, GuardError},
    remote::{
        Op, SharedRemote,
        etcd::{EtcdAccess, EtcdApi},
        ssh::SshRemote,
        tls::{Roots, TlsClient},
    },
};

/// Context of an action, without etcd.
pub(crate) fn acting(remote: SshRemote) -> ActionContext {
    let remote: SharedRemote = Arc::new(remote);
    let access = EtcdAccess {
        from: None,
        dead: Vec::new(),
        leaving: Vec::new(),
        tls: TlsClient::new(Roots::from_pem(include_bytes!("../fixtures/pki/ca.crt")).unwrap()),
        client_port: 2379,
        existing: Vec::new(),
        addresses: BTreeMap::new(),
    };
    let etcd = Arc::new(EtcdApi::new(remote.clone(), access));
    let progress = tokio::sync::mpsc::unbounded_channel().0;
    ActionContext::new(remote, Arc::new(Unguarded), etcd, banister::actions::Lease::default(), progress)
}

/// Admits every operation: these tests are about one action alone.
struct Unguarded;

#[async_trait::async_trait]
impl Admit for Unguarded {
    async fn admit(&self, _: &HostName, _: &Op) -> Result<(), GuardError> {
        Ok(())
    }
}
