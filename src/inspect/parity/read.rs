//! The comparison of the masters in the preflight check.

use std::collections::BTreeMap;

use super::{
    Blueprint, Difference, KUBEADM_CONFIG, Need, Setup, differences,
    setup::{blanking, staying},
};
use crate::{
    cluster::{Cluster, HostName, Installed, Node, Role},
    formats::flags::Flags,
    inspect::{
        Observed, POD_PROGRAMS,
        encryption::Keyring,
        endpoint::ApiMap,
        kubeadm::{ManualEdit, Settings, kubelet_config},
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
    /// The names of the masters' settings that kubeadm does not know, by component.
    pub by_hand: BTreeMap<&'static str, Vec<String>>,
    /// The same for those that the patches of `config adopt` keep.
    pub patched: BTreeMap<&'static str, Vec<String>>,
    /// The masters and etcd hosts on which a timer is about to roll back a change.
    pub unconfirmed: Vec<HostName>,
    /// Whether a master's encryption config is in the middle of a change of its key.
    pub has_unfinished_key: bool,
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

/// The text of kubelet's configuration as kubeadm writes it, and kubeadm's other settings.
pub type Stored = (Option<String>, Settings);

/// `None` without kubeadm. It needs only the API, so it can run while the hosts are read.
pub async fn read_stored(cluster: &Cluster, api: &KubeLook) -> Option<Stored> {
    if cluster.installed() != Installed::Kubeadm {
        return None;
    }
    let usual = ApiMap { name: "kubelet-config", entry: "kubelet", key: "", ..ApiMap::SETTINGS };
    let (settings, usual) = tokio::join!(Settings::read(api), usual.read(api));
    let settings = settings.ok()??;
    let kubelet = match usual {
        Ok(Some(seen)) => Some(seen.text),
        // Without it, the step compares the file that kubeadm has written.
        _ => kubelet_config(api, &settings).await.ok().flatten(),
    };
    Some((kubelet, settings))
}

/// Does not read anything again that `remote` has cached.
pub async fn read(cluster: &Cluster, remote: &Reader, observed: &Observed, stored: Option<Stored>) -> Parity {
    let can_join = cluster.installed() == Installed::Kubeadm;
    let is_new = |node: &&Node| node.role == Role::New || cluster.unfinished.contains(&node.name);
    let new = cluster.masters.target().filter(is_new);
    let new: Vec<_> = new.filter(|node| can_join && observed.host(&node.name).is_some()).collect();
    let mut parity = Parity::default();
    for node in
        cluster.masters.keep.iter().chain(&cluster.etcd_hosts.keep).filter(|node| observed.host(&node.name).is_some())
    {
        if remote.on(&node.name).unconfirmed_files().await.is_ok_and(|files| !files.is_empty()) {
            parity.unconfirmed.push(node.name.clone());
        }
    }
    let keyrings = Keyring::of_masters(cluster, observed, remote).await.unwrap_or_default();
    parity.has_unfinished_key = keyrings.iter().any(Keyring::is_unfinished);
    if !can_join && staying(cluster, observed).len() < 2 {
        return parity;
    }
    let all = Setup::read_all(cluster, remote, observed, new.is_empty()).await;
    let mut setups = Vec::new();
    for (host, setup) in all {
        match setup {
            Ok(setup) => setups.push(setup),
            Err(error) => parity.unreadable.push((host, error)),
        }
    }
    parity.differences = differences(&setups, &blanking(cluster, observed));
    if let Some((plain_kubelet, settings)) = stored {
        parity.plain_kubelet = plain_kubelet;
        for setup in &setups {
            parity.add_edits(cluster, remote, &settings, setup).await;
        }
    }
    let Some(model) = choose(cluster, observed, &setups, &parity.differences).filter(|_| !new.is_empty()) else {
        return parity;
    };
    for node in new {
        match Blueprint::of(cluster, remote, observed, &setups, &model.host, node).await {
            Ok(blueprint) => {
                let has_other_config = parity.plain_kubelet.is_none() || !parity.kubelet_edits(model).is_empty();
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

impl Parity {
    fn kubelet_edits(&self, setup: &Setup) -> Vec<ManualEdit> {
        let own = setup.kubelet_config.as_ref().filter(|(path, _)| path.as_os_str() == KUBEADM_CONFIG);
        self.plain_kubelet
            .as_ref()
            .zip(own)
            .map(|(plain, (_, own))| ManualEdit::of_kubelet(plain, own))
            .unwrap_or_default()
    }

    async fn add_edits(&mut self, cluster: &Cluster, remote: &Reader, settings: &Settings, setup: &Setup) {
        let port = cluster.node(&setup.host).map_or(cluster.ports.api, |node| cluster.api_port(node));
        let of_pod = |program: Program| Some((program, settings.edits_in(&setup.pods.get(program.name())?.text, port)));
        let pods = POD_PROGRAMS.into_iter().filter(|program| settings.generates(*program)).filter_map(of_pod);
        let all: Vec<_> = pods.chain([(Program::Kubelet, self.kubelet_edits(setup))]).collect();
        for (program, edits) in all.into_iter().filter(|(_, edits)| !edits.is_empty()) {
            let patch = ManualEdit::read_patch(remote, &setup.host, program).await.unwrap_or_default();
            for edit in edits {
                let list = if edit.is_in(&patch) { &mut self.patched } else { &mut self.by_hand };
                let names = list.entry(program.name()).or_default();
                if !names.contains(&edit.name) {
                    names.push(edit.name);
                }
            }
        }
    }
}
