//! Transfers in both directions, with other operations in parallel.

use std::{
    path::Path,
    pin::Pin,
    task::{Context, Poll},
    time::{Duration, Instant},
};

use banister::{
    actions::{Action, copy::CopyFile},
    cluster::HostName,
    remote::{
        Io, Op, Put, Remote, RemoteError,
        op::{Owner, sha256_hex, sha256_of},
        run_ok,
    },
};
use tokio::{
    io::{AsyncReadExt, AsyncWrite},
    time::timeout,
};

use crate::ssh::{
    acting::acting,
    host::{Character, Host},
    setup::{Person, TestCluster, marked, one_host},
};

const SIZE: usize = 50 << 20;
const LONG: Duration = Duration::from_mins(2);

fn noise() -> Vec<u8> {
    // A xorshift: incompressible enough, and the same on every run.
    let mut x = 0x2545_f491_4f6c_dd1d_u64;
    let mut next = || {
        x ^= x << 13;
        x ^= x >> 7;
        x ^= x << 17;
        x.to_le_bytes()
    };
    (0..SIZE / 8).flat_map(|_| next()).collect()
}

fn receive(path: &Path, sha256: &str) -> Op {
    let me = |flag: &str| {
        let out = std::process::Command::new("id").arg(flag).output().unwrap();
        String::from_utf8(out.stdout).unwrap().trim().to_owned()
    };
    Put::ReceiveFile {
        path: path.to_owned(),
        mode: 0o600,
        owner: Owner { user: me("-un"), group: me("-gn") },
        sha256: sha256.into(),
        backup: None,
    }
    .into()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn big_files_arrive_whole_both_ways_and_small_operations_stay_quick() {
    let (desk, host, m1, remote) = one_host(|_| {}).await;
    remote.connect_all().await.remove(0).1.unwrap();
    let source = desk.path("source");
    let target = desk.path("target");
    let bytes = noise();
    let sha = sha256_hex(&bytes);
    std::fs::write(&source, &bytes).unwrap();

    let (into, mut out_of) = tokio::io::duplex(64 << 10);
    let read = remote.clone();
    let from = m1.clone();
    let op = marked(source.to_str().unwrap());
    let reading = tokio::spawn(async move {
        let io = Io { stdout: Some(Box::pin(into)), deadline: Some(LONG), ..Io::default() };
        read.run(&from, &op, io).await
    });
    let mut got = Vec::new();
    timeout(LONG, out_of.read_to_end(&mut got)).await.unwrap().unwrap();
    assert_eq!(reading.await.unwrap().unwrap().status, 0);
    assert_eq!(sha256_hex(&got), sha);

    let write = remote.clone();
    let to = m1.clone();
    let op = receive(&target, &sha);
    let writing = tokio::spawn(async move {
        let io = Io { stdin: Some(Box::pin(std::io::Cursor::new(bytes))), deadline: Some(LONG), ..Io::default() };
        write.run(&to, &op, io).await
    });
    let mut slowest = Duration::ZERO;
    let mut count = 0;
    while !writing.is_finished() {
        let started = Instant::now();
        run_ok(&remote, &m1, &marked("/dev/null")).await.unwrap();
        slowest = slowest.max(started.elapsed());
        count += 1;
    }
    let output = writing.await.unwrap().unwrap();
    assert_eq!((output.status, output.stderr.as_str()), (0, ""));
    assert!(count > 0 && slowest < Duration::from_secs(3), "{count} operations, the slowest took {slowest:?}");
    assert_eq!(sha256_of(&target).await.unwrap(), sha);
    assert_eq!(host.seen.logins(), 2, "the bulk session is opened once and kept");
}

/// Takes nothing, ever.
struct Stuck;

impl AsyncWrite for Stuck {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, _: &[u8]) -> Poll<std::io::Result<usize>> {
        Poll::Pending
    }
    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Pending
    }
    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<std::io::Result<()>> {
        Poll::Pending
    }
}

#[tokio::test]
async fn a_reader_that_stands_still_holds_up_nobody_else() {
    let (_desk, _host, m1, remote) = one_host(|c| c.table = vec![("/t/flood", "cat /dev/zero".into())]).await;
    remote.connect_all().await.remove(0).1.unwrap();
    let stuck = remote.clone();
    let from = m1.clone();
    let stuck = tokio::spawn(async move {
        let io = Io { stdout: Some(Box::pin(Stuck)), deadline: Some(LONG), ..Io::default() };
        stuck.run(&from, &marked("/t/flood"), io).await
    });
    // A second stream of the same host, and small operations, all get through.
    let nothing = marked("/dev/null");
    for _ in 0..5 {
        let io = Io { stdout: Some(Box::pin(tokio::io::sink())), ..Io::default() };
        let streamed = remote.run(&m1, &nothing, io);
        assert_eq!(timeout(crate::ssh::setup::SOON, streamed).await.unwrap().unwrap().status, 0);
        timeout(crate::ssh::setup::SOON, run_ok(&remote, &m1, &marked("/dev/null"))).await.unwrap().unwrap();
    }
    assert!(!stuck.is_finished());
    stuck.abort();
}

/// Time without progress that a test allows. A transfer that makes progress sends data more often, but takes longer in
/// total.
const STILL: Duration = Duration::from_secs(3);

#[tokio::test]
async fn a_transfer_may_take_any_time_while_it_moves() {
    let slowly = "for i in 1 2 3 4 5 6 7 8; do echo $i; sleep 0.5; done";
    let (desk, _host, m1, remote) = one_host(|c| c.table = vec![("/t/slow", slowly.into())]).await;
    let text = "1\n2\n3\n4\n5\n6\n7\n8\n";
    let read = marked("/t/slow");
    let write = receive(&desk.path("target"), &sha256_hex(text.as_bytes()));
    let (near, far) = tokio::io::duplex(64);
    let from = Io { stdout: Some(Box::pin(near)), deadline: Some(STILL), ..Io::default() };
    let to = Io { stdin: Some(Box::pin(far)), deadline: Some(STILL), ..Io::default() };
    let (read, written) = tokio::join!(remote.run(&m1, &read, from), remote.run(&m1, &write, to));
    assert_eq!((read.unwrap().status, written.unwrap().status), (0, 0));
    assert_eq!(std::fs::read_to_string(desk.path("target")).unwrap(), text);
}

#[tokio::test]
async fn a_transfer_that_stands_still_ends_and_names_the_host() {
    let table = vec![
        ("/t/silent", "echo first; sleep 60".to_owned()),
        ("/t/full", "sleep 60".into()),
        ("/t/busy", "cat >/dev/null; sleep 60".into()),
    ];
    let (_desk, _host, m1, remote) = one_host(|c| c.table = table).await;
    let still = Some(Duration::from_secs(1));
    let silent = Io { stdout: Some(Box::pin(tokio::io::sink())), deadline: still, ..Io::default() };
    let full = Io { stdin: Some(Box::pin(tokio::io::repeat(0))), deadline: still, ..Io::default() };
    let busy = Io { stdin: Some(Box::pin(&b"all"[..])), deadline: still, ..Io::default() };
    for (op, io) in [
        (marked("/t/silent"), silent),
        (receive(Path::new("/t/full"), ""), full),
        (receive(Path::new("/t/busy"), ""), busy),
    ] {
        let e = timeout(crate::ssh::setup::SOON, remote.run(&m1, &op, io)).await.expect("it ends").unwrap_err();
        assert!(matches!(&e, RemoteError::Stalled { host, seconds: 1, .. } if *host == m1), "{e}");
        assert!(e.outcome_unknown());
    }
}

/// More than waits unread on its way.
const LARGE: u64 = 4 << 20;

/// Why a large file was not copied from m1 to m2, which run these scripts for it.
async fn copied(source: &str, target: &str) -> String {
    let mut desk = TestCluster::new();
    let mut hosts = Vec::new();
    for (name, script) in [("m1", source), ("m2", target)] {
        let host = Host::start(Character { table: vec![("/t/file", script.to_owned())], ..desk.character() }).await;
        desk.add(name, &host);
        desk.know(&host);
        hosts.push(host);
    }
    let cx = acting(desk.remote(Person::default()).0);
    let copy = CopyFile {
        from: HostName::new("m1"),
        from_path: "/t/file".into(),
        secret: false,
        size: LARGE,
        to: HostName::new("m2"),
        to_path: "/t/file".into(),
        mode: 0o600,
        owner: Owner::root(),
        sha256: String::new(),
        backup: None,
    };
    timeout(crate::ssh::setup::SOON, copy.run(&cx)).await.expect("it ends").unwrap_err().to_string()
}

#[tokio::test]
async fn a_failed_copy_names_the_host_that_failed() {
    let e = copied(&format!("head -c {LARGE} /dev/zero"), "echo 'No space left on device' >&2; exit 1").await;
    assert!(e.starts_with("m2: ") && e.contains("No space left"), "{e}");
    let e = copied("echo 'Input/output error' >&2; exit 1", "cat >/dev/null; exit 1").await;
    assert!(e.starts_with("m1: ") && e.contains("Input/output error"), "{e}");
    // What has no end would fill the other host's disk.
    let e = copied("cat /dev/zero", "cat >/dev/null; exit 1").await;
    assert!(e.starts_with("m1: ") && e.contains("more than the expected"), "{e}");
}

#[tokio::test]
async fn a_source_that_fails_is_not_taken_for_its_end() {
    struct Fails;
    impl tokio::io::AsyncRead for Fails {
        fn poll_read(
            self: Pin<&mut Self>,
            _: &mut Context<'_>,
            _: &mut tokio::io::ReadBuf<'_>,
        ) -> Poll<std::io::Result<()>> {
            Poll::Ready(Err(std::io::Error::other("the other host went away")))
        }
    }
    let (desk, _host, m1, remote) = one_host(|_| {}).await;
    let io = Io { stdin: Some(Box::pin(Fails)), ..Io::default() };
    let e = remote.run(&m1, &receive(&desk.path("target"), &sha256_hex(b"whole")), io).await.unwrap_err();
    assert!(e.to_string().contains("the other host went away"), "{e}");
}
