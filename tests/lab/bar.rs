//! The figures of a scale-out, for the table that `tests/lab/run` prints.

use std::{
    io::Write,
    time::{Duration, Instant},
};

use super::{hosts::say, writer::Written};

/// Duration of a scale-out, and the longest wait of its writer.
pub struct Figures {
    total: Duration,
    /// Over all phases.
    stall: Duration,
    /// During the etcd phase. Later, five control planes start on the few cores of one machine.
    while_etcd: Option<Duration>,
}

impl Figures {
    pub fn of(total: Duration, written: &Written, etcd_added: Option<Instant>) -> Self {
        let while_etcd = etcd_added.map(|then| written.stall_until(then));
        Self { total, stall: written.stall, while_etcd }
    }

    /// A line of the table that `tests/lab/run` prints at the end.
    pub fn report(&self, who: &str) {
        let ms = |time: Duration| format!("{} ms", time.as_millis());
        let total = self.total.as_secs_f64();
        let etcd = self.while_etcd.map_or_else(|| "-".into(), ms);
        let line = format!("{who:<32} {total:>7.1} s {etcd:>16} {:>16}", ms(self.stall));
        say(format!("duration, longest write wait in the etcd phase and in the whole run: {line}"));
        if let Some(path) = std::env::var_os("BANISTER_LAB_REPORT") {
            let mut file = std::fs::OpenOptions::new().create(true).append(true).open(path).expect("the report");
            writeln!(file, "{line}").expect("the report");
        }
    }
}
