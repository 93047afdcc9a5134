//! Adds an endpoint to the certificates of the apiservers.

use crate::{
    actions::{
        apiserver::own,
        conditions::{CertsServed, SETTLES, ServedFrom},
    },
    cluster::ApiEndpoint,
    pki::{San, SanDiff, with_added},
    remote::script::processes::Program,
    steps::{certs::reissue::key_note, control_plane::apiserver::cert_path, prelude::*},
};

/// Masters that the endpoint can lead to. One that leaves has clients until the end.
fn with_apiserver(cx: &Ctx) -> Vec<&Node> {
    let unfinished = cx.cluster.masters.add.iter().filter(|node| cx.cluster.unfinished.contains(&node.name));
    cx.answering().chain(cx.living().chain(unfinished).filter(|node| serves(cx, node))).collect()
}

fn serves(cx: &Ctx, node: &Node) -> bool {
    cx.observed.host(&node.name).is_some_and(|seen| seen.components.runs(Program::Apiserver))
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
        if !SanDiff::between(&cert.sans, &wanted).is_same() {
            let file = cx.on(host).stat(&path).await?;
            let edit = cx.edit_cert(step, host, &file, Previous::Cert(&cert), cx.signer_of(&cert, host)?);
            plan.issue_without_undo(edit.with_sans(wanted).note(key_note(&cert)));
        }
    }
    plan.wait(CertsServed(ports), SETTLES);
    Ok(())
}
