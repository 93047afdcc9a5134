//! Tells kubeadm about the new version, so that a later join or upgrade starts from it.

use std::{net::SocketAddr, sync::Arc};

use serde_json::json;

use super::{Route, manifests};
use crate::{
    actions::kube::{BindKubeletClient, DefineObject},
    inspect::kubeadm::{KubeletSettings, Settings, kubelet_config},
    remote::{
        Program, Put, SecretBytes,
        etcd::Version,
        kube::Definition,
        op::{Owner, UpgradeOp},
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("upgrade.settings", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct StoreVersion(pub Arc<Route>);

pub struct State {
    /// kubeadm's settings with the tag for etcd, if they have to change.
    outdated: Option<(Settings, Option<String>)>,
    bindings: Vec<Definition>,
}

/// The bindings for the credentials that this version of kubeadm issues.
fn bindings(version: Version) -> Vec<Definition> {
    const GROUP: &str = "rbac.authorization.k8s.io";
    let admins = json!({
        "metadata": { "name": "kubeadm:cluster-admins" },
        "roleRef": { "apiGroup": GROUP, "kind": "ClusterRole", "name": "cluster-admin" },
        "subjects": [{ "apiGroup": GROUP, "kind": "Group", "name": "kubeadm:cluster-admins" }],
    });
    let client =
        Definition::binding("kubeadm:apiserver-kubelet-client", "system:kubelet-api-admin", BindKubeletClient::USER);
    let all = [(29, Definition::of("ClusterRoleBinding", &admins)), (35, client)];
    all.into_iter().filter(|(since, _)| version.1 >= *since).map(|(_, binding)| binding).collect()
}

impl StepOn<Cluster> for StoreVersion {
    const ABOUT: &'static About = &ABOUT;
    type State = State;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<State> {
        let (route, api) = (&self.0, cx.kube().await?.1);
        let Some(settings) = Settings::read(&api).await? else {
            return fail(tr!("a ConfigMap of kubeadm is missing; run `banister repair` first"));
        };
        let mut tag = None;
        // Without the tag, kubeadm would give a new master its own version of etcd.
        if let Some(aim) =
            route.etcd.filter(|aim| *aim != super::Aim::EtcdOfKubeadm && settings.generates(Program::Etcd))
        {
            let image = route.pod_image(cx, &manifests::image(cx, cx.source(), Program::Etcd).await?, aim).await?;
            tag = image.and_then(|image| Some(image.rsplit_once(':')?.1.to_owned()));
        }
        let is_current = Version::parse(settings.version()) == Some(route.to)
            && tag.as_deref().is_none_or(|tag| settings.etcd_tag() == Some(tag));
        let mut lacking = Vec::new();
        for binding in bindings(route.to).into_iter().filter(|_| !is_current) {
            if api.find(&binding.object().path()).await?.is_none() {
                lacking.push(binding);
            }
        }
        Ok(State { outdated: (!is_current).then_some((settings, tag)), bindings: lacking })
    }

    fn probe(&self, _: &Ctx, _: &Cluster, state: &State) -> Probe {
        match &state.outdated {
            Some((settings, _)) => Probe::Todo(tr!(
                "kubeadm-config has the version {version}",
                version = crate::remote::clean::line(settings.version())
            )),
            None => Probe::Done(tr!("kubeadm-config has the version {version}", version = self.0.to)),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, state: State, plan: &mut Plan) -> Result<()> {
        let Some((settings, tag)) = state.outdated else { return Ok(()) };
        let (route, master, (at, api)) = (&self.0, cx.source(), cx.kube().await?);
        route.show_price_of_return(plan);
        for wanted in state.bindings {
            plan.add(DefineObject { at: at.clone(), wanted, live: None });
        }
        let host = &master.name;
        let socket = KubeletSettings::read(&cx.remote, host, cx.observed.host(host)).await?.socket;
        let node = cx.node_of(master).map_or_else(|| cx.cluster.node_name(master), |node| node.name.clone());
        let address = SocketAddr::new(master.address, cx.cluster.api_port(master));
        let mut text = settings.file_for(route.to, tag.as_deref(), address, [&node, &socket]);
        // Until 1.24, the name of kubelet's ConfigMap has the version in it.
        let kubelet = if route.to.1 <= 24 { kubelet_config(&api, &settings).await? } else { None };
        text.extend(kubelet.iter().flat_map(|config| ["---\n", config]));
        let (stage, content) = (route.stage(), Content::Secret(SecretBytes::new(text.into())));
        let config = stage.dir().join("kubeadm.yaml");
        plan.note(tr!(
            "{path} is the ConfigMap kubeadm-config with kubernetesVersion: v{version}",
            path = config.display(),
            version = route.to
        ));
        plan.run(
            host,
            Put::WriteFile { path: config.clone(), content, mode: 0o600, owner: Owner::root(), backup: None },
        );
        plan.run(host, UpgradeOp::UploadConfig { stage, config, with_kubelet: kubelet.is_some() });
        Ok(())
    }
}
