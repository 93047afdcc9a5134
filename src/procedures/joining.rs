//! The steps that make new hosts masters. How etcd joins and how Kubernetes is installed are two separate choices.

use super::{
    Steps,
    clients::{Client, Clients, Stage},
};
use crate::{
    cluster::{EtcdRuns, Installed, Node},
    engine::Phase,
    steps::{
        Ctx, balancers, calico,
        clients::{
            balancer::{self, Balancer},
            lists::MasterList,
        },
        control_plane, copy, etcd, host,
        kubeadm::{self, endpoint::same_address},
        node,
        transition::inherit::InheritRecord,
    },
};

/// Comes before all other changes: a host that cannot get its images must get no keys, and must not replace a member.
pub(super) fn meet_prerequisites(cx: &Ctx, steps: &mut Steps) {
    let hosts =
        cx.cluster.new_hosts().filter_map(|node| Some((node, cx.observed.joining.prerequisites.get(&node.name)?)));
    for (node, lacking) in hosts.clone() {
        if let Some(create) = host::accounts::CreateAccounts::of(&lacking.accounts) {
            steps.on_host(node, create);
        }
        if !lacking.hosts_entries.is_empty() {
            steps.on_host(node, host::lookups::AddHostsEntries(lacking.hosts_entries.clone()));
        }
    }
    for node in &cx.cluster.masters.add {
        if kubeadm::programs::CopyPrograms::is_needed(cx, node) {
            steps.on_host(node, kubeadm::programs::CopyPrograms);
        }
        if let Some(pull) = kubeadm::images::PullImages::of(cx, node) {
            steps.on_host(node, pull);
        }
        if let Some(inherit) = InheritRecord::of(cx) {
            steps.on_host(node, inherit);
        }
    }
    for (node, _) in hosts.filter(|(_, lacking)| lacking.has_extras) {
        steps.on_host(node, host::inputs::CopyInputs);
    }
}

/// Adds the new masters of the cluster, even if one of them has the address of the endpoint.
pub(super) fn add(cx: &Ctx, steps: &mut Steps) {
    let new = &cx.cluster.masters.add;
    if new.is_empty() {
        return;
    }
    let clients = &Clients::find(cx, Stage::Join);
    // Masters to remove stay in the lists until the new ones serve.
    let list = &MasterList { gone: Vec::new(), ..clients.final_list() };
    let lost_endpoint = same_address::returning(cx);

    steps.phase(Phase::ETCD);
    if lost_endpoint.is_some() {
        steps.on_cluster(same_address::Bypass);
    }
    if cx.cluster.etcd_runs() == EtcdRuns::Unit && !cx.cluster.has_external_etcd() {
        join_etcd_as_unit(cx, steps);
    } else {
        // A pod needs kubelet, so it joins during the installation.
        steps.on_each(new.iter().filter(|node| !has_joined(cx, node)), |_| host::prepare::PrepareHost);
    }

    // A pod keeps the `/etc/hosts` of its start.
    steps.phase(Phase::KUBERNETES).extend(clients.point_at(&cx.while_adding(), &[Client::HostsFiles]));
    match cx.cluster.installed() {
        Installed::Kubeadm => install_with_kubeadm(cx, clients, list, steps),
        Installed::Copies => install_by_copying(cx, clients, list, steps),
    }

    // The lists come first: a keepalived that is not a peer of the others takes the virtual IP, too.
    steps.phase(Phase::WORKERS).extend(clients.point_at(list, &[Client::Balancers]));
    if cx.observed.balancers.has_lists() {
        steps.on_each(new, |_| balancers::start::Start);
    }
    wait_for_balancer(cx, new, steps);
    if let Some(lost) = lost_endpoint {
        steps.on_cluster(same_address::Return(lost.endpoint));
    }
}

/// Waits until an external load balancer has these masters, or has lost those that are removed.
pub(super) fn wait_for_balancer<'a>(cx: &Ctx, nodes: impl IntoIterator<Item = &'a Node>, steps: &mut Steps) {
    if !balancer::clients(cx).is_empty() {
        steps.on_each(nodes, |_| Balancer);
    }
}

/// New members get the files of an existing one, and join one at a time.
pub(super) fn join_etcd_as_unit(cx: &Ctx, steps: &mut Steps) {
    let new = &cx.cluster.etcd().add;
    for node in new {
        steps.on_host(node, host::prepare::PrepareHost);
        if !cx.has_own_certs() && copy::copied::holds_etcd(cx) {
            steps.on_host_as(&copy::packages::EARLY, node, copy::packages::Packages);
            steps.on_host_as(&copy::trees::EARLY, node, copy::trees::Trees::Unused);
        }
        steps.on_host(node, etcd::install::Install);
    }
    if !cx.has_own_certs() {
        steps.on_each(cx.answering(), |_| etcd::certs::Reissue::default());
    }
    for node in new {
        if cx.has_own_certs() {
            steps.on_host(node, etcd::own_certs::OwnCerts);
        } else {
            steps.on_host(node, etcd::new_master_certs::NewMasterCerts);
        }
        steps.on_host(node, etcd::test_tls::TestTls::default());
        steps.on_host(node, etcd::join::Join);
        if etcd::members::learners(cx) {
            steps.on_host(node, etcd::promote::Promote);
        }
    }
    if cx.has_own_certs() && etcd::share_certs::ShareCerts::is_needed(cx) {
        steps.on_cluster(etcd::share_certs::ShareCerts);
    }
    steps.extend(Clients::find(cx, Stage::Join).point_at(&cx.while_adding(), &[Client::EtcdSettings]));
}

/// New masters get the packages and files of an existing one. All clients get lists with them.
fn install_by_copying(cx: &Ctx, clients: &Clients, list: &MasterList, steps: &mut Steps) {
    let new = &list.new;
    let kube = &cx.layout(cx.source()).kube;
    for node in new {
        if !copy::copied::holds_etcd(cx) {
            steps.on_host(node, copy::packages::Packages);
            steps.on_host(node, copy::trees::Trees::Unused);
        } else if copy::trees::are_in_use(cx, node) {
            steps.on_host(node, copy::trees::Trees::InUse);
        }
        steps.on_host(node, copy::addresses::Addresses);
        if kube.units.all().next().is_some() {
            steps.on_host(node, copy::services::Units);
        }
        if kube.has_kubelet {
            steps.on_host(node, copy::kubelet::Kubelet);
        }
    }

    steps.phase(Phase::CERTIFICATE).on_cluster(control_plane::openssl::OpensslConf);
    steps.on_cluster(control_plane::cert::Sign);
    steps.extend(clients.point_at(&cx.while_adding(), &[Client::Apiservers]));

    steps.phase(Phase::START).on_each(new, |_| copy::pki::CopyPki);
    // Calico's settings come before the start, not last as in the written runbook: all members are voters by then, and
    // Calico's pods on the new masters need no restart.
    steps.on_cluster(calico::secret::UpdateSecret::ForNewMasters);
    steps.extend(clients.point_at(list, &[Client::CalicoSettings]));
    if cx.observed.masters_have_proxy(&cx.cluster) {
        steps.on_each(new, |_| copy::proxy::OwnProxy(list.clone()));
    }
    steps.on_cluster(copy::start::StartMasters::default());
    if kube.has_kubelet {
        steps.on_each(new, |_| node::mark::Mark);
    }
    steps.on_cluster(control_plane::token::TestTokens);
    // The pods that this replaces also get the new list.
    if !cx.cluster.masters.remove.is_empty() {
        steps.extend(clients.point_at(list, &[Client::CalicoRoute]));
    }
    steps.extend(clients.point_at(list, &[Client::CalicoPods]));

    steps.phase(Phase::WORKERS).extend(clients.point_at(list, &[Client::Proxies]));
}

/// kubeadm creates the certificates and kubeconfigs, and starts kubelet.
fn install_with_kubeadm(cx: &Ctx, clients: &Clients, list: &MasterList, steps: &mut Steps) {
    let new = &list.new;
    steps.extend(clients.point_at(&clients.final_list(), &[Client::KubeadmSettings]));
    steps.on_each(new.iter().filter(|node| !has_joined(cx, node)), |_| kubeadm::files::Files);

    steps.phase(Phase::START);
    for node in new.iter().filter(|node| !has_other_name(cx, node)) {
        start_with_kubeadm(cx, node, steps);
    }
    for node in new {
        if let Some(own_api) = kubeadm::endpoint::own::OwnApi::of(cx, node) {
            steps.on_host(node, own_api);
        }
    }

    steps.phase(Phase::WORKERS).extend(clients.point_at(list, &[Client::Proxies]));
    // A member in a pod is not added to the lists of other masters.
    if cx.cluster.etcd_runs() == EtcdRuns::StaticPod {
        return;
    }
    if !cx.cluster.masters.remove.is_empty() {
        steps.extend(clients.point_at(list, &[Client::CalicoRoute]));
    }
    // While an old master serves, the apiservers get their lists with its removal, so that each restarts only once.
    if cx.living().next().is_none() {
        steps.extend(Clients::find(cx, Stage::AfterJoin).point_at(&clients.final_list(), &Client::OF_MEMBERS));
    }
}

fn start_with_kubeadm(cx: &Ctx, node: &Node, steps: &mut Steps) {
    // Only a member in a pod shows that kubelet is complete.
    if !has_joined(cx, node) || cx.cluster.etcd_runs() == EtcdRuns::Unit {
        steps.on_host(node, kubeadm::kubelet::Kubelet);
        if kubeadm::settings::Complete::is_needed(cx, node) {
            steps.on_host(node, kubeadm::settings::Complete);
        }
        if cx.cluster.etcd_runs() == EtcdRuns::StaticPod {
            steps.on_host(node, kubeadm::member::JoinEtcd);
        }
    }
    steps.on_host(node, kubeadm::ready::Ready);
    steps.on_host(node, node::mark::Mark);
    if cx.observed.parity.new.get(&node.name).is_some_and(|outlook| outlook.has_later_pods) {
        steps.on_host(node, kubeadm::pods::FurtherPods);
    }
}

/// Whether a new master is a voter with a started control plane. Nothing may prepare its host or replace its files then.
fn has_joined(cx: &Ctx, node: &Node) -> bool {
    cx.cluster.unfinished.contains(&node.name)
}

/// Whether a master has joined by hand, under another node name than banister would give it.
fn has_other_name(cx: &Ctx, node: &Node) -> bool {
    let kubelet = cx.observed.host(&node.name).and_then(|seen| seen.kubelet.as_ref());
    kubelet.is_some_and(|name| *name != cx.cluster.node_name(node))
}
