//! Connects and logs in to a host: TCP connection (or a bastion's tunnel, or a `ProxyCommand`), handshake, host key and login, each with a
//! deadline.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use bytes::Bytes;
use russh::{
    Error, Preferred, SshId, cipher,
    client::{Config, GexParams, connect_stream},
    kex,
    keys::PublicKey,
    mac,
};
use tokio::{
    net::{TcpStream, lookup_host},
    process::Command,
    time::timeout,
};

use crate::remote::{BoxStream, RemoteError, UnknownKey, clean, locked};

use super::{
    ConnectState, Connected,
    auth::{Done, Login, Stop},
    channel::Channel,
    endpoint::{Endpoint, Shared},
    handler::{Client, Noticed},
    hostkey::{self, Records, Verdict, fingerprint},
    program::Dialog,
    revoked,
    session::{Link, NotOpened, Session},
    settings::{FIRST_ANSWER, Resolved, UnknownKeys},
    stall::Unstalled,
    system::{self, System},
    tunnel::Tunnel,
};

/// Time without data after which the host gets a keepalive request.
const KEEPALIVE: Duration = Duration::from_secs(1);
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
    /// The host closed the connection while the user was typing; passwords are remembered.
    Again,
    /// The system's ssh may be able to log in. With what has failed so far.
    ForSsh(Option<String>),
}

/// Connects and logs in. Asks the user about an unknown host key between two connections, so that no host waits for the
/// answer with an open connection.
///
/// Reports the progress if `told` is true.
pub(super) async fn open(shared: &Shared, to: &Endpoint, told: bool) -> Result<Session, RemoteError> {
    let place = shared.places.start().await;
    let settings = to.resolved(shared).await?;
    drop(place);
    let started = Instant::now();
    for _ in 0..DIALS {
        match Box::pin(attempt(shared, to, started, told)).await? {
            Attempt::In(session) => return Ok(*session),
            // FreeIPA's `ProxyCommand` records the key while it connects.
            Attempt::Ask(key) if records(to, settings)?.verdict(&key) == Verdict::Known => {}
            Attempt::Ask(key) => ask(shared, to, settings, &key).await?,
            Attempt::Again => {}
            Attempt::ForSsh(tried) => return Box::pin(through_ssh(shared, to, tried, started)).await,
        }
    }
    Err(to.refused(
        settings,
        tr!("the host closed the connection before you answered"),
        tr!("respond to the prompt sooner, or use `ssh-add`"),
    ))
}

fn records(to: &Endpoint, settings: &Resolved) -> Result<Records, RemoteError> {
    let unchecked = |why: String| to.unexpected(trs!("checking the host key"), why);
    let (name, port) = settings.recorded();
    let mut records =
        Records::read(&settings.known_hosts, settings.named_known_hosts.as_deref(), name, port).map_err(unchecked)?;
    if let Some(file) = &settings.revoked_keys {
        records.revoke(file).map_err(unchecked)?;
    }
    Ok(records)
}

async fn through_ssh(
    shared: &Shared,
    to: &Endpoint,
    tried: Option<String>,
    started: Instant,
) -> Result<Session, RemoteError> {
    let settings = to.resolved(shared).await?;
    let has_own = records(to, settings)?.has_own;
    let named = settings.named_known_hosts.as_ref().filter(|_| !has_own);
    let _place = shared.places.programs.acquire().await;
    let system = System::open((shared, to, settings), named).await.map_err(|said| {
        let is_refusal = ["Permission denied", "Host key", "authentication"].iter().any(|words| said.contains(words));
        let why = tried.into_iter().chain([format!("ssh: {said}")]).collect::<Vec<_>>().join("; ");
        if !is_refusal {
            return unreachable(to, settings, why);
        }
        to.refused(settings, why, tr!("check that `ssh {host}` works", host = settings.asked_as))
    })?;
    let (user, via) = (settings.user.clone(), settings.jumps.last().cloned());
    let facts = Connected { user, method: "ssh".into(), via, took: started.elapsed() };
    Ok(Session::new(Link::System(Box::new(system)), true, facts))
}

/// Adds those algorithms that ssh offers by default, and russh does not.
fn config(records: &Records) -> Config {
    let mut preferred = Preferred::default();
    let nist = [kex::ECDH_SHA2_NISTP256, kex::ECDH_SHA2_NISTP384, kex::ECDH_SHA2_NISTP521];
    // Before the slow groups.
    let at = preferred.kex.iter().position(|name| *name == kex::DH_GEX_SHA256).unwrap_or_default();
    preferred.kex.to_mut().splice(at..at, nist);
    preferred.cipher.to_mut().push(cipher::AES_128_GCM);
    preferred.mac.to_mut().extend([mac::HMAC_SHA1_ETM, mac::HMAC_SHA1]);
    preferred.key = records.algorithms().into();
    preferred.host_key_certificates = records.certificate_algorithms().into();
    Config {
        client_id: SshId::Standard(concat!("SSH-2.0-banister_", env!("CARGO_PKG_VERSION")).into()),
        keepalive_interval: Some(KEEPALIVE),
        // `Unstalled` ends the connection.
        keepalive_max: 0,
        gex: GexParams::new(2048, 3072, 8192).unwrap_or_default(),
        preferred,
        ..Config::default()
    }
}

async fn attempt(shared: &Shared, to: &Endpoint, started: Instant, told: bool) -> Result<Attempt, RemoteError> {
    let settings = to.resolved(shared).await?;
    let records = records(to, settings)?;
    let bastion = to.bastion(shared).await?;
    if told {
        shared.tell(&to.name, ConnectState::Connecting);
    }
    // The way to the host can have questions that the user has already answered for an open connection.
    let is_indirect = bastion.is_some() || settings.proxy.is_some();
    if settings.needs_client || (is_indirect && system::open_master(settings).is_some()) {
        return Ok(Attempt::ForSsh(None));
    }
    let _way = match (&bastion, &settings.proxy) {
        (Some(_), _) => None,
        (None, Some(_)) => shared.places.programs.acquire().await.ok(),
        (None, None) => shared.places.sockets.acquire().await.ok(),
    };
    let (stream, proxy) = transport(shared, to, bastion.as_deref()).await?;
    let noticed = Arc::new(Noticed::default());
    let config = Arc::new(config(&records));
    let binary_list = records.binary_list.clone();
    let silence = Duration::from_secs(settings.keepalives);
    let client = Client { records, noticed: noticed.clone() };
    let stream = Unstalled::new(stream, STALL.max(silence));
    let limit = stream.silence.clone();
    let shaking = Box::pin(connect_stream(config, stream, client));
    let shaken = match &proxy {
        Some(proxy) => proxy.during((shared, to, settings), settings.handshake, shaking).await,
        None => timeout(settings.handshake, shaking).await,
    };
    if let (Some(list), Some(presented)) = (binary_list, noticed.presented.get()) {
        revoked::check(&list, presented).await.map_err(|why| to.unexpected(trs!("checking the host key"), why))?;
    }
    let mut handle = match (shaken, noticed.key.get()) {
        (Ok(Ok(handle)), _) => handle,
        (_, Some((key, Verdict::Unknown))) => return Ok(Attempt::Ask(key.clone())),
        (_, Some((key, Verdict::Changed(place)))) => {
            let host = to.name.clone();
            let known_hosts = place.file.display().to_string();
            let line = place.line;
            return Err(RemoteError::ChangedHostKey { host, fingerprint: fingerprint(key), known_hosts, line });
        }
        (Ok(Err(e @ Error::NoCommonAlgo { .. })), _) if settings.has_client => {
            return Ok(Attempt::ForSsh(Some(handshake_words(&e))));
        }
        (failed, _) => {
            let why = match failed {
                Ok(Err(e)) => handshake_words(&e),
                _ => tr!("no SSH handshake within {deadline} s", deadline = settings.handshake.as_secs()),
            };
            let Some(proxy) = proxy else { return Err(unreachable(to, settings, why)) };
            let why = Some(proxy.said().await).filter(|said| !said.is_empty()).unwrap_or(why);
            return Err(unreachable(to, settings, tr!("through your ProxyCommand: {why}", why)));
        }
    };
    drop(proxy);
    let _login = shared.places.logins.acquire().await;
    match Box::pin(Login::new(&mut handle, shared, to, settings).run()).await {
        Ok(Done { method, one_time }) => {
            if timeout(Duration::from_secs(FIRST_ANSWER), handle.send_ping()).await.is_err() {
                return Err(unreachable(to, settings, tr!("no response within {deadline} s", deadline = FIRST_ANSWER)));
            }
            let _ = limit.set(settings.keepalives);
            let via = bastion.map(|b| b.name.to_string());
            let facts = Connected { user: settings.user.clone(), method, via, took: started.elapsed() };
            Ok(Attempt::In(Box::new(Session::new(Link::Russh(handle, noticed, silence), one_time, facts))))
        }
        Err(Stop::ForSsh(tried)) => Ok(Attempt::ForSsh(Some(tried))),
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
        Error::Version => trs!("the service on this port is not sshd").into(),
        Error::HUP | Error::Disconnect | Error::IO(_) => {
            trs!("the connection was closed during the handshake (check MaxStartups, hosts.deny and firewalls)").into()
        }
        other => tr!("handshake failed: {other}", other),
    })
}

/// Opens the byte stream to the host: through a bastion, through a `ProxyCommand`, or directly.
async fn transport(
    shared: &Shared,
    to: &Endpoint,
    bastion: Option<&Endpoint>,
) -> Result<(BoxStream, Option<Dialog>), RemoteError> {
    let settings = to.resolved(shared).await?;
    let failed = |why| unreachable(to, settings, why);
    match (bastion, &settings.proxy) {
        (Some(bastion), _) => {
            // Boxed because it is recursive: a bastion may be behind another bastion.
            let opened = Box::pin(bastion.open_tunnel(shared, &settings.host, settings.port, TUNNEL)).await?;
            let tunnel = opened.map_err(|e| {
                failed(tr!(
                    "through bastion {name}: {tunnel_words}",
                    name = bastion.name,
                    tunnel_words = tunnel_words(&e)
                ))
            })?;
            Ok((Box::new(tunnel), None))
        }
        (None, Some(proxy)) => {
            // As ssh starts it.
            let mut shell =
                Command::new(std::env::var_os("SHELL").filter(|s| !s.is_empty()).unwrap_or("/bin/sh".into()));
            let started = Dialog::start(&shared.env, shell.arg("-c").arg(format!("exec {proxy}")));
            let (dialog, child) = started.map_err(|why| failed(tr!("through your ProxyCommand: {why}", why)))?;
            let tunnel = Tunnel::new(Channel::of_program(child), Bytes::new(), TUNNEL, Arc::new(()));
            Ok((Box::new(tunnel), Some(dialog)))
        }
        (None, None) => Ok((Box::new(tcp(settings).await.map_err(failed)?), None)),
    }
}

/// Describes why no tunnel opened, and how to fix that.
pub(super) fn tunnel_words(e: &NotOpened) -> String {
    use russh::ChannelOpenFailure as Code;
    match e {
        NotOpened::Gone | NotOpened::Full => trs!("the SSH connection was lost; try again").into(),
        NotOpened::Slow(deadline) => slow_words(*deadline),
        NotOpened::Refused(Code::AdministrativelyProhibited, _) => trs!(
            "sshd forbids forwarding to this port; check AllowTcpForwarding, DisableForwarding and PermitOpen, then reload sshd"
        )
        .into(),
        NotOpened::Refused(Code::ConnectFailed, words) => failure_words(words),
        NotOpened::Refused(code, words) => {
            tr!("sshd refused ({code} {words}); check its log", code = format_args!("{code:?}"), words)
        }
    }
}

pub(super) fn slow_words(deadline: Duration) -> String {
    tr!("no response within {deadline} s; check the address and the firewalls", deadline = deadline.as_secs())
}

/// `why` is the host's message, or empty.
pub(super) fn failure_words(why: &str) -> String {
    if why.is_empty() {
        return trs!("the connection failed; check that a process is listening on this port").into();
    }
    tr!(
        "{why}; check that a process is listening on this port and that no firewall blocks it",
        why = why.to_lowercase()
    )
}

/// Each address of a name has its own deadline: often only one of IPv4 and IPv6 works.
async fn tcp(to: &Resolved) -> Result<TcpStream, String> {
    let late = || tr!("no response within {deadline} s", deadline = to.tcp.as_secs());
    let found = timeout(to.tcp, lookup_host((to.host.as_str(), to.port))).await.map_err(|_| late())?;
    let mut why = late();
    for address in found.map_err(|e| tr!("its name cannot be resolved ({e})", e))? {
        match timeout(to.tcp, TcpStream::connect(address)).await {
            Ok(Ok(stream)) => {
                // Send small packets immediately: otherwise every operation feels slow.
                let _ = stream.set_nodelay(true);
                return Ok(stream);
            }
            Ok(Err(e)) => why = words(&e),
            Err(_) => why = late(),
        }
    }
    Err(why)
}

fn words(e: &std::io::Error) -> String {
    match e.kind() {
        std::io::ErrorKind::ConnectionRefused => trs!("connection refused").into(),
        std::io::ErrorKind::HostUnreachable => trs!("no route to the host").into(),
        std::io::ErrorKind::NetworkUnreachable => trs!("no route to its network").into(),
        _ if e.raw_os_error() == Some(rustix::io::Errno::MFILE.raw_os_error()) => {
            tr!("the open file limit on this machine is too low; raise `ulimit -Hn` above the number of hosts")
        }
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
            shared.questions.host_key(unknown).await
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
