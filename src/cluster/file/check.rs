//! Checks single values, such as names, addresses, paths and ports.
//!
//! A check gets the text of the file. The reason in its error continues the sentence "`key` is `value`, …".

use std::{
    net::{IpAddr, Ipv4Addr, SocketAddr},
    path::{Component, Path, PathBuf},
};

use clap::ValueEnum;

use super::quoted;
use crate::{
    cluster::{ApiEndpoint, FirewallChoice, HostName, PackageChoice},
    lang::Lang,
};

pub(in crate::cluster) struct Wrong {
    pub(in crate::cluster) why: String,
    pub(super) fix: String,
}

pub(in crate::cluster) type Checked<T> = Result<T, Wrong>;

pub(super) fn wrong<T>(why: impl Into<String>, fix: impl Into<String>) -> Checked<T> {
    Err(Wrong { why: why.into(), fix: fix.into() })
}

/// Returns the text itself if it is valid.
fn accept(text: &str, is_valid: bool, why: &str, fix: &str) -> Checked<String> {
    if is_valid { Ok(text.to_owned()) } else { wrong(why, fix) }
}

/// Maximum length of a DNS label in octets (RFC 1035, 2.3.4).
const MAX_LABEL: usize = 63;

fn is_label(text: &str) -> bool {
    let inner = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit() || c == '-';
    (1..=MAX_LABEL).contains(&text.len()) && text.chars().all(inner) && !text.starts_with('-') && !text.ends_with('-')
}

/// Short name of a host: a lower-case DNS label.
pub(super) fn host_name(text: &str) -> Checked<HostName> {
    if is_label(text) {
        return Ok(HostName::new(text));
    }
    let lower = text.to_ascii_lowercase();
    if text.parse::<IpAddr>().is_ok() {
        return wrong(trs!("an IP address, not a name"), trs!("write the host's short name, such as `master04`"));
    }
    if text.contains('.') {
        let fix = trs!("write only the part before the first dot; the rest goes into the file's `domain`");
        return wrong(trs!("which contains dots"), fix);
    }
    if is_label(&lower) {
        let name = quoted(text);
        let fix = tr!("write `{lower}`; if the host's own name is {name}, rename the host first", lower, name);
        return wrong(trs!("but Kubernetes node names are lower case"), fix);
    }
    if text.len() > MAX_LABEL {
        return wrong(tr!("which has {length} characters", length = text.chars().count()), trs!("use at most 63"));
    }
    let fix = trs!("use lower-case letters, digits and hyphens; start and end with a letter or digit");
    wrong(trs!("which is not a host name"), fix)
}

/// DNS domain in lower case.
pub(super) fn domain(text: &str) -> Checked<String> {
    let bare = text.trim_matches('.').to_ascii_lowercase();
    if text != bare && bare.split('.').all(is_label) {
        return wrong(trs!("which has upper-case letters or a dot at one end"), tr!("write `{bare}`", bare));
    }
    let fix = trs!("use lower-case letters, digits, hyphens and dots, as in `example.com`");
    accept(text, is_subdomain(text), trs!("which is not a domain"), fix)
}

/// DNS name or IP address, with a port.
pub(super) fn endpoint(text: &str) -> Checked<ApiEndpoint> {
    match (text.parse::<SocketAddr>(), text.split_once(':').map(|(host, port)| (host, port.parse()))) {
        (Ok(socket), _) if socket.port() > 0 => Ok(ApiEndpoint::at(socket.ip(), socket.port())),
        (_, Some((host, Ok(port @ 1..)))) if is_subdomain(host) => Ok(ApiEndpoint { host: host.to_owned(), port }),
        _ => wrong(
            trs!("which is not a DNS name or IP address with a port"),
            trs!("write it as in `api.example.com:6443` or `\"[fd00::9]:6443\"`"),
        ),
    }
}

fn is_subdomain(text: &str) -> bool {
    text.len() <= 253 && text.split('.').all(is_label)
}

/// Cluster name. It becomes part of file names.
pub(super) fn cluster_name(text: &str) -> Checked<String> {
    let fix = trs!("use at most 63 letters, digits, dots, hyphens and underscores; start with a letter or digit");
    accept(text, text.len() <= MAX_LABEL && is_name(text), trs!("which cannot be part of a file name"), fix)
}

/// Whether a text has only letters, digits, dots, hyphens and underscores, and starts with a letter or digit.
fn is_name(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric()) && text.chars().all(is_name_char)
}

fn is_name_char(c: char) -> bool {
    c.is_ascii_alphanumeric() || matches!(c, '.' | '_' | '-')
}

pub(super) fn lang(text: &str) -> Checked<Lang> {
    let fix = trs!("write `en` (English) or `zh` (Chinese)");
    Lang::from_code(text).map_or_else(|| wrong(trs!("which is not a supported language"), fix), Ok)
}

/// Any visible text on one line.
pub(super) fn comment(text: &str) -> Checked<String> {
    accept(text, text.chars().count() <= 200, trs!("which is too long"), trs!("use at most 200 characters"))
}

/// IP address that a host can have, without a port or prefix length.
pub(in crate::cluster) fn address(text: &str) -> Checked<IpAddr> {
    if let Ok(ip) = text.parse() {
        return usable(ip);
    }
    if let Some(ip) = text.split_once('/').and_then(|(head, _)| head.parse::<IpAddr>().ok()) {
        return wrong(trs!("a network, not an address"), tr!("remove the prefix length: `{ip}`", ip));
    }
    if let Ok(socket) = text.parse::<SocketAddr>() {
        let fix = tr!("write `{ip}`; ports go into `layout.etcd` (etcd) or `ssh.port` (SSH)", ip = socket.ip());
        return wrong(trs!("which includes a port"), fix);
    }
    if let Some(ip) = text.trim_matches(['[', ']']).parse::<IpAddr>().ok().filter(IpAddr::is_ipv6) {
        return wrong(trs!("which has brackets"), tr!("write `{ip}`", ip));
    }
    let (why, fix) = if text.contains("://") {
        (trs!("a URL"), trs!("write only the IP address, such as `10.10.33.40`"))
    } else if text.chars().all(|c| c.is_ascii_digit() || c == '.') {
        let fix = trs!("write four numbers from 0 to 255, separated by dots, without leading zeros");
        (trs!("which is not an IPv4 address"), fix)
    } else if text.contains(':') {
        (trs!("which is not an IPv6 address"), trs!("write it without brackets and interface name, as in `fd00::9`"))
    } else if is_ssh_host(text) {
        let fix = trs!("write the IP address; a name for SSH goes into the host's `ssh.host`");
        (trs!("a name, not an address"), fix)
    } else {
        (trs!("which is not an IP address"), trs!("write one IP address, such as `10.10.33.40`"))
    };
    wrong(why, fix)
}

fn usable(ip: IpAddr) -> Checked<IpAddr> {
    let why = match ip {
        _ if ip.is_unspecified() => trs!("which means all addresses"),
        _ if ip.is_loopback() => trs!("a loopback address"),
        _ if ip.is_multicast() => trs!("a multicast address"),
        IpAddr::V4(Ipv4Addr::BROADCAST) => trs!("the broadcast address"),
        IpAddr::V4(v4) if v4.is_link_local() => trs!("a link-local address"),
        IpAddr::V4(v4) if v4.octets()[0] == 0 || v4.octets()[0] >= 240 => trs!("a reserved address"),
        IpAddr::V6(v6) if v6.is_unicast_link_local() => trs!("a link-local address"),
        IpAddr::V6(v6) if v6.to_ipv4_mapped().is_some() => {
            return wrong(trs!("an IPv4-mapped IPv6 address"), tr!("write `{ip}`", ip = ip.to_canonical()));
        }
        _ => return Ok(ip),
    };
    wrong(why, trs!("write the IP address that other hosts use to reach this one"))
}

pub(in crate::cluster) fn port(text: &str) -> Checked<u16> {
    match number::<u64>(text).map(u16::try_from) {
        Some(Ok(port)) if port > 0 => Ok(port),
        Some(_) => wrong(trs!("which is not a port"), trs!("write a number from 1 to 65535")),
        None => {
            wrong(trs!("which is not a valid number"), trs!("write a number from 1 to 65535, without leading zeros"))
        }
    }
}

pub(super) fn lifetime_days(text: &str) -> Checked<u32> {
    let fix = trs!("write a whole number from 1 to 36500, or remove the line to keep the current lifetime");
    let days = number::<u32>(text).filter(|days| (1..=36_500).contains(days));
    days.map_or_else(|| wrong(trs!("which is not a valid number of days"), fix), Ok)
}

/// Number of workers to change at a time.
pub(super) fn worker_batch(text: &str) -> Checked<usize> {
    let fix = trs!("write a number from 1 to 1000, or remove the line to use a tenth of the workers");
    let workers = text.parse::<usize>().ok().filter(|workers| (1..=1000).contains(workers));
    workers.map_or_else(|| wrong(trs!("which is not a valid number"), fix), Ok)
}

/// Accepts plain decimal digits. Rejects a leading zero, because some YAML parsers read such a number as octal.
fn number<T: std::str::FromStr>(text: &str) -> Option<T> {
    let is_plain = text.chars().all(|c| c.is_ascii_digit()) && (text == "0" || !text.starts_with('0'));
    if is_plain { text.parse().ok() } else { None }
}

/// Accepts all spellings of YAML.
pub(super) fn boolean(text: &str) -> Checked<bool> {
    match text.to_ascii_lowercase().as_str() {
        "true" | "yes" | "on" => Ok(true),
        "false" | "no" | "off" => Ok(false),
        _ => wrong(trs!("which is not a boolean"), trs!("write `true` or `false`")),
    }
}

/// One of several choices, in any case. YAML 1.1 tools read none of them as a boolean.
fn choice<T: ValueEnum>(text: &str, fix: &str) -> Checked<T> {
    T::from_str(text, true).or_else(|_| wrong(trs!("which is not a valid value"), fix))
}

pub(super) fn firewall(text: &str) -> Checked<FirewallChoice> {
    let fix = trs!(
        "write `match` (as on the existing masters), `disable` (disables firewall and SELinux), `open-ports` (keeps both, opens the ports) or `keep` (changes neither)"
    );
    choice(text, fix)
}

/// Source of docker, kubelet and kubectl.
pub(super) fn packages(text: &str) -> Checked<PackageChoice> {
    let fix = trs!(
        "write `auto`, `repository` (the package manager), `copy` (from an existing master) or `preinstalled` (installs nothing)"
    );
    choice(text, fix)
}

pub(in crate::cluster) fn login(text: &str) -> Checked<String> {
    // A domain after the name is a login of Active Directory.
    if let Some((user, host)) = text.split_once('@').filter(|(_, host)| host.parse::<IpAddr>().is_ok()) {
        let user = quoted(user);
        let host = quoted(host);
        let fix = tr!("write only {user} here; {host} goes into the host's `ssh.host`", user, host);
        return wrong(trs!("which also contains a host"), fix);
    }
    let fix = trs!("use letters, digits, dots, hyphens and underscores; do not start with a hyphen");
    accept(text, is_login(text), trs!("which is not a login name"), fix)
}

fn is_login(text: &str) -> bool {
    (1..=256).contains(&text.len())
        && !text.starts_with(['-', '@'])
        && text.chars().all(|c| c.is_alphanumeric() || matches!(c, '.' | '_' | '-' | '\\' | '@'))
}

/// Name of a system user, as `useradd` accepts it.
pub(super) fn system_user(text: &str) -> Checked<String> {
    let first = |c: char| c.is_ascii_lowercase() || c == '_';
    let rest = |c: char| first(c) || c.is_ascii_digit() || c == '-';
    let is_valid = text.len() <= 32 && text.starts_with(first) && text.chars().all(rest);
    let fix =
        trs!("use at most 32 lower-case letters, digits, hyphens and underscores; start with a letter or underscore");
    accept(text, is_valid, trs!("which is not a system user"), fix)
}

/// SSH host: a name, an alias from the SSH config, or an address. No leading hyphen, because ssh would read it as an
/// option.
pub(in crate::cluster) fn ssh_host(text: &str) -> Checked<String> {
    let fix = trs!("write a host name or an IP address; user and port have their own keys");
    accept(text, is_ssh_host(text), trs!("which is not a host"), fix)
}

fn is_ssh_host(text: &str) -> bool {
    let is_name = is_name(text) || text.starts_with('_') && text.chars().all(is_name_char);
    text.len() <= 253 && (is_name || text.parse::<IpAddr>().is_ok())
}

/// Bastions as `[user@]host[:port]`, separated by commas, or `none`.
pub(in crate::cluster) fn jump(text: &str) -> Checked<String> {
    let all: Vec<_> = text.split(',').map(|jump| jump.trim_matches(' ').trim_start_matches("ssh://")).collect();
    let fix = trs!("write `host`, `user@host` or `user@host:port`, with brackets around an IPv6 address");
    accept(&all.join(","), all.iter().all(|jump| is_jump(jump)), trs!("which is not a bastion"), fix)
}

fn is_jump(text: &str) -> bool {
    let (user, rest) = text.rsplit_once('@').map_or((None, text), |(user, rest)| (Some(user), rest));
    let is_port = |tail: &str| tail.is_empty() || tail.strip_prefix(':').is_some_and(|p| port(p).is_ok());
    let is_host = match rest.strip_prefix('[').and_then(|v6| v6.split_once(']')) {
        Some((ip, tail)) => ip.parse::<IpAddr>().is_ok_and(|ip| ip.is_ipv6()) && is_port(tail),
        None => {
            let (host, tail) = rest.split_at(rest.find(':').unwrap_or(rest.len()));
            is_ssh_host(host) && is_port(tail)
        }
    };
    is_host && user.is_none_or(is_login)
}

/// Name of a systemd unit. The suffix `.service` is removed.
pub(super) fn unit(text: &str) -> Checked<String> {
    let name = text.strip_suffix(".service").unwrap_or(text);
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, ':' | '_' | '.' | '-' | '@');
    let is_valid = (1..=200).contains(&name.len()) && !name.starts_with(['-', '.']) && name.chars().all(is_allowed);
    accept(name, is_valid, trs!("which is not a service name"), trs!("write the name without a path, such as `etcd`"))
}

/// Container name, as docker allows it.
pub(super) fn container(text: &str) -> Checked<String> {
    let is_valid = text.len() <= 200 && is_name(text);
    accept(text, is_valid, trs!("which is not a container name"), trs!("write it as `docker ps` shows it"))
}

/// Name of a Kubernetes object: a DNS subdomain.
pub(super) fn object_name(text: &str) -> Checked<String> {
    let fix = trs!("write it as `kubectl get` shows it");
    accept(text, is_subdomain(text), trs!("which is not a Kubernetes object name"), fix)
}

/// Absolute path on the hosts. It is used in unit files and in `ETCD_OPTS`, where systemd splits at spaces and expands
/// `$` and `%`. So only characters without a special meaning are allowed.
pub(super) fn host_path(text: &str) -> Checked<PathBuf> {
    let path: PathBuf = Path::new(text).components().collect();
    let is_allowed = |c: char| c.is_ascii_alphanumeric() || matches!(c, '/' | '.' | '_' | '-' | '+' | '@' | ',');
    let (why, fix) = if text.starts_with('~') {
        (trs!("which depends on the login user"), trs!("write the full path, starting with `/`"))
    } else if !text.starts_with('/') {
        (trs!("which is not an absolute path"), trs!("write the full path, starting with `/`"))
    } else if !text.chars().all(is_allowed) {
        let why = trs!("which contains characters with a special meaning in systemd or etcd.conf");
        (why, trs!("use only letters, digits and `/ . _ - + @ ,`"))
    } else if path.components().any(|c| c == Component::ParentDir) {
        (trs!("which contains `..`"), trs!("write the path without `..`"))
    } else if text.len() > 1000 {
        (trs!("which is too long"), trs!("use at most 1000 characters"))
    } else if path.parent().is_none() {
        (trs!("the root directory"), trs!("write the path of a directory or file below it"))
    } else {
        return Ok(path);
    };
    wrong(why, fix)
}

/// Directory on the hosts that only one program uses, because banister changes its owner, or an undo empties it.
pub(super) fn own_dir(text: &str) -> Checked<PathBuf> {
    let path = host_path(text)?;
    if crate::cluster::is_shared_dir(&path) {
        let fix = trs!("write a directory below it that no other program uses");
        return wrong(trs!("a directory that other programs also use"), fix);
    }
    Ok(path)
}

/// Path on the operator's machine, with `~` expanded.
pub(in crate::cluster) fn local_path(text: &str, home: Option<&Path>) -> Checked<PathBuf> {
    let below_home = if text == "~" { Some("") } else { text.strip_prefix("~/") };
    let (why, fix) = match (below_home, home) {
        _ if text.chars().count() > 1000 => (trs!("which is too long"), trs!("use at most 1000 characters")),
        (Some(rest), Some(home)) => return Ok(home.join(rest.trim_start_matches('/'))),
        (Some(_), None) => (trs!("but your home directory is unknown"), trs!("write the full path, starting with `/`")),
        (None, _) if text.starts_with('/') => return Ok(PathBuf::from(text)),
        (None, _) if text.starts_with('~') => {
            (trs!("in another user's home directory"), trs!("write the full path, starting with `/`"))
        }
        (None, _) => (trs!("which is not an absolute path"), trs!("write the full path, starting with `/` or `~/`")),
    };
    wrong(why, fix)
}

/// Like [`local_path`], or relative to the directory of `file`.
pub(super) fn path_beside(text: &str, file: &Path, home: Option<&Path>) -> Checked<PathBuf> {
    if text.starts_with(['/', '~']) { local_path(text, home) } else { Ok(file.with_file_name(text)) }
}

/// SHA-256 in hex, converted to lower case.
pub(super) fn sha256(text: &str) -> Checked<String> {
    let is_hex = text.chars().all(|c| c.is_ascii_hexdigit());
    let why: String = match text.len() {
        _ if !is_hex => trs!("which is not a SHA-256 checksum").into(),
        64 => return Ok(text.to_ascii_lowercase()),
        40 => trs!("a SHA-1 checksum").into(),
        128 => trs!("a SHA-512 checksum").into(),
        length => tr!("which has {length} digits instead of 64", length),
    };
    wrong(why, trs!("write the checksum that `sha256sum` prints"))
}
