//! Links instead of files and directories, and files with odd modes.

use std::path::{Path, PathBuf};

use banister::{
    engine::{Phase, event::Outcome},
    practice::{files::Kind, host::Host},
};

use crate::support::harness::{TestCluster, differences};

/// Moves a file or directory below /srv and puts a link in its place.
fn behind_link(host: &mut Host, path: &Path) -> PathBuf {
    let real = Path::new("/srv").join(path.strip_prefix("/").unwrap());
    host.files.make_dirs(real.parent().unwrap(), 0o755).unwrap();
    host.files.rename(path, &real).unwrap();
    host.files.link(path, &real).unwrap();
    real
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn links_stay_and_their_targets_are_changed_and_restored() {
    let desk = TestCluster::new("etcd-3.4");
    let etcd = desk.cluster().usual_layout().etcd.clone();
    let kube = desk.cluster().usual_layout().kube.clone();
    let worker = desk.cluster().workers[0].name.to_string();
    let links = [
        ("master01", &etcd.dir),
        ("master01", &etcd.unit_file),
        ("master02", &etcd.config),
        ("master02", &kube.pki),
        (&*worker, &kube.nginx_conf),
    ];
    let real = links.map(|(host, path)| desk.host(host, |h| behind_link(h, path)));
    let before = desk.state();
    let ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let is_link = |host: &str, path: &Path| {
        desk.host(host, |h| matches!(h.files.entry(path).map(|e| &e.kind), Some(Kind::Link(_))))
    };
    assert!(links.iter().all(|(host, path)| is_link(host, path)));
    let conf = desk.host(&worker, |h| (h.files.text(&real[4]).unwrap(), h.files.entry(&real[4]).unwrap().mode));
    assert!(conf.0.contains(&desk.cluster().masters.add[0].address.to_string()) && conf.1 == 0o644, "{conf:?}");
    // The backup has the files, not the link.
    let copied = desk.host("master01", |h| h.files.children(Path::new("/root/backup")).remove(0));
    let copied = copied.join("files").join(etcd.config.strip_prefix("/").unwrap());
    assert!(desk.host("master01", |h| h.files.text(&copied)).is_some(), "{}", copied.display());
    let ran = desk.undo_step().await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    let existing =
        |d: &String| ["master01:", "master02:", &worker].iter().any(|h| d.starts_with(h)) && !d.contains(" unit ");
    let wrong: Vec<_> = differences(&before, &desk.state()).into_iter().filter(existing).collect();
    assert_eq!(wrong, Vec::<String>::new());
}

#[tokio::test(start_paused = true)]
async fn a_file_that_everyone_can_write_stops_the_step() {
    let desk = TestCluster::new("etcd-3.4");
    let unit = desk.cluster().usual_layout().etcd.unit_file.clone();
    desk.host("master01", |h| {
        let mut entry = h.files.entry(&unit).unwrap().clone();
        entry.mode = 0o666;
        h.files.lay(&unit, entry);
    });
    let ran = desk.add().await;
    assert_eq!(ran.outcome, Outcome::Refused, "{}", ran.why);
    let failures = ran.failures();
    let finding = &failures.last().unwrap().refused[0];
    assert_eq!(finding.what, format!("{} on master01 is world-writable", unit.display()));
    assert!(finding.fix.contains("chmod o-w"), "{}", finding.fix);
}
