//! A slow or broken SSH connection never makes a running master look powered off.

use std::{path::Path, sync::Arc};

use banister::{
    cluster::{HostName, file},
    inspect::{
        Severity,
        restore::{Lost, check_off},
    },
    remote::{Reader, run_ok, ssh::SshRemote},
};
use tokio::net::{TcpListener, TcpSocket};

use super::setup::{marked, one_host};

/// The blockers for a lost master that has this port on the loopback interface.
async fn blockers(remote: SshRemote, via: &HostName, port: u16) -> String {
    let text = "cluster: c\nmasters: [{name: m1, address: 192.0.2.1}]\n";
    let mut cluster = file::parse(text, Path::new("c.yaml"), None).unwrap();
    cluster.ports.api = port;
    cluster.ports.etcd_peer = port;
    let lost = Lost { name: HostName::new("m2"), address: Some([127, 0, 0, 1].into()) };
    let findings = check_off(&cluster, &Reader::new(Arc::new(remote)), via, &[lost]).await;
    findings.into_iter().filter(|finding| finding.severity == Severity::Block).map(|finding| finding.what).collect()
}

#[tokio::test]
async fn a_slow_login_without_forwarding_tells_an_open_port_from_a_closed_one() {
    let (_desk, _host, m1, remote) = one_host(|c| (c.forwards, c.startup) = (false, "sleep 1; ")).await;
    let socket = TcpSocket::new_v4().unwrap();
    socket.bind(([127, 0, 0, 1], 0).into()).unwrap();
    let port = socket.local_addr().unwrap().port();
    assert_eq!(blockers(remote.clone(), &m1, port).await, "");
    let _listener = socket.listen(8).unwrap();
    let said = blockers(remote, &m1, port).await;
    assert!(said.contains("m2 is not powered off"), "{said}");
}

#[tokio::test]
async fn a_stalled_connection_blocks() {
    let (_desk, host, m1, remote) = one_host(|_| ()).await;
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    run_ok(&remote, &m1, &marked("/dev/null")).await.unwrap();
    host.wire.freeze();
    let said = blockers(remote, &m1, listener.local_addr().unwrap().port()).await;
    assert!(said.contains("cannot test from m1 whether m2 is powered off"), "{said}");
}
