//! `.cargo/etcd-descriptors.bin` (see `.cargo/protoc`) must be made from the `.proto` files that etcd-client has now.

use std::{
    path::{Path, PathBuf},
    process::Command,
};

use banister::pki::sha256_hex;

use crate::sources::tree::files;

/// SHA-256 of the files in `proto/etcd` from which the descriptors were made.
const MADE_FROM: &str = "fb04673e08bb50ecf14e705fd6b5eb00a0da1b4a9336f3a4a8041b95458ed5d2";

/// Output of cargo, only for this machine's platform, because other platforms' crates may not be downloaded.
fn cargo(arguments: &[&str]) -> String {
    let out = Command::new(env!("CARGO")).args(arguments).current_dir(env!("CARGO_MANIFEST_DIR")).output().unwrap();
    assert!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    String::from_utf8(out.stdout).unwrap()
}

/// The folder of the `.proto` files that etcd-client is built from.
fn sources() -> PathBuf {
    let version = cargo(&["-vV"]);
    let host = version.lines().find_map(|l| l.strip_prefix("host: ")).unwrap();
    let told = cargo(&["metadata", "--format-version=1", "--locked", "--offline", "--filter-platform", host]);
    let told: serde_json::Value = serde_json::from_str(&told).unwrap();
    let package = told["packages"].as_array().unwrap().iter().find(|p| p["name"] == "etcd-client").unwrap();
    Path::new(package["manifest_path"].as_str().unwrap()).with_file_name("proto")
}

#[test]
fn the_descriptors_are_those_of_etcd_clients_proto_files() {
    let all: Vec<_> = files(&sources().join("etcd")).iter().map(|file| std::fs::read(file).unwrap()).collect();
    assert_eq!(
        sha256_hex(&all.concat()),
        MADE_FROM,
        "make the descriptors again, as .cargo/protoc says; then change MADE_FROM"
    );
}
