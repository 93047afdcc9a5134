//! Adds an endpoint to the certificates of the apiservers.

use crate::{
    actions::{
        apiserver::own,
        conditions::{CertsServed, SETTLES, ServedFrom},
        issue::Ca,
    },
    cluster::ApiEndpoint,
    pki::{San, SanDiff, with_added},
    remote::script::processes::Program,
    steps::{
        certs::reissue::{key_note, reissue},
        control_plane::apiserver::cert_path,
        prelude::*,
    },
};

/// Masters that the endpoint can lead to. One that leaves has clients until the end.
fn with_apiserver(cx: &Ctx) -> Vec<&Node> {
    let unfinished = cx.cluster.masters.add.iter().filter(|node| cx.cluster.unfinished.contains(&node.name));
    cx.answering().chain(cx.living().chain(unfinished).filter(|node| serves(cx, node))).collect()
}

fn serves(cx: &Ctx, node: &Node) -> bool {
    cx.observed.host(&node.name).is_some_and(|seen| seen.components.runs(Program::Apiserver))
}

/// The CA on this master, or else on the first one that has its key.
fn ca_for(cx: &Ctx, master: &Node) -> Result<Ca> {
    let ca_on = |node: &Node| {
        let kube = &cx.layout(node).kube;
        let key = kube
            .ca_keys()
            .into_iter()
            .find(|key| cx.observed.host(&node.name).is_some_and(|seen| seen.ca_keys.contains(key)))?;
        Some(Ca { host: node.name.clone(), cert: kube.ca(), key })
    };
    std::iter::once(master).chain(cx.answering()).find_map(ca_on).ok_or_else(|| {
        ActionError::Blocked(vec![Finding::block(
            Some(&master.name),
            trs!("its apiserver's certificate lacks the endpoint, and no master has the key of the CA"),
            trs!("the nodes would reject this apiserver"),
            trs!("get a certificate with the endpoint from your CA, or restore the key; then run again"),
        )])
    })
}

/// An undo keeps the additional SAN: clients may use it by then.
pub(super) async fn plan_certificates(cx: &Ctx, step: &About, endpoint: &ApiEndpoint, plan: &mut Plan) -> Result<()> {
    let san = [endpoint.address().map_or_else(|| San::Dns(endpoint.host.clone()), San::Ip)];
    let mut ports = Vec::new();
    for master in with_apiserver(cx) {
        let host = &master.name;
        let path = cert_path(cx, host).await?;
        let cert = cx.on(host).need_cert(&path).await?;
        if serves(cx, master) {
            ports.push(ServedFrom { host: host.clone(), port: own(&cx.cluster, master), file: path.clone() });
        }
        let wanted = with_added(&cert.sans, &san);
        let sans = SanDiff::between(&cert.sans, &wanted);
        if !sans.is_same() {
            plan.add(reissue(cx, step, ca_for(cx, master)?, host, &cx.on(host).stat(&path).await?, wanted));
            let host = host.clone();
            let notes = vec![key_note(&cert)];
            let replaces = Some(cert.fingerprint);
            plan.view.certs.push(CertChange { host, path, replaces, sans, compared: Vec::new(), notes });
        }
    }
    plan.wait(CertsServed(ports), SETTLES);
    Ok(())
}
