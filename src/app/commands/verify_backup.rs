//! `banister backup --verify`.

use std::path::Path;

use super::no_tui::{self, Console};
use crate::{
    app::{cli::BackupArgs, exit::Code, options::Flags, session::Hosts},
    backups::{Backup, BackupError, Problem},
    engine::{Ending, Outcome, Risk},
    guard::Identity,
    inspect::restore::verification::{Intact, Part, Tested, Verdict, test_file},
    lang::listed,
    procedures::{Task, VerifyBackup},
    remote::script::shell::qp,
    ui::plain::json::Record,
};

/// Without `hosts`, it runs only the tests that need no cluster.
pub async fn run(hosts: Option<&Hosts>, path: &Path, args: &BackupArgs, console: &Console) -> Code {
    let mut report = Report { console, results: Vec::new() };
    let intact = match Backup::open(path, args.identity.as_deref()) {
        Ok(backup) => {
            console.say([tr!(
                "{path}: a backup of {cluster} from {time}",
                path = path.display(),
                cluster = backup.summary.cluster,
                time = backup.summary.taken.strftime("%Y-%m-%d %H:%M UTC")
            )]);
            test_file(backup, &mut |tested| report.add(tested)).await
        }
        Err(BackupError { problem: problem @ Problem::Damaged(_), .. }) => {
            report.add(Part::Checksums.is(Verdict::Failed, problem.to_string()));
            None
        }
        Err(error) => return Err(console.bad_input(error)),
    };
    let obstacle = match (intact, hosts) {
        (None, _) => Some(Outcome::Failed.because(tr!("the file is damaged"))),
        (Some(_), None) => {
            let identity = args.identity.as_ref().map(|key| format!(" --identity {}", qp(key))).unwrap_or_default();
            let command = format!("banister backup CLUSTER --verify {}{identity}", qp(path));
            Some(Outcome::Done.because(tr!("this test needs access to the cluster; run `{command}`", command)))
        }
        (Some(intact), Some(hosts)) => Box::pin(test_on_hosts(hosts, &intact, args, &mut report)).await.err(),
    };
    Ok(report.finish(obstacle))
}

/// An error is the reason why the remaining tests could not run.
async fn test_on_hosts(
    hosts: &Hosts,
    intact: &Intact,
    args: &BackupArgs,
    report: &mut Report<'_>,
) -> Result<(), Ending> {
    let console = report.console;
    let (session, checked) = no_tui::check(hosts, console).await;
    let ca = Identity::read(&checked.cluster, &checked.observed, &session.reader()).await.ca;
    if ca.is_empty() {
        return Err(Outcome::Refused.because(tr!("no master could be read; run `banister check` to see why")));
    }
    // The snapshot has all Secrets, so it must not reach the hosts of a different cluster.
    if ca.is_disjoint(&intact.backup.summary.ca) {
        return Err(Outcome::Refused.because(tr!("the backup belongs to a cluster with a different CA")));
    }
    report.add(intact.test_masters(&checked, &session.reader()).await);
    let task = Task::whole(VerifyBackup::of(&intact.backup, args.identity.clone()));
    let start = no_tui::start_from(&session, &task, checked, console).await;
    let flags = Flags { approve: Risk::Reversible, take_over: args.take_over_lock, ..Flags::default() };
    let ending = no_tui::run_one(hosts, &task, start, no_tui::Position::First, flags, &[], console).await;
    report.add(match ending.outcome {
        Outcome::Done => Part::TrialRestore.is(Verdict::Passed, trs!("etcd starts on the data, which fits its quota")),
        Outcome::Failed => Part::TrialRestore.is(Verdict::Failed, trs!("see the error above")),
        _ => return Err(ending),
    });
    Ok(())
}

/// Prints each result as it arrives, and a conclusion at the end.
struct Report<'a> {
    console: &'a Console,
    results: Vec<Tested>,
}

impl Report<'_> {
    fn add(&mut self, tested: Tested) {
        let label = match tested.verdict {
            Verdict::Passed => trs!("[passed]"),
            Verdict::Warning => trs!("[warning]"),
            Verdict::NotTested => trs!("[not tested]"),
            Verdict::Failed => trs!("[FAILED]"),
        };
        self.console.tell(&Record::BackupTest(&tested), [format!("{label} {}: {}", tested.part.title(), tested.text)]);
        self.results.push(tested);
    }

    fn parts(&self, verdict: Verdict) -> Option<String> {
        let parts: Vec<_> =
            self.results.iter().filter(|one| one.verdict == verdict).map(|one| one.part.title()).collect();
        (!parts.is_empty()).then(|| listed(parts))
    }

    /// Returns the exit code. The `obstacle` explains the parts that have no result.
    fn finish(mut self, obstacle: Option<Ending>) -> u8 {
        let Ending { outcome, why, .. } = obstacle.unwrap_or_else(|| Outcome::Done.because(String::new()));
        for part in Part::ALL {
            if self.results.iter().all(|tested| tested.part != part) {
                self.add(part.is(Verdict::NotTested, &why));
            }
        }
        let ending = if let Some(parts) = self.parts(Verdict::Failed) {
            let is_of_file = |one: &Tested| one.verdict == Verdict::Failed && !one.part.needs_cluster();
            Outcome::Failed.because(if self.results.iter().any(is_of_file) {
                tr!("Do not rely on this backup. These tests failed: {parts}.", parts)
            } else {
                tr!(
                    "The file is intact, but a restore on this cluster would fail now. These tests failed: {parts}.",
                    parts
                )
            })
        } else if let Some(parts) = self.parts(Verdict::NotTested) {
            outcome.because(tr!("No test failed, but these parts were not tested: {parts}.", parts))
        } else if let Some(parts) = self.parts(Verdict::Warning) {
            outcome.because(tr!("The backup can be restored, but read the warnings about: {parts}.", parts))
        } else {
            outcome.because(tr!("The backup passed all tests."))
        };
        self.console.say([ending.why.clone()]);
        self.console.end(ending)
    }
}
