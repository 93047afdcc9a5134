//! banister builds without protoc: see `.cargo/protoc`. `.ci/install` tests the installations themselves.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use banister::pki::sha256_hex;

use crate::sources::tree::{files, root};

/// SHA-256 of the files in `proto/etcd` from which the descriptors were made.
const MADE_FROM: &str = "fb04673e08bb50ecf14e705fd6b5eb00a0da1b4a9336f3a4a8041b95458ed5d2";

/// Output of cargo, only for this machine's platform, because other platforms' crates may not be downloaded.
fn cargo(arguments: &[&str]) -> String {
    let out = Command::new(env!("CARGO")).args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8(out.stdout).unwrap()
}

/// The directory from which cargo builds a dependency.
fn source_of(name: &str) -> PathBuf {
    let version = cargo(&["-vV"]);
    let host = version.lines().find_map(|l| l.strip_prefix("host: ")).unwrap();
    let told = cargo(&["metadata", "--format-version=1", "--locked", "--offline", "--filter-platform", host]);
    let told: serde_json::Value = serde_json::from_str(&told).unwrap();
    let package = told["packages"].as_array().unwrap().iter().find(|p| p["name"] == name).unwrap();
    Path::new(package["manifest_path"].as_str().unwrap()).parent().unwrap().to_owned()
}

#[test]
fn the_descriptors_are_those_of_etcd_clients_proto_files() {
    let all: Vec<_> =
        files(&source_of("etcd-client").join("proto/etcd")).iter().map(|file| std::fs::read(file).unwrap()).collect();
    assert_eq!(
        sha256_hex(&all.concat()),
        MADE_FROM,
        "make the descriptors again, as .cargo/protoc says; then change MADE_FROM"
    );
}

/// If a dependency needs another version than the patch has, cargo only warns. The checkout still builds, but not the git URL.
#[test]
fn the_patch_that_needs_no_protoc_is_used() {
    assert_eq!(source_of("tonic-prost-build"), root().join("patches/tonic-prost-build"));
}

#[test]
fn the_archive_has_its_stand_in_for_protoc() {
    let listed = cargo(&["package", "--list", "--allow-dirty", "--offline"]);
    for file in [".cargo/config.toml", ".cargo/protoc", ".cargo/etcd-descriptors.bin"] {
        assert!(listed.lines().any(|line| line == file), "{file} is not in the archive");
    }
}
