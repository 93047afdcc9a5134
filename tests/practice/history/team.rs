//! Two operators with their own machines share the history on the masters.

use std::path::Path;

use banister::{
    cluster::HostName,
    engine::{Outcome, Pace, questions::Style},
    inspect::{
        Checked, Code, Finding,
        show::{Detail, show},
    },
    practice::files::Kind,
    procedures::{
        BackUp, Masters, Renew, RunLogDir, RunLogs, Undo,
        history::{self, Summary},
        offer::{Situation, Verdict},
    },
    remote::script::{history::BACKUP, lock},
};

use crate::practice::restore::outage::{Kill, MASTERS, Outage};

fn cluster(empty_hosts: usize) -> Outage {
    let mut outage = Outage::with_empty_hosts("kubeadm", empty_hosts);
    outage.has_referee = false;
    outage
}

async fn check_from(outage: &mut Outage, machine: &'static str) -> Checked {
    outage.machine = machine;
    Box::pin(outage.session().check()).await
}

fn finding(checked: &Checked, code: Code) -> Option<&Finding> {
    checked.observed.all_findings().find(|finding| finding.code == code)
}

fn run_logs(outage: &Outage, machine: &str) -> RunLogDir {
    RunLogDir(outage.desk.home.path().join(machine).join("state").join(&outage.file.name))
}

fn stored_on(outage: &Outage, master: &str) -> Vec<String> {
    outage.desk.practice.with(|world| world.hosts[&HostName::new(master)].history.keys().cloned().collect())
}

/// Makes the lock of a killed run that of a process that still works on another machine.
fn revive_lock(outage: &Outage) {
    outage.desk.practice.with(|world| {
        for host in world.hosts.values_mut() {
            let Some(text) = host.files.text(lock::PATH) else { continue };
            let holder =
                lock::Holder { who: "day@jump-a".into(), machine: "other".into(), ..lock::parse(&text).holder };
            let mut entry = host.files.entry(Path::new(lock::PATH)).unwrap().clone();
            entry.kind = Kind::File(lock::text(&holder, "2027-01-10T03:12:00Z", u32::MAX.into()).into());
            host.files.lay(Path::new(lock::PATH), entry);
        }
    });
}

#[tokio::test(start_paused = true)]
async fn a_colleague_sees_a_run_finishes_it_and_rolls_it_back() {
    let mut outage = cluster(1);
    outage.style = Style::Prompts(Pace::Step);
    outage.kill = Some(Kill::After("member promote"));
    assert_eq!(outage.run_all(Masters).await.outcome, None);

    revive_lock(&outage);
    let checked = check_from(&mut outage, "b").await;
    assert_eq!(
        finding(&checked, Code::RunActive).unwrap().what,
        "day@jump-a has been running “Apply the cluster file” (master04) since 2027-01-10 03:12 UTC; \
         unfinished step: “Join master04 to etcd”"
    );
    let text = show(&checked.cluster, &checked.observed, 0, 80, Detail::Brief);
    assert!(text.lines().nth(2).unwrap().contains("day@jump-a"), "{text}");
    assert!(finding(&checked, Code::MasterUnfinished).unwrap().fix.starts_with("Wait until"));
    let now =
        Situation { cluster: &checked.cluster, observed: &checked.observed, history: &Summary::default(), time: 0 };
    assert!(!now.menu().iter().any(|line| matches!(line.offer.verdict, Verdict::Recommended { .. })));

    let fetched = run_logs(&outage, "b");
    let mut report = history::FullReport::open(&fetched, &outage.file, "backups".as_ref()).unwrap().unwrap();
    let held = outage.desk.practice.read_text(&format!("master01:{}", lock::PATH)).unwrap();
    report.lock = Some(lock::parse(&held));
    let mut markdown = String::new();
    let collect = |part: &str| {
        markdown += part;
        Ok(())
    };
    report.markdown(collect).unwrap();
    assert!(markdown.contains("still running") && !markdown.contains("was killed"), "{markdown}");

    outage.desk.lapse();
    let checked = check_from(&mut outage, "b").await;
    let interrupted = finding(&checked, Code::RunUnfinished).unwrap();
    assert!(
        interrupted.what.contains("was interrupted") && interrupted.fix.contains("banister undo"),
        "{interrupted:?}"
    );
    assert_eq!(history::summary(&run_logs(&outage, "b"), &outage.file).stopped.unwrap().pace, Some(Pace::Step));

    outage.style = Style::Flags;
    outage.run_all(Masters).await.ends(Outcome::Done);
    assert_eq!(finding(&check_from(&mut outage, "c").await, Code::RunUnfinished), None);
    outage.run_all(Undo).await.ends(Outcome::Done);
    assert_eq!(outage.voters(), 3);
    assert!(outage.desk.practice.read_text("master04:/etc/kubernetes/pki/ca.key").is_err());
    check_from(&mut outage, "a").await;
    assert_eq!(history::summary(&run_logs(&outage, "a"), &outage.file).undoable, 0);
}

#[tokio::test(start_paused = true)]
async fn a_master_gets_the_logs_that_it_has_missed_even_from_a_slow_clock() {
    let mut outage = cluster(0);
    outage.pause = std::time::Duration::from_mins(10);
    outage.run_all(Renew::ALL).await.ends(Outcome::Done);
    let first = stored_on(&outage, "master01");
    // The masters have no history from earlier releases either.
    outage.desk.practice.with(|world| world.hosts.values_mut().for_each(|host| host.history.clear()));
    outage.run_all(Undo).await.ends(Outcome::Done);
    for master in MASTERS {
        assert_eq!((stored_on(&outage, master).len(), &stored_on(&outage, master)[0]), (2, &first[0]));
    }
    check_from(&mut outage, "b").await;
    let fetched = run_logs(&outage, "b");
    assert!(fetched.next_name(jiff::Timestamp::now()) > stored_on(&outage, "master01")[1]);
    let own = run_logs(&outage, "a");
    assert_eq!(fetched.read(&fetched.names().unwrap()[1]), own.read(&own.names().unwrap()[1]));
}

#[tokio::test(start_paused = true)]
async fn a_copy_on_a_master_never_replaces_other_content() {
    let mut outage = cluster(0);
    outage.run_all(Renew::ALL).await.ends(Outcome::Done);
    let log = run_logs(&outage, "a").names().unwrap().remove(0);
    let own = std::fs::read_to_string(&log).unwrap();
    outage.desk.host("master02", |host| {
        let forged = own.replace(r#""stamp":"banister-"#, r#""stamp":"banister-/../../"#);
        host.history.values_mut().for_each(|text| *text = forged.clone().into());
    });
    check_from(&mut outage, "b").await;
    let fetched = run_logs(&outage, "b").0.join(log.file_name().unwrap());
    assert_eq!(std::fs::read_to_string(fetched).unwrap(), own);
    outage.desk.host("master02", |host| {
        host.history.values_mut().for_each(|text| *text = own.replace("\"why\":\"", "\"why\":\"other ").into());
    });
    check_from(&mut outage, "a").await;
    assert_eq!(std::fs::read_to_string(&log).unwrap(), own);
}

#[tokio::test(start_paused = true)]
async fn the_backup_of_a_colleague_counts_if_the_data_continues_it() {
    let mut outage = cluster(0);
    outage.run_all(BackUp::default()).await.ends(Outcome::Done).says("the backup is saved and verified");
    assert_eq!(stored_on(&outage, "master03"), [BACKUP]);
    let checked = check_from(&mut outage, "b").await;
    assert!(checked.observed.backup.as_ref().unwrap().taken_by.is_some());
    assert!(!checked.observed.findings.iter().any(|finding| finding.code.is_of_backup()));

    std::fs::remove_dir_all(outage.desk.home.path().join("a/data")).unwrap();
    assert_eq!(check_from(&mut outage, "a").await.observed.backup, None, "its own machine knows that it is gone");

    outage.desk.practice.with(|world| {
        for record in world.hosts.values_mut().filter_map(|host| host.history.get_mut(BACKUP)) {
            let mut json: serde_json::Value = serde_json::from_slice(record).unwrap();
            json["summary"]["revision"] = 1_000_000.into();
            *record = json.to_string().into();
        }
    });
    assert_eq!(check_from(&mut outage, "b").await.observed.backup, None, "etcd's data does not continue it");
}

#[tokio::test(start_paused = true)]
async fn the_undo_of_a_colleague_s_change_names_the_change_and_the_colleague() {
    let mut outage = cluster(0);
    outage.run_all(Renew::ALL).await.ends(Outcome::Done);
    let own = format!(r#""operator":"{}""#, banister::procedures::operator_name());
    for master in MASTERS {
        outage.desk.host(master, |host| {
            for text in host.history.values_mut() {
                *text = String::from_utf8_lossy(text).replace(&own, r#""operator":"day@jump-a""#).into();
            }
        });
    }
    for (machine, is_shared) in [("b", true), ("a", false)] {
        let checked = check_from(&mut outage, machine).await;
        let prepared = outage.session().prepare(&banister::procedures::Task::whole(Undo), &checked).await.unwrap();
        let title = prepared.shared_undo.unwrap_or_default();
        assert_eq!(title.starts_with("Undo “Renew certificates” by day@jump-a, begun at 20"), is_shared, "{title}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_damaged_copy_does_not_hide_the_intact_one() {
    let mut outage = cluster(0);
    outage.run_all(Renew::ALL).await.ends(Outcome::Done);
    outage.desk.host("master01", |host| host.history.values_mut().for_each(|text| text.insert(0, b'#')));
    outage.desk.host("master02", |host| host.history.values_mut().for_each(|text| text.truncate(3000)));
    check_from(&mut outage, "b").await;
    let [own, fetched] = ["a", "b"].map(|machine| history::summary(&run_logs(&outage, machine), &outage.file).undoable);
    assert!(own > 0 && fetched == own, "{fetched} of {own}");
}
