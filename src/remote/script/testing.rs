//! Runs scripts on this machine, with real files and with fake programs.

use std::{
    fs,
    os::unix::fs::{PermissionsExt, symlink},
    path::{Path, PathBuf},
    process::Command,
};

use crate::remote::Op;

/// A temporary directory. Programs in it come first in `PATH`.
pub struct Place(tempfile::TempDir);

impl Place {
    pub fn new() -> Self {
        Self(tempfile::tempdir().unwrap())
    }

    pub fn path(&self, name: &str) -> PathBuf {
        self.0.path().canonicalize().unwrap().join(name)
    }

    /// Creates a file with this mode, and its directory.
    pub fn put(&self, name: &str, text: &str, mode: u32) -> PathBuf {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(&path, text).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(mode)).unwrap();
        path
    }

    pub fn link(&self, name: &str, to: &str) -> PathBuf {
        let path = self.path(name);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        symlink(to, &path).unwrap();
        path
    }

    /// Creates a program from the text of a shell script.
    pub fn program(&self, name: &str, script: &str) {
        self.put(name, &format!("#!/bin/sh\n{script}\n"), 0o755);
    }

    /// Sorted names in a directory.
    pub fn names(&self, dir: &str) -> Vec<String> {
        let entries = fs::read_dir(self.path(dir)).unwrap();
        let mut names: Vec<_> = entries.map(|e| e.unwrap().file_name().into_string().unwrap()).collect();
        names.sort();
        names
    }

    pub fn shell(&self, script: &str) -> Command {
        let path = format!("{}:{}", self.0.path().display(), std::env::var("PATH").unwrap());
        let mut command = Command::new("sh");
        command.args(["-c", script]).env("PATH", path);
        command
    }
}

pub fn text(path: &Path) -> String {
    fs::read_to_string(path).unwrap()
}

/// Runs an operation, which must succeed, and returns its output.
pub fn run(op: impl Into<Op>) -> String {
    let op = op.into();
    let out = Command::new("sh").args(["-c", &op.script()]).output().unwrap();
    assert!(out.status.success(), "{}: {}", op.summary(), String::from_utf8_lossy(&out.stderr));
    String::from_utf8(out.stdout).unwrap()
}
