//! No change leaves a private key or a Secret where it is not needed.

mod local;
mod removal;
mod rotation;

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
    sync::Arc,
};

use banister::{
    cluster::Role,
    engine::Outcome,
    formats::pem::{self, Block},
    practice::files::Kind,
    procedures::{BackUp, Defrag, Extend, Goal, Renew, Undo},
};

use super::{restore::outage::Outage, settings::cluster, transitions::rotate};

const BACKUPS: &str = "/root/backup";
const VAULT: &str = "/var/lib/banister/rotation-keys.json";

/// A private key in a file.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
struct Held {
    host: String,
    path: PathBuf,
    key: String,
}

impl Held {
    /// Whether it is in a file that banister keeps for itself.
    fn is_extra(&self) -> bool {
        self.path.starts_with(BACKUPS) || self.path == Path::new(VAULT)
    }
}

/// All private keys on all hosts: as PEM, in base64 or in JSON.
fn all_keys(outage: &Outage) -> Vec<Held> {
    outage.desk.practice.with(|world| {
        let mut all = Vec::new();
        for host in world.hosts.values() {
            for (path, entry) in host.files.below(Path::new("/")) {
                let Kind::File(bytes) = &entry.kind else { continue };
                let Ok(text) = std::str::from_utf8(bytes) else { continue };
                let blocks = pem::blocks(&text.replace("\\n", "\n").replace('"', "\n"));
                let held = |key| Held { host: host.name.to_string(), path: path.clone(), key };
                all.extend(blocks.iter().filter_map(Block::key).map(|key| held(key.public_key_fingerprint())));
            }
        }
        all
    })
}

/// The copies that banister keeps of keys that a host still has in its own files.
fn extra_live_keys(outage: &Outage) -> Vec<Held> {
    let (mut extra, own): (Vec<_>, Vec<_>) = all_keys(outage).into_iter().partition(Held::is_extra);
    extra.retain(|copy| own.iter().any(|held| held.key == copy.key));
    extra
}

/// The hosts and paths of the keys in the hosts' own files.
fn places(outage: &Outage) -> BTreeSet<(String, PathBuf)> {
    all_keys(outage).into_iter().filter(|held| !held.is_extra()).map(|held| (held.host, held.path)).collect()
}

pub fn remove_master(outage: &mut Outage, name: &str) {
    let masters = &mut Arc::make_mut(&mut outage.file).masters;
    let mut old = masters.keep.remove(masters.keep.iter().position(|node| node.name.as_str() == name).unwrap());
    old.role = Role::Removed;
    masters.remove.push(old);
}

async fn change(outage: &mut Outage, goal: impl Into<Goal>) {
    outage.run_all(goal).await.ends(Outcome::Done);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn after_each_kind_of_change_a_live_key_is_only_on_the_hosts_that_use_it() {
    let outage = &mut cluster("kubeadm");
    let before = places(outage);
    let changes: [Goal; 6] = [
        BackUp::default().into(),
        Renew::ALL.into(),
        Undo.into(),
        Defrag { all: true, ..Defrag::default() }.into(),
        Extend::default().into(),
        rotate().into(),
    ];
    for goal in changes {
        let id = goal.id();
        change(outage, goal).await;
        assert_eq!(places(outage), before, "{id}");
        let all = all_keys(outage);
        for copy in extra_live_keys(outage) {
            let is_used_there =
                all.iter().any(|own| !own.is_extra() && (&own.host, &own.key) == (&copy.host, &copy.key));
            assert!(is_used_there && copy.path.starts_with(BACKUPS), "{id}: {copy:?}");
        }
    }
    assert_eq!(extra_live_keys(outage), []);
}
