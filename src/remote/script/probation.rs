//! The scripts of a test start and of the rollback timer, and the parser for the result of a test start.

use super::{Script, as_words, processes::lister, script};
use crate::remote::{
    clean,
    op::{RollbackTimer, TestStart, TimerVerb},
};

/// How a test start has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Exited(u32),
    /// Its log has the expected line.
    Started,
    /// It was still starting when its time was up.
    Undecided,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TestResult {
    pub ending: Ending,
    /// Both output streams, without control characters.
    pub log: String,
}

pub fn test_start(test: &TestStart) -> String {
    let own = script!("test-start.sh")
        .word("pid", test.pid)
        .optional("etcd_pid", test.etcd_pid)
        .word("address", test.address)
        .word("without", test.without.join(" "))
        .word("until", test.until)
        .word("seconds", TestStart::SECONDS)
        .args(&test.arguments);
    script!("exit-on-signal.sh").then(own).render()
}

pub fn parse(stdout: &str) -> TestResult {
    let (first, log) = stdout.split_once('\n').unwrap_or((stdout, ""));
    let ending = match first.strip_prefix("exit ").and_then(|code| code.parse().ok()) {
        Some(code) => Ending::Exited(code),
        None if first == "started" => Ending::Started,
        None => Ending::Undecided,
    };
    TestResult { ending, log: clean::text(log) }
}

fn locked() -> Script {
    script!("lib/timer.sh").word("timer_dir", RollbackTimer::DIR).word("timer_unit", RollbackTimer::UNIT)
}

pub fn timer(verb: TimerVerb, timer: &RollbackTimer) -> String {
    let fire = || {
        let own = script!("lib/paths.sh", "lib/sync.sh", "lib/target.sh", "timer-fire.sh").args(&timer.units);
        lister(&timer.pods).then(locked()).then(own).render()
    };
    match verb {
        TimerVerb::Start => {
            let own = script!("timer-start.sh").word("seconds", timer.seconds).word("rollback", fire());
            locked().then(own.args(as_words(&timer.files))).render()
        }
        TimerVerb::Fire => fire(),
        TimerVerb::Confirm => locked().then(script!("timer-confirm.sh")).render(),
    }
}
