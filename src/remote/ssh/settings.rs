//! Resolves the ssh settings of a host: the cluster file's settings first, then the user's own. Those come from
//! `ssh -G`, which resolves includes, `Match` blocks and defaults exactly as ssh does. Without an ssh client, the
//! defaults apply.

use std::{
    collections::HashMap,
    ffi::OsString,
    net::IpAddr,
    path::PathBuf,
    sync::{Arc, LazyLock},
    time::Duration,
};

use super::Entered;
use crate::{cluster::SshSettings, remote::clean};

/// Deadline for `ssh -G`: a `Match exec` block may run another program.
const SSH_G_DEADLINE: Duration = Duration::from_secs(5);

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
pub(super) struct Resolved {
    /// Name or address to connect to.
    pub host: String,
    pub port: u16,
    pub user: String,
    /// Key file from the cluster file, tried before all others.
    pub identity: Option<PathBuf>,
    /// Key files of the user, in the order to try them; missing ones are skipped.
    pub identities: Vec<PathBuf>,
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
    /// Whether to become root through sudo.
    pub sudo: bool,
}

impl Resolved {
    /// `host:port`, with brackets around an IPv6 address.
    pub fn address(&self) -> String {
        let host = &self.host;
        let port = self.port;
        if host.contains(':') { format!("[{host}]:{port}") } else { format!("{host}:{port}") }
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
/// Connects to the address unless `ssh.host` is set. Uses the user's ssh settings for the name if they lead to the same
/// address, so that `Host master01` blocks apply. Otherwise uses those for the address.
pub(super) async fn resolve(
    env: &Environment,
    name: &str,
    address: Option<IpAddr>,
    own: &SshSettings,
) -> Result<Resolved, String> {
    let ask = |host| ask_client(env, host, own.user.as_deref(), own.port);
    if let (None, Some(address)) = (&own.host, address) {
        let address = address.to_string();
        let by_name = ask(name).await?;
        let theirs = if by_name.one("hostname") == Some(&*address) { by_name } else { ask(&address).await? };
        return settle(env, own, &theirs, address);
    }
    let host = own.host.as_deref().unwrap_or(name);
    let theirs = ask(host).await?;
    settle(env, own, &theirs, theirs.one("hostname").unwrap_or(host).to_owned())
}

/// Combines the settings of the cluster file with those of the user. `host` is the name or address to connect to.
fn settle(env: &Environment, own: &SshSettings, theirs: &Client, host: String) -> Result<Resolved, String> {
    let user = own.user.as_deref().or(theirs.one("user")).unwrap_or(&env.user).to_owned();
    let port = own.port.or_else(|| theirs.one("port")?.parse().ok()).unwrap_or(22);
    if theirs.set("proxycommand").is_some() && own.jump.is_none() {
        return Err(tr!(
            "your SSH config uses a ProxyCommand for {host}, which banister does not support; set the bastion as `ssh.proxy_jump` in the cluster file",
            host
        ));
    }
    // `ssh -G` leaves `~` and the percent tokens of `ssh_config(5)` in file names.
    let home = env.home.display().to_string();
    let port_text = port.to_string();
    let tokens = [("%d", &home), ("%h", &host), ("%n", &host), ("%r", &user), ("%u", &env.user), ("%p", &port_text)];
    let fill = |part: &str| tokens.iter().fold(part.to_owned(), |text, (token, value)| text.replace(token, value));
    let expand = |text: &str| -> PathBuf {
        let text = text.trim_matches('"').split("%%").map(fill).collect::<Vec<_>>().join("%");
        text.strip_prefix("~/").map_or_else(|| PathBuf::from(&text), |below| env.home.join(below))
    };
    let files = |key: &str| -> Option<Vec<PathBuf>> {
        let words = theirs.one(key)?.split_whitespace();
        Some(words.filter(|w| *w != "none").map(expand).collect())
    };
    let in_home = |names: &[&str]| -> Vec<PathBuf> { names.iter().map(|f| env.home.join(".ssh").join(f)).collect() };
    let mut known_hosts = files("userknownhostsfile").unwrap_or_else(|| in_home(&["known_hosts", "known_hosts2"]));
    known_hosts.extend(files("globalknownhostsfile").unwrap_or_else(|| env.global_known_hosts.clone()));
    known_hosts.push(env.accepted_keys.clone());
    let jumps = own.jump.as_deref().or(theirs.one("proxyjump")).unwrap_or_default();
    Ok(Resolved {
        identity: own.identity.clone(),
        identities: theirs.0.get("identityfile").map_or_else(
            || in_home(&["id_rsa", "id_ecdsa", "id_ed25519"]),
            |all| all.iter().filter(|f| *f != "none").map(|f| expand(f)).collect(),
        ),
        identities_only: theirs.one("identitiesonly") == Some("yes"),
        agent: match theirs.one("identityagent") {
            Some("none") => None,
            None | Some("SSH_AUTH_SOCK") => env.agent.clone(),
            Some(path) => match path.strip_prefix('$') {
                Some(variable) => std::env::var_os(variable.trim_matches(['{', '}'])).map(PathBuf::from),
                None => Some(expand(path)),
            },
        },
        alias: theirs.set("hostkeyalias").map(str::to_owned),
        named_known_hosts: own.known_hosts.clone().filter(|file| !known_hosts.contains(file)),
        known_hosts,
        revoked_keys: theirs.set("revokedhostkeys").map(expand),
        // `ssh -G` prints `true` for `yes`.
        unknown_keys: match theirs.one("stricthostkeychecking") {
            Some("yes" | "true") => UnknownKeys::Refuse,
            Some("accept-new") => UnknownKeys::Accept,
            _ => UnknownKeys::Ask,
        },
        jumps: jumps.split(',').map(str::trim).filter(|j| !j.is_empty() && *j != "none").map(str::to_owned).collect(),
        sudo: own.sudo.unwrap_or(false) && user != "root",
        host,
        port,
        user,
    })
}

/// Output of `ssh -G`: all values of every keyword, in order.
#[derive(Debug, Default)]
struct Client(HashMap<String, Vec<String>>);

impl Client {
    fn parse(text: &str) -> Self {
        let mut all: HashMap<String, Vec<String>> = HashMap::new();
        for (key, value) in text.lines().filter_map(|l| l.trim().split_once(' ')) {
            all.entry(key.to_ascii_lowercase()).or_default().push(value.trim().to_owned());
        }
        Self(all)
    }

    fn one(&self, key: &str) -> Option<&str> {
        self.0.get(key)?.first().map(String::as_str)
    }

    /// Like [`Self::one`], for a keyword that `none` switches off.
    fn set(&self, key: &str) -> Option<&str> {
        self.one(key).filter(|value| *value != "none")
    }
}

/// Runs `ssh -G`. A missing ssh client is not an error, but a client that rejects its own settings is.
async fn ask_client(env: &Environment, host: &str, user: Option<&str>, port: Option<u16>) -> Result<Client, String> {
    let Some((program, args)) = env.ssh_client.as_deref().and_then(<[OsString]>::split_first) else {
        return Ok(Client::default());
    };
    let mut command = tokio::process::Command::new(program);
    command.args(args).arg("-G");
    if let Some(user) = user {
        command.args(["-l", user]);
    }
    if let Some(port) = port {
        command.args(["-p", &port.to_string()]);
    }
    command.arg("--").arg(host).stdin(std::process::Stdio::null()).kill_on_drop(true);
    let output = match tokio::time::timeout(SSH_G_DEADLINE, command.output()).await {
        Err(_) => {
            return Err(tr!(
                "`ssh -G {host}` did not finish within {deadline} s; check your SSH config",
                host,
                deadline = SSH_G_DEADLINE.as_secs()
            ));
        }
        Ok(Err(e)) if e.kind() == std::io::ErrorKind::NotFound => return Ok(Client::default()),
        Ok(Err(e)) => return Err(tr!("cannot run `ssh -G {host}`: {e}", host, e)),
        Ok(Ok(output)) => output,
    };
    if !output.status.success() {
        let why = clean::tail(&clean::text(&String::from_utf8_lossy(&output.stderr)), 3);
        return Err(tr!("`ssh -G {host}` failed: {why}; fix your SSH config", host, why));
    }
    Ok(Client::parse(&String::from_utf8_lossy(&output.stdout)))
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;

    fn env() -> Environment {
        Environment {
            home: "/home/ann".into(),
            user: "ann".into(),
            agent: Some("/run/agent".into()),
            ssh_client: None,
            global_known_hosts: vec!["/etc/ssh/ssh_known_hosts".into()],
            accepted_keys: "/state/known_hosts".into(),
            entered: Arc::default(),
        }
    }

    async fn resolved(env: &Environment) -> Resolved {
        let address = Some("10.10.33.37".parse().unwrap());
        resolve(env, "master01", address, &SshSettings::default()).await.unwrap()
    }

    fn settled(own: &SshSettings, printed: &str) -> Resolved {
        settle(&env(), own, &Client::parse(printed), "h".into()).unwrap()
    }

    #[tokio::test]
    async fn without_a_client_the_address_and_the_defaults_hold() {
        let r = resolved(&env()).await;
        assert_eq!((r.address().as_str(), r.user.as_str()), ("10.10.33.37:22", "ann"));
        assert_eq!(r.known_hosts[0], Path::new("/home/ann/.ssh/known_hosts"));
        assert!(r.identities.contains(&"/home/ann/.ssh/id_ed25519".into()), "{:?}", r.identities);
        assert_eq!(r.agent.as_deref(), Some(Path::new("/run/agent")));
    }

    #[test]
    fn the_clusters_settings_win_over_the_users() {
        let printed = "user bob\nport 2200\nidentityfile ~/.ssh/%r_key\nidentitiesonly yes\nproxyjump gate,inner:2\nuserknownhostsfile ~/kh1 /kh2\nidentityagent none\nhostkeyalias m1\n";
        let r = settled(&SshSettings::default(), printed);
        assert_eq!((r.user.as_str(), r.port), ("bob", 2200));
        assert_eq!(r.identities, [PathBuf::from("/home/ann/.ssh/bob_key")]);
        assert_eq!(r.jumps, ["gate", "inner:2"]);
        let files = ["/home/ann/kh1", "/kh2", "/etc/ssh/ssh_known_hosts", "/state/known_hosts"].map(PathBuf::from);
        assert_eq!(r.known_hosts, files);
        assert!(r.identities_only && r.agent.is_none() && r.alias.as_deref() == Some("m1"));

        let own = SshSettings {
            user: Some("root".into()),
            port: Some(22),
            identity: Some("/k".into()),
            known_hosts: Some("/own".into()),
            jump: Some("none".into()),
            sudo: Some(true),
            host: None,
        };
        let r = settled(&own, printed);
        assert_eq!((r.user.as_str(), r.port, r.identity), ("root", 22, Some("/k".into())));
        assert_eq!((r.known_hosts, r.named_known_hosts), (files.into(), Some("/own".into())), "yours are always read");
        assert!(r.jumps.is_empty(), "`jump: none` switches the user's proxyjump off");
        assert!(!r.sudo, "root needs no sudo");
    }

    #[test]
    fn the_users_rules_for_host_keys_are_kept() {
        let unknown = |printed: &str| settled(&SshSettings::default(), printed).unknown_keys;
        for (word, wanted) in [
            ("yes", UnknownKeys::Refuse),
            ("true", UnknownKeys::Refuse),
            ("accept-new", UnknownKeys::Accept),
            ("ask", UnknownKeys::Ask),
            ("no", UnknownKeys::Ask),
            ("false", UnknownKeys::Ask),
        ] {
            assert_eq!(unknown(&format!("stricthostkeychecking {word}\n")), wanted, "{word}");
        }
        assert_eq!(unknown(""), UnknownKeys::Ask);
        let revoked = |printed: &str| settled(&SshSettings::default(), printed).revoked_keys;
        assert_eq!(revoked("revokedhostkeys ~/.ssh/revoked\n"), Some("/home/ann/.ssh/revoked".into()));
        assert_eq!(revoked("revokedhostkeys none\n"), None);
    }

    #[test]
    fn a_proxy_command_is_refused_with_the_way_out() {
        let theirs = Client::parse("proxycommand nc -X 5 %h %p\n");
        let why = settle(&env(), &SshSettings::default(), &theirs, "h".into()).unwrap_err();
        assert!(why.contains("ProxyCommand") && why.contains("`ssh.proxy_jump`"), "{why}");
    }

    #[tokio::test]
    async fn a_host_block_under_the_nodes_name_counts_when_it_leads_to_its_address() {
        let dir = tempfile::tempdir().unwrap();
        let script = dir.path().join("ssh");
        // Replaces `ssh -G`: the last argument is the host.
        let body = "for h; do :; done\ncase $h in master01) echo hostname ${MASTER01:-10.10.33.37}; echo user named ;; *) echo hostname $h; echo user other ;; esac\n";
        std::fs::write(&script, body).unwrap();
        let client = |extra: &str| Environment {
            ssh_client: Some(vec!["env".into(), extra.into(), "sh".into(), script.clone().into()]),
            ..env()
        };
        let same = resolved(&client("MASTER01=")).await;
        assert_eq!((same.user.as_str(), same.host.as_str()), ("named", "10.10.33.37"));
        let elsewhere = resolved(&client("MASTER01=192.0.2.9")).await;
        assert_eq!((elsewhere.user.as_str(), elsewhere.host.as_str()), ("other", "10.10.33.37"));
    }

    #[test]
    fn bastions_are_parsed_as_openssh_writes_them() {
        let parse =
            |text: &str| parse_bastion(text, &SshSettings::default()).map(|(host, own)| (own.user, host, own.port));
        assert_eq!(parse("gate"), Some((None, "gate".into(), None)));
        assert_eq!(parse("ann@gate:2222"), Some((Some("ann".into()), "gate".into(), Some(2222))));
        assert_eq!(parse("[fd00::1]:22"), Some((None, "fd00::1".into(), Some(22))));
        assert_eq!(parse("fd00::1"), Some((None, "fd00::1".into(), None)));
        for bad in ["", "@gate", "gate:", "gate:ssh", "-oProxyCommand=x", "a b"] {
            assert!(parse(bad).is_none(), "{bad:?}");
        }
    }
}
