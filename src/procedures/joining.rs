//! The steps that make new hosts masters. [`ADD`] has their order. How etcd joins and how Kubernetes is installed are two
//! separate choices, so each entry says when it applies.

use super::{
    Steps,
    clients::{Client, Clients, Stage},
};
use crate::{
    cluster::{EtcdRuns, Installed, Node},
    engine::{Phase, SharedStep},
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

/// All that adds masters, in the order in which it runs. A function lists the steps that one host finishes before the next begins.
const ADD: &[Entry] = &[
    entry(Phase::ETCD, Join::has_lost_endpoint, |_, steps| steps.on_cluster(same_address::Bypass)),
    entry(Phase::ETCD, Join::has_stacked_units, |join, steps| join_etcd_as_unit(&join.cx, steps)),
    // A pod needs kubelet, so it joins during the installation.
    entry(Phase::ETCD, Join::has_no_stacked_units, |join, steps| {
        steps.on_each(join.unjoined(), |_| host::prepare::PrepareHost)
    }),
    // A pod keeps the `/etc/hosts` of its start.
    entry(Phase::KUBERNETES, always, |join, steps| steps.extend(join.meanwhile(Client::HostsFiles))),
    entry(Phase::KUBERNETES, Join::copies, copy_installation),
    entry(Phase::KUBERNETES, Join::uses_kubeadm, |join, steps| {
        steps.extend(join.clients.point_at(&join.clients.final_list(), &[Client::KubeadmSettings]))
    }),
    entry(Phase::KUBERNETES, Join::uses_kubeadm, |join, steps| {
        steps.on_each(join.unjoined(), |_| kubeadm::files::Files)
    }),
    entry(Phase::CERTIFICATE, Join::copies, |_, steps| steps.on_cluster(control_plane::openssl::OpensslConf)),
    entry(Phase::CERTIFICATE, Join::copies, |_, steps| steps.on_cluster(control_plane::cert::Sign)),
    entry(Phase::CERTIFICATE, Join::copies, |join, steps| steps.extend(join.meanwhile(Client::Apiservers))),
    entry(Phase::START, Join::copies, |join, steps| steps.on_each(join.added(), |_| copy::pki::CopyPki)),
    // Calico's settings come before the start, not last as in the written runbook: all members are voters by then, and
    // Calico's pods on the new masters need no restart.
    entry(Phase::START, Join::copies, |_, steps| steps.on_cluster(calico::secret::UpdateSecret::ForNewMasters)),
    entry(Phase::START, Join::copies, |join, steps| steps.extend(join.update(Client::CalicoSettings))),
    entry(Phase::START, Join::copies_proxy, |join, steps| {
        steps.on_each(join.added(), |_| copy::proxy::OwnProxy(join.list.clone()))
    }),
    entry(Phase::START, Join::copies, |_, steps| steps.on_cluster(copy::start::StartMasters::default())),
    entry(Phase::START, Join::copies_kubelet, |join, steps| steps.on_each(join.added(), |_| node::mark::Mark)),
    entry(Phase::START, Join::copies, |_, steps| steps.on_cluster(control_plane::token::TestTokens)),
    // The pods that this replaces also get the new list.
    entry(Phase::START, Join::copies_and_removes, |join, steps| steps.extend(join.update(Client::CalicoRoute))),
    entry(Phase::START, Join::copies, |join, steps| steps.extend(join.update(Client::CalicoPods))),
    entry(Phase::START, Join::uses_kubeadm, start_with_kubeadm),
    entry(Phase::START, Join::uses_kubeadm, use_own_api),
    entry(Phase::WORKERS, always, |join, steps| steps.extend(join.update(Client::Proxies))),
    entry(Phase::WORKERS, Join::replaces_kubeadm_units, |join, steps| steps.extend(join.update(Client::CalicoRoute))),
    // While an old master serves, the apiservers get their lists with its removal, so that each restarts only once.
    entry(Phase::WORKERS, Join::is_last_change_of_kubeadm_units, |join, steps| {
        let clients = Clients::find(&join.cx, Stage::AfterJoin);
        steps.extend(clients.point_at(&join.clients.final_list(), &Client::OF_MEMBERS))
    }),
    // The lists come first: a keepalived that is not a peer of the others takes the virtual IP, too.
    entry(Phase::WORKERS, always, |join, steps| steps.extend(join.update(Client::Balancers))),
    entry(Phase::WORKERS, Join::has_balancers, |join, steps| steps.on_each(join.added(), |_| balancers::start::Start)),
    entry(Phase::WORKERS, Join::has_external_balancer, |join, steps| steps.on_each(join.added(), |_| Balancer)),
    entry(Phase::WORKERS, always, |join, steps| match same_address::returning(&join.cx) {
        Some(lost) => steps.on_cluster(same_address::Return(lost.endpoint)),
        None => steps,
    }),
];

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
    if cx.cluster.masters.add.is_empty() {
        return;
    }
    let clients = Clients::find(cx, Stage::Join);
    let list = MasterList { gone: Vec::new(), ..clients.final_list() };
    let join = Join { cx: cx.clone(), clients, list };
    for entry in ADD.iter().filter(|entry| (entry.applies)(&join)) {
        (entry.add)(&join, steps.phase(entry.phase));
    }
}

type AddSteps = for<'s> fn(&Join, &'s mut Steps) -> &'s mut Steps;

/// One line of [`ADD`].
struct Entry {
    phase: Phase,
    applies: fn(&Join) -> bool,
    add: AddSteps,
}

const fn entry(phase: Phase, applies: fn(&Join) -> bool, add: AddSteps) -> Entry {
    Entry { phase, applies, add }
}

fn always(_: &Join) -> bool {
    true
}

/// What the entries know about the cluster and its change.
struct Join {
    cx: Ctx,
    clients: Clients,
    /// The masters to remove stay in this list until the new ones serve.
    list: MasterList,
}

impl Join {
    fn added(&self) -> &[Node] {
        &self.cx.cluster.masters.add
    }

    fn unjoined(&self) -> impl Iterator<Item = &Node> {
        self.added().iter().filter(|node| !has_joined(&self.cx, node))
    }

    /// The steps that give a client the list with the new masters.
    fn update(&self, client: Client) -> Vec<SharedStep> {
        self.clients.point_at(&self.list, &[client])
    }

    /// The steps that give a client the list that is valid while masters are being added.
    fn meanwhile(&self, client: Client) -> Vec<SharedStep> {
        self.clients.point_at(&self.cx.while_adding(), &[client])
    }

    fn has_lost_endpoint(&self) -> bool {
        same_address::returning(&self.cx).is_some()
    }

    fn has_stacked_units(&self) -> bool {
        self.cx.cluster.etcd_runs() == EtcdRuns::Unit && !self.cx.cluster.has_external_etcd()
    }

    fn has_no_stacked_units(&self) -> bool {
        !self.has_stacked_units()
    }

    /// Whether new masters get the packages and files of an existing one.
    fn copies(&self) -> bool {
        self.cx.cluster.installed() == Installed::Copies
    }

    fn copies_proxy(&self) -> bool {
        self.copies() && self.cx.observed.masters_have_proxy(&self.cx.cluster)
    }

    fn copies_kubelet(&self) -> bool {
        self.copies() && self.cx.layout(self.cx.source()).kube.has_kubelet
    }

    fn copies_and_removes(&self) -> bool {
        self.copies() && !self.cx.cluster.masters.remove.is_empty()
    }

    /// Whether kubeadm creates the certificates and kubeconfigs, and starts kubelet.
    fn uses_kubeadm(&self) -> bool {
        self.cx.cluster.installed() == Installed::Kubeadm
    }

    /// Whether kubeadm's masters list etcd's members. A member in a pod is not added to the lists of other masters.
    fn has_kubeadm_units(&self) -> bool {
        self.uses_kubeadm() && self.cx.cluster.etcd_runs() == EtcdRuns::Unit
    }

    fn replaces_kubeadm_units(&self) -> bool {
        self.has_kubeadm_units() && !self.cx.cluster.masters.remove.is_empty()
    }

    fn is_last_change_of_kubeadm_units(&self) -> bool {
        self.has_kubeadm_units() && self.cx.living().next().is_none()
    }

    fn has_balancers(&self) -> bool {
        self.cx.observed.balancers.has_lists()
    }

    fn has_external_balancer(&self) -> bool {
        !balancer::clients(&self.cx).is_empty()
    }
}

/// Waits until an external load balancer has these masters, or has lost those that are removed.
pub(super) fn wait_for_balancer<'a>(cx: &Ctx, nodes: impl IntoIterator<Item = &'a Node>, steps: &mut Steps) {
    if !balancer::clients(cx).is_empty() {
        steps.on_each(nodes, |_| Balancer);
    }
}

/// New members get the files of an existing one, and join one at a time.
pub(super) fn join_etcd_as_unit<'s>(cx: &Ctx, steps: &'s mut Steps) -> &'s mut Steps {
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
    steps.extend(Clients::find(cx, Stage::Join).point_at(&cx.while_adding(), &[Client::EtcdSettings]))
}

/// Gives each new master the packages and files of an existing one.
fn copy_installation<'s>(join: &Join, steps: &'s mut Steps) -> &'s mut Steps {
    let cx = &join.cx;
    let kube = &cx.layout(cx.source()).kube;
    for node in join.added() {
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
    steps
}

/// Starts one new master after the other.
fn start_with_kubeadm<'s>(join: &Join, steps: &'s mut Steps) -> &'s mut Steps {
    let cx = &join.cx;
    for node in join.added().iter().filter(|node| !has_other_name(cx, node)) {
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
    steps
}

fn use_own_api<'s>(join: &Join, steps: &'s mut Steps) -> &'s mut Steps {
    for node in join.added() {
        if let Some(own_api) = kubeadm::endpoint::own::OwnApi::of(&join.cx, node) {
            steps.on_host(node, own_api);
        }
    }
    steps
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
