//! Finds the cluster of a command with `-i`.

use std::{path::Path, sync::Arc};

use super::{
    commands::no_tui::{Console, asker},
    session::{Hosts, Session},
};
use crate::{
    cluster::{
        Cluster,
        inventory::{Inventory, RoleGroups},
    },
    inspect::discover::{for_logins, identify},
};

/// A wrong variable can be in the line of each host.
const MOST_MESSAGES: usize = 20;

/// Messages go to standard error.
pub(super) async fn find(path: &Path, groups: RoleGroups, console: &Console) -> Result<Arc<Cluster>, u8> {
    let inventory = Inventory::load(path)
        .and_then(|inventory| inventory.with_groups(groups))
        .map_err(|problem| console.bad_file(problem))?;
    let home = std::env::home_dir().filter(|home| home.is_absolute());
    let listed = inventory.hosts(home.as_deref()).map_err(|problems| {
        console.bad_file(problems.iter().take(MOST_MESSAGES).map(ToString::to_string).collect::<Vec<_>>().join("\n"))
    })?;
    for note in listed.notes.iter().take(MOST_MESSAGES) {
        console.mention(format!("[inventory] {note}"));
    }
    if let more @ 1.. = listed.notes.len().saturating_sub(MOST_MESSAGES) {
        console.mention(format!("[inventory] {}", tr!("{more} more problems are not shown", more)));
    }
    let path = std::path::absolute(path).map_err(|error| console.bad_input(error))?;
    let start = for_logins(&cluster_name(&path), &listed.hosts).ok_or(super::exit::BAD_INPUT)?;
    let session = Session::new(&Hosts::Real(Arc::new(start.clone())), asker(), None);
    let cluster = identify(&start, &listed.hosts, &session.reader()).await;
    Ok(Arc::new(Cluster { inventory: Some(path), ..cluster.map_err(|problem| console.bad_file(problem))? }))
}

/// `prod` for `prod.ini` and for `inventory/prod/hosts.yaml`.
fn cluster_name(path: &Path) -> String {
    let is_name = |name: &&str| {
        name.starts_with(|c: char| c.is_ascii_alphanumeric())
            && name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
            && !["hosts", "inventory"].contains(name)
    };
    path.ancestors()
        .filter_map(|path| path.file_stem()?.to_str())
        .take(3)
        .find(is_name)
        .unwrap_or("inventory")
        .to_owned()
}
