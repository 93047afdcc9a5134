//! `banister backup`: what its file has, when it refuses, what it deletes, and what `check` says about it.

use std::{
    fs,
    io::{Read, Seek, SeekFrom},
    num::NonZero,
    os::unix::fs::PermissionsExt,
    path::{Path, PathBuf},
    process::Command,
};

use age::secrecy::ExposeSecret;
use banister::{
    backups::{self, Backup, Blob, Draft, Kind, Listed, Manifest, Problem, PublicKey},
    engine::{Outcome, confirm::Choice},
    inspect::{Code, Severity, backup::Limits, json::as_json, prometheus::Metrics},
    practice::Fault,
    procedures::{BackUp, Goal, Masters, RoutineLogs},
};

use crate::support::harness::{Ran, TestCluster};

fn dir(cluster: &TestCluster) -> PathBuf {
    cluster.home.path().join("backups")
}

async fn run(cluster: &TestCluster, backup: BackUp) -> Ran {
    let prepared = cluster.prepare(backup, cluster.look().await).await;
    cluster.run(&prepared, &prepared.steps, Choice::Undo).await
}

pub async fn save(cluster: &TestCluster, backup: BackUp) -> Listed {
    let ran = run(cluster, backup).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    backups::list(&dir(cluster)).remove(0)
}

fn strike(cluster: &TestCluster, of: &Fault) {
    cluster.practice.strike(of);
}

/// Writes a private key, and returns its public key.
#[expect(deprecated, reason = "age-keygen makes X25519 keys unless it gets -pq")]
pub(super) fn keygen(file: &Path) -> String {
    let key = age::x25519::Identity::generate();
    fs::write(file, format!("# created: today\n{}\n", key.to_string().expose_secret())).unwrap();
    key.to_public().to_string()
}

fn temporary_files(cluster: &TestCluster) -> usize {
    let is_temporary = |path: &Path| path.to_string_lossy().contains("Z-backup");
    cluster.practice.with(|world| {
        world
            .hosts
            .values()
            .flat_map(|host| host.files.below(Path::new("/root")))
            .filter(|(path, _)| is_temporary(path))
            .count()
    })
}

#[tokio::test(start_paused = true)]
async fn tar_opens_a_backup_with_all_settings_and_no_logs_while_a_master_is_dead() {
    let cluster = TestCluster::new("production");
    cluster.practice.write_text("master01:/etc/kubernetes/audit/old.log", "an event").unwrap();
    let before = cluster.state();
    let saved = save(&cluster, BackUp::default()).await;
    assert_eq!(cluster.state(), before);
    assert_eq!(temporary_files(&cluster), 0);
    assert_eq!(saved.path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
    let mut by_hand = Command::new("sh");
    by_hand.args(["-ec", "tar xf \"$0\"; sha256sum -c SHA256SUMS"]).arg(&saved.path).current_dir(&cluster.home);
    let out = by_hand.output().unwrap();
    assert!(out.status.success() && out.stderr.is_empty(), "{out:?}");
    let names = String::from_utf8(out.stdout).unwrap();
    for name in [
        "master02/etc/kubernetes/pki/ca.key",
        "enc.yaml",
        "pod-security.yaml",
        "cluster-agent.yaml",
        "kubelet/config.yaml",
        "haproxy.cfg",
        "keepalived.conf",
        ".sh",
        "etcd.db",
    ] {
        assert!(names.contains(&format!("{name}: OK")), "{name} is not in {names}");
    }
    assert!(!names.contains(".log"), "{names}");
    assert!(backups::is_backup(&saved.path) && !backups::is_backup(&cluster.home.path().join("etcd.db")));
}

#[tokio::test(start_paused = true)]
async fn each_layout_has_its_certificates_in_the_backup_also_during_an_alarm() {
    for scenario in ["etcd-3.4", "kubespray", "kubeasz"] {
        let cluster = TestCluster::unchanged(scenario);
        strike(&cluster, &Fault::NoSpace);
        let backup = Backup::open(&save(&cluster, BackUp::default()).await.path, None).unwrap();
        assert!(backup.summary.certificates.len() > 9, "{scenario}");
        for cert in &backup.summary.certificates {
            let master = backup.masters.iter().find(|master| master.name == cert.host).unwrap();
            assert!(
                master.entries.iter().any(|entry| entry.path == cert.path && matches!(entry.kind, Kind::File(_))),
                "{scenario}: {cert:?}"
            );
        }
    }
}

#[tokio::test(start_paused = true)]
async fn an_encrypted_backup_opens_with_each_of_its_keys_and_no_other() {
    let cluster = TestCluster::new("no-backup");
    let [first, second, other] = ["first", "second", "other"].map(|name| cluster.home.path().join(name));
    let encrypt_to = PublicKey::parse_all(&[keygen(&first), keygen(&second)]).unwrap();
    keygen(&other);
    let path = save(&cluster, BackUp { encrypt_to, ..BackUp::default() }).await.path;
    for file in fs::read_dir(dir(&cluster)).unwrap() {
        assert_eq!(memchr::memmem::find(&fs::read(file.unwrap().path()).unwrap(), b"-----BEGIN"), None);
    }
    let problem = |key: Option<&Path>| Backup::open(&path, key).err().map(|error| error.problem);
    assert_eq!(problem(None), Some(Problem::NeedsKey));
    assert_eq!(problem(Some(&other)), Some(Problem::WrongKey));
    assert_eq!(problem(Some(&path)), Some(Problem::NoKey));
    assert_eq!([problem(Some(&first)), problem(Some(&second))], [None, None]);
}

#[test]
fn a_snapshot_can_be_read_at_any_place_unless_its_backup_is_cut_off_or_damaged() {
    let dir = tempfile::tempdir().unwrap();
    let key = age::pq::Identity::generate();
    let identity = dir.path().join("key");
    fs::write(&identity, key.to_string().expose_secret()).unwrap();
    let snapshot: Vec<u8> = (0..=250).cycle().take(70_000).collect();
    let manifest = Manifest { snapshot: Blob::of(&snapshot), ..Manifest::default() };
    for (name, to) in [("a.tar", vec![]), ("a.tar.age", vec![key.to_public().to_string()])] {
        let path = dir.path().join(name);
        let write = |bytes: &[u8]| {
            let mut draft = Draft::begin(&path, &PublicKey::parse_all(&to).unwrap(), &manifest, &[].into())?;
            draft.append(bytes)?;
            backups::remove_drafts(dir.path())?;
            draft.finish(dir.path(), drop)
        };
        assert!(write(&vec![0; snapshot.len()]).is_err() && !path.exists());
        write(&snapshot).unwrap();
        let mut reader = Backup::open(&path, Some(&identity)).unwrap().snapshot().unwrap();
        for (to, at) in [(SeekFrom::End(-32), 69_968), (SeekFrom::Start(7), 7)] {
            let mut rest = Vec::new();
            reader.seek(to).unwrap();
            reader.read_to_end(&mut rest).unwrap();
            assert!(rest == snapshot[at..], "{name} from {at}");
        }
        let mut bytes = fs::read(&path).unwrap();
        bytes[30_000] ^= 1;
        fs::write(&path, &bytes).unwrap();
        assert!(Backup::open(&path, Some(&identity)).and_then(|backup| backup.verify(drop)).is_err());
        bytes[30_000] ^= 1;
        for length in [300, 600, 40_000, bytes.len() - 2000] {
            fs::write(&path, &bytes[..length]).unwrap();
            let error = Backup::open(&path, Some(&identity)).unwrap_err();
            assert!(matches!(error.problem, Problem::Damaged(_)), "{length}: {error}");
        }
        assert_eq!(backups::list(dir.path()), []);
    }
}

#[tokio::test(start_paused = true)]
async fn only_own_backups_in_the_same_directory_are_deleted_and_only_after_a_new_one() {
    let cluster = TestCluster::new("no-backup");
    let to = cluster.home.path().join("nas");
    let nightly = BackUp { to: Some(to.clone()), keep: NonZero::new(1), ..BackUp::default() };
    let foreign = to.join("foreign.tar");
    let manifest = Manifest { snapshot: Blob::of(&[]), ..Manifest::default() };
    Draft::begin(&foreign, &[], &manifest, &[].into()).unwrap().finish(&dir(&cluster), drop).unwrap();
    let elsewhere = save(&cluster, BackUp::default()).await.path;
    let old = save(&cluster, nightly.clone()).await.path;

    let prepared = cluster.prepare(nightly.clone(), cluster.look().await).await;
    assert_eq!(cluster.run(&prepared, &prepared.steps[2..], Choice::Stop).await.outcome, Outcome::Failed);
    assert!(old.exists());

    // As after kill -9.
    fs::write(to.join(".banister-partial-abc"), "half").unwrap();
    let left = Path::new("/root/backup/banister-20260101T000000Z-backup/trial");
    cluster.host("master03", |host| host.files.make_dirs(left, 0o700).unwrap());
    let new = save(&cluster, nightly).await.path;
    let all: Vec<_> = backups::list(&dir(&cluster)).into_iter().map(|listed| listed.path).collect();
    assert_eq!(all, [new, elsewhere, foreign]);
    assert_eq!((fs::read_dir(to).unwrap().count(), temporary_files(&cluster)), (4, 0));
}

#[tokio::test(start_paused = true)]
async fn a_backup_needs_one_member_with_space_and_quorum() {
    let cluster = TestCluster::new("no-backup");
    let fill = |name| cluster.host(name, |host| host.files.free = 100 << 20);
    fill("master02");
    fill("master03");
    save(&cluster, BackUp::default()).await;
    fill("master01");
    let ran = run(&cluster, BackUp::default()).await;
    assert!(ran.outcome == Outcome::Refused && ran.why.contains("but the backup needs"), "{}", ran.why);
    for host in ["master02", "master03"] {
        strike(&cluster, &Fault::HostDown { host: host.into() });
    }
    cluster.rest().await;
    let ran = run(&cluster, BackUp::default()).await;
    assert!(ran.outcome == Outcome::Refused && ran.why.contains("with quorum"), "{}", ran.why);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_check_judges_the_newest_backup_and_blocks_no_procedure() {
    let cluster = TestCluster::new("no-backup");
    let judge = async |limits, hours: i64| {
        let mut checked = cluster.look().await;
        let now = jiff::Timestamp::now().as_second() + hours * 3600;
        checked.read_backups(&dir(&cluster), limits, now);
        assert_eq!(Goal::from(Masters).judge(checked.clone()).observed.blocking(), []);
        let has_backup = checked.observed.backup.is_some();
        assert_eq!(as_json(&checked.cluster, &checked.observed, &[])["backup"]["taken"].is_string(), has_backup);
        assert_eq!(
            Metrics::of(&checked.cluster, &checked.observed, now).to_string().contains("backup_timestamp"),
            has_backup
        );
        checked.observed.findings.iter().find(|f| f.code.is_of_backup()).map(|f| (f.code, f.severity))
    };
    let usual = Limits::default();
    assert_eq!(judge(usual, 0).await, Some((Code::BackupNone, Severity::Info)));
    assert_eq!(judge(Limits { block: Some(48), ..usual }, 0).await, Some((Code::BackupNone, Severity::Block)));
    let record = save(&cluster, BackUp::default()).await.path.with_added_extension("json");
    assert_eq!(judge(usual, 24).await, None);
    assert_eq!(judge(usual, 25).await, Some((Code::BackupOld, Severity::Warn)));
    assert_eq!(judge(usual, 169).await, Some((Code::BackupOld, Severity::Block)));

    let outdated = Some((Code::BackupOutdated, Severity::Warn));
    assert_eq!(judge(Limits { warn: Some(u32::MAX), ..usual }, 20 * 365 * 24).await, outdated, "expired");
    let text = fs::read_to_string(&record).unwrap();
    fs::write(&record, text.replace("\"3.6.", "\"3.5.")).unwrap();
    assert_eq!(judge(usual, 0).await, outdated, "another etcd");
    fs::write(&record, text).unwrap();
    assert_eq!(cluster.renew(None).await.outcome, Outcome::Done);
    assert_eq!(judge(usual, 0).await, outdated, "renewed");
}

#[test]
fn cron_needs_no_flag_and_its_run_logs_stay_apart_and_few() {
    let home = tempfile::tempdir().unwrap();
    let banister = |arguments: &[&str]| {
        let mut command = Command::new(env!("CARGO_BIN_EXE_banister"));
        command.env("XDG_STATE_HOME", home.path().join("state")).env("XDG_DATA_HOME", home.path().join("data"));
        command.args(arguments).current_dir(&home).output().unwrap()
    };
    let logs = home.path().join("state/banister/practice-no-backup/backup");
    fs::create_dir_all(&logs).unwrap();
    for number in 0..40 {
        fs::write(logs.join(format!("1{number}.jsonl")), "").unwrap();
    }
    let out = banister(&["backup", "practice:no-backup"]);
    assert!(out.status.success(), "{out:?}");
    assert_eq!(backups::list(&home.path().join("data/banister/practice-no-backup")).len(), 1);
    assert_eq!(fs::read_dir(logs).unwrap().count(), RoutineLogs::KEPT);
    assert_eq!(banister(&["report", "practice:no-backup"]).status.code(), Some(1), "no change to report");
    for flag in ["--to=real", "--keep=0", "--encrypt-to=AGE-SECRET-KEY-1ABC"] {
        let out = banister(&["backup", "practice:no-backup", flag]);
        assert!(out.status.code() == Some(2) && !String::from_utf8_lossy(&out.stderr).contains("SECRET"), "{out:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_etcd_on_hosts_of_its_own_gives_the_snapshot_and_its_files() {
    let cluster = TestCluster::unchanged("external-etcd");
    let backup = Backup::open(&save(&cluster, BackUp::default()).await.path, None).unwrap();
    let host = backup.masters.iter().find(|host| host.name == "etcd03").unwrap();
    assert!(host.entries.iter().any(|entry| entry.path.ends_with("etcd.env")));
}

#[tokio::test(start_paused = true)]
async fn a_backup_has_the_proxies_of_a_master() {
    let cluster = TestCluster::unchanged("kubeasz");
    let backup = Backup::open(&save(&cluster, BackUp::default()).await.path, None).unwrap();
    for name in ["kube-lb.service", "kube-lb.conf", "kube-proxy.service", ".kube/config"] {
        assert!(backup.masters[0].entries.iter().any(|entry| entry.path.ends_with(name)), "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_large_file_is_saved_if_a_component_needs_it() {
    let cluster = TestCluster::unchanged("production");
    let (policy, stray) = ("/etc/kubernetes/audit/policy.yaml", "/etc/kubernetes/images.tar");
    let text = cluster.practice.read_text(&format!("master01:{policy}")).unwrap() + &"# comment\n".repeat(200_000);
    for path in [policy, stray] {
        super::renew_limits::put(&cluster, "master01", path, &text);
    }
    let backup = Backup::open(&save(&cluster, BackUp::default()).await.path, None).unwrap();
    let kind =
        |path: &str| backup.masters[0].entries.iter().find(|one| one.path == Path::new(path)).map(|one| &one.kind);
    assert_eq!(kind(policy), Some(&Kind::File(Blob::of(text.as_bytes()))));
    assert_eq!(kind(stray), None);
}
