//! Maps the owners of the files in a backup to the accounts of the new host.

use std::collections::BTreeSet;

use super::model::{NewMaster, blocker};
use crate::{
    cluster::KubeLayout,
    inspect::{Code, Finding, Severity, parity::ids_in_manifest, prerequisites::is_taken},
    lang::listed,
    remote::{
        HostReader, RemoteError, clean,
        op::Owner,
        script::accounts::{Account, AccountKind},
    },
};

fn accounts_of(owner: &Owner) -> [Account; 2] {
    [
        Account { kind: AccountKind::User, name: owner.user.clone() },
        Account { kind: AccountKind::Group, name: owner.group.clone() },
    ]
}

/// Lists the accounts to create. Root takes the place of an owner that cannot be mapped, such as an ID in an older backup
/// that belongs to an account of this host; the result warns about that.
pub(super) async fn map(host: HostReader<'_>, master: &mut NewMaster) -> Result<Option<Finding>, RemoteError> {
    let manifests = KubeLayout::default().manifests;
    let pods = master.files.iter().chain(&master.manifests).filter(|file| file.path.starts_with(&manifests));
    let of_pods: BTreeSet<_> = pods.flat_map(|file| ids_in_manifest(file.text())).collect();
    let files = master.files.iter_mut().chain(&mut master.manifests).map(|file| (&file.path, &mut file.owner));
    let owned: Vec<_> = files.chain(master.dirs.iter_mut().map(|dir| (&dir.path, &mut dir.owner))).collect();
    let mut accounts: BTreeSet<_> = owned.iter().flat_map(|(_, owner)| accounts_of(owner)).collect();
    accounts.retain(|account| account.name != "root" && !of_pods.contains(account));
    let known = host.accounts(accounts.iter().map(|account| account.name.clone()).collect()).await?;

    let mut unmapped = BTreeSet::new();
    for account in accounts.into_iter().filter(|account| known.iter().all(|own| own.account != *account)) {
        if account.can_be_created() {
            master.accounts.insert(account);
        } else if account.bare_id().is_none_or(|id| is_taken(account.kind, id, &known)) {
            unmapped.insert(account);
        }
    }
    let mut changed = BTreeSet::new();
    for (path, owner) in owned {
        for (account, name) in accounts_of(owner).iter().zip([&mut owner.user, &mut owner.group]) {
            if unmapped.contains(account) {
                *name = "root".into();
                changed.insert(clean::line(&path.to_string_lossy()));
            }
        }
    }
    if changed.is_empty() {
        return Ok(None);
    }
    let what = tr!(
        "root will own these files, because their owners cannot be mapped by name: {paths}",
        paths = listed(changed)
    );
    let fix = trs!("If another account needs these files, change their owner after the restore.");
    Ok(Some(Finding { code: Code::HostOwner, severity: Severity::Warn, ..blocker(Some(&master.node.name), what, fix) }))
}
