//! A client outside the cluster that creates ConfigMaps through the virtual IP. Each attempt makes a full TLS handshake.

use std::{
    collections::BTreeSet,
    io::{self, Read as _, Write as _},
    net::{SocketAddr, TcpStream},
    sync::{Arc, Mutex, Weak},
    time::{Duration, Instant},
};

use jiff::Timestamp;
use rustls::{
    ClientConfig, ClientConnection, RootCertStore, StreamOwned,
    client::Resumption,
    crypto::ring::default_provider,
    pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject as _},
};
use serde_json::json;

use super::{credentials::Kubeconfig, story::Story};
use crate::hosts::{Lab, say, text, wait_for};

const ENDPOINT: &str = "api.example.com";
const PAUSE: Duration = Duration::from_millis(250);

/// An attempt fails when the server has not responded for this long.
const TIMEOUT: Duration = Duration::from_secs(2);

/// Writes until it is dropped.
pub struct Client(Arc<Mutex<State>>);

struct State {
    tls: Arc<ClientConfig>,
    acknowledged: Vec<String>,
    errors: Vec<String>,
    /// The longest time from the first attempt of a write to its acknowledgment.
    longest_wait: Duration,
}

impl Client {
    /// Returns when the first writes are acknowledged.
    pub fn start(lab: &Lab, config: &Kubeconfig) -> Self {
        let server = SocketAddr::new(lab.virtual_ip().parse().expect("an address"), 8443);
        let state =
            State { tls: tls(config), acknowledged: Vec::new(), errors: Vec::new(), longest_wait: Duration::ZERO };
        let client = Self(Arc::new(Mutex::new(state)));
        let shared = Arc::downgrade(&client.0);
        std::thread::spawn(move || keep_writing(server, &shared));
        client.wait_for_writes();
        client
    }

    pub fn of_admin(lab: &Lab) -> Self {
        Self::start(lab, &Kubeconfig::parse(&lab.on("master01", "cat /etc/kubernetes/admin.conf")))
    }

    /// Stops the client. All its acknowledged writes must be stored.
    pub fn assert_nothing_lost(self, story: &Story) {
        let acknowledged = self.end();
        let listed = story.kubectl("k get configmaps -o 'jsonpath={.items[*].metadata.name}'");
        let stored: BTreeSet<_> = listed.split_whitespace().collect();
        assert_eq!(acknowledged.iter().find(|name| !stored.contains(name.as_str())), None);
    }

    pub fn install(&self, config: &Kubeconfig) {
        self.0.lock().unwrap().tls = tls(config);
    }

    fn wait_for_writes(&self) {
        let goal = self.0.lock().unwrap().acknowledged.len() + 6;
        wait_for("the client's writes", Duration::from_mins(1), || {
            let state = self.0.lock().unwrap();
            if state.acknowledged.len() >= goal { Ok(()) } else { Err(format!("{:?}", state.errors.last())) }
        });
    }

    /// The errors of the attempts that have failed so far.
    pub fn failures(&self) -> Vec<String> {
        self.0.lock().unwrap().errors.clone()
    }

    /// Stops after some more writes. Returns the names of the ConfigMaps that were acknowledged.
    pub fn end(self) -> Vec<String> {
        self.wait_for_writes();
        let state = self.0.lock().unwrap();
        say(format!(
            "through the virtual IP: {} writes acknowledged, {} attempts repeated, longest wait {} ms",
            state.acknowledged.len(),
            state.errors.len(),
            state.longest_wait.as_millis()
        ));
        state.acknowledged.clone()
    }
}

fn tls(config: &Kubeconfig) -> Arc<ClientConfig> {
    let mut roots = RootCertStore::empty();
    for ca in CertificateDer::pem_slice_iter(&config.cas) {
        roots.add(ca.expect("PEM")).expect("a CA");
    }
    let chain = CertificateDer::pem_slice_iter(&config.pair).collect::<Result<Vec<_>, _>>().expect("PEM");
    let key = PrivateKeyDer::from_pem_slice(&config.pair).expect("a key");
    let mut tls = ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .expect("TLS versions")
        .with_root_certificates(roots)
        .with_client_auth_cert(chain, key)
        .expect("a certificate that matches its key");
    tls.resumption = Resumption::disabled();
    Arc::new(tls)
}

fn keep_writing(server: SocketAddr, shared: &Weak<Mutex<State>>) {
    loop {
        let name = format!("written-{}", Timestamp::now().as_millisecond());
        let began = Instant::now();
        let mut is_written = false;
        while !is_written {
            let Some(state) = shared.upgrade() else { return };
            is_written = attempt(server, &state, &name, began);
            std::thread::sleep(PAUSE);
        }
    }
}

/// Tries a write once, and records the result. Returns whether it was acknowledged.
fn attempt(server: SocketAddr, state: &Mutex<State>, name: &str, began: Instant) -> bool {
    let tls = state.lock().unwrap().tls.clone();
    let result = create(server, tls, name);
    let mut state = state.lock().unwrap();
    if let Err(error) = result {
        say(format!("the client repeats a write after {:.1?}: {error}", began.elapsed()));
        state.errors.push(error.to_string());
        return false;
    }
    state.acknowledged.push(name.to_owned());
    state.longest_wait = state.longest_wait.max(began.elapsed());
    true
}

fn create(server: SocketAddr, tls: Arc<ClientConfig>, name: &str) -> io::Result<()> {
    let socket = TcpStream::connect_timeout(&server, TIMEOUT)?;
    socket.set_read_timeout(Some(TIMEOUT))?;
    socket.set_nodelay(true)?;
    let connection = ClientConnection::new(tls, ServerName::try_from(ENDPOINT).expect("a DNS name"));
    let mut stream = StreamOwned::new(connection.map_err(io::Error::other)?, socket);
    let body = json!({ "metadata": { "name": name } }).to_string();
    let request = format!(
        "POST /api/v1/namespaces/default/configmaps HTTP/1.1\r\nHost: {ENDPOINT}\r\nConnection: close\r\n\
         Content-Type: application/json\r\nContent-Length: {}\r\n\r\n{body}",
        body.len()
    );
    // `write_all` would wait a second time after a timeout in the handshake.
    stream.conn.complete_io(&mut stream.sock)?;
    if stream.conn.is_handshaking() {
        return Err(io::ErrorKind::TimedOut.into());
    }
    stream.write_all(request.as_bytes())?;
    let mut status = [0_u8; 12];
    stream.read_exact(&mut status)?;
    match &status {
        // A conflict means that an earlier attempt has succeeded.
        b"HTTP/1.1 201" | b"HTTP/1.1 409" => Ok(()),
        _ => Err(io::Error::other(text(&status))),
    }
}
