//! Resolves the ssh settings of a host: the cluster file's settings first, then the user's own. Those come from
//! `ssh -G`, which resolves includes, `Match` blocks and defaults exactly as ssh does. Without an ssh client, the
//! defaults apply.

use std::{
    ffi::OsString,
    net::IpAddr,
    path::PathBuf,
    sync::{Arc, LazyLock},
    time::Duration,
};

use super::{
    Entered,
    client::{Client, ask_client},
    tokens::Tokens,
};
use crate::cluster::{SshSettings, host_port};

/// Keepalive requests, one a second, that a host may leave unanswered unless the user has set `ServerAliveInterval`.
const KEEPALIVES: u64 = 3;
/// The same behind a `ProxyCommand`, which often leads through a cloud's service.
const KEEPALIVES_BY_PROXY: u64 = 15;
/// Seconds that sshd may be silent after a login: it runs PAM's session modules, which can wait 25 s for systemd.
pub(super) const FIRST_ANSWER: u64 = 60;
/// No operation waits longer.
const MOST_KEEPALIVES: u64 = 3600;
/// Deadline for the TCP connection, unless `ConnectTimeout` is longer.
const TCP: Duration = Duration::from_secs(5);
/// The same for the SSH handshake, and for that behind a `ProxyCommand`, which must connect first.
const HANDSHAKE: Duration = Duration::from_secs(10);
const HANDSHAKE_BY_PROXY: Duration = Duration::from_secs(30);
/// Login methods, the keywords that switch them, and their defaults.
const METHODS: [(&str, &str, bool); 5] = [
    ("publickey", "pubkeyauthentication", true),
    ("keyboard-interactive", "kbdinteractiveauthentication", true),
    ("password", "passwordauthentication", true),
    ("gssapi-with-mic", "gssapiauthentication", false),
    ("hostbased", "hostbasedauthentication", false),
];
/// Keywords that keep the system's ssh from running banister's commands, and the option against each. Older versions of ssh
/// do not know them.
const OVERRIDES: [(&str, &str); 4] = [
    ("remotecommand", "RemoteCommand=none"),
    ("sessiontype", "SessionType=default"),
    ("stdinnull", "StdinNull=no"),
    ("forkafterauthentication", "ForkAfterAuthentication=no"),
];

/// In this process.
static ENTERED: LazyLock<Arc<Entered>> = LazyLock::new(Arc::default);

/// Local environment that a login depends on. Tests replace it.
#[derive(Debug, Clone)]
pub struct Environment {
    /// For `~` and the default files.
    pub home: PathBuf,
    /// Local login name, which is the default for the remote one.
    pub user: String,
    /// Socket of the ssh agent.
    pub agent: Option<PathBuf>,
    /// Command of the ssh client, which prints the user's own settings; `None` means defaults only.
    pub ssh_client: Option<Vec<OsString>>,
    /// The program that passes questions of ssh to this process: banister itself.
    pub askpass: Option<PathBuf>,
    /// Known-hosts files of the machine.
    pub global_known_hosts: Vec<PathBuf>,
    /// banister's own known-hosts file, the only one that accepted keys are added to.
    pub accepted_keys: PathBuf,
    pub entered: Arc<Entered>,
}

impl Environment {
    /// Reads the environment of this process.
    pub fn of_process(accepted_keys: PathBuf) -> Self {
        let var = |name: &str| std::env::var(name).ok().filter(|v| !v.is_empty());
        Self {
            home: std::env::home_dir().unwrap_or_else(|| PathBuf::from("/root")),
            user: var("USER").or_else(|| var("LOGNAME")).unwrap_or_else(|| "root".into()),
            agent: var("SSH_AUTH_SOCK").map(PathBuf::from),
            ssh_client: Some(vec!["ssh".into()]),
            askpass: std::env::current_exe().ok(),
            global_known_hosts: vec!["/etc/ssh/ssh_known_hosts".into(), "/etc/ssh/ssh_known_hosts2".into()],
            accepted_keys,
            entered: ENTERED.clone(),
        }
    }
}

/// Handling of an unknown host key (`StrictHostKeyChecking`). A changed key is always an error.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum UnknownKeys {
    /// `yes`.
    Refuse,
    /// `accept-new`.
    Accept,
    /// `ask`. `no` asks too, because banister works as root on the host that answers.
    Ask,
}

/// Resolved ssh settings of a host.
#[derive(Debug, Clone, PartialEq, Eq)]
#[expect(clippy::struct_excessive_bools, reason = "the switches are independent")]
pub(super) struct Resolved {
    /// The host as it was given to `ssh -G`.
    pub asked_as: String,
    /// Name or address to connect to.
    pub host: String,
    pub port: u16,
    pub user: String,
    /// Key file from the cluster file, tried before all others.
    pub identity: Option<PathBuf>,
    /// Key files of the user, in the order to try them; missing ones are skipped.
    pub identities: Vec<PathBuf>,
    /// Certificates that are not beside their key.
    pub certificates: Vec<PathBuf>,
    /// Login methods that the user allows.
    pub methods: Vec<&'static str>,
    /// Use only the named keys, not all keys of the agent.
    pub identities_only: bool,
    pub agent: Option<PathBuf>,
    /// Name that host keys are recorded under (`HostKeyAlias`), if it is not [`Self::host`].
    pub alias: Option<String>,
    /// Known-hosts files of the operator, of the machine and of banister.
    pub known_hosts: Vec<PathBuf>,
    /// Known-hosts file that the cluster file names.
    pub named_known_hosts: Option<PathBuf>,
    pub revoked_keys: Option<PathBuf>,
    pub unknown_keys: UnknownKeys,
    /// Bastions in the order of the connection, each as `[user@]host[:port]`.
    pub jumps: Vec<String>,
    /// Shell command that leads to the host, if it has no bastion. It never comes from a cluster file.
    pub proxy: Option<String>,
    /// Deadlines for the TCP connection and for the SSH handshake.
    pub tcp: Duration,
    pub handshake: Duration,
    /// Number of seconds without an answer after which the connection is lost.
    pub keepalives: u64,
    /// Whether this machine has ssh.
    pub has_client: bool,
    /// Only ssh can open the connection, or knows the host's key.
    pub needs_client: bool,
    /// A `PKCS11Provider` has more keys.
    pub smart_card: bool,
    /// Socket of a `ControlMaster`, which may not exist.
    pub control_path: Option<PathBuf>,
    /// Options that ssh needs against the user's settings.
    pub overrides: Vec<&'static str>,
    /// Whether to become root through sudo.
    pub sudo: bool,
}

impl Resolved {
    /// `host:port`, with brackets around an IPv6 address.
    pub fn address(&self) -> String {
        host_port(&self.host, self.port)
    }

    /// Name and port under which the host key is recorded. As in ssh, an alias replaces both.
    pub fn recorded(&self) -> (&str, u16) {
        self.alias.as_deref().map_or((&self.host, self.port), |alias| (alias, 22))
    }
}

/// Parses a bastion, written as `[user@]host[:port]`, or `ssh://…` as in OpenSSH. Returns its name or address and its
/// settings; the key and the known-hosts file are those for all hosts.
pub(super) fn parse_bastion(text: &str, all: &SshSettings) -> Option<(String, SshSettings)> {
    let rest = text.trim().trim_start_matches("ssh://");
    let (user, rest) = rest.rsplit_once('@').map_or((None, rest), |(user, rest)| (Some(user.to_owned()), rest));
    let (host, port) = match rest.strip_prefix('[') {
        Some(bracketed) => {
            let (host, after) = bracketed.split_once(']')?;
            (host, after.strip_prefix(':'))
        }
        // More than one colon: an IPv6 address without a port.
        None if rest.matches(':').count() > 1 => (rest, None),
        None => rest.split_once(':').map_or((rest, None), |(host, port)| (host, Some(port))),
    };
    let port = match port {
        Some(port) => Some(port.parse().ok().filter(|port| *port != 0)?),
        None => None,
    };
    if user.as_deref() == Some("") || host.is_empty() || host.starts_with('-') || host.contains(char::is_whitespace) {
        return None;
    }
    let identity = all.identity.clone();
    let known_hosts = all.known_hosts.clone();
    Some((host.to_owned(), SshSettings { user, port, identity, known_hosts, ..SshSettings::default() }))
}

/// Resolves the settings for a host; `own` contains its settings from the cluster file. Only a bastion has no address
/// there.
///
/// Unless `ssh.host` is set, uses the user's ssh settings for the name if they lead to the address, so that `Host master01`
/// blocks apply. Otherwise uses those for the address, and those of `ssh.like`.
pub(super) async fn resolve(
    env: &Environment,
    name: &str,
    address: Option<IpAddr>,
    own: &SshSettings,
) -> Result<Resolved, String> {
    let ask = |host| ask_client(env, host, own.user.as_deref(), own.port);
    let (None, Some(address)) = (&own.host, address) else {
        let host = own.host.as_deref().unwrap_or(name);
        return settle(env, own, &ask(host).await?, host);
    };
    let address = address.to_string();
    let by_name = ask(name).await?;
    if by_name.one("hostname") == Some(&*address) {
        return settle(env, own, &by_name, name);
    }
    let mut theirs = ask_client(env, &address, own.user.as_deref(), own.port).await?;
    if let Some(like) = own.like.as_deref().filter(|_| !theirs.is_empty()) {
        theirs.borrow_from(ask(like).await?);
    }
    settle(env, own, &theirs, &address)
}

/// Combines the settings of the cluster file with the user's settings for the host `given`.
fn settle(env: &Environment, own: &SshSettings, theirs: &Client, given: &str) -> Result<Resolved, String> {
    let host = theirs.one("hostname").unwrap_or(given);
    let user = own.user.as_deref().or(theirs.one("user")).unwrap_or(&env.user);
    let port = own.port.or_else(|| theirs.one("port")?.parse().ok()).unwrap_or(22);
    let jumps = own.jump.as_deref().or(theirs.one("proxyjump")).filter(|jumps| *jumps != "none").unwrap_or_default();
    let key_alias = theirs.set("hostkeyalias");
    let tokens = Tokens { home: &env.home, local_user: &env.user, given, host, port, user, key_alias, jumps };
    let expand = |text: &str| tokens.path(text);
    let proxy = theirs.set("proxycommand").filter(|_| own.jump.is_none());
    let proxy = proxy.map(|command| tokens.command(command)).transpose()?;
    let (keepalives, handshake) =
        if proxy.is_some() { (KEEPALIVES_BY_PROXY, HANDSHAKE_BY_PROXY) } else { (KEEPALIVES, HANDSHAKE) };
    let connect = Duration::from_secs(theirs.number("connecttimeout").unwrap_or(0));
    let files = |key: &str| -> Option<Vec<PathBuf>> {
        let words = theirs.one(key)?.split_whitespace();
        Some(words.filter(|w| *w != "none").map(expand).collect())
    };
    let in_home = |names: &[&str]| -> Vec<PathBuf> { names.iter().map(|f| env.home.join(".ssh").join(f)).collect() };
    let mut known_hosts = files("userknownhostsfile").unwrap_or_else(|| in_home(&["known_hosts", "known_hosts2"]));
    known_hosts.extend(files("globalknownhostsfile").unwrap_or_else(|| env.global_known_hosts.clone()));
    known_hosts.push(env.accepted_keys.clone());
    Ok(Resolved {
        identity: own.identity.clone(),
        identities: theirs
            .all("identityfile")
            .map_or_else(|| in_home(&["id_rsa", "id_ecdsa", "id_ed25519"]), |all| all.map(expand).collect()),
        certificates: theirs.all("certificatefile").into_iter().flatten().map(expand).collect(),
        methods: methods(own, theirs),
        identities_only: theirs.one("identitiesonly") == Some("yes"),
        agent: match theirs.one("identityagent") {
            Some("none") => None,
            None | Some("SSH_AUTH_SOCK") => env.agent.clone(),
            Some(path) => match path.strip_prefix('$').filter(|name| !name.starts_with('{')) {
                Some(variable) => std::env::var_os(variable).map(PathBuf::from),
                None => Some(expand(path)),
            },
        },
        alias: key_alias.map(str::to_owned),
        named_known_hosts: own.known_hosts.clone().filter(|file| !known_hosts.contains(file)),
        known_hosts,
        revoked_keys: theirs.set("revokedhostkeys").map(expand),
        // `ssh -G` prints `true` for `yes`.
        unknown_keys: match theirs.one("stricthostkeychecking") {
            Some("yes" | "true") => UnknownKeys::Refuse,
            Some("accept-new") => UnknownKeys::Accept,
            _ => UnknownKeys::Ask,
        },
        jumps: jumps.split(',').map(str::trim).filter(|jump| !jump.is_empty()).map(str::to_owned).collect(),
        tcp: connect.max(TCP),
        handshake: connect.max(handshake),
        keepalives: silence(theirs).unwrap_or(0).clamp(keepalives, MOST_KEEPALIVES),
        has_client: !theirs.is_empty(),
        needs_client: ["bindaddress", "bindinterface", "knownhostscommand"].iter().any(|key| theirs.set(key).is_some())
            || (proxy.is_some() && theirs.one("proxyusefdpass") == Some("yes")),
        proxy,
        smart_card: theirs.set("pkcs11provider").is_some(),
        // ssh has expanded it.
        control_path: theirs.set("controlpath").map(PathBuf::from),
        overrides: OVERRIDES.iter().filter(|(key, _)| theirs.set(key).is_some()).map(|(_, option)| *option).collect(),
        sudo: own.sudo.unwrap_or(false) && user != "root",
        asked_as: given.to_owned(),
        host: host.to_owned(),
        port,
        user: user.to_owned(),
    })
}

/// Seconds after which ssh gives up a silent host, if the user has chosen a time.
fn silence(theirs: &Client) -> Option<u64> {
    let interval = theirs.number("serveraliveinterval").filter(|seconds| *seconds > 0)?;
    // A count of 0 means never.
    Some(interval.saturating_mul(theirs.number("serveralivecountmax").filter(|count| *count > 0).unwrap_or(u64::MAX)))
}

fn methods(own: &SshSettings, theirs: &Client) -> Vec<&'static str> {
    let preferred = theirs.one("preferredauthentications");
    let is_allowed = |(method, keyword, default): &(&str, &str, bool)| {
        let is_on = theirs.one(keyword).map_or(*default, |value| !matches!(value, "no" | "false"));
        let is_listed = preferred.is_none_or(|list| list.split(',').any(|listed| listed == *method));
        (is_on && is_listed) || (*method == "publickey" && own.identity.is_some())
    };
    METHODS.into_iter().filter(is_allowed).map(|(method, ..)| method).collect()
}

#[cfg(test)]
mod tests;
