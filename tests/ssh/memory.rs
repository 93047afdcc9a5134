//! The memory that large files and directories take.

use std::process::Command;

use banister::actions::{Action, copy::FetchFile};

use crate::ssh::{acting::acting, setup::one_host};

/// Set in the process that a test measures.
const MEASURED: &str = "BANISTER_TEST_MEASURED";

/// Runs a test again in a process of its own and checks the peak memory of that one, in MB; the host is in it, too. In that
/// process, it does the work.
async fn in_at_most(megabytes: u64, test: &str, work: impl Future<Output = ()>) {
    if std::env::var_os(MEASURED).is_some() {
        work.await;
        let status = std::fs::read_to_string("/proc/self/status").unwrap();
        println!("{}", status.lines().find(|l| l.starts_with("VmHWM:")).unwrap());
        return;
    }
    let mut command = Command::new(std::env::current_exe().unwrap());
    let out = command.args([test, "--exact", "--include-ignored", "--nocapture"]).env(MEASURED, "1").output().unwrap();
    let said = String::from_utf8_lossy(&out.stdout);
    assert!(out.status.success(), "{said}{}", String::from_utf8_lossy(&out.stderr));
    let peak = said.lines().find_map(|l| l.split_once("VmHWM:")?.1.split_whitespace().next()?.parse::<u64>().ok());
    let peak = peak.unwrap_or_else(|| panic!("{said}")) / 1000;
    println!("{peak} MB");
    assert!(peak < megabytes, "{peak} MB");
}

#[tokio::test]
async fn a_large_snapshot_is_fetched_in_pieces() {
    in_at_most(100, "ssh::memory::a_large_snapshot_is_fetched_in_pieces", async {
        let (desk, _host, m1, remote) = one_host(|_| {}).await;
        let path = desk.path("snapshot.db");
        let local = desk.path("fetched/snapshot.db");
        let size = 256 << 20;
        std::fs::File::create(&path).unwrap().set_len(size).unwrap();
        FetchFile { from: m1, path, local: local.clone(), revision: 1, encrypt_to: Vec::new() }
            .run(&acting(remote))
            .await
            .unwrap();
        assert_eq!(std::fs::metadata(local).unwrap().len(), size);
    })
    .await;
}

/// Both directories are compared at the same time.
#[tokio::test]
#[ignore = "release tier"]
async fn two_directories_with_100_000_files_each_are_compared() {
    in_at_most(300, "ssh::memory::two_directories_with_100_000_files_each_are_compared", async {
        let (desk, _host, m1, remote) = one_host(|_| {}).await;
        // Long paths, as below /var/lib/kubelet.
        let dir = desk.path("kubelet").join("d".repeat(75)).join("e".repeat(75));
        std::fs::create_dir_all(&dir).unwrap();
        for n in 0..100_000 {
            std::fs::File::create(dir.join(n.to_string())).unwrap();
        }
        let root = desk.path("kubelet");
        let remote = acting(remote).reader();
        let (a, b) = tokio::try_join!(remote.on(&m1).listing(&root, &[]), remote.on(&m1).listing(&root, &[])).unwrap();
        assert_eq!((a.len(), a == b), (100_003, true));
    })
    .await;
}
