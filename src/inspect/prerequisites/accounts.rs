//! Finds the owners of the files that a new host gets. Owners are mapped by name, because the same ID can belong to a
//! different account on each host.

use std::{
    collections::BTreeSet,
    ops::Range,
    path::{Path, PathBuf},
};

use super::{Prerequisites, read::Pair};
use crate::{
    cluster::{Installed, Layout},
    inspect::{
        Code, Finding, Severity,
        kubeadm::shared_files,
        parity::{copied, named_by_components, of_other_units},
    },
    remote::{
        FileKind, HostReader, RemoteError,
        script::{
            accounts::{Account, AccountKind, HostAccount},
            processes::Program,
            shell::{q, qp},
        },
    },
};

/// `useradd --system` counts down from 999, so the accounts that a run creates get IDs in this range.
const NEXT_SYSTEM_IDS: Range<u32> = 950..1000;

const BINARY_DIRS: [&str; 4] = ["/usr/bin", "/usr/sbin", "/usr/local/bin", "/usr/local/sbin"];

/// Returns those of the accounts that a host does not have.
pub async fn missing_accounts(
    host: HostReader<'_>,
    accounts: &BTreeSet<Account>,
) -> Result<BTreeSet<Account>, RemoteError> {
    let known = host.accounts(accounts.iter().map(|account| account.name.clone()).collect()).await?;
    Ok(accounts.iter().filter(|account| known.iter().all(|found| found.account != **account)).cloned().collect())
}

/// Whether an ID belongs to one of the `known` accounts of a host, or could be given to its next system account.
pub fn is_taken(kind: AccountKind, id: u32, known: &[HostAccount]) -> bool {
    NEXT_SYSTEM_IDS.contains(&id) || known.iter().any(|found| found.account.kind == kind && found.id == id)
}

pub(super) async fn compare(pair: &Pair<'_>, found: &mut Prerequisites) -> Result<(), RemoteError> {
    let mut owners = owners_of_kubernetes(pair).await?;
    for owner in owners_of_etcd(pair).await? {
        if owners.iter().all(|known| known.account != owner.account) {
            owners.push(owner);
        }
    }
    owners.retain(|owner| owner.id != 0);
    let known = pair.on_new().accounts(owners.iter().map(|owner| owner.account.name.clone()).collect()).await?;
    let of_pods = pair.setup.ids_of_pods();
    for owner in owners {
        let own = known.iter().find(|own| own.account == owner.account);
        let number = Account { kind: owner.account.kind, name: owner.id.to_string() };
        if owner.account == number {
            // A pod that runs with this ID needs it on every host.
            if !of_pods.contains(&number) && is_taken(number.kind, owner.id, &known) {
                found.findings.push(nameless(pair, &owner));
            }
        } else if of_pods.contains(&number) && own.is_none_or(|own| own.id != owner.id) {
            found.findings.push(needs_same_id(pair, &owner, own.is_some()));
        } else if own.is_none() && owner.account.can_be_created() {
            found.accounts.insert(owner.account);
        } else if own.is_none() {
            found.findings.push(not_local(pair, &owner));
        }
    }
    Ok(())
}

async fn owners_of_kubernetes(pair: &Pair<'_>) -> Result<Vec<HostAccount>, RemoteError> {
    let layout = pair.cluster.layout(pair.source);
    let is_master = !pair.cluster.is_etcd_host(pair.new);
    let mut paths = pair.setup.copied_paths();
    let mut trees = Vec::new();
    paths.extend(pair.balancer_paths());
    if is_master && layout.kube.installed == Installed::Kubeadm {
        paths.extend(shared_files(layout));
        if copies_kubeadm(pair) {
            paths.extend(binaries(pair, &copied::KUBEADM_BINARIES));
            paths.extend([layout.kube.kubelet_unit_file.clone(), copied::CRICTL.into()]);
            if pair.on_new().names(copied::CNI_PLUGINS.as_ref()).await?.is_empty() {
                trees.push(copied::CNI_PLUGINS.into());
            }
        }
    } else {
        paths.extend(named_by_components(pair.remote, pair.source, pair.seen).await?);
    }
    if is_master && layout.kube.installed == Installed::Copies {
        let has_proxy = pair.observed.masters_have_proxy(pair.cluster);
        paths.extend(of_other_units(pair.remote, pair.source, layout, has_proxy).await?);
        paths.extend(binaries(pair, &[&copied::BINARIES[..], &copied::HELPERS, &copied::CLIENTS].concat()));
        paths.extend([layout.kube.admin_conf.clone(), copied::CRICTL.into(), copied::DOCKER_CONFIG.into()]);
        trees = copied::roots(&layout.kube, Some(pair.seen));
        trees.push(layout.kube.pki.clone());
    }
    if installs_etcd(pair) {
        paths.retain(|path| !copied::is_of_etcd(layout, path));
    }
    owners(pair, paths, trees).await
}

/// Leaves out the account that etcd runs as, because the step that installs etcd creates it.
async fn owners_of_etcd(pair: &Pair<'_>) -> Result<Vec<HostAccount>, RemoteError> {
    let Layout { etcd, .. } = pair.cluster.layout(pair.source);
    let mut paths: BTreeSet<_> = etcd.files.all().cloned().collect();
    if !installs_etcd(pair) {
        return owners(pair, paths, Vec::new()).await;
    }
    paths.extend([etcd.dir.clone(), etcd.data.clone(), etcd.bin.clone(), etcd.flags_file().to_owned()]);
    let mut found = owners(pair, paths, vec![etcd.pki.clone()]).await?;
    found.retain(|owner| owner.account.name != etcd.user);
    Ok(found)
}

fn installs_etcd(pair: &Pair<'_>) -> bool {
    pair.cluster.has_etcd(pair.new) && !pair.cluster.layout(pair.source).etcd.is_pod()
}

fn copies_kubeadm(pair: &Pair<'_>) -> bool {
    let host = pair.observed.joining.hosts.get(&pair.new.name).and_then(|host| host.as_ref().ok());
    host.and_then(|host| host.kubeadm.as_ref()).is_some_and(|kubeadm| kubeadm.copies_programs)
}

/// The binaries that the source's units start, and the places where it can have the named ones.
fn binaries(pair: &Pair<'_>, names: &[&str]) -> Vec<PathBuf> {
    let is_copied = |program: &Program| match pair.cluster.installed() {
        Installed::Kubeadm => *program == Program::Kubelet,
        Installed::Copies => *program != Program::Etcd,
    };
    let components = Program::ALL.into_iter().filter(is_copied).filter_map(|program| pair.seen.components.get(program));
    let started: Vec<_> = components.filter_map(|component| component.unit.as_ref()?.executable.clone()).collect();
    let dirs = started.iter().filter_map(|path| path.parent()).chain(BINARY_DIRS.map(Path::new));
    let named: Vec<_> = dirs.flat_map(|dir| names.iter().map(move |name| dir.join(name))).collect();
    [started, named].concat()
}

/// Includes the owners of the parent directories that the new host lacks.
async fn owners(
    pair: &Pair<'_>,
    mut paths: BTreeSet<PathBuf>,
    trees: Vec<PathBuf>,
) -> Result<Vec<HostAccount>, RemoteError> {
    paths.retain(|path| path.is_absolute());
    let parents = paths.iter().chain(&trees).flat_map(|path| path.ancestors().skip(1));
    let parents: BTreeSet<_> = parents.map(Path::to_owned).collect();
    let states = pair.on_new().stat_small(parents.into_iter().collect(), Vec::new()).await?;
    paths.extend(states.into_values().filter(|dir| dir.kind == FileKind::Absent).map(|dir| dir.path));
    pair.on_source().owners(paths.into_iter().collect(), trees, copied::NEVER.map(PathBuf::from).into()).await
}

fn blocker(pair: &Pair<'_>, owner: &HostAccount, why: String, fix: String) -> Finding {
    let what = tr!(
        "{account}, which owns {path} on {source}, cannot be mapped to this host",
        account = owner.account.describe(),
        path = owner.owns.display(),
        source = pair.source.name
    );
    pair.finding(Code::HostOwner, Severity::Block, what, why, fix)
}

fn nameless(pair: &Pair<'_>, owner: &HostAccount) -> Finding {
    let id = owner.id;
    let path = qp(&owner.owns);
    let command = match owner.account.kind {
        AccountKind::User => format!("chown -hR --from={id} root {path}"),
        AccountKind::Group => format!("chown -hR --from=:{id} :root {path}"),
    };
    blocker(
        pair,
        owner,
        tr!(
            "This ID has no name on the existing host. On the new host, it could give another account access to the copy."
        ),
        tr!(
            "On {source}, create an account with this ID, or make root the owner of its files: `{command}`",
            source = pair.source.name,
            command
        ),
    )
}

fn needs_same_id(pair: &Pair<'_>, owner: &HostAccount, exists: bool) -> Finding {
    let tool = match (owner.account.kind, exists) {
        (AccountKind::User, false) => "useradd --system --no-user-group --uid",
        (AccountKind::User, true) => "usermod --uid",
        (AccountKind::Group, false) => "groupadd --system --gid",
        (AccountKind::Group, true) => "groupmod --gid",
    };
    let command = format!("{tool} {} -- {}", owner.id, q(&owner.account.name));
    blocker(
        pair,
        owner,
        tr!(
            "A static pod runs with the ID {id}, so it can only use its files if the account has the same ID here.",
            id = owner.id
        ),
        tr!("Make sure that no other account on this host has this ID, then run as root: `{command}`", command),
    )
}

fn not_local(pair: &Pair<'_>, owner: &HostAccount) -> Finding {
    blocker(
        pair,
        owner,
        tr!("This host has no such account, and the name is not valid for a local one."),
        tr!(
            "Connect this host to the same directory service, or change the owner of the file on {source}.",
            source = pair.source.name
        ),
    )
}
