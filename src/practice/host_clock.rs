//! The clock of one simulated host: its time of day, and the time since its boot.
//!
//! As on Linux, setting the clock changes the time of day and the reported time of the boot. It changes neither the
//! clock ticks at which the processes started, nor the times of files.

use std::time::Duration;

use jiff::{SignedDuration, Timestamp};

/// The unit of a process's start time.
const TICK_MS: i64 = 10;

/// The uptime of a host in a new cluster, and of one that has just started its first units.
const UP_FOR: SignedDuration = SignedDuration::from_hours(30 * 24);
const BOOTS_IN: SignedDuration = SignedDuration::from_secs(10);

/// The furthest that the start of a process can lie ahead of the time of day.
const LEAD: Duration = Duration::from_secs(2);

#[derive(Debug, Clone)]
pub struct HostClock {
    /// How far it is ahead of the operator's clock.
    pub error: SignedDuration,
    /// By the operator's clock, in whole seconds. Linux reports no more, and a fraction would make results random.
    booted: i64,
    /// The number of its reboots.
    pub boots: u32,
    /// The simulated time at which an operation last wrote a file.
    pub(super) wrote_at: Duration,
}

impl Default for HostClock {
    fn default() -> Self {
        Self {
            error: SignedDuration::ZERO,
            booted: (Timestamp::now() - UP_FOR).as_second(),
            boots: 0,
            wrote_at: Duration::ZERO,
        }
    }
}

impl HostClock {
    /// The time of day.
    pub fn now(&self) -> Timestamp {
        Timestamp::now() + self.error
    }

    /// Clock ticks since the boot.
    pub fn ticks(&self) -> u64 {
        self.ticks_at(self.now())
    }

    /// The time of the last boot, in seconds since the epoch.
    pub fn boot(&self) -> i64 {
        self.booted + self.error.as_secs()
    }

    /// Converts the start of a process from clock ticks to the time of day.
    pub fn started_at(&self, ticks: u64) -> Timestamp {
        let booted = Timestamp::from_second(self.booted).unwrap_or_default() + self.error;
        booted + SignedDuration::from_millis(ticks.cast_signed() * TICK_MS)
    }

    /// Lets time pass on this host alone.
    pub fn advance(&mut self, seconds: i64) {
        self.error += SignedDuration::from_secs(seconds);
        self.booted -= seconds;
    }

    /// Moves the boot, and with it the start of every process, into the past. The time of day stays.
    pub(super) fn boot_earlier(&mut self, seconds: u8) {
        self.booted -= i64::from(seconds);
    }

    pub(super) fn reboot(&mut self) {
        self.boots += 1;
        self.booted = (Timestamp::now() - BOOTS_IN).as_second();
    }

    /// The start of a process at the simulated time `now`, if the newest file has the time `written`. The time of day does
    /// not get faster with simulated time, so this restores the distance between the two, up to [`LEAD`].
    pub(super) fn start_ticks(&self, written: Timestamp, now: Duration) -> u64 {
        let time = self.now();
        let after_write = written + now.saturating_sub(self.wrote_at).min(LEAD);
        self.ticks_at(after_write.clamp(time, time + LEAD)) + 1
    }

    fn ticks_at(&self, time: Timestamp) -> u64 {
        let uptime = (time - self.error).as_millisecond() - self.booted * 1000;
        u64::try_from(uptime / TICK_MS).unwrap_or(0)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_keeps_its_distance_from_the_last_write_below_a_second() {
        let clock = HostClock { wrote_at: Duration::from_secs(100), ..HostClock::default() };
        for (simulated, expected) in [(300, 300), (1250, 1250), (60_000, 2000)] {
            let written = clock.now();
            let start = clock.start_ticks(written, clock.wrote_at + Duration::from_millis(simulated));
            let distance = clock.started_at(start).duration_since(written).as_millis();
            // A busy machine can only delay the start.
            let latest = clock.now().duration_since(written).as_millis().max(expected) + 20;
            assert!((expected..=latest).contains(&distance), "{simulated} ms became {distance} ms");
        }
    }

    #[test]
    fn setting_the_clock_moves_the_boot_and_a_reboot_resets_the_uptime() {
        let mut clock = HostClock::default();
        let (boot, ticks) = (clock.boot(), clock.ticks());
        let started = clock.started_at(ticks);
        clock.error = SignedDuration::from_hours(-2);
        assert_eq!((clock.boot(), clock.started_at(ticks)), (boot - 7200, started + clock.error));
        assert!(clock.ticks() >= ticks);
        clock.reboot();
        assert!(clock.ticks() < ticks / 100 && clock.boot() > boot);
    }
}
