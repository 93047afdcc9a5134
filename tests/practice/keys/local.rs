//! What banister saves is encrypted on request, and does not pile up.

use std::{
    path::{Path, PathBuf},
    sync::Arc,
};

use banister::{
    backups::PublicKey,
    cluster::file,
    engine::{Outcome, Phase},
    procedures::{BackUp, Defrag, Extend, Masters, Renew, Task, Undo},
};

use super::{BACKUPS, Outage, change, cluster, remove_master};
use crate::practice::{backup::keygen, restore::outage::newest};

fn files_below(dir: &Path) -> Vec<PathBuf> {
    let entries = std::fs::read_dir(dir).into_iter().flatten().map(|entry| entry.unwrap().path());
    entries.flat_map(|path| if path.is_dir() { files_below(&path) } else { vec![path] }).collect()
}

/// The files on the operator's machine whose names contain a word.
fn saved(outage: &Outage, word: &str) -> Vec<PathBuf> {
    let mut all = files_below(&outage.desk.home.path().join("a/data"));
    all.retain(|path| path.file_name().unwrap().to_string_lossy().contains(word));
    all.sort();
    all
}

/// The number of directories on a host that have this entry.
fn dirs_with(outage: &Outage, host: &str, entry: &str) -> usize {
    outage.desk.host(host, |host| {
        host.files
            .children(Path::new(BACKUPS))
            .iter()
            .filter(|dir| host.files.entry(&dir.join(entry)).is_some())
            .count()
    })
}

fn encrypt(outage: &mut Outage) -> PathBuf {
    let identity = outage.desk.home.path().join("identity");
    let text = format!("{}encrypt_to: {}\n", file::write(&outage.file), keygen(&identity));
    Arc::make_mut(&mut outage.file).encrypt_to = file::parse(&text, "file".as_ref(), None).unwrap().encrypt_to;
    identity
}

#[tokio::test(start_paused = true)]
async fn with_recipients_in_the_cluster_file_no_secret_is_saved_in_plain_text() {
    let outage = &mut cluster("kubeadm");
    encrypt(outage);
    change(outage, Defrag { all: true, ..Defrag::default() }).await;
    change(outage, Extend::default()).await;
    change(outage, BackUp::default()).await;
    for word in [".db.age", "admin.conf.age", ".tar.age"] {
        assert!(!saved(outage, word).is_empty(), "{word}: {:?}", saved(outage, ""));
    }
    for path in saved(outage, "") {
        let is_public = path.ends_with("ca.crt") || path.extension().is_some_and(|end| end == "json" || end == "txt");
        assert!(is_public || std::fs::read(&path).unwrap().starts_with(b"age-encryption.org/"), "{}", path.display());
    }
}

#[tokio::test(start_paused = true)]
async fn the_flag_of_a_backup_replaces_the_recipients_of_the_file() {
    let outage = &mut cluster("kubeadm");
    let of_file = encrypt(outage);
    let of_flag = outage.desk.home.path().join("other");
    change(outage, BackUp { encrypt_to: PublicKey::parse_all(&[keygen(&of_flag)]).unwrap(), ..BackUp::default() })
        .await;
    let opens =
        |identity: &Path| banister::backups::Backup::open(&saved(outage, ".tar.age")[0], Some(identity)).is_ok();
    assert!(opens(&of_flag) && !opens(&of_file));
}

#[test]
fn a_private_key_in_place_of_a_recipient_is_refused_and_not_shown() {
    for value in ["AGE-SECRET-KEY-1QQPQ", "[AGE-SECRET-KEY-1QQPQ]", "[]", "", "{ a: b }"] {
        let text = format!("cluster: c\nmasters: [{{ name: a, address: 10.0.0.1 }}]\nencrypt_to: {value}\n");
        let said = file::parse(&text, "c.yaml".as_ref(), None).unwrap_err().to_string();
        assert!(said.contains("c.yaml:3: `encrypt_to`") && !said.contains("QQPQ"), "{said}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_restore_asks_for_the_key_of_a_newer_snapshot_and_then_uses_it() {
    let outage = &mut cluster("kubeadm");
    change(outage, BackUp::default()).await;
    let identity = encrypt(outage);
    outage.write_map("prices");
    outage.desk.practice.pass(std::time::Duration::from_mins(1));
    change(outage, Renew::ALL).await;
    for host in ["master01", "master02", "master03"] {
        outage.desk.host(host, |host| host.files.remove(BACKUPS.as_ref())).unwrap();
    }
    outage.lose_all_data();
    outage.assert_blocked(newest(), "--identity").await;
    let mut restore = newest();
    restore.0.identity = Some(identity);
    change(outage, restore).await;
    assert_eq!(outage.maps(), ["prices"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn only_three_changes_keep_their_snapshots_and_each_can_still_be_rolled_back() {
    let outage = &mut cluster("kubeadm");
    let cert = |outage: &Outage| outage.desk.practice.read_text("master02:/etc/kubernetes/pki/apiserver.crt").unwrap();
    let first = cert(outage);
    for _ in 0..4 {
        change(outage, Renew::ALL).await;
    }
    assert_eq!((saved(outage, ".db").len(), dirs_with(outage, "master02", "files")), (3, 3));
    // A run with nothing to do is not one of the three.
    change(outage, Renew::default()).await;
    assert_eq!(saved(outage, ".db").len(), 3);
    for _ in 0..4 {
        change(outage, Undo).await;
    }
    assert_eq!(cert(outage), first);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_changes_before_a_removal_are_deleted_from_all_hosts() {
    let outage = &mut Outage::new("etcd-3.4");
    outage.has_referee = false;
    change(outage, Renew::ALL).await;
    let first = outage.desk.host("node01", |host| host.files.children(Path::new(BACKUPS))).remove(0);
    remove_master(outage, "master03");
    change(outage, Masters).await;
    Arc::make_mut(&mut outage.file).masters.remove.clear();
    let is_left =
        |outage: &Outage| ["master01", "node01"].map(|host| outage.desk.host(host, |host| host.files.is_dir(&first)));
    let mut left = Vec::new();
    for _ in 0..2 {
        change(outage, Renew::ALL).await;
        left.push(is_left(outage));
    }
    assert_eq!(left, [[true; 2], [false; 2]]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn earlier_releases_and_unfinished_changes_keep_their_copies() {
    let outage = &mut cluster("kubeadm");
    change(outage, Renew::ALL).await;
    for log in files_below(&outage.desk.home.path().join("a/state")) {
        let text = std::fs::read_to_string(&log).unwrap();
        std::fs::write(&log, text.replace(",\"has_all_phases\":true", "")).unwrap();
    }
    let defrag = Defrag { all: true, ..Defrag::default() };
    outage.run(Task { goal: defrag.into(), stop_after: Some(Phase::BACKUP) }).await.ends(Outcome::Done);
    for _ in 0..4 {
        change(outage, Renew::ALL).await;
    }
    assert_eq!(saved(outage, ".db").len(), 2 + 3);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_change_succeeds_even_if_the_old_copies_cannot_be_deleted() {
    let outage = &mut cluster("kubeadm");
    for _ in 0..3 {
        change(outage, Renew::ALL).await;
    }
    let oldest = saved(outage, ".db")[0].parent().unwrap().to_owned();
    std::fs::remove_dir_all(&oldest).unwrap();
    std::fs::write(&oldest, "not a directory").unwrap();
    change(outage, Renew::ALL).await;
    assert!(oldest.exists());
}
