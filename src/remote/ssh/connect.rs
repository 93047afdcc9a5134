//! Connects and logs in to a host: TCP connection (or a bastion's tunnel), handshake, host key and login, each with a
//! deadline.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use russh::{
    Error, SshId,
    client::{Config, connect_stream},
    keys::PublicKey,
};
use tokio::{
    net::{TcpStream, lookup_host},
    time::timeout,
};

use crate::remote::{BoxStream, RemoteError, UnknownKey, clean, locked};

use super::{
    ConnectState, Connected,
    auth::{Login, Stop},
    endpoint::{Endpoint, Shared},
    handler::{Client, Noticed},
    hostkey::{self, Records, Verdict, fingerprint},
    session::{NotOpened, Session},
    settings::{Resolved, UnknownKeys},
    stall::Unstalled,
};

/// Deadline for the TCP connection.
const TCP: Duration = Duration::from_secs(5);
/// Deadline for the SSH handshake.
const HANDSHAKE: Duration = Duration::from_secs(10);
/// Time without data after which the host gets a keepalive request. The session ends after three unanswered ones.
const KEEPALIVE: Duration = Duration::from_secs(1);
const KEEPALIVES: usize = 3;
/// Maximum time for which a host may accept no data.
const STALL: Duration = Duration::from_secs(8);
/// Maximum unread bytes in a bastion's tunnel: more than all windows of the session inside it.
const TUNNEL: usize = 64 << 20;
/// Maximum number of connections until the user has answered all questions (host key, passphrase).
const DIALS: usize = 4;

/// Result of a connection attempt without an error.
enum Attempt {
    In(Box<Session>),
    /// The host key is unknown, and the user has not been asked yet.
    Ask(PublicKey),
    /// The host closed the connection while the user was typing; the answers are remembered.
    Again,
}

/// Connects and logs in. Asks the user about an unknown host key between two connections, so that no host waits for the
/// answer with an open connection.
///
/// Reports the progress if `told` is true.
pub(super) async fn open(shared: &Shared, to: &Endpoint, told: bool) -> Result<Session, RemoteError> {
    let settings = to.resolved(shared).await?;
    let started = Instant::now();
    for _ in 0..DIALS {
        match attempt(shared, to, started, told).await? {
            Attempt::In(session) => return Ok(*session),
            Attempt::Ask(key) => ask(shared, to, settings, &key).await?,
            Attempt::Again => {}
        }
    }
    Err(to.refused(
        settings,
        tr!("the host closed the connection before you answered"),
        tr!("answer faster, or use `ssh-add`"),
    ))
}

async fn attempt(shared: &Shared, to: &Endpoint, started: Instant, told: bool) -> Result<Attempt, RemoteError> {
    let settings = to.resolved(shared).await?;
    let unchecked = |why: String| to.unexpected(trs!("checking the host key"), why);
    let (name, port) = settings.recorded();
    let mut records =
        Records::read(&settings.known_hosts, settings.named_known_hosts.as_deref(), name, port).map_err(unchecked)?;
    if let Some(file) = &settings.revoked_keys {
        records.revoke(file).map_err(unchecked)?;
    }
    let authority = records.only_authority().cloned();
    let bastion = to.bastion(shared).await?;
    if told {
        shared.tell(&to.name, ConnectState::Connecting);
    }
    let stream = transport(shared, to, bastion.as_deref()).await?;
    let noticed = Arc::new(Noticed::default());
    let mut config = Config {
        client_id: SshId::Standard(concat!("SSH-2.0-banister_", env!("CARGO_PKG_VERSION")).into()),
        keepalive_interval: Some(KEEPALIVE),
        keepalive_max: KEEPALIVES,
        ..Config::default()
    };
    config.preferred.key = records.algorithms().into();
    let client = Client { records, noticed: noticed.clone() };
    let shaken = timeout(HANDSHAKE, connect_stream(Arc::new(config), Unstalled::new(stream, STALL), client)).await;
    let mut handle = match (shaken, noticed.key.get()) {
        (Ok(Ok(handle)), _) => handle,
        (_, Some((key, Verdict::Unknown))) => {
            let Some(place) = authority else { return Ok(Attempt::Ask(key.clone())) };
            return Err(unchecked(tr!(
                "{file} line {place} uses @cert-authority, which banister does not support; add the host's own key ({fingerprint}) to that file",
                file = place.file.display(),
                place = place.line,
                fingerprint = fingerprint(key)
            )));
        }
        (_, Some((key, Verdict::Changed(place)))) => {
            let host = to.name.clone();
            let known_hosts = place.file.display().to_string();
            let line = place.line;
            return Err(RemoteError::ChangedHostKey { host, fingerprint: fingerprint(key), known_hosts, line });
        }
        (Err(_), _) => {
            let why = tr!("no SSH handshake within {deadline} s", deadline = HANDSHAKE.as_secs());
            return Err(unreachable(to, settings, why));
        }
        (Ok(Err(e)), _) => return Err(unreachable(to, settings, handshake_words(&e))),
    };
    match Login::new(&mut handle, shared, to, settings).run().await {
        Ok(method) => {
            let via = bastion.map(|b| b.name.to_string());
            let facts = Connected { user: settings.user.clone(), method, via, took: started.elapsed() };
            Ok(Attempt::In(Box::new(Session::new(handle, noticed, facts))))
        }
        Err(Stop::Impatient) => Ok(Attempt::Again),
        Err(Stop::Refused(why)) => {
            // The host's last message, such as "Too many authentication failures", says more than a closed connection.
            let why = match noticed.goodbye.get() {
                Some(goodbye) if handle.is_closed() => format!("{why} ({goodbye})"),
                _ => why,
            };
            let fix =
                tr!("check `ssh.user` and `ssh.identity_file`, and that the key is in the host's authorized_keys");
            Err(to.refused(settings, why, fix))
        }
    }
}

fn unreachable(to: &Endpoint, settings: &Resolved, why: String) -> RemoteError {
    RemoteError::Unreachable { host: to.name.clone(), address: settings.address(), why }
}

/// Describes why the handshake failed. The result is cleaned, because it contains text from the host.
fn handshake_words(e: &Error) -> String {
    clean::line(&match e {
        Error::NoCommonAlgo { kind, theirs, .. } => tr!(
            "no common {kind} algorithm, the host offers only {theirs}",
            kind = format_args!("{kind:?}"),
            theirs = theirs.join(", ")
        ),
        Error::Version => trs!("the program on this port is not sshd").into(),
        Error::HUP | Error::Disconnect | Error::IO(_) => {
            trs!("the connection was closed during the handshake (check MaxStartups, hosts.deny and firewalls)").into()
        }
        other => tr!("handshake failed: {other}", other),
    })
}

/// Opens the byte stream to the host, directly or through a bastion.
async fn transport(shared: &Shared, to: &Endpoint, bastion: Option<&Endpoint>) -> Result<BoxStream, RemoteError> {
    let settings = to.resolved(shared).await?;
    let Some(bastion) = bastion else {
        let stream = tcp(&settings.host, settings.port).await.map_err(|why| unreachable(to, settings, why))?;
        return Ok(Box::new(stream));
    };
    // Boxed because it is recursive: a bastion may be behind another bastion.
    let opening = Box::pin(bastion.open_tunnel(shared, &settings.host, settings.port, TUNNEL));
    match opening.await? {
        Ok(tunnel) => Ok(Box::new(tunnel)),
        Err(why) => {
            let why = tr!("through bastion {name}: {tunnel_words}", name = bastion.name, tunnel_words = why);
            Err(unreachable(to, settings, why))
        }
    }
}

/// Describes why no tunnel opened, and how to fix that.
pub(super) fn tunnel_words(e: &NotOpened) -> String {
    use russh::ChannelOpenFailure as Code;
    match e {
        NotOpened::Gone => trs!("the SSH connection was lost; try again").into(),
        NotOpened::Slow => tr!(
            "no answer within {deadline} s; check the address and the firewalls",
            deadline = super::session::OPEN.as_secs()
        ),
        NotOpened::Refused(Code::AdministrativelyProhibited, _) => {
            trs!("sshd forbids forwarding to this port; check AllowTcpForwarding and PermitOpen, then reload sshd")
                .into()
        }
        NotOpened::Refused(Code::ConnectFailed, words) if words.is_empty() => {
            trs!("the connection failed; check that a program listens on this port").into()
        }
        NotOpened::Refused(Code::ConnectFailed, words) => tr!(
            "{why}; check that a program listens on this port and that no firewall blocks it",
            why = words.to_lowercase()
        ),
        NotOpened::Refused(code, words) => {
            tr!("sshd refused ({code} {words}); check its log", code = format_args!("{code:?}"), words)
        }
    }
}

async fn tcp(host: &str, port: u16) -> Result<TcpStream, String> {
    let connecting = async {
        let found = lookup_host((host, port)).await.map_err(|e| tr!("its name cannot be resolved ({e})", e))?;
        TcpStream::connect(&*found.collect::<Vec<_>>()).await.map_err(|e| words(&e))
    };
    let stream = timeout(TCP, connecting)
        .await
        .map_err(|_| tr!("no answer within {deadline} s", deadline = TCP.as_secs()))??;
    // Send small packets immediately: otherwise every operation feels slow.
    let _ = stream.set_nodelay(true);
    Ok(stream)
}

fn words(e: &std::io::Error) -> String {
    match e.kind() {
        std::io::ErrorKind::ConnectionRefused => trs!("connection refused").into(),
        std::io::ErrorKind::HostUnreachable => trs!("no route to the host").into(),
        std::io::ErrorKind::NetworkUnreachable => trs!("no route to its network").into(),
        _ => e.to_string(),
    }
}

/// Accepts or rejects an unknown host key, by the user's ssh settings or by asking, and saves an accepted key.
async fn ask(shared: &Shared, to: &Endpoint, settings: &Resolved, key: &PublicKey) -> Result<(), RemoteError> {
    let shown = fingerprint(key);
    let (host, port) = settings.recorded();
    let name = hostkey::record_name(host, port);
    let file = &shared.env.accepted_keys;
    // Several hosts may share a name and a key (one bastion), so the first answer counts for all of them.
    let yes = match (shared.verdict(&name, key), settings.unknown_keys) {
        (Some(answer), _) => answer,
        (None, UnknownKeys::Accept) => true,
        (None, UnknownKeys::Refuse) => {
            let why = tr!(
                "{fingerprint} is unknown, and your SSH config rejects unknown keys (StrictHostKeyChecking yes); compare it with the key on the host, then add it to {file}",
                fingerprint = shown,
                file = file.display()
            );
            return Err(to.unexpected(trs!("checking the host key"), why));
        }
        (None, UnknownKeys::Ask) => {
            shared.tell(&to.name, ConnectState::HostKey { fingerprint: shown.clone() });
            let address = settings.address();
            let key_type = key.algorithm().to_string();
            let unknown = UnknownKey { host: to.name.clone(), address, key_type, fingerprint: shown.clone() };
            // The hosts that wait for their turn belong in the same list.
            shared.places.add_permits(1);
            let yes = shared.questions.host_key(unknown).await;
            shared.places.forget_permits(1);
            yes
        }
    };
    let mut verdicts = locked(&shared.verdicts);
    if !verdicts.iter().any(|(known, its_key, _)| *known == name && its_key == key) {
        if yes {
            hostkey::learn(file, host, port, key).map_err(|why| to.unexpected(trs!("saving the host key"), why))?;
        }
        verdicts.push((name, key.clone(), yes));
    }
    if yes {
        return Ok(());
    }
    let host = to.name.clone();
    let key_type = key.algorithm().to_string();
    let known_hosts = file.display().to_string();
    Err(RemoteError::UnknownHostKey { host, fingerprint: shown, key_type, known_hosts })
}
