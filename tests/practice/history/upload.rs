//! The upload command of a backup.

use std::{fs, path::Path, time::Duration};

use banister::{
    engine::Outcome,
    inspect::{Code, Severity, json::as_json},
    procedures::{BackUp, Task},
};

use super::cron::{files, finding_of_check, keep, save};
use crate::practice::restore::outage::Outage;

fn uploading(command: &str, limit: Duration) -> BackUp {
    BackUp { upload: Some((command.to_owned().into(), limit)), ..keep(1) }
}

/// The contents of all files below a directory.
fn stored(dir: &Path) -> String {
    let read = |path: &Path| {
        if path.is_dir() { stored(path) } else { String::from_utf8_lossy(&fs::read(path).unwrap()).into_owned() }
    };
    fs::read_dir(dir).unwrap().map(|entry| read(&entry.unwrap().path())).collect()
}

#[tokio::test(start_paused = true)]
async fn an_upload_gets_any_path_intact_and_is_recorded() {
    let mut outage = Outage::new("kubeadm");
    let copy = outage.desk.home.path().join("copy");
    let to = Some(outage.desk.home.path().join("it's $(false) \"a\" b"));
    let command = format!("cp \"$BANISTER_BACKUP\" '{}'", copy.display());
    let saved = save(&mut outage, BackUp { to, ..uploading(&command, Duration::from_mins(1)) }).await;
    assert_eq!(fs::read(copy).unwrap(), fs::read(saved).unwrap());
    let checked = outage.session().check().await;
    assert_eq!(as_json(&checked.cluster, &checked.observed, &[])["backup"]["uploaded"], true);
    assert_eq!(finding_of_check(&mut outage).await, None);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_failed_upload_deletes_nothing_hides_its_command_and_is_a_warning() {
    let mut outage = Outage::new("kubeadm");
    save(&mut outage, keep(1)).await;
    let command = r"KEY=hunter2hunter2; seq 100000; printf '\033[2J'; echo no way in: $KEY >&2; exit 7";
    let told = outage.run(Task::whole(uploading(command, Duration::from_mins(1)))).await;
    told.ends(Outcome::Failed).says("exit status: 7").says("no way in").says("no older backup was deleted");
    assert!(!told.text.contains('\u{1b}') && !told.text.contains("99990"), "{}", told.text);
    let everything = format!("{}{:?}{}", told.text, told.plans, stored(outage.desk.home.path()));
    assert!(!everything.contains("hunter2") && !everything.contains("seq 100000"));
    assert_eq!(files(&outage).len(), 2);
    assert_eq!(finding_of_check(&mut outage).await, Some((Code::BackupUploadFailed, Severity::Warn)));

    let newest = save(&mut outage, uploading("true", Duration::from_mins(1))).await;
    assert_eq!(files(&outage), [newest]);
    assert_eq!(finding_of_check(&mut outage).await, None);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_upload_that_hangs_is_stopped_with_its_children() {
    let mut outage = Outage::new("kubeadm");
    let late = outage.desk.home.path().join("late");
    let command = format!("(sleep 2; touch '{}') & sleep 600", late.display());
    let told = outage.run(Task::whole(uploading(&command, Duration::from_millis(100)))).await;
    told.ends(Outcome::Failed).says("--upload-timeout");
    std::thread::sleep(Duration::from_secs(1));
    assert!(!late.exists());
    assert_eq!(finding_of_check(&mut outage).await, Some((Code::BackupUploadFailed, Severity::Warn)));
}
