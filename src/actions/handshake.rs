//! TLS connections with the certificate and key of a host, from that host's own address.

use std::path::Path;

use crate::{
    cluster::{HostName, Node},
    pki::CertInfo,
    remote::{Reader, Target, tls::TlsClient},
};

/// Requests `/version` from etcd on `to`, over a connection from the host `from`, so that etcd sees the address of
/// `from`. Only an answer verifies both directions: with TLS 1.3, the client does not know earlier if etcd rejects its
/// certificate.
pub async fn ask(remote: &Reader, client: &TlsClient, from: &Node, to: &Node, port: u16) -> Result<(), String> {
    let target = Target { address: to.address, port };
    let stream = remote.dial(&from.name, target).await.map_err(|e| e.to_string())?;
    match client.https_get(stream, target, "/version").await {
        Ok((200, _)) => Ok(()),
        Ok((status, _)) => Err(tr!("returned HTTP status {status}", status)),
        Err(e) => Err(e.to_string()),
    }
}

/// Checks that a port of a host serves a valid certificate, and the one in `file` if that is given. Its SANs are not
/// compared: after a renewal, the old certificate has the same ones. Returns the certificate.
pub async fn check_served(
    remote: &Reader,
    client: &TlsClient,
    host: &HostName,
    port: Target,
    file: Option<&Path>,
) -> Result<CertInfo, String> {
    let stream = remote.dial(host, port).await.map_err(|e| e.to_string())?;
    let seen = client.probe(stream, port.address).await.map_err(|e| e.to_string())?;
    if !seen.good() {
        return Err(seen.why_not());
    }
    let Some(file) = file else { return Ok(seen.cert) };
    let pem = remote.on(host).need_bytes(file).await.map_err(|e| e.to_string())?;
    if CertInfo::from_pem(&pem).is_ok_and(|cert| cert.fingerprint == seen.cert.fingerprint) {
        return Ok(seen.cert);
    }
    Err(tr!(
        "the certificate on port {port} is not the one in {file}; restart the server, or check that it uses this file",
        port = port.port,
        file = file.display()
    ))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use async_trait::async_trait;
    use rustls::version::TLS13;

    use super::*;
    use crate::remote::{
        BoxStream, Io, Op, Output, Remote, RemoteError,
        tls::testing::{Ask, TestCa, TestLeaf, acceptor, dial},
    };

    /// A host with a certificate in a file, and a server that has read it, or still uses another one.
    struct Host {
        file: TestLeaf,
        served: TestLeaf,
    }

    #[async_trait]
    impl Remote for Host {
        async fn run(&self, _: &HostName, _: &Op, _: Io) -> Result<Output, RemoteError> {
            Ok(Output { stdout: self.file.pem.clone().into(), ..Output::default() })
        }

        async fn dial(&self, _: &HostName, _: Target) -> Result<BoxStream, RemoteError> {
            Ok(dial(&acceptor(&self.served, None, &TLS13), |_| async {}))
        }
    }

    #[tokio::test]
    async fn a_renewed_certificate_counts_only_when_it_is_served() {
        let ca = TestCa::new("ca");
        // Both have the same names.
        let [old, new] = [(); 2].map(|()| ca.leaf(&Ask::default()));
        let port = Target { address: "10.10.33.37".parse().unwrap(), port: 6443 };
        for (served, expected) in [(&new, true), (&old, false)] {
            let remote = Reader::new(Arc::new(Host { file: new.clone(), served: served.clone() }));
            let client = TlsClient::new(ca.roots());
            let file = Path::new("/pki/server.crt");
            let seen = check_served(&remote, &client, &HostName::new("m1"), port, Some(file)).await;
            assert_eq!(seen.is_ok(), expected, "{seen:?}");
        }
    }
}
