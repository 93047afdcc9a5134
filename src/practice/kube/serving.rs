//! The serving certificate of a simulated kubelet.

use std::{path::Path, sync::Arc};

use rcgen::{DnType, ExtendedKeyUsagePurpose, SanType};
use rustls::ServerConfig;
use tokio_rustls::TlsAcceptor;

use super::server;
use crate::{
    practice::{
        files::{Entry, Kind},
        host::Host,
        pki::{authority, leaf, params},
    },
    remote::{BoxStream, op::Owner},
};

const CERT: &str = "/var/lib/kubelet/pki/kubelet.crt";
const KEY: &str = "/var/lib/kubelet/pki/kubelet.key";

/// Writes the certificate and key that a kubelet has made for itself `age` days ago. They last a year.
pub fn sign_itself(host: &mut Host, age: i64) -> Result<(), rcgen::Error> {
    let name = host.hostname().to_lowercase();
    let time = host.files.now - jiff::SignedDuration::from_hours(age * 24);
    let second = time.as_second();
    let ca = authority(params(&[(DnType::CommonName, &format!("{name}-ca@{second}"))], age, 365))?;
    let mut own = params(&[(DnType::CommonName, &format!("{name}@{second}"))], age, 365);
    own.not_before -= time::Duration::hours(1);
    own.subject_alt_names.push(SanType::DnsName(name.try_into()?));
    let pair = leaf(&ca, own, &[ExtendedKeyUsagePurpose::ServerAuth])?;
    for (path, text, mode) in [(CERT, pair.pem() + &ca.pem(), 0o644), (KEY, pair.key().serialize_pem(), 0o600)] {
        host.files
            .lay(Path::new(path), Entry { kind: Kind::File(text.into()), mode, owner: Owner::root(), mtime: time });
    }
    Ok(())
}

/// Reads the files at the start of a kubelet. Makes them if they are missing, unless its `config` names a certificate.
pub fn load(host: &mut Host, config: &str) -> Result<Arc<ServerConfig>, String> {
    let setting = |name: &str| config.lines().find_map(|line| line.strip_prefix(name));
    let cert = setting("tlsCertFile: ");
    let key = setting("tlsPrivateKeyFile: ");
    if cert.is_none() && key.is_none() && host.files.text(CERT).is_none() {
        sign_itself(host, 0).map_err(|e| e.to_string())?;
    }
    let read = |path: &str| host.files.open(Path::new(path));
    server::config(&read(cert.unwrap_or(CERT))?, &read(key.unwrap_or(KEY))?).map(Arc::new)
}

/// Connects to kubelet's port, which only shows its certificate.
pub fn connect(serving: Arc<ServerConfig>) -> BoxStream {
    let (ours, theirs) = tokio::io::duplex(64 << 10);
    tokio::spawn(async move {
        if let Ok(mut tls) = TlsAcceptor::from(serving).accept(theirs).await {
            // An error only means that the client closed the connection.
            let _ = tokio::io::copy(&mut tls, &mut tokio::io::sink()).await;
        }
    });
    Box::new(ours)
}
