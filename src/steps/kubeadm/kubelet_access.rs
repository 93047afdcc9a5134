//! Lets the apiservers reach the kubelets. Since the patch releases of May 2026, such as 1.35.5 and 1.36.1, kubeadm issues their
//! client certificate without a group, and grants access with a binding. `kubeadm join` does not create that binding, and
//! restored data can predate it.

use crate::{
    actions::{
        conditions::SETTLES,
        kube::{BindKubeletClient, KubeletsAdmit},
        reach::KubeletsReached,
    },
    remote::kube::{ApiAt, KubeLook},
    steps::prelude::*,
};

/// What is left to do until these apiservers may reach the kubelets.
pub struct KubeletAccess {
    binding: Option<BindKubeletClient>,
    admitted: KubeletsAdmit,
}

impl KubeletAccess {
    /// `None` if nothing is left to do, or if the certificates of these masters do not depend on the binding.
    pub async fn read(cx: &Ctx, masters: &[&Node], at: &ApiAt, api: &KubeLook) -> Result<Option<Self>> {
        let mut apiservers = Vec::new();
        for master in masters {
            let path = cx.layout(*master).kube.pki.join("apiserver-kubelet-client.crt");
            let cert = cx.on(&master.name).cert(&path).await?;
            if cert.is_some_and(|cert| cert.subject.strip_prefix("CN=") == Some(BindKubeletClient::USER)) {
                apiservers.push(cx.api_at(master));
            }
        }
        let Some(first) = apiservers.first() else { return Ok(None) };
        // The permission is the same for all kubelets, so one is enough.
        let nodes = vec![first.address];
        let admitted = KubeletsAdmit(KubeletsReached { apiservers, nodes, worked: [].into(), had_expired: false });
        let is_missing = api.find(&BindKubeletClient::path()).await?.is_none();
        let is_due = is_missing || !admitted.refusals(&cx.remote).await.unwrap_or_default().is_empty();
        Ok(is_due.then(|| Self { binding: is_missing.then(|| BindKubeletClient { at: at.clone() }), admitted }))
    }

    pub fn todo() -> Probe {
        Probe::Todo(tr!("an apiserver is not authorized to reach the kubelets"))
    }

    pub fn plan(self, plan: &mut Plan) {
        if let Some(binding) = self.binding {
            plan.add(binding);
            plan.note(trs!(
                "`kubectl logs` and `exec` need this binding, which `kubeadm upgrade` also creates; a rollback keeps it"
            ));
        }
        plan.wait(self.admitted, SETTLES);
    }
}
