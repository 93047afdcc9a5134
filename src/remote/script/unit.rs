//! State of a systemd unit: its script and its parser.

use super::shell::q;
use crate::remote::clean;

/// State of a systemd unit, from `systemctl show` and `is-enabled`.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct UnitState {
    /// `loaded`, `not-found`, …
    pub load: String,
    /// `active`, `inactive`, `failed`, …
    pub active: String,
    /// `enabled`, `disabled`, …
    pub enabled: String,
    /// Main process ID; 0 if there is none.
    pub main_pid: u32,
    /// Number of automatic restarts by systemd.
    pub restarts: u32,
}

impl UnitState {
    /// Whether it runs or is about to start: systemd restarts a failed one again and again.
    pub fn runs(&self) -> bool {
        matches!(self.active.as_str(), "active" | "activating" | "reloading")
    }

    /// Whether the unit starts at every boot: through a permanent link, or because something else pulls it in
    /// (systemctl(1), `is-enabled`).
    pub fn boots(&self) -> bool {
        matches!(self.enabled.as_str(), "enabled" | "static" | "alias" | "indirect" | "generated")
    }

    /// `enabled` as shown to the operator.
    pub fn enabled_word(&self) -> &str {
        if self.enabled.is_empty() { trs!("not enabled") } else { &self.enabled }
    }
}

/// `systemctl show` has a `UnitFileState` too, but an old one: it misses links that were removed by hand or with a disk.
pub fn state(unit: &str) -> String {
    format!(
        "systemctl show {u}.service -p LoadState,ActiveState,SubState,MainPID,NRestarts,Result &&\n\
         echo \"UnitFileState=$(systemctl is-enabled {u}.service 2>/dev/null)\"",
        u = q(unit)
    )
}

/// Parses the output of [`Look::UnitState`](crate::remote::Look::UnitState). Missing values stay empty or 0: `NRestarts`
/// exists since systemd 235.
pub fn parse(stdout: &str) -> UnitState {
    let mut unit = UnitState::default();
    for (key, value) in stdout.lines().filter_map(|l| l.split_once('=')) {
        let value = clean::line(value.trim());
        match key.trim() {
            "LoadState" => unit.load = value,
            "ActiveState" => unit.active = value,
            // `is-enabled` prints this since systemd 253 if there is no unit file.
            "UnitFileState" if value == "not-found" => {}
            "UnitFileState" => unit.enabled = value,
            "MainPID" => unit.main_pid = value.parse().unwrap_or(0),
            "NRestarts" => unit.restarts = value.parse().unwrap_or(0),
            _ => {}
        }
    }
    unit
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn systemctl_show_becomes_a_unit_state() {
        let text =
            "LoadState=loaded\nActiveState=active\nMainPID=742\nNRestarts=2\nUnitFileState=enabled\nResult=success\n";
        let load = "loaded".into();
        let active = "active".into();
        let enabled = "enabled".into();
        assert_eq!(parse(text), UnitState { load, active, enabled, main_pid: 742, restarts: 2 });
        assert_eq!(parse("LoadState=not-found\nMainPID=\n").main_pid, 0);
        assert_eq!(parse("LoadState=not-found\nUnitFileState=not-found\n").enabled, "");
    }
}
