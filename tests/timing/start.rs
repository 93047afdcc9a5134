//! From the start of the program to its first frame in a terminal (goal: under 50 ms), and to the end of a whole scale-out
//! on simulated hosts (goal: under 5 s).

use std::{
    process::{Command, Stdio},
    time::Instant,
};

use super::samples::{measure, timed};
use crate::support::terminal::{Terminal, banister};

pub fn start() {
    for (name, args) in [("first screen", &[][..]), ("practice", &["practice", "etcd-3.4"][..])] {
        measure(&format!("start to first frame, {name}"), 50, || {
            let began = Instant::now();
            let terminal = Terminal::start(&banister(), args, (200, 60), &[]);
            // The footer is drawn last.
            terminal.sees("? help");
            began.elapsed()
        });
    }
}

pub fn scale_out() {
    for scenario in ["etcd-3.3", "etcd-3.4", "etcd-3.5"] {
        let state = tempfile::tempdir().unwrap();
        let run = || {
            let mut command = Command::new(banister());
            command.args(["practice", scenario, "--no-tui", "--fast", "--auto-approve", "all"]);
            command.env("XDG_STATE_HOME", state.path()).env("XDG_DATA_HOME", state.path()).stdout(Stdio::null());
            assert!(command.status().unwrap().success());
        };
        measure(&format!("three masters become five, {scenario}"), 10, || timed(run));
    }
}
