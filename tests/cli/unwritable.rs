//! Output and directories that cannot be written.

use std::{fs::File, process::Stdio};

use super::shell::{Home, assert_has, exits, write};
use crate::support::terminal::banister;

const BACKUP: &str = "backup practice:no-backup";

fn with_output(home: &Home, line: &str, output: impl Into<Stdio>) -> (Option<i32>, String) {
    let ran = home.command(&banister()).args(line.split(' ')).stdout(output).output().unwrap();
    (ran.status.code(), String::from_utf8(ran.stderr).unwrap())
}

fn full_disk() -> File {
    File::options().write(true).open("/dev/full").unwrap()
}

fn has_backup(home: &Home) -> bool {
    !banister::backups::list(&home.path(".local/share/banister/practice-no-backup")).is_empty()
}

#[test]
fn lost_output_is_an_error_but_a_closed_pipe_is_not() {
    let home = Home::new();
    exits(&home, "practice kubeadm --fast --stop-after backup --no-tui --auto-approve all", 0);
    for line in [
        "plan practice:kubeadm --stop-after backup -o markdown",
        "check practice:no-backup -o json",
        "report practice:kubeadm -o json",
        "practice --list",
        "approve",
        "--help",
        "--version",
    ] {
        let (code, err) = with_output(&home, line, full_disk());
        assert_eq!(code, Some(1), "{line}: {err}");
        assert_has(&err, &["cannot write to standard output: No space left on device"]);
        let (reader, closed) = std::io::pipe().unwrap();
        drop(reader);
        let (code, err) = with_output(&home, line, closed);
        assert!(code == Some(0) && !err.contains("banister:"), "{line}: {code:?} {err}");
    }
}

#[test]
fn a_run_finishes_although_its_output_is_lost() {
    let home = Home::new();
    let mut command = home.command(&banister());
    let status = command.args(BACKUP.split(' ')).stdout(full_disk()).stderr(full_disk()).status().unwrap();
    assert_eq!(status.code(), Some(1));
    assert!(has_backup(&home));
}

#[test]
fn an_unwritable_data_directory_blocks_a_run_before_its_first_change() {
    let home = Home::new();
    // Permissions would not stop root.
    write(&home.path(".local/share/banister"), "a file");
    for command in ["ca rotate practice:leaked-key", "renew practice:all-expired", BACKUP] {
        let out = exits(&home, &format!("{command} --no-tui --auto-approve all"), 4).out;
        assert_has(&out, &["cannot write to", "XDG_DATA_HOME", "nothing was changed"]);
    }
}
