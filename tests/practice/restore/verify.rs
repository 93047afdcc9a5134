//! `banister backup --verify`, and the same test of the keys in each new backup.

use std::{num::NonZero, path::Path, process::Command};

use banister::{
    backups::Backup,
    engine::Outcome,
    inspect::restore::verification::{Verdict, test_file},
    procedures::{BackUp, Task, VerifyBackup},
};

use super::usable::{back_up, edit_configs, encrypted_cluster, listed, rotate};

#[track_caller]
fn assert_verified(backup: &Path, more: &[&str], code: i32, lines: &[&str]) {
    let home = tempfile::tempdir().unwrap();
    let output = Command::new(env!("CARGO_BIN_EXE_banister"))
        .args(["backup", "--lang", "en", "--verify"])
        .arg(backup)
        .args(more)
        .envs(["XDG_STATE_HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"].map(|name| (name, home.path())))
        .output()
        .unwrap();
    let text = String::from_utf8([output.stdout, output.stderr].concat()).unwrap();
    assert_eq!(output.status.code(), Some(code), "{text}");
    for line in lines {
        assert!(text.contains(line), "{line:?} is missing in:\n{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn the_command_says_what_has_passed_has_failed_and_was_not_tested() {
    let mut outage = encrypted_cluster();
    let backup = back_up(&mut outage).await;
    let passed =
        ["[passed] checksums", "[passed] private keys", "[passed] encryption keys in the backup: they decrypt all"];
    assert_verified(&backup, &[], 0, &passed);
    assert_verified(&backup, &["-o", "json"], 0, &[r#""part":"trial-restore","verdict":"not-tested""#]);
    assert_verified(&backup, &["practice:kubeadm"], 4, &["[not tested] trial restore", "a different CA"]);
    assert_verified(&backup.with_extension("typo"), &[], 2, &["cannot read it"]);

    let mut bytes = std::fs::read(&backup).unwrap();
    let in_snapshot = bytes.len() - 9000;
    bytes[in_snapshot] ^= 1;
    for damaged in [&bytes[..], &bytes[..in_snapshot]] {
        std::fs::write(&backup, damaged).unwrap();
        assert_verified(&backup, &["--quiet"], 1, &["[FAILED] checksums", "[not tested] private keys"]);
    }
}

#[tokio::test(start_paused = true)]
async fn the_trial_restore_leaves_nothing_behind_and_needs_no_quorum() {
    let mut outage = encrypted_cluster();
    let backup = Backup::open(&back_up(&mut outage).await, None).unwrap();
    rotate(&outage, "key2");
    let session = outage.session();
    let intact = test_file(backup.clone(), &mut drop).await.unwrap();
    let masters = intact.test_masters(&Box::pin(session.check()).await, &session.reader()).await;
    assert!(masters.verdict == Verdict::Warning && masters.text.contains("lacks aescbc/key1"), "{masters:?}");

    outage.lose_two();
    outage.desk.host("master01", |host| host.files.make_dirs(&outage.file.backup_dir, 0o700).unwrap());
    outage.desk.practice.pass(std::time::Duration::from_mins(2));
    let told = outage.run_in_vain(VerifyBackup::of(&backup, None)).await;
    assert!(told.ends(Outcome::Done).operations.iter().any(|line| line.contains("test that etcd starts")));
}

#[tokio::test(start_paused = true)]
async fn a_backup_that_lacks_its_encryption_key_fails_and_displaces_no_other() {
    let mut outage = encrypted_cluster();
    let good = back_up(&mut outage).await;
    // The running apiservers still have the key.
    edit_configs(&outage, "name: key1", "name: key2");
    let nightly = |keep| Task::whole(BackUp { keep: NonZero::new(keep), ..BackUp::default() });
    outage.run(nightly(1)).await.ends(Outcome::Refused).says("secrets (aescbc/key1)");
    assert_verified(&listed(&outage)[0], &[], 1, &["[FAILED] encryption keys in the backup"]);
    edit_configs(&outage, "name: key2", "name: key1");
    outage.run(nightly(2)).await.ends(Outcome::Done);
    assert!(good.exists());
}
