//! An operator's home directory, and the files of the released commits.

use std::{
    path::{Path, PathBuf},
    process::{Command, Stdio},
};

use crate::support::terminal::banister;

pub const RELEASES: [&str; 2] = ["80fa4f5", "5007e7a"];

pub fn fixture(release: &str, name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/releases").join(release).join(name)
}

/// Also creates the directories.
pub fn write(path: &Path, text: impl AsRef<[u8]>) {
    std::fs::create_dir_all(path.parent().unwrap()).unwrap();
    std::fs::write(path, text).unwrap();
}

pub struct Home(tempfile::TempDir);

impl Home {
    pub fn new() -> Self {
        let home = Self(tempfile::tempdir().unwrap());
        std::fs::create_dir(home.path("bin")).unwrap();
        home.install("getent");
        home
    }

    /// Puts a program from `tests/fixtures/bin` on the `PATH`.
    pub fn install(&self, program: &str) {
        let fake = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/fixtures/bin").join(program);
        std::os::unix::fs::symlink(fake, self.path("bin").join(program)).unwrap();
    }

    /// With this run log for the scenario `etcd-3.4`.
    pub fn with_run_log(log: &Path) -> Self {
        let home = Self::new();
        let path = home.path(".local/state/banister/practice-3.4/20261126T180000.000Z-1.jsonl");
        write(&path, std::fs::read(log).unwrap());
        home
    }

    pub fn path(&self, below: &str) -> PathBuf {
        self.0.path().join(below)
    }

    /// Runs here, without the environment of the tests.
    pub fn command(&self, program: &Path) -> Command {
        let mut command = Command::new(program);
        command.current_dir(self.0.path()).stdin(Stdio::null()).env_clear().env("HOME", self.0.path());
        // Neither the SSH settings of this machine nor its name servers are used.
        command.env("PATH", self.path("bin"));
        command
    }

    /// Standard output of a command that must succeed.
    pub fn output(&self, args: &[&str]) -> String {
        let out = self.command(&banister()).args(args).output().unwrap();
        assert!(out.status.success(), "{args:?}: {}", String::from_utf8_lossy(&out.stderr));
        String::from_utf8(out.stdout).unwrap()
    }
}
