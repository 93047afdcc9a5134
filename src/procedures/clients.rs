//! The one list of the places in which the addresses of masters are written, and of the steps that update them. A procedure
//! only says when each kind of client is due.

use std::{collections::BTreeSet, sync::Arc};

use crate::{
    cluster::{EtcdRuns, Installed, Node},
    engine::{About, SharedStep},
    steps::{
        Ctx, balancers,
        calico::{controllers::Controllers, endpoints::UpdateEndpoints, pods::RestartPods, reach::Reach},
        clients::{
            lists::{self, Kinds, MasterList},
            offline::Offline,
            proxies::Proxies,
        },
        control_plane::rollout::Rollout,
        etcd::conf::{self, UpdateConf},
        host::names::{self, Names},
        kubeadm,
        step::{on_cluster, on_cluster_as, on_host_as},
    },
};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Client {
    /// haproxy and keepalived on the masters.
    Balancers,
    /// The proxy for the API on each node.
    Proxies,
    /// `--etcd-servers` and `--apiserver-count`.
    Apiservers,
    /// Calico's ConfigMap and its files on the hosts.
    CalicoSettings,
    /// The master by whose route Calico detects the address of a node.
    CalicoRoute,
    CalicoPods,
    CalicoControllers,
    /// `--initial-cluster` of etcd units.
    EtcdSettings,
    KubeadmSettings,
    HostsFiles,
}

impl Client {
    /// The clients that connect to etcd's members.
    pub const OF_MEMBERS: [Self; 3] = [Self::Apiservers, Self::CalicoSettings, Self::CalicoPods];
    pub const CALICO: [Self; 4] = [Self::CalicoSettings, Self::CalicoRoute, Self::CalicoPods, Self::CalicoControllers];
}

/// The moment of an update. A run can update the same file several times, so each stage has its own kinds of steps in the
/// run log, and its own directory for rollback copies.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Stage {
    /// Dead masters have left, and new ones have not joined yet.
    BeforeJoin,
    Join,
    /// New kubeadm masters serve. The certificates of the other apiservers stay as they are.
    AfterJoin,
    /// The masters that the cluster file removes are about to leave, or have left.
    Removal,
    /// These three are the same moments in the change of an external etcd.
    BeforeMembersJoin,
    AfterMembersJoin,
    AfterMembersLeave,
    Restore,
}

impl Stage {
    fn kinds(self) -> &'static Kinds {
        match self {
            Self::BeforeJoin => &lists::EARLY,
            Self::Join => &lists::JOIN,
            Self::AfterJoin | Self::AfterMembersJoin => &lists::MEMBERS,
            Self::BeforeMembersJoin => &lists::MEMBERS_EARLY,
            Self::Removal | Self::AfterMembersLeave | Self::Restore => &lists::LATE,
        }
    }

    /// The kind of a step that has one name while masters join, and another one afterwards.
    fn kind(self, joining: &'static About, later: &'static About) -> &'static About {
        if self == Self::Join { joining } else { later }
    }

    fn context(self, cx: &Ctx) -> Ctx {
        match self {
            Self::Join | Self::AfterJoin | Self::Restore => cx.clone(),
            Self::BeforeJoin => cx.with_backups_in("dead"),
            Self::Removal => cx.after_adding(),
            Self::BeforeMembersJoin => cx.with_backups_in("dead-members"),
            Self::AfterMembersJoin => cx.with_backups_in("members"),
            Self::AfterMembersLeave => cx.with_backups_in("leave"),
        }
    }
}

/// The clients that a cluster can have, at one stage of a run. Each step finds out itself whether it has anything to do.
pub(super) struct Clients {
    cx: Arc<Ctx>,
    stage: Stage,
    present: BTreeSet<Client>,
    /// The hosts that no step waits for.
    pub offline: Offline,
    /// The masters whose apiserver has the right list already.
    pub up_to_date: Vec<Node>,
}

impl Clients {
    pub fn find(cx: &Ctx, stage: Stage) -> Self {
        let Ctx { cluster, observed, .. } = cx;
        let is_copied = cluster.installed() == Installed::Copies;
        let has_units = cluster.etcd_runs() == EtcdRuns::Unit;
        let is_of_members =
            matches!(stage, Stage::BeforeMembersJoin | Stage::AfterMembersJoin | Stage::AfterMembersLeave);
        let changes_members = is_of_members || !cluster.has_external_etcd();
        let has_lists = is_copied || has_units || is_of_members || has_several_etcd_servers(cx);
        let has_proxies = observed.with_proxy(cluster).next().is_some() || observed.masters_have_proxy(cluster);
        let has_etcd_settings = !cx.layout(cx.etcd_source()).etcd.is_pod() && (changes_members || stage == Stage::Join);

        let others = [
            (Client::Balancers, observed.balancers.has_lists()),
            (Client::Proxies, is_copied || has_proxies),
            (Client::CalicoRoute, has_lists),
            (Client::CalicoControllers, has_units),
            (Client::EtcdSettings, has_etcd_settings),
            (Client::KubeadmSettings, kubeadm::lists::Lists::is_needed(cx)),
            (Client::HostsFiles, observed.host(&cx.source().name).is_some_and(|seen| seen.has_block_of_hosts)),
        ];
        let mut present: BTreeSet<_> = others.into_iter().filter_map(|(client, has)| has.then_some(client)).collect();
        if is_copied || (has_lists && changes_members) {
            present.extend(Client::OF_MEMBERS);
        }
        Self { cx: Arc::new(stage.context(cx)), stage, present, offline: Offline::default(), up_to_date: Vec::new() }
    }

    /// Adds clients that the preflight check could not rule out.
    pub fn assume(&mut self, clients: &[Client]) -> &Self {
        self.present.extend(clients);
        self
    }

    /// The masters that the cluster has after its change, as the steps of this stage see them.
    pub fn final_list(&self) -> MasterList {
        MasterList::of(&self.cx.cluster)
    }

    /// The steps that give a list to these clients, in their order.
    pub fn point_at(&self, list: &MasterList, clients: &[Client]) -> Vec<SharedStep> {
        let present = clients.iter().filter(|client| self.present.contains(client));
        present.flat_map(|client| self.steps_for(*client, list.clone())).collect()
    }

    fn steps_for(&self, client: Client, list: MasterList) -> Vec<SharedStep> {
        let Self { cx, stage, .. } = self;
        let kinds = stage.kinds();
        let offline = self.offline.clone();
        let step = match client {
            Client::Apiservers => {
                let stale =
                    list.answering(cx).filter(|node| self.up_to_date.iter().all(|other| other.name != node.name));
                return stale.map(|node| on_host_as(&kinds.apiserver, cx, node, Rollout(list.clone()))).collect();
            }
            Client::Balancers => on_cluster_as(&kinds.balancers, cx, balancers::lists::Lists(list)),
            Client::Proxies => on_cluster_as(&kinds.proxies, cx, Proxies::new(cx, list, &offline)),
            Client::CalicoSettings => on_cluster_as(&kinds.calico, cx, UpdateEndpoints(list)),
            Client::CalicoRoute => on_cluster(cx, Reach { offline }),
            Client::CalicoPods => on_cluster_as(&kinds.pods, cx, RestartPods { list, offline }),
            Client::CalicoControllers => on_cluster(cx, Controllers { offline }),
            Client::EtcdSettings => {
                on_cluster_as(stage.kind(&conf::ABOUT, &lists::CONF), cx, UpdateConf(list.members()))
            }
            Client::KubeadmSettings => on_cluster(cx, kubeadm::lists::Lists(list)),
            Client::HostsFiles => on_cluster_as(stage.kind(&names::ABOUT, &names::LATE), cx, Names::of(&list)),
        };
        vec![step]
    }
}

/// With stacked etcd, kubeadm gives each apiserver only its own member, but the operator can have changed that.
fn has_several_etcd_servers(cx: &Ctx) -> bool {
    let hosts = cx.answering().chain(cx.living()).filter_map(|node| cx.observed.host(&node.name));
    let mut components = hosts.flat_map(|host| host.components.running());
    components.any(|component| component.flag("etcd-servers").is_some_and(|servers| servers.contains(',')))
}
