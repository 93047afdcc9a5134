//! What the parts of a story share. Their files are in the lab's state directory, so a later process can run the next part.

use std::path::{Path, PathBuf};

use serde_json::Value;

use crate::{
    banister::Ran,
    discover::Operator,
    hosts::{Lab, text},
    masters::APPROVED,
    renew::succeeds,
};

/// Defines `k` as kubectl with the master's own kubeconfig, in every layout.
const KUBECTL: &str = r#"set -eo pipefail; PATH=$PATH:/opt/kube/bin
[ ! -e /etc/kubernetes/admin.conf ] || export KUBECONFIG=/etc/kubernetes/admin.conf
k() { kubectl --request-timeout 10s "$@"; }"#;

pub struct Story {
    pub lab: Lab,
    pub operator: Operator,
}

impl Story {
    pub fn on(lab: Lab) -> Self {
        let operator = Operator::of(&lab);
        let mut story = Self { lab, operator };
        story.use_jump_host("first");
        story
    }

    /// From now on, banister sees only the run logs and backups of this jump host.
    pub fn use_jump_host(&mut self, name: &str) {
        let dir = self.path(name);
        std::fs::create_dir_all(&dir).expect("a directory");
        self.operator = Operator::of(&self.lab);
        self.operator
            .desk
            .variables
            .extend([("XDG_STATE_HOME", dir.join("state")), ("XDG_DATA_HOME", dir.join("data"))]);
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.lab.state().join("identity").join(name)
    }

    pub fn save(&self, name: &str, content: impl AsRef<[u8]>) {
        std::fs::write(self.path(name), content).expect(name);
    }

    pub fn load(&self, name: &str) -> String {
        text(&std::fs::read(self.path(name)).expect(name))
    }

    /// Writes a cluster file with the current addresses, and without the bare host.
    pub fn file(&self) -> PathBuf {
        self.lab.cluster_file_of(self.lab.masters.len(), "")
    }

    /// Runs a command of banister that changes the cluster.
    pub fn run(&self, command: &[&str]) -> Ran {
        self.operator.desk.run(&[command, &APPROVED[..]].concat(), &self.file())
    }

    /// Like [`Self::run`], for a command whose `settings` follow its target.
    pub fn run_with(&self, command: &[&str], settings: &[&str]) -> Ran {
        self.until(command, settings, |_| false)
    }

    /// The same, but kills banister at a line of its output.
    pub fn until(&self, command: &[&str], settings: &[&str], kill: impl FnMut(&str) -> bool) -> Ran {
        self.operator.desk.until(&[command, &APPROVED, settings].concat(), &self.file(), kill)
    }

    /// Starts such a command, and kills it at the first action of a step.
    pub fn kill_in(&self, step: &str, command: &[&str]) {
        let is_there = |line: &str| line.contains(step) && line.contains(": action ");
        let ran = self.operator.desk.until(&[command, &APPROVED[..]].concat(), &self.file(), is_there);
        assert_eq!(ran.code, None, "{step} had no action: {}", ran.last());
    }

    /// Repeats a script on the first master until it succeeds, and returns its output. In the script, `k` is kubectl.
    pub fn kubectl(&self, script: &str) -> String {
        succeeds(&self.lab, &format!("{KUBECTL}\n{script}"))
    }

    /// The output of a script on each master.
    pub fn on_masters(&self, script: &str) -> Vec<String> {
        self.lab.masters.iter().map(|master| self.lab.on(&master.name, script)).collect()
    }

    /// What `banister check` reports with this code, or null.
    pub fn finding(&self, code: &str, file: &Path) -> Value {
        let out = self.operator.command(&["check", "-o", "json"]).arg(file).output().expect("banister");
        let result: Value =
            serde_json::from_slice(&out.stdout).unwrap_or_else(|e| panic!("{e}: {}", text(&out.stderr)));
        let findings = result["findings"].as_array().expect("findings");
        findings.iter().find(|found| found["code"] == code).cloned().unwrap_or_default()
    }

    pub fn assert_healthy(&self) {
        self.lab.check(self.lab.masters.len());
    }
}
