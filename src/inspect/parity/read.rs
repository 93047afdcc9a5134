//! The comparison of the masters in the preflight check.

use std::collections::BTreeMap;

use super::{
    Blueprint, Difference, Need, Setup, changed_settings, differences,
    setup::{blanking, staying},
};
use crate::{
    cluster::{Cluster, HostName, Installed, Node, Role},
    formats::flags::Flags,
    inspect::{
        Observed, POD_PROGRAMS,
        kubeadm::{Settings, kubelet_config},
    },
    pki::San,
    remote::{Reader, RemoteError, etcd::Member, kube::KubeLook, script::processes::Program},
};

/// How the masters differ, and what that means for new ones.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct Parity {
    pub differences: Vec<Difference>,
    pub unreadable: Vec<(HostName, RemoteError)>,
    /// The master that new masters of kubeadm follow: of the healthy ones, that which is most like the others.
    pub model: Option<HostName>,
    pub new: BTreeMap<HostName, Outlook>,
    /// The settings of that master that kubeadm does not know, by component.
    pub by_hand: BTreeMap<&'static str, Vec<String>>,
    /// Text of kubelet's configuration file, as kubeadm writes it.
    pub plain_kubelet: Option<String>,
}

/// What the steps will do for a new master; see [`Blueprint`].
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Outlook {
    pub needs: Vec<Need>,
    pub unknown: Vec<Program>,
    pub kubelet_flags: Flags,
    /// Whether kubelet needs more than kubeadm gives it, before etcd changes.
    pub completes_kubelet: bool,
    pub has_later_pods: bool,
    /// The SANs of the apiserver's certificate, if an earlier attempt to join has created it.
    pub sans: Option<Vec<San>>,
}

/// Does not read anything again that `remote` has cached. `api` is the apiserver that has listed the nodes.
pub async fn read(cluster: &Cluster, remote: &Reader, observed: &Observed, api: Option<&KubeLook>) -> Parity {
    let can_join = cluster.installed() == Installed::Kubeadm;
    let is_new = |node: &&Node| node.role == Role::New || cluster.unfinished.contains(&node.name);
    let new = cluster.masters.target().filter(is_new);
    let new: Vec<_> = new.filter(|node| can_join && observed.host(&node.name).is_some()).collect();
    let mut parity = Parity::default();
    if new.is_empty() && staying(cluster, observed).len() < 2 {
        return parity;
    }
    let mut setups = Vec::new();
    for (host, setup) in Setup::read_all(cluster, remote, observed, new.is_empty()).await {
        match setup {
            Ok(setup) => setups.push(setup),
            Err(error) => parity.unreadable.push((host, error)),
        }
    }
    parity.differences = differences(&setups, &blanking(cluster, observed));
    let Some(model) = choose(cluster, observed, &setups, &parity.differences).filter(|_| !new.is_empty()) else {
        return parity;
    };
    let settings = observed.joining.settings.as_ref().and_then(|read| read.as_ref().ok()?.as_ref());
    if let Some((settings, api)) = settings.zip(api) {
        // Without it, the step compares the file that kubeadm has written.
        parity.plain_kubelet = kubelet_config(api, settings).await.ok().flatten();
        parity.by_hand = by_hand(cluster, settings, model, parity.plain_kubelet.as_deref());
    }
    for node in new {
        match Blueprint::of(cluster, remote, observed, &setups, &model.host, node).await {
            Ok(blueprint) => {
                let has_other_config =
                    parity.plain_kubelet.is_none() || parity.by_hand.contains_key(Program::Kubelet.name());
                let path = cluster.layout(node).kube.pki.join("apiserver.crt");
                let cert = remote.on(&node.name).cert(&path).await.ok().flatten();
                let outlook = Outlook {
                    sans: cert.map(|cert| cert.sans),
                    completes_kubelet: has_other_config || !blueprint.sockets.is_empty(),
                    has_later_pods: !blueprint.later_pods.is_empty(),
                    needs: blueprint.needs,
                    unknown: blueprint.unknown,
                    kubelet_flags: blueprint.kubelet_flags,
                };
                parity.new.insert(node.name.clone(), outlook);
            }
            Err(error) => parity.unreadable.push((node.name.clone(), error)),
        }
    }
    parity.model = Some(model.host.clone());
    parity
}

fn choose<'a>(cluster: &Cluster, observed: &Observed, setups: &'a [Setup], found: &[Difference]) -> Option<&'a Setup> {
    setups.iter().min_by_key(|setup| {
        let member = cluster.node(&setup.host).and_then(|node| observed.member(cluster, node));
        let missing = POD_PROGRAMS.iter().filter(|program| !setup.pods.contains_key(program.name())).count();
        let odd = found.iter().filter(|difference| difference.odd.contains(&setup.host));
        let odd: usize = odd.flat_map(|difference| difference.names.values()).map(Vec::len).sum();
        (!member.is_some_and(Member::healthy), missing, odd)
    })
}

fn by_hand(
    cluster: &Cluster,
    settings: &Settings,
    model: &Setup,
    plain_kubelet: Option<&str>,
) -> BTreeMap<&'static str, Vec<String>> {
    let mut found = BTreeMap::new();
    for program in POD_PROGRAMS {
        if let Some(file) = model.pods.get(program.name()) {
            found.insert(program.name(), settings.unknown_in(&file.text, cluster.ports.api));
        }
    }
    if let Some((plain, (path, config))) = plain_kubelet.zip(model.kubelet_config.as_ref())
        && path.as_os_str() == super::blueprint::KUBEADM_CONFIG
    {
        found.insert(Program::Kubelet.name(), changed_settings(plain, config));
    }
    found.retain(|_, names| !names.is_empty());
    found
}
