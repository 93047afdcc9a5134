//! The steps that make new hosts masters. How etcd joins and how Kubernetes is installed are two separate choices.

use std::sync::Arc;

use crate::{
    cluster::{EtcdRuns, Installed, Node},
    engine::SharedStep,
    steps::{
        Ctx, balancers, calico,
        clients::{
            self,
            balancer::Balancer,
            lists::{self, MasterList},
        },
        control_plane, copy, etcd, host, kubeadm, node,
        step::{on_cluster, on_cluster_as, on_host, on_host_as},
    },
};

/// Adds the new masters of the cluster.
pub(super) fn add(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let new = &cx.cluster.masters.add;
    if new.is_empty() {
        return Vec::new();
    }
    // Masters to remove stay in the lists until the new ones serve.
    let list = MasterList { gone: Vec::new(), ..MasterList::of(&cx.cluster) };
    let etcd = match cx.cluster.etcd_runs() {
        _ if cx.cluster.has_external_etcd() => prepare_hosts(cx, new),
        EtcdRuns::Unit => join_etcd_as_unit(cx, &list),
        // A pod needs kubelet, so it joins during the installation.
        EtcdRuns::StaticPod => prepare_hosts(cx, new),
    };
    let kubernetes = match cx.cluster.installed() {
        Installed::Kubeadm => [install_with_kubeadm(cx, new), list_in_clients(cx, &list)].concat(),
        Installed::Copies => install_by_copying(cx, &list),
    };
    [etcd, enter_names(cx), kubernetes, start_balancers(cx, list), update_balancer(cx, new)].concat()
}

/// Before the new masters start: a pod keeps the `/etc/hosts` of its start.
fn enter_names(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let living: Vec<_> = cx.living().collect();
    Vec::from_iter(host::names::Names::of(cx, &living).map(|names| on_cluster(cx, names)))
}

/// Enters new masters of kubeadm where clients have lists. While an old master serves, the apiservers get theirs with its
/// removal, so that each restarts only once.
fn list_in_clients(cx: &Arc<Ctx>, list: &MasterList) -> Vec<SharedStep> {
    let own_api = |node| Some(on_host(cx, node, kubeadm::endpoint::own::OwnApi::of(cx, node)?));
    let mut steps: Vec<_> = list.new.iter().filter_map(own_api).collect();
    if cx.observed.with_proxy(&cx.cluster).next().is_some() {
        steps.push(on_cluster(cx, clients::proxies::Proxies(list.clone())));
    }
    if cx.cluster.etcd_runs() == EtcdRuns::StaticPod {
        return steps;
    }
    if !cx.cluster.masters.remove.is_empty() {
        steps.push(on_cluster(cx, calico::reach::Reach));
    }
    if cx.living().next().is_none() && !cx.cluster.has_external_etcd() {
        steps.extend(point_clients_at_members(cx, MasterList::of(&cx.cluster)));
    }
    steps
}

/// Gives the members that go with these masters to their apiservers, and to Calico.
pub(super) fn point_clients_at_members(cx: &Arc<Ctx>, list: MasterList) -> Vec<SharedStep> {
    let rollout = |node| on_host_as(&lists::MEMBERS_APISERVER, cx, node, control_plane::rollout::Rollout(list.clone()));
    let mut steps: Vec<_> = list.answering(cx).map(rollout).collect();
    steps.push(on_cluster_as(&lists::MEMBERS_CALICO, cx, calico::endpoints::UpdateEndpoints(list.clone())));
    steps.push(on_cluster_as(&lists::MEMBERS_PODS, cx, calico::pods::RestartPods(list)));
    steps
}

/// The lists come first: a keepalived that is not a peer of the others takes the virtual IP, too.
fn start_balancers(cx: &Arc<Ctx>, list: MasterList) -> Vec<SharedStep> {
    if !cx.observed.balancers.has_lists() {
        return Vec::new();
    }
    let mut steps = vec![on_cluster(cx, balancers::lists::Lists(list))];
    steps.extend(cx.cluster.masters.add.iter().map(|node| on_host(cx, node, balancers::start::Start)));
    steps
}

/// Comes before all other changes: a host that cannot get its images must get no keys, and must not replace a member.
pub(super) fn meet_prerequisites(cx: &Arc<Ctx>) -> Vec<SharedStep> {
    let mut steps = Vec::new();
    let hosts =
        cx.cluster.new_hosts().filter_map(|node| Some((node, cx.observed.joining.prerequisites.get(&node.name)?)));
    for (node, lacking) in hosts.clone() {
        steps.extend(host::accounts::CreateAccounts::of(&lacking.accounts).map(|create| on_host(cx, node, create)));
        if !lacking.hosts_entries.is_empty() {
            steps.push(on_host(cx, node, host::lookups::AddHostsEntries(lacking.hosts_entries.clone())));
        }
    }
    for node in &cx.cluster.masters.add {
        if kubeadm::programs::CopyPrograms::is_needed(cx, node) {
            steps.push(on_host(cx, node, kubeadm::programs::CopyPrograms));
        }
        steps.extend(kubeadm::images::PullImages::of(cx, node).map(|pull| on_host(cx, node, pull)));
    }
    for (node, _) in hosts.filter(|(_, lacking)| lacking.has_extras) {
        steps.push(on_host(cx, node, host::inputs::CopyInputs));
    }
    steps
}

/// Waits until the load balancer has these masters, or has lost those that are removed.
pub(super) fn update_balancer<'a>(cx: &Arc<Ctx>, nodes: impl IntoIterator<Item = &'a Node>) -> Vec<SharedStep> {
    if clients::balancer::clients(cx).is_empty() {
        return Vec::new();
    }
    nodes.into_iter().map(|node| on_host(cx, node, Balancer)).collect()
}

fn prepare_hosts(cx: &Arc<Ctx>, new: &[Node]) -> Vec<SharedStep> {
    let joining = new.iter().filter(|node| !has_joined(cx, node));
    joining.map(|node| on_host(cx, node, host::prepare::PrepareHost)).collect()
}

/// New members get the files of an existing one, and join one at a time.
pub(super) fn join_etcd_as_unit(cx: &Arc<Ctx>, list: &MasterList) -> Vec<SharedStep> {
    let new = &list.new;
    let mut steps = Vec::new();
    for node in new {
        steps.push(on_host(cx, node, host::prepare::PrepareHost));
        if !cx.has_own_certs() && copy::copied::holds_etcd(cx) {
            steps.push(on_host_as(&copy::packages::EARLY, cx, node, copy::packages::Packages));
            steps.push(on_host_as(&copy::trees::EARLY, cx, node, copy::trees::Trees));
        }
        steps.push(on_host(cx, node, etcd::install::Install));
    }
    if !cx.has_own_certs() {
        steps.extend(cx.answering().map(|node| on_host(cx, node, etcd::certs::Reissue::default())));
    }
    for node in new {
        steps.push(if cx.has_own_certs() {
            on_host(cx, node, etcd::own_certs::OwnCerts)
        } else {
            on_host(cx, node, etcd::new_master_certs::NewMasterCerts)
        });
        steps.push(on_host(cx, node, etcd::test_tls::TestTls::default()));
        steps.push(on_host(cx, node, etcd::join::Join));
        if etcd::members::learners(cx) {
            steps.push(on_host(cx, node, etcd::promote::Promote));
        }
    }
    if cx.has_own_certs() && etcd::share_certs::ShareCerts::is_needed(cx) {
        steps.push(on_cluster(cx, etcd::share_certs::ShareCerts));
    }
    steps.push(on_cluster(cx, etcd::conf::UpdateConf(list.clone())));
    steps
}

/// New masters get the packages and files of an existing one. All clients get lists with them.
fn install_by_copying(cx: &Arc<Ctx>, list: &MasterList) -> Vec<SharedStep> {
    let new = &list.new;
    let kube = &cx.layout(cx.source()).kube;
    let mut steps = Vec::new();
    for node in new {
        if !copy::copied::holds_etcd(cx) {
            steps.push(on_host(cx, node, copy::packages::Packages));
            steps.push(on_host(cx, node, copy::trees::Trees));
        }
        steps.push(on_host(cx, node, copy::addresses::Addresses));
        if kube.units.all().next().is_some() {
            steps.push(on_host(cx, node, copy::services::Units));
        }
        if kube.has_kubelet {
            steps.push(on_host(cx, node, copy::kubelet::Kubelet));
        }
    }

    steps.push(on_cluster(cx, control_plane::openssl::OpensslConf));
    steps.push(on_cluster(cx, control_plane::cert::Sign));
    for node in cx.answering() {
        steps.push(on_host(cx, node, control_plane::rollout::Rollout(cx.while_adding())));
    }

    for node in new {
        steps.push(on_host(cx, node, copy::pki::CopyPki));
    }
    // Calico's settings come before the start, not last as in the written runbook: all members are voters by then, and
    // Calico's pods on the new masters need no restart.
    steps.push(on_cluster(cx, calico::secret::UpdateSecret::ForNewMasters));
    steps.push(on_cluster(cx, calico::endpoints::UpdateEndpoints(list.clone())));
    if cx.observed.masters_have_proxy(&cx.cluster) {
        steps.extend(new.iter().map(|node| on_host(cx, node, copy::proxy::OwnProxy(list.clone()))));
    }
    steps.push(on_cluster(cx, copy::start::StartMasters::default()));
    for node in new.iter().filter(|_| kube.has_kubelet) {
        steps.push(on_host(cx, node, node::mark::Mark));
    }
    steps.push(on_cluster(cx, control_plane::token::TestTokens));
    // Its new pods also get the new list.
    if !cx.cluster.masters.remove.is_empty() {
        steps.push(on_cluster(cx, calico::reach::Reach));
    }
    steps.push(on_cluster(cx, calico::pods::RestartPods(list.clone())));

    steps.push(on_cluster(cx, clients::proxies::Proxies(list.clone())));
    steps
}

/// kubeadm creates the certificates and kubeconfigs, and starts kubelet.
fn install_with_kubeadm(cx: &Arc<Ctx>, new: &[Node]) -> Vec<SharedStep> {
    let mut steps = Vec::new();
    steps.extend(update_kubeadm(cx));
    for node in new.iter().filter(|node| !has_joined(cx, node)) {
        steps.push(on_host(cx, node, kubeadm::files::Files));
    }
    for node in new.iter().filter(|node| !has_other_name(cx, node)) {
        // Only a member in a pod shows that kubelet is complete.
        if !has_joined(cx, node) || cx.cluster.etcd_runs() == EtcdRuns::Unit {
            steps.push(on_host(cx, node, kubeadm::kubelet::Kubelet));
            if kubeadm::settings::Complete::is_needed(cx, node) {
                steps.push(on_host(cx, node, kubeadm::settings::Complete));
            }
            if cx.cluster.etcd_runs() == EtcdRuns::StaticPod {
                steps.push(on_host(cx, node, kubeadm::member::JoinEtcd));
            }
        }
        steps.push(on_host(cx, node, kubeadm::ready::Ready));
        steps.push(on_host(cx, node, node::mark::Mark));
        if cx.observed.parity.new.get(&node.name).is_some_and(|outlook| outlook.has_later_pods) {
            steps.push(on_host(cx, node, kubeadm::pods::FurtherPods));
        }
    }
    steps
}

pub(super) fn update_kubeadm(cx: &Arc<Ctx>) -> Option<SharedStep> {
    kubeadm::lists::Lists::is_needed(cx).then(|| on_cluster(cx, kubeadm::lists::Lists(MasterList::of(&cx.cluster))))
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
