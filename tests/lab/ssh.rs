//! The SSH remote against the lab's real sshd, as root and as a sudo user.

mod setups;
mod table;

use std::{path::PathBuf, sync::Arc, time::Duration};

use banister::{
    cluster::{Cluster, HostName, file},
    remote::{
        Content, Do, Io, Look, NoOperator, Op, Put, Remote, RemoteError, Target,
        op::{Owner, sha256_hex},
        run_ok,
        ssh::{Environment, SshRemote},
    },
};
use russh::keys::{Algorithm, PrivateKey, key::safe_rng, ssh_key::LineEnding};
use tokio::{io::AsyncReadExt, time::timeout};

use crate::hosts::Lab;

/// Long enough for a busy machine, short enough for a test that hangs to fail.
const SOON: Duration = Duration::from_secs(20);

#[test]
fn a_real_sshd_serves_as_the_tests_own_does() {
    let lab = Lab::up("3.4.23");
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        every_host_is_up_for_root_and_for_ops(&lab).await;
        files_go_there_and_come_back_to_the_byte(&lab).await;
        following_a_journal_ends_on_the_host_with_its_future(&lab).await;
        ports_are_dialled_and_refusals_come_in_words(&lab).await;
        a_real_bastion_leads_to_the_others(&lab).await;
        the_wrong_key_is_refused(&lab).await;
    });
}

fn remote(lab: &Lab, change: impl FnOnce(&mut Cluster)) -> SshRemote {
    let mut cluster = file::load(&lab.cluster_file()).expect("the lab's cluster file");
    change(&mut cluster);
    SshRemote::new(&cluster, Arc::new(NoOperator), None, Environment::of_process("/dev/null".into()))
}

fn as_ops(cluster: &mut Cluster) {
    (cluster.ssh.user, cluster.ssh.sudo) = (Some("ops".into()), Some(true));
}

fn m1() -> HostName {
    HostName::new("master01")
}

async fn every_host_is_up_for_root_and_for_ops(lab: &Lab) {
    for change in [|_: &mut Cluster| {}, as_ops] {
        for (name, result) in timeout(SOON, remote(lab, change).connect_all()).await.unwrap() {
            let facts = result.unwrap_or_else(|e| panic!("{name}: {e}"));
            eprintln!("{name}: {facts:?}");
        }
    }
}

async fn files_go_there_and_come_back_to_the_byte(lab: &Lab) {
    for (user, change) in [("root", (|_| {}) as fn(&mut Cluster)), ("ops", as_ops)] {
        let remote = remote(lab, change);
        let path = PathBuf::from(format!("/tmp/banister test {user}'s \\ \"file\" !"));
        let text = "line\n\\t 'quoted' \"twice\" $HOME `id` ! é\n\n";
        let op = Op::from(Put::WriteFile {
            path: path.clone(),
            content: Content::Text(text.into()),
            mode: 0o640,
            owner: Owner::root(),
            backup: None,
        });
        let read = Op::from(Look::ReadFile { path: path.clone() });
        run_ok(&remote, &m1(), &op).await.unwrap();
        assert_eq!(run_ok(&remote, &m1(), &read).await.unwrap().text(), text);

        let bytes: Vec<u8> = (0..60u32 << 20).map(|n| (n.wrapping_mul(2_654_435_761) >> 24) as u8).collect();
        let sha256 = sha256_hex(&bytes);
        let op = Op::from(Put::ReceiveFile {
            path: path.clone(),
            mode: 0o600,
            owner: Owner::root(),
            sha256: sha256.clone(),
            backup: None,
        });
        let io = Io { stdin: Some(Box::pin(std::io::Cursor::new(bytes))), ..Io::default() };
        remote.run(&m1(), &op, io).await.unwrap().checked(&m1(), &op).unwrap();
        let (into, mut out_of) = tokio::io::duplex(64 << 10);
        let io = Io { stdout: Some(Box::pin(into)), deadline: Some(Duration::from_mins(2)), ..Io::default() };
        let mut got = Vec::new();
        let host = m1();
        let mut fails = false;
        let (output, arrived) = tokio::join!(remote.run(&host, &read, io), out_of.read_to_end(&mut got));
        fails |= arrived.is_err();
        assert!(!fails && output.unwrap().status == 0 && sha256_hex(&got) == sha256);
        run_ok(&remote, &m1(), &Do::RemoveFiles { paths: vec![path] }.into()).await.unwrap();
        assert_eq!(remote.run(&m1(), &read, Io::default()).await.unwrap().status, 44);
    }
}

async fn following_a_journal_ends_on_the_host_with_its_future(lab: &Lab) {
    for change in [(|_| {}) as fn(&mut Cluster), as_ops] {
        let remote = remote(lab, change);
        // A unit name of its own, to be recognized among the processes.
        let unit = format!("banister-follow-{}", std::process::id());
        let follow = Look::FollowLog { unit: unit.clone(), lines: 1 };
        let following = remote.clone();
        let host = m1();
        let following = tokio::spawn(async move { following.run(&host, &follow.into(), Io::default()).await });
        timeout(SOON, until_processes(&remote, &unit, true)).await.expect("it starts");
        following.abort();
        timeout(SOON, until_processes(&remote, &unit, false)).await.expect("it ends");
    }
}

/// Waits until some process on master01 names that unit in its command line, or none does.
async fn until_processes(remote: &SshRemote, unit: &str, there: bool) {
    loop {
        let list = Look::ListDir { dir: "/proc".into() }.into();
        let mut found = false;
        for pid in run_ok(remote, &m1(), &list).await.unwrap().text().lines().filter(|l| l.parse::<u32>().is_ok()) {
            let read = Look::ReadFile { path: format!("/proc/{pid}/cmdline").into() }.into();
            let cmdline = remote.run(&m1(), &read, Io::default()).await.unwrap();
            let text = cmdline.text().into_owned();
            found |= text.starts_with("journalctl") && text.contains(unit);
        }
        if found == there {
            return;
        }
    }
}

async fn ports_are_dialled_and_refusals_come_in_words(lab: &Lab) {
    let remote = remote(lab, |_| {});
    let to = |port| Target { address: "127.0.0.1".parse().unwrap(), port };
    remote.dial(&m1(), to(2379)).await.unwrap();
    let e = remote.dial(&m1(), to(9)).await.err().unwrap();
    eprintln!("{e}");
    assert!(e.to_string().contains("connection refused"), "{e}");
}

async fn a_real_bastion_leads_to_the_others(lab: &Lab) {
    let remote = remote(lab, |c| {
        c.ssh.jump = Some(format!("ops@{}", c.masters.keep[0].address));
        c.masters.keep.remove(0);
    });
    for (name, result) in timeout(SOON, remote.connect_all()).await.unwrap() {
        let facts = result.unwrap_or_else(|e| panic!("{name}: {e}"));
        assert!(facts.via.is_some(), "{facts:?}");
    }
}

async fn the_wrong_key_is_refused(lab: &Lab) {
    let dir = tempfile::tempdir().unwrap();
    let key = dir.path().join("key");
    let other = PrivateKey::random(&mut safe_rng(), Algorithm::Ed25519).unwrap().to_openssh(LineEnding::LF).unwrap();
    std::fs::write(&key, other.as_bytes()).unwrap();
    let remote = remote(lab, |c| c.ssh.identity = Some(key));
    let e = remote.connect_all().await.remove(0).1.unwrap_err();
    eprintln!("{e}");
    assert!(matches!(&e, RemoteError::Auth { why, .. } if why.contains("refused")), "{e}");
}
