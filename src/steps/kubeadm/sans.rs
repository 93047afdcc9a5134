//! The SANs that the apiservers of all masters have, although kubeadm does not know them.

use super::settings::ABOUT;
use crate::{
    pki::{San, with_added},
    steps::prelude::*,
};

const CERT: &str = "apiserver.crt";

/// SANs that the certificate of a new master lacks.
pub(super) struct ExtraSans {
    /// Those that it has, or that kubeadm will give it.
    own: Vec<San>,
    lacking: Vec<San>,
}

/// The SANs in kubeadm's certificate on all masters, without the names and addresses of masters.
fn shared(cx: &Ctx) -> Vec<San> {
    let mut lists: Vec<&Vec<San>> = Vec::new();
    let mut own: Vec<_> = cx.cluster.masters.all().map(|node| node.address.to_string()).collect();
    own.extend(cx.cluster.masters.remove.iter().flat_map(|old| cx.cluster.names_of(old)));
    for node in cx.answering().filter(|node| !cx.cluster.unfinished.contains(&node.name)) {
        let Some(seen) = cx.observed.host(&node.name) else { continue };
        own.extend([node.name.to_string(), cx.cluster.node_name(node)].into_iter().chain(seen.kubelet.clone()));
        let served = seen.kube.as_ref().and_then(|kube| kube.apiserver.as_ref());
        let served = served.filter(|file| file.path == cx.layout(node).kube.pki.join(CERT));
        lists.extend(served.and_then(|file| file.cert.as_ref().ok()).map(|cert| &cert.sans));
    }
    let first = lists.first().copied().into_iter().flatten();
    let is_shared = |san: &&San| !matches!(san, San::Other(_)) && lists.iter().all(|list| list.contains(san));
    first.filter(is_shared).filter(|san| !own.contains(&san.to_string())).cloned().collect()
}

/// Those that kubeadm gives to a new master. `None` if its settings are unknown.
fn of_kubeadm(cx: &Ctx, node: &Node) -> Option<Vec<San>> {
    let settings = cx.observed.joining.settings.as_ref()?.as_ref().ok()?.as_ref()?;
    let mut sans = settings.sans(&cx.cluster.node_name(node), node.address);
    // This run can set another endpoint first.
    let endpoint = cx.cluster.endpoint.as_ref().map(|endpoint| &endpoint.host);
    sans.extend(endpoint.map(|name| name.parse().map_or_else(|_| San::Dns(name.clone()), San::Ip)));
    Some(with_added(&sans, &[]))
}

impl ExtraSans {
    /// Whether the certificate from kubeadm will lack some.
    pub fn are_expected(cx: &Ctx, node: &Node) -> bool {
        of_kubeadm(cx, node).is_some_and(|own| shared(cx).iter().any(|san| !own.contains(san)))
    }

    /// Whether the certificate from an earlier attempt lacks some. kubeadm keeps it, even if `certSANs` has changed since.
    pub fn are_outdated(cx: &Ctx, node: &Node) -> bool {
        let own = cx.observed.parity.new.get(&node.name).and_then(|outlook| outlook.sans.as_ref());
        own.is_some_and(|own| shared(cx).iter().any(|san| !own.contains(san)))
    }

    /// `None` if it lacks none.
    pub async fn read(cx: &Ctx, node: &Node) -> Result<Option<Self>> {
        let now = cx.on(&node.name).cert(&cx.layout(node).kube.pki.join(CERT)).await?.map(|cert| cert.sans);
        let mut own = of_kubeadm(cx, node).unwrap_or_default();
        if let Some(now) = now {
            // The same order before and after kubeadm's phase, so that one approval holds.
            own.retain(|san| now.contains(san));
            own = with_added(&own, &now);
        }
        let lacking: Vec<_> = shared(cx).into_iter().filter(|san| !own.contains(san)).collect();
        Ok((!lacking.is_empty()).then_some(Self { own, lacking }))
    }

    pub fn words(&self) -> String {
        tr!("{cert} lacks SANs: {names}", cert = CERT, names = join(&self.lacking))
    }

    /// Re-issues the certificate that kubeadm has created.
    pub async fn add(&self, cx: &Ctx, node: &Node, plan: &mut Plan) -> Result<()> {
        let source = &cx.source().name;
        // It does not exist yet when the plan is first shown, so that of the source master stands in for it.
        let model = cx.layout(source).kube.pki.join(CERT);
        let file = FileState { path: cx.layout(node).kube.pki.join(CERT), ..cx.on(source).stat(&model).await? };
        let edit = cx.edit_cert(&ABOUT, &node.name, &file, Previous::Sans(&self.own), cx.kubernetes_signer(source)?);
        let edit = edit.with_sans(with_added(&self.own, &self.lacking)).with_lifetime(None);
        plan.issue(if Self::are_expected(cx, node) {
            edit.note(trs!("all masters have these SANs, but `certSANs` in kubeadm-config does not"))
        } else {
            edit
        });
        Ok(())
    }
}
