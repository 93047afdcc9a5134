//! Tests real handshakes over an in-memory pipe.

use std::{
    net::{IpAddr, Ipv4Addr},
    time::Duration,
};

use rcgen::ExtendedKeyUsagePurpose;
use rustls::version::{TLS12, TLS13};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _, DuplexStream};
use tokio_rustls::server::TlsStream;

use super::{
    testing::{Ask, TestCa, acceptor, dial},
    *,
};
use crate::{
    pki::CertInfo,
    remote::{SecretBytes, Target},
};

const ADDRESS: IpAddr = IpAddr::V4(Ipv4Addr::new(10, 10, 33, 37));
const TO: Target = Target { address: ADDRESS, port: 6443 };

/// A server that waits until the client closes the connection.
async fn idle(mut tls: TlsStream<DuplexStream>) {
    let _ = tls.read_to_end(&mut Vec::new()).await;
}

/// A server that answers one request with the text of that request.
async fn echo(mut tls: TlsStream<DuplexStream>) {
    let mut request = Vec::new();
    while !request.ends_with(b"\r\n\r\n") {
        match tls.read_u8().await {
            Ok(byte) => request.push(byte),
            Err(_) => return,
        }
    }
    let head = format!("HTTP/1.1 200 OK\r\nContent-Length: {}\r\n\r\n", request.len());
    let _ = tls.write_all(&[head.as_bytes(), &request].concat()).await;
    let _ = tls.shutdown().await;
}

async fn probed(client: &TlsClient, server: &tokio_rustls::TlsAcceptor) -> Served {
    client.probe(dial(server, idle), ADDRESS).await.unwrap()
}

#[tokio::test]
async fn both_sides_content() {
    let ca = TestCa::new("etcd-ca");
    let leaf = ca.leaf(&Ask::default());
    for version in [&TLS12, &TLS13] {
        let server = acceptor(&leaf, Some(&ca), version);
        let seen = probed(&TlsClient::new(ca.roots()).with_identity(leaf.identity()), &server).await;
        assert_eq!(seen.cert, CertInfo::from_pem(leaf.pem.as_bytes()).unwrap());
        assert_eq!(seen.client, ClientAuth::Accepted);
        assert!(seen.good() && seen.why_not().is_empty(), "{seen:?}");
    }
    let open = acceptor(&leaf, None, &TLS13);
    assert_eq!(probed(&TlsClient::new(ca.roots()), &open).await.client, ClientAuth::NotAsked);
}

#[tokio::test]
async fn each_problem_of_a_servers_certificate_is_named_and_refused() {
    let other = TestCa::new("other-ca");
    let fresh = TestCa::new("etcd-ca");
    let ca = TestCa::new("etcd-ca");
    let expired = || Ask { days: (-400, -30), ..Ask::default() };
    let for_clients = Ask { usages: vec![ExtendedKeyUsagePurpose::ClientAuth], ..Ask::default() };
    for (trusted, ask, named) in [
        (
            &ca,
            Ask { ips: &["127.0.0.1", "10.10.33.38"], ..Ask::default() },
            &["not valid for 10.10.33.37: its SANs are 127.0.0.1, 10.10.33.38; re-issue it with 10.10.33.37"][..],
        ),
        (&ca, Ask { ips: &[], ..Ask::default() }, &["no SANs (subject CN=Etcd-server)"]),
        (&ca, Ask { cn: "10.10.33.37", ips: &[], ..Ask::default() }, &["only in its subject"]),
        (&ca, for_clients, &["does not allow serverAuth (usages: clientAuth)"]),
        (&ca, expired(), &["expired on"]),
        (&ca, Ask { days: (5, 30), ..Ask::default() }, &["compare the clocks"]),
        (&fresh, Ask::default(), &["a different CA of the same name (CN=etcd-ca)"]),
        (&other, Ask::default(), &["issued by CN=etcd-ca, but the trusted CA is CN=other-ca"]),
        // The wrong dates must not hide the other problem.
        (&fresh, expired(), &["expired on", "a different CA"]),
    ] {
        let client = TlsClient::new(trusted.roots());
        let server = acceptor(&ca.leaf(&ask), None, &TLS13);
        let seen = probed(&client, &server).await;
        assert!(!seen.problems.is_empty() && named.iter().all(|words| seen.why_not().contains(words)), "{seen:?}");
        let refused = client.connect(dial(&server, idle), ADDRESS, &[]).await.err().unwrap();
        assert!(matches!(&refused, TlsError::Untrusted { why, .. } if *why == seen.why_not()), "{refused}");
    }
}

#[tokio::test]
async fn a_refused_client_certificate_is_said_to_be_refused() {
    let stranger = TestCa::new("other-ca");
    let ca = TestCa::new("etcd-ca");
    let leaf = ca.leaf(&Ask::default());
    let expired = ca.leaf(&Ask { days: (-400, -30), ..Ask::default() }).identity();
    for version in [&TLS12, &TLS13] {
        let server = acceptor(&leaf, Some(&ca), version);
        let cases = [
            (TlsClient::new(ca.roots()).with_identity(stranger.leaf(&Ask::default()).identity()), "unknown CA"),
            (TlsClient::new(ca.roots()).with_identity(expired.clone()), "certificate expired"),
            (TlsClient::new(ca.roots()), ""),
        ];
        for (client, alert) in cases {
            let seen = probed(&client, &server).await;
            assert!(seen.problems.is_empty() && !seen.good());
            assert!(matches!(&seen.client, ClientAuth::Refused(a) if a.contains(alert)), "{alert}: {seen:?}");
        }
        // The first read of a request reports it too.
        let client = TlsClient::new(ca.roots()).with_identity(stranger.leaf(&Ask::default()).identity());
        let refused = client.https_get(dial(&server, echo), TO, "/health").await.unwrap_err();
        assert_eq!(refused, TlsError::Refused { alert: "unknown CA".into() });
    }
}

#[tokio::test]
async fn an_expired_client_certificate_is_noticed_before_anyone_is_asked() {
    let ca = TestCa::new("etcd-ca");
    let expired = ca.leaf(&Ask { days: (-400, -30), ..Ask::default() }).identity();
    let client = TlsClient::new(ca.roots()).with_identity(expired);
    let (ours, _theirs) = tokio::io::duplex(64);
    let refused = client.connect(Box::new(ours), ADDRESS, &[]).await.err().unwrap();
    assert!(
        matches!(&refused, TlsError::ClientCertNotValid { when, .. } if when.ends_with("30 days ago")),
        "{refused}"
    );
}

#[tokio::test]
async fn a_silent_peer_and_one_without_tls_do_not_hold_anyone_up() {
    let ca = TestCa::new("etcd-ca");
    let client = TlsClient::new(ca.roots()).with_deadline(Duration::from_millis(50));
    let (ours, _theirs) = tokio::io::duplex(64 << 10);
    assert!(matches!(client.probe(Box::new(ours), ADDRESS).await, Err(TlsError::Timeout { .. })));
    let (ours, mut theirs) = tokio::io::duplex(64 << 10);
    theirs.write_all(b"HTTP/1.0 400 Bad Request\r\n\r\n").await.unwrap();
    let plain = client.probe(Box::new(ours), ADDRESS).await.unwrap_err();
    assert_eq!(plain, TlsError::Handshake { why: "the response is not TLS".into() });
    let (ours, theirs) = tokio::io::duplex(64 << 10);
    drop(theirs);
    assert!(matches!(client.probe(Box::new(ours), ADDRESS).await, Err(TlsError::Closed { .. })));
    // A server that completes the handshake and then sends nothing.
    let server = acceptor(&ca.leaf(&Ask::default()), None, &TLS13);
    assert!(matches!(client.https_get(dial(&server, idle), TO, "/health").await, Err(TlsError::Timeout { .. })));
}

#[tokio::test]
async fn a_get_brings_status_and_body_and_the_token_goes_to_none_but_the_right_server() {
    let ca = TestCa::new("kube-ca");
    let server = acceptor(&ca.leaf(&Ask::default()), None, &TLS13);
    let get = async |ca: &TestCa, token: &[u8]| {
        let token = SecretBytes::new(token.to_vec());
        let request =
            HttpRequest { to: TO, method: Method::GET, path: "/healthz?verbose", bearer: Some(&token), body: None };
        TlsClient::new(ca.roots()).https_send(dial(&server, echo), request).await
    };
    let (status, body) = get(&ca, b"abc.def\n").await.unwrap();
    let sent = String::from_utf8_lossy(&body).to_lowercase();
    assert_eq!(status, 200);
    assert!(sent.starts_with("get /healthz?verbose http/1.1\r\n"), "{sent}");
    for header in ["authorization: bearer abc.def\r\n", "host: 10.10.33.37:6443\r\n"] {
        assert!(sent.contains(header), "{sent}");
    }
    assert!(matches!(get(&TestCa::new("other-ca"), b"abc.def").await, Err(TlsError::Untrusted { .. })));
    assert!(!format!("{:?}", get(&ca, b"abc\ndef").await.unwrap_err()).contains("abc"));
}

#[test]
fn a_key_that_is_not_the_certificates_is_refused_and_never_shown() {
    let ca = TestCa::new("etcd-ca");
    let one = ca.leaf(&Ask::default());
    let two = ca.leaf(&Ask::default());
    let wrong = ClientIdentity::from_pem(one.pem.as_bytes(), &SecretBytes::new(two.key.clone().into_bytes()));
    assert_eq!(wrong.unwrap_err(), TlsError::KeyMismatch { subject: "CN=Etcd-server".into() });
    let shown = format!("{:?}", TlsClient::new(ca.roots()).with_identity(one.identity()));
    assert!(one.key.lines().skip(1).all(|line| !shown.contains(line)), "{shown}");
}

#[tokio::test]
async fn a_server_with_ca_true_is_accepted_and_an_unknown_signature_is_named() {
    let text = |name: &str| String::from_utf8(crate::pki::testing::fixture(name)).unwrap();
    for (cert, ca, problem) in [
        ("says-ca.crt", "ca.crt", None),
        ("says-ca.crt", "ca-same-name.crt", Some("")),
        ("sha512.crt", "ca-ou-ou.crt", Some("cannot verify this kind of certificate (ecdsa-with-SHA512)")),
    ] {
        let server = acceptor(&testing::TestLeaf { pem: text(cert), key: text("peer-pkcs8.key") }, None, &TLS13);
        let seen = probed(&TlsClient::new(Roots::from_pem(text(ca).as_bytes()).unwrap()), &server).await;
        assert_eq!(seen.good(), problem.is_none(), "{cert}: {seen:?}");
        assert!(format!("{seen:?}").contains(problem.unwrap_or_default()), "{seen:?}");
    }
}
