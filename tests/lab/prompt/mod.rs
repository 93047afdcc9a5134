//! Compares the commands of the practice shell with the real tools, on a healthy and on a broken cluster.
//!
//! Each line of a script runs on a real and on a simulated master. The exit codes must be equal, and every simulated line
//! must have the shape of a real one. A line that begins with `until` is repeated until it succeeds, and is not compared.

use std::{collections::BTreeSet, path::Path, sync::LazyLock, time::Duration};

use banister::practice::{Options, Practice, Scenario, build, shell::Shell};
use regex::Regex;

use crate::hosts::{Lab, text, wait_for};

const PROFILE: &str = "exec 2>&1; cd /root; export KUBECONFIG=/etc/kubernetes/admin.conf \
    ETCDCTL_CACERT=/etc/kubernetes/pki/etcd/ca.crt ETCDCTL_CERT=/etc/kubernetes/pki/etcd/server.crt \
    ETCDCTL_KEY=/etc/kubernetes/pki/etcd/server.key";

/// Whatever contains a digit, with its unit; hashes that happen to contain none; distinguished names;
/// and the names of days and months.
static VALUE: LazyLock<Regex> = LazyLock::new(|| {
    let calendar = "Mon|Tue|Wed|Thu|Fri|Sat|Sun|Jan|Feb|Mar|Apr|May|Jun|Jul|Aug|Sep|Oct|Nov|Dec";
    let number = r"(?:[\w.:+-]*\d[\w.:+-]*|About an?|Less than a)(?: (?:[kMG]?B|(?:second|minute|hour|day|week|month|year)s?)\b)?";
    Regex::new(&format!(r"(?:(?:\b(?:C|CN|O) = .*|{number}|\b(?:{calendar}|[a-f]{{6,}})\b)\s*)+")).unwrap()
});

/// The lines without their values and their padding.
fn shapes(output: &str) -> BTreeSet<String> {
    let shape = |line| {
        let mut letters: Vec<_> = VALUE.replace_all(line, "#").chars().filter(|c| !c.is_whitespace()).collect();
        letters.dedup_by(|a, b| a == b && !a.is_alphabetic());
        String::from_iter(letters)
    };
    output.lines().map(shape).filter(|line| !line.is_empty()).collect()
}

fn simulated_master() -> Practice {
    let mut scenario = Scenario::find("kubeadm").unwrap();
    scenario.new.clear();
    scenario.cluster.remove("workers");
    scenario.cluster["masters"].as_sequence_mut().unwrap().truncate(1);
    build(&scenario, Options::default()).unwrap()
}

/// Returns a report for each command that differs.
fn compare(lab: &Lab, practice: &Practice, script: &str) -> Vec<String> {
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/lab/prompt").join(script);
    let script = std::fs::read_to_string(script).unwrap();
    let really = |line: &str| lab.try_on("master01", &format!("{PROFILE}; {line}"));
    let mut shell = Shell::new(practice);
    let mut differences = Vec::new();
    for line in script.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        if let Some(condition) = line.strip_prefix("until ") {
            wait_for(condition, Duration::from_mins(3), || {
                practice.pass(Duration::from_secs(10));
                let (real, simulated) = (really(condition), shell.run(condition));
                (real.status.success() && simulated.status == 0).then_some(()).ok_or(format!("{real:?} {simulated:?}"))
            });
            continue;
        }
        let (real, simulated) = (really(line), shell.run(line));
        let output = text(&real.stdout);
        let (expected, found) = (shapes(&output), shapes(&simulated.output));
        let has_same_status = real.status.code() == simulated.status.try_into().ok();
        if !has_same_status || !found.is_subset(&expected) || found.is_empty() != expected.is_empty() {
            let unknown: Vec<_> = simulated.output.lines().filter(|line| !shapes(line).is_subset(&expected)).collect();
            differences.push(format!(
                "$ {line}\nreal, {}:\n{output}\nonly simulated, exit status {}:\n{}",
                real.status,
                simulated.status,
                unknown.join("\n")
            ));
        }
    }
    differences
}

#[test]
#[ignore = "release tier"]
fn the_practice_shell_prints_what_the_real_tools_print() {
    let lab = Lab::without_applications(&["--kubeadm", "--masters", "1", "--bare", "0", "--workers", "0"]);
    lab.on("master01", "cp /proc/$(pgrep -x etcd)/root/usr/local/bin/etcd?tl /usr/local/bin/");
    let practice = simulated_master();
    let differences = ["healthy.txt", "broken.txt"].map(|script| compare(&lab, &practice, script)).concat();
    assert!(differences.is_empty(), "{}", differences.join("\n\n"));
}

#[test]
fn a_shape_ignores_values_but_not_words_or_columns() {
    assert_eq!(shapes("master01   Ready   5m2s   v1.36.3"), shapes("master02 Ready 40d v1.20.1"));
    assert_eq!(shapes("| dfdcafed | 410 |"), shapes("| ffdbf68b | 394 |"));
    assert_ne!(shapes("master01 Ready 5m"), shapes("master01 NotReady 5m"));
    assert_ne!(shapes("| 1 | 20 kB |"), shapes("| 1 | 20 kB | 3 |"));
}
