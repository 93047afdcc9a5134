//! Memory for a large cluster.

use std::{
    io::{BufRead as _, BufReader},
    process::{Command, Stdio},
};

/// Limit from the requirements.
const ROOM_KB: u64 = 200_000;

/// The most memory a process has had so far, in kB; `None` once it is gone.
fn peak(pid: u32) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{pid}/status")).ok()?;
    let line = status.lines().find_map(|l| l.strip_prefix("VmHWM:"))?;
    line.split_whitespace().next()?.parse().ok()
}

#[test]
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
        most = peak(pid).unwrap_or(0).max(most);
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
