//! The names of released versions that have changed since. They all still work, but no help and no list of valid names
//! shows them. A change that renames something adds a line here, and a row in `docs/compatibility.md`.

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Renamed {
    pub old: &'static str,
    pub today: &'static str,
}

const fn renamed(old: &'static str, today: &'static str) -> Renamed {
    Renamed { old, today }
}

/// The old names of one kind of thing.
#[derive(Debug, Clone, Copy)]
pub struct Names(pub &'static [Renamed]);

impl Names {
    pub fn find(self, old: &str) -> Option<Renamed> {
        self.0.iter().copied().find(|name| name.old == old)
    }

    /// Today's spelling. A name that is not an old one stays as it is.
    pub fn today(self, name: &str) -> &str {
        self.find(name).map_or(name, |name| name.today)
    }

    /// The old spelling. A name that has none stays as it is.
    pub fn old(self, name: &str) -> &str {
        self.0.iter().find(|known| known.today == name).map_or(name, |known| known.old)
    }
}

// The command line.

pub const COMMANDS: Names =
    Names(&[renamed("run", "apply"), renamed("survey", "check"), renamed("witness", "approve")]);

pub const FLAGS: Names = Names(&[
    renamed("--headless", "--no-tui"),
    renamed("--approve", "--auto-approve"),
    renamed("--take-over", "--take-over-lock"),
    renamed("--two-key", "--two-person-approval"),
    renamed("--guided", "--quiz"),
    renamed("--through", "--stop-after"),
    renamed("--idle-limit", "--idle-time-limit"),
    renamed("--colours", "--color"),
]);

/// The flag of `report` that also selects the old [`REPORT_KEYS`] and [`STEP_KINDS`].
pub const REPORT_JSON: Renamed = renamed("--json", "--output=json");

pub const COLOR_VARIABLE: Renamed = renamed("BANISTER_COLOURS", "BANISTER_COLOR");

pub const COLORS: Names = Names(&[renamed("none", "never"), renamed("true", "truecolor")]);

pub const SCENARIOS: Names =
    Names(&[renamed("growth", "etcd-3.4"), renamed("growth-3.3", "etcd-3.3"), renamed("growth-3.5", "etcd-3.5")]);

// The cluster file, also inside a scenario file.

/// Each counts in the mappings that have today's key.
pub const KEYS: Names = Names(&[
    renamed("binaries", "etcd_binaries"),
    renamed("two_key", "two_person_approval"),
    renamed("identity", "identity_file"),
    renamed("jump", "proxy_jump"),
]);

/// A second list of masters. A file can have both.
pub const JOIN: Renamed = renamed("join", "masters");

/// A formatter for YAML 1.1 reads `off` as a boolean, and writes `false`.
pub const FIREWALL: Names =
    Names(&[renamed("off", "disable"), renamed("false", "disable"), renamed("open", "open-ports")]);

pub const PACKAGES: Names = Names(&[renamed("present", "preinstalled")]);

pub const ETCD_BINARIES: Names = Names(&[renamed("original", "copy")]);

// Reports and run logs. The old keys of a run log's records are serde aliases in `engine`.

/// Keys of a step.
pub const REPORT_KEYS: Names = Names(&[renamed("acts", "actions"), renamed("proofs", "results")]);

pub const STEP_KINDS: Names = Names(&[
    renamed("etcd.rehearse", "etcd.test-tls"),
    renamed("etcd.joiner-certs", "etcd.new-master-certs"),
    renamed("proof.final", "verify.final"),
]);
