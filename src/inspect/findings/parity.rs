//! Findings about differences between the masters.

use std::collections::BTreeMap;

use super::{Code, View, names};
use crate::{
    cluster::{HostName, Node, Role},
    inspect::{
        HostSeen, StaticPod,
        joining::{Joining, Kubeadm},
        kubeadm::{CONTROL_PLANE, Settings},
    },
    remote::script::processes::Program,
};

pub(super) fn check(view: &View<'_>, joining: &Joining) {
    let Some(Ok(Some(settings))) = &joining.settings else { return };
    for (node, _) in view.of(Role::New) {
        if let Some(Ok(host)) = joining.hosts.get(&node.name)
            && let Some(kubeadm) = &host.kubeadm
        {
            return compare_pods(view, settings, node, kubeadm);
        }
    }
}

/// The manifest that a component runs with. If it does not run, kubelet uses the last one.
fn running_pod(seen: &HostSeen, program: Program) -> Option<&StaticPod> {
    let manifests = &seen.kube.as_ref()?.manifests;
    match seen.components.get(program) {
        Some(component) => manifests.started(program, &component.flags).map(|(_, pod)| pod),
        None => manifests.pod(program),
    }
}

/// Compares the pods of the masters that stay with those that kubeadm would create on `new`.
fn compare_pods(view: &View<'_>, settings: &Settings, new: &Node, kubeadm: &Kubeadm) {
    for program in CONTROL_PLANE.into_iter().chain([Program::Etcd]) {
        let component = program.name();
        let planned = settings.pod(component, view.cluster, new, kubeadm.etcd_tag.as_deref());
        let mut hosts: BTreeMap<Vec<String>, Vec<&HostName>> = BTreeMap::new();
        for (node, seen) in view.of(Role::Existing) {
            let Some(running) = running_pod(seen, program) else { continue };
            hosts.entry(settings.differences(running, planned.clone())).or_default().push(&node.name);
        }
        if hosts.is_empty() {
            view.on(None).block(
                Code::KubeadmPodUnknown,
                tr!("no master that stays has a readable manifest of {component}", component),
                trs!("It is unknown whether a new master would run like the others."),
                tr!("Restore it in {dir}.", dir = view.cluster.usual_layout().kube.manifests.display()),
            );
        } else if planned.image.is_empty() {
            view.on(new).warn(
                Code::KubeadmPodUnknown,
                trs!("its kubeadm does not tell the version of etcd"),
                trs!("It is unknown whether a new master would run like the others."),
                trs!("Compare `kubeadm config images list` on this host with the image of etcd on the masters."),
            );
        }
        for (differences, hosts) in hosts.into_iter().filter(|(differences, _)| !differences.is_empty()) {
            view.on(None).block(
                Code::KubeadmPodDiffers,
                tr!(
                    "{component} on a new master would differ from that on {hosts}: {differences}",
                    component,
                    hosts = names(hosts),
                    differences = differences.join(", ")
                ),
                trs!("kubeadm creates the manifests from ConfigMap kubeadm-config, without changes by hand or by patches. For example, an apiserver without the encryption flag writes Secrets in plain text."),
                trs!("Run `kubectl -n kube-system edit configmap kubeadm-config`, and enter the values of the manifests (`extraArgs`, `extraVolumes`, `imageTag`). If the ConfigMap is right, correct the manifests."),
            );
        }
    }
}
