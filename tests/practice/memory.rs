//! Memory for a large cluster, and for a long history.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

/// Limit from the requirements.
const ROOM_KB: u64 = 200_000;

/// A field of a process's status, in kB. Returns `None` once the process has exited.
fn size(pid: u32, field: &str) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|l| l.strip_prefix(field))?;
    line.split_whitespace().next()?.parse().ok()
}

#[test]
#[ignore = "release tier"]
fn a_run_with_a_thousand_workers_fits_into_200_mb() {
    let home = tempfile::tempdir().unwrap();
    let args = [
        "practice",
        "--no-tui",
        "-v",
        "--fast",
        "--auto-approve",
        "all",
        "--workers",
        "1000",
        "--max-unavailable",
        "20%",
    ];
    let mut child = Command::new(env!("CARGO_BIN_EXE_banister"))
        .args(args)
        .env("XDG_STATE_HOME", home.path())
        .env("XDG_DATA_HOME", home.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let pid = child.id();
    let mut most = 0;
    let mut last = Vec::new();
    let mut pods = 0;
    let mut workers = 0;
    let mut batches = 0;
    // It never shrinks, and the last line comes right before the end.
    for line in BufReader::new(child.stdout.take().unwrap()).lines() {
        let line = line.unwrap();
        most = size(pid, "VmHWM:").unwrap_or(0).max(most);
        pods += usize::from(line.contains("calico.pods: ") && line.ends_with(" is Ready"));
        workers += usize::from(line.ends_with("1000 of 1000 workers done"));
        batches += usize::from(line.ends_with("of 1000 workers done"));
        // Prints the errors without the thousand lines about undo actions.
        if !line.starts_with("[run] note: undo: ") && !line.ends_with(" is Ready") {
            last.push(line.chars().take(300).collect::<String>());
        }
    }
    let last = last[last.len().saturating_sub(60)..].join("\n");
    assert!(child.wait().unwrap().success(), "{last}");
    assert_eq!((pods, workers), (1003, 1), "all chapters");
    assert_eq!(batches, 12, "1 to 128, then at most 200");
    println!("1000 workers: {most} kB at most");
    assert!(most > 10_000, "{most} kB cannot be all of it");
    assert!(most < ROOM_KB, "{most} kB");
}

/// The peak memory of `banister report` in kB, without its binary, after this many scale-outs.
fn peak_of_report(changes: usize, format: &str) -> u64 {
    let home = tempfile::tempdir().unwrap();
    let dir = home.path().join("banister/practice-3.4");
    std::fs::create_dir_all(&dir).unwrap();
    for change in 0..changes {
        let log =
            include_str!("../fixtures/releases/5007e7a/run.jsonl").replace("-add-master02", &format!("-add-m{change}"));
        std::fs::write(dir.join(format!("{change:04}.jsonl")), log).unwrap();
    }
    let mut child = Command::new(env!("CARGO_BIN_EXE_banister"))
        .args(["report", "practice:etcd-3.4", "-o", format])
        .env("XDG_STATE_HOME", home.path())
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut peak = 0;
    let mut runs = 0;
    // The report is larger than the pipe, so the process is still alive for all but its last runs.
    for line in BufReader::new(child.stdout.take().unwrap()).lines() {
        if line.unwrap().contains("ops@jump") {
            runs += 1;
            let sizes = size(child.id(), "VmHWM:").zip(size(child.id(), "RssFile:"));
            peak = sizes.map_or(0, |(all, binary)| all.saturating_sub(binary)).max(peak);
        }
    }
    assert!(child.wait().unwrap().success());
    assert_eq!(runs, changes);
    peak
}

#[test]
#[ignore = "gate"]
fn ten_times_as_many_run_logs_need_the_same_memory() {
    for format in ["markdown", "json"] {
        let [few, many] = [15, 150].map(|changes| peak_of_report(changes, format));
        println!("{format}: {few} kB for 15 run logs, {many} kB for 150");
        assert!(few > 0 && many < few + 4_000, "{format}: {few} kB, then {many} kB");
    }
}
