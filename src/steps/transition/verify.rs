//! Verifies a transition on new connections: what should work does, and what was retired does not.

use std::sync::Arc;

use super::{Transition, until::Until};
use crate::{
    actions::{
        conditions::{MastersUnlisted, NodesReady, SETTLES},
        kube::TokensAccepted,
    },
    inspect::{Ready, transition::Work},
    remote::kube::{KubeError, KubeLook, read_kubeconfig},
    steps::{certs::verify::unavailable_services, prelude::*, safety::unhealthy},
};

pub const ABOUT: About = About::new("change.verify", Risk::ReadOnly, EtcdNeed::NotNeeded);

pub struct Verify(pub Arc<Transition>);

/// The first kind of problem that it finds. The later checks would only repeat it.
async fn missing(cx: &Ctx, transition: &Transition) -> Result<Vec<String>> {
    let members = cx.membership().await?.members;
    let reachable =
        members.iter().filter(|member| member.host.as_ref().is_some_and(|host| cx.observed.host(host).is_some()));
    let mut missing: Vec<_> = reachable.filter(|member| !member.in_quorum()).map(unhealthy).collect();
    let was_broken = |node: &&Node| cx.node_of(node).is_some_and(|seen| matches!(seen.ready, Ready::No(_)));
    let nodes = cx.staying_hosts().filter(|node| !was_broken(node)).map(|node| node.address).collect();
    missing.extend(
        cx.missing(&NodesReady { apiservers: cx.answering().map(|master| cx.api_at(master)).collect(), nodes }).await?,
    );
    if !missing.is_empty() {
        return Ok(missing);
    }
    let (reached, own) = tokio::join!(transition.reached.compare(cx), async {
        match transition.work {
            Some(Work::Move) => check_addresses(cx, transition).await,
            Some(Work::Rotation) => check_credentials(cx, transition).await,
            Some(Work::Extension) | None => Ok(Vec::new()),
        }
    });
    Ok([own?, reached.missing].concat())
}

async fn check_addresses(cx: &Ctx, transition: &Transition) -> Result<Vec<String>> {
    let old: Vec<_> = transition.substitution.addresses.keys().copied().collect();
    let (at, api) = cx.kube().await?;
    let mut nodes = api.nodes().await?;
    nodes.retain(|node| old.iter().any(|address| node.addresses.contains(&address.to_string())));
    let mut missing: Vec<_> =
        nodes.iter().map(|node| tr!("node {name} still reports its old address", name = node.name)).collect();
    missing.extend(cx.missing(&MastersUnlisted { api: at, masters: old }).await?);
    Ok(missing)
}

async fn check_credentials(cx: &Ctx, transition: &Transition) -> Result<Vec<String>> {
    // An apiserver with a wrong clock rejects new tokens anyway. That blocks a rotation, and other changes keep the key.
    let masters = cx.answering().filter(|master| cx.observed.agree_on_tokens(&master.name, &cx.source().name));
    let masters = masters.map(|master| (master.name.clone(), master.address)).collect();
    let mut missing = cx.missing(&TokensAccepted { at: cx.api_at(cx.source()), masters }).await?;
    let mut services = unavailable_services(cx).await?;
    services.retain(|service| !transition.unavailable_services.contains(service));
    missing.extend(services.iter().map(|services| tr!("APIServices that are not available: {services}", services)));
    for master in cx.answering().filter(|_| retires(transition)) {
        if accepts_retired(cx, master, transition).await? {
            missing.push(tr!("the apiserver on {host} still accepts retired credentials", host = master.name));
        }
    }
    Ok(missing)
}

fn retires(transition: &Transition) -> bool {
    transition.retired_token_key.is_some() || !transition.retired_clients.is_empty()
}

async fn accepts_retired(cx: &Ctx, master: &Node, transition: &Transition) -> Result<bool> {
    let at = cx.api_at(master);
    let api = KubeLook::open(&cx.remote, &at).await?;
    let (tls, _) = read_kubeconfig(&cx.remote, &master.name, &at.kubeconfig).await?;
    for identity in &transition.retired_clients {
        let client =
            KubeLook::new(cx.remote.clone(), api.route().clone(), tls.clone().with_identity(identity.clone()), None);
        match client.raw("/api").await {
            Err(KubeError::Refused { status: 401, .. }) => {}
            Ok(_) | Err(KubeError::Refused { status: 403, .. }) => return Ok(true),
            Err(error) => return Err(error.into()),
        }
    }
    let Some(key) = &transition.retired_token_key else { return Ok(false) };
    // Older versions do not publish their keys.
    let published = match api.raw("/openid/v1/jwks").await {
        Err(KubeError::Refused { status: 406, .. }) => None,
        answer => answer?,
    };
    Ok(published.is_some_and(|keys| String::from_utf8_lossy(keys.expose()).contains(&key.id())))
}

impl StepOn<Cluster> for Verify {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<String>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<String>> {
        Ok(Box::pin(missing(cx, &self.0)).await.unwrap_or_else(|why| vec![why.to_string()]))
    }

    fn probe(&self, _: &Ctx, _: &Cluster, missing: &Vec<String>) -> Probe {
        match missing.first() {
            Some(first) => Probe::Todo(first.clone()),
            None if self.0.retired_clients.is_empty() => {
                Probe::Done(tr!("etcd, the apiservers and the nodes are healthy"))
            }
            None => {
                Probe::Done(tr!("the cluster is healthy, and each apiserver rejects a certificate from the retired CA"))
            }
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, _: Vec<String>, plan: &mut Plan) -> Result<()> {
        let shared = (cx.clone(), self.0.clone());
        let check = move || {
            let (cx, transition) = shared.clone();
            async move { Box::pin(missing(&cx, &transition)).await }
        };
        plan.wait(Until::new(trs!("wait until the cluster is healthy"), check), SETTLES);
        Ok(())
    }
}
