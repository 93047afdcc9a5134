//! The images that `DaemonSets` run on a master.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::{
    inspect::{HostSeen, kubelet::host_in},
    remote::{
        kube::{KubeError, KubeLook, encoded},
        script::node_setup::is_image,
    },
};

const KUBE_PROXY: &str = "/apis/apps/v1/namespaces/kube-system/daemonsets/kube-proxy";

#[derive(Debug, Default)]
pub struct DaemonImages {
    /// The images of kube-proxy, unless they need a pull secret.
    pub kube_proxy: BTreeSet<String>,
    /// The images of all `DaemonSets`, including the pod network.
    pub all: BTreeSet<String>,
}

pub async fn daemon_images(api: &KubeLook, master: &HostSeen) -> Result<DaemonImages, KubeError> {
    let mut images = DaemonImages::default();
    let kube_proxy = api.find(KUBE_PROXY).await?.unwrap_or_default();
    let spec = &kube_proxy["spec"]["template"]["spec"];
    images.all.extend(images_in(spec));
    if spec["imagePullSecrets"].is_null() {
        images.kube_proxy.extend(images_in(spec));
    }
    let node = master.kubelet.as_ref().unwrap_or(&master.facts.hostname);
    let path = format!("/api/v1/pods?fieldSelector={}", encoded(&format!("spec.nodeName={node}")));
    let of_daemon =
        |pod: &Value| (pod["metadata"]["ownerReferences"][0]["kind"] == "DaemonSet").then(|| images_in(&pod["spec"]));
    images.all.extend(api.list(&path, of_daemon).await?.into_iter().flatten());
    Ok(images)
}

fn images_in(spec: &Value) -> Vec<String> {
    let containers = ["containers", "initContainers"].into_iter().filter_map(|key| spec[key].as_array()).flatten();
    let images = containers.filter_map(|container| container["image"].as_str());
    images.filter(|image| is_image(image)).map(str::to_owned).collect()
}

/// The host name of an image's registry.
pub fn registry(image: &str) -> String {
    match image.split_once('/') {
        Some((first, _)) if first.contains(['.', ':']) || first == "localhost" => host_in(&format!("https://{first}")),
        _ => "docker.io".into(),
    }
}
