//! Settings of an etcd process, from the command line and the environment file of its unit.

use std::{collections::BTreeMap, net::SocketAddr, path::PathBuf};

use super::space::DEFAULT_QUOTA;
use crate::{
    formats::etcd_yaml,
    practice::{host::Host, units},
};

/// Flags that take a value. Those that [`Config::of_flags`] does not read have no effect in the simulation.
const FLAGS: &str = "
    advertise-client-urls auto-compaction-mode auto-compaction-retention auth-token cert-file cipher-suites config-file
    cors data-dir discovery discovery-srv election-timeout experimental-initial-corrupt-check heartbeat-interval
    host-whitelist initial-advertise-peer-urls initial-cluster initial-cluster-state initial-cluster-token
    initial-election-tick-advance key-file listen-client-urls listen-metrics-urls listen-peer-urls log-level log-output
    log-outputs log-package-levels logger max-concurrent-streams max-request-bytes max-snapshots max-txn-ops max-wals
    metrics name peer-cert-file peer-key-file peer-trusted-ca-file proxy quota-backend-bytes snapshot-count
    trusted-ca-file wal-dir";

/// Flags without a value.
const SWITCHES: &str = "client-cert-auth debug enable-pprof enable-v2 force-new-cluster peer-client-cert-auth pre-vote strict-reconfig-check";

/// Certificate and key, with the CA that verifies the other side.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Pair {
    pub cert: PathBuf,
    pub key: PathBuf,
    pub ca_file: Option<PathBuf>,
    /// Content of the CA file at startup. etcd does not read it again.
    pub ca: Option<Vec<u8>>,
    /// Whether clients need a certificate.
    pub auth: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Config {
    pub name: String,
    pub data: PathBuf,
    pub listen_peer: Vec<SocketAddr>,
    pub listen_client: Vec<SocketAddr>,
    /// Those of them with plain HTTP.
    pub without_tls: Vec<SocketAddr>,
    /// URLs for the other members.
    pub advertise_peer: Vec<String>,
    /// URLs for clients.
    pub advertise_client: Vec<String>,
    /// Member names and peer URLs.
    pub initial_cluster: Vec<(String, String)>,
    pub token: String,
    /// Whether `--initial-cluster-state` is `existing`.
    pub existing: bool,
    /// Whether it removes all other members at its start.
    pub forces_new_cluster: bool,
    /// In bytes.
    pub quota: i64,
    /// Files for the client port.
    pub client: Pair,
    /// Files for the peer port.
    pub peer: Pair,
}

/// Exit status and message of etcd for invalid settings.
pub type Wrong = (u32, String);

impl Config {
    /// Reads the settings from the text of a unit and its environment files.
    pub fn of_unit(host: &Host, unit: &str) -> Result<Self, Wrong> {
        let (words, env) = command_line(host, unit);
        let Some(path) = flags(&words)?.remove(etcd_yaml::FLAG) else { return Self::of_flags(&words, &env) };
        let in_file = host.files.text(&path).and_then(|text| etcd_yaml::flags(&text).ok());
        let in_file = in_file.ok_or_else(|| (1, format!("error verifying flags, cannot read {path}")))?;
        let known = in_file.into_iter().filter(|(flag, _)| is_known(flag));
        Self::of_flags(&known.map(|(flag, value)| format!("--{flag}={value}")).collect::<Vec<_>>(), &BTreeMap::new())
    }

    /// Reads the settings from flags, and from variables for flags that are not set.
    pub fn of_flags(words: &[String], env: &BTreeMap<String, String>) -> Result<Self, Wrong> {
        let mut flags = flags(words)?;
        for (name, value) in env {
            if let Some(flag) = name.strip_prefix("ETCD_").map(|n| n.to_lowercase().replace('_', "-"))
                && is_known(&flag)
            {
                flags.entry(flag).or_insert_with(|| value.clone());
            }
        }
        let get = |flag: &str, default: &str| flags.get(flag).map_or(default, String::as_str).to_owned();
        let name = get("name", "default");
        let peer_url = get("initial-advertise-peer-urls", "http://localhost:2380");
        let initial_cluster = get("initial-cluster", &format!("{name}={peer_url}"));
        let members = initial_cluster.split(',').filter_map(|member| member.trim().split_once('='));
        let state = get("initial-cluster-state", "new");
        if !["new", "existing"].contains(&state.as_str()) {
            return Err(invalid("initial-cluster-state", &state, &format!("invalid value \"{state}\"")));
        }
        let pair = |prefix: &str| Pair {
            cert: get(&format!("{prefix}cert-file"), "").into(),
            key: get(&format!("{prefix}key-file"), "").into(),
            ca_file: flags.get(&format!("{prefix}trusted-ca-file")).map(PathBuf::from),
            ca: None,
            auth: get(&format!("{prefix}client-cert-auth"), "false") != "false",
        };
        let list = |flag: &str, default: &str| addresses(flag, &get(flag, default));
        // Only the addresses to listen on must be IP addresses.
        let advertised = |flag: &str, default: &str| {
            let all = get(flag, default);
            all.split(',')
                .map(|url| host_and_port(flag, &all, url).map(|_| url.trim().to_owned()))
                .collect::<Result<_, _>>()
        };
        let for_clients = get("listen-client-urls", "");
        let plain = for_clients.split(',').filter_map(|url| url.strip_prefix("http://")?.parse().ok());
        Ok(Self {
            without_tls: plain.collect(),
            listen_peer: list("listen-peer-urls", "http://localhost:2380")?,
            listen_client: list("listen-client-urls", "http://localhost:2379")?,
            advertise_peer: advertised("initial-advertise-peer-urls", &peer_url)?,
            advertise_client: advertised("advertise-client-urls", "http://localhost:2379")?,
            data: get("data-dir", &format!("{name}.etcd")).into(),
            initial_cluster: members.map(|(name, url)| (name.to_owned(), url.to_owned())).collect(),
            name,
            token: get("initial-cluster-token", "etcd-cluster"),
            existing: state == "existing",
            forces_new_cluster: get("force-new-cluster", "false") != "false",
            quota: get("quota-backend-bytes", "").parse().ok().filter(|bytes| *bytes > 0).unwrap_or(DEFAULT_QUOTA),
            client: pair(""),
            peer: pair("peer-"),
        })
    }
}

/// Arguments on the command line of a unit, and the variables from it and its environment files.
pub fn command_line(host: &Host, unit: &str) -> (Vec<String>, BTreeMap<String, String>) {
    let set = unit.lines().filter_map(|l| l.trim().strip_prefix("Environment="));
    let mut env: BTreeMap<_, _> = set.flat_map(|value| environment(value.trim_matches('"'))).collect();
    for line in unit.lines().filter_map(|l| l.trim().strip_prefix("EnvironmentFile=")) {
        if let Some(text) = host.files.text(line.trim_start_matches('-')) {
            env.extend(environment(&text));
        }
    }
    let joined = unit.replace("\\\n", " ");
    let mut words = Vec::new();
    for word in units::setting(&joined, "ExecStart").unwrap_or_default().split_whitespace().skip(1) {
        let word = &word.replace('"', "");
        let value = match word.strip_prefix('$') {
            Some(name) => env.get(name.trim_matches(['{', '}'])).map_or("", String::as_str),
            None => word.as_str(),
        };
        words.extend(value.split_whitespace().map(String::from));
    }
    (words, env)
}

/// Error of etcd for an invalid value.
fn invalid(flag: &str, value: &str, why: &str) -> Wrong {
    (1, format!("error verifying flags, invalid value \"{value}\" for flag -{flag}: {why}. See 'etcd --help'."))
}

fn contains(flags: &str, flag: &str) -> bool {
    flags.split_whitespace().any(|known| known == flag)
}

fn is_known(flag: &str) -> bool {
    contains(FLAGS, flag) || contains(SWITCHES, flag)
}

/// Parses flags like Go's `flag` package: `--flag value` or `--flag=value`. A switch never uses the next word.
fn flags(words: &[String]) -> Result<BTreeMap<String, String>, Wrong> {
    let mut flags = BTreeMap::new();
    let mut words = words.iter().map(String::as_str);
    while let Some(word) = words.next() {
        let flag = word.strip_prefix("--").or_else(|| word.strip_prefix('-'));
        let flag = flag.ok_or_else(|| (1, format!("'{word}' is not a valid flag")))?;
        let (flag, value) = flag.split_once('=').map_or((flag, None), |(flag, value)| (flag, Some(value)));
        if !is_known(flag) {
            return Err((2, format!("flag provided but not defined: -{flag}")));
        }
        let value = match value {
            Some(value) => value,
            None if contains(SWITCHES, flag) => "true",
            None => words.next().ok_or_else(|| (2, format!("flag needs an argument: -{flag}")))?,
        };
        flags.insert(flag.to_owned(), value.to_owned());
    }
    Ok(flags)
}

/// Parses one of the URLs in `list`, the value of a flag.
fn host_and_port<'a>(flag: &str, list: &str, text: &'a str) -> Result<(&'a str, u16), Wrong> {
    let wrong = |why: String| invalid(flag, list, &why);
    let (_, rest) = text
        .trim()
        .split_once("://")
        .ok_or_else(|| wrong(format!("URL scheme must be http, https, unix, or unixs: {text}")))?;
    let (host, port) = rest
        .trim_end_matches('/')
        .rsplit_once(':')
        .ok_or_else(|| wrong(format!("URL address does not have the form \"host:port\": {text}")))?;
    let port = port.parse().map_err(|_| wrong(format!("parse \"{text}\": invalid port \":{port}\" after host")))?;
    Ok((host, port))
}

/// Parses the URLs to listen on.
fn addresses(flag: &str, list: &str) -> Result<Vec<SocketAddr>, Wrong> {
    let parse = |text: &str| {
        let (host, port) = host_and_port(flag, list, text)?;
        let host = if host == "localhost" { "127.0.0.1" } else { host.trim_matches(['[', ']']) };
        let address = host.parse().map_err(|_| (1, format!("expected IP in URL for binding ({text})")))?;
        Ok(SocketAddr::new(address, port))
    };
    list.split(',').map(parse).collect()
}

/// Parses an environment file as systemd does, with quotes and with a backslash before a continued line.
fn environment(text: &str) -> BTreeMap<String, String> {
    let mut out = BTreeMap::new();
    let mut chars = text.chars().peekable();
    while chars.peek().is_some() {
        let mut key = String::new();
        while let Some(c) = chars.next_if(|c| *c != '=' && *c != '\n') {
            key.push(c);
        }
        if chars.next() != Some('=') {
            // End of a line without an assignment.
            continue;
        }
        if key.trim().starts_with(['#', ';']) {
            while chars.next_if(|c| *c != '\n').is_some() {}
            continue;
        }
        let mut value = String::new();
        let mut quote = None;
        while let Some(c) = chars.next() {
            match (c, quote) {
                ('\\', Some('"') | None) => match chars.next() {
                    Some('\n') | None => {}
                    Some(other) => value.push(other),
                },
                ('\n', None) => break,
                ('"' | '\'', None) => quote = Some(c),
                (c, Some(q)) if c == q => quote = None,
                (c, _) => value.push(c),
            }
        }
        out.insert(key.trim().to_owned(), value.trim_end().to_owned());
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_environment_file_is_read_as_systemd_reads_it() {
        let text = "# ETCD=no\nA=1\nETCD_OPTS=\"--name m1 \\\n  --data-dir=/d\n  --metrics basic\"\nB='x y'\n";
        let env = environment(text);
        assert_eq!(env["A"], "1");
        assert_eq!(env["B"], "x y");
        let words: Vec<_> = env["ETCD_OPTS"].split_whitespace().collect();
        assert_eq!(words, ["--name", "m1", "--data-dir=/d", "--metrics", "basic"]);
        assert!(!env.contains_key("# ETCD"));
    }

    #[test]
    fn flags_are_read_as_go_reads_them() {
        let words = |t: &str| t.split_whitespace().map(String::from).collect::<Vec<_>>();
        let env = BTreeMap::from([("ETCD_NAME".to_owned(), "m2".to_owned())]);
        let config =
            Config::of_flags(&words("--client-cert-auth --listen-peer-urls=https://10.0.0.1:2380"), &env).unwrap();
        assert_eq!((config.name.as_str(), config.client.auth, config.peer.auth), ("m2", true, false));
        assert_eq!((config.listen_client[0].port(), config.listen_peer[0].port()), (2379, 2380));
        let wrong = |t: &str| Config::of_flags(&words(t), &BTreeMap::new()).unwrap_err().1;
        assert_eq!(wrong("--nmae x"), "flag provided but not defined: -nmae");
        assert_eq!(wrong("x"), "'x' is not a valid flag");
        assert!(wrong("--initial-cluster-state old").contains("invalid value \"old\""));
        assert!(wrong("--listen-peer-urls 10.0.0.1:2380").contains("URL scheme must be"));
    }
}
