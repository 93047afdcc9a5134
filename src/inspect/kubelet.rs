//! Finds a kubelet's node name in its unit, drop-ins and environment files, and its API server in its kubeconfig.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{Component, Runs};
use crate::{
    cluster::HostName,
    formats::yaml,
    remote::{Look, Reader, RemoteError, clean, script::processes::Program},
};

/// Flag with the node name. Without it, kubelet uses the hostname.
pub const NAME_FLAG: &str = "hostname-override";

/// Default of `--cert-dir`.
const CERT_DIR: &str = "/var/lib/kubelet/pki";

/// Port in a URL without one.
const HTTPS: u16 = 443;

/// Source of a kubelet's node name.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Named {
    /// The unit file does not exist.
    NoUnit,
    Hostname,
    Flag(String),
}

/// Reads the node name from the files that start kubelet.
pub async fn named(remote: &Reader, host: &HostName, unit: &Path) -> Result<Named, RemoteError> {
    let Some(texts) = start_files(remote, host, unit).await? else { return Ok(Named::NoUnit) };
    Ok(texts.iter().rev().find_map(|t| flag_in(t, NAME_FLAG)).map_or(Named::Hostname, Named::Flag))
}

/// Texts of a unit, its drop-ins and its environment files. `None` if there is no such unit.
async fn start_files(remote: &Reader, host: &HostName, unit: &Path) -> Result<Option<Vec<String>>, RemoteError> {
    let Some(text) = text(remote, host, unit).await? else { return Ok(None) };
    let mut texts = vec![text];
    for path in drop_ins(remote, host, unit).await? {
        texts.extend(self::text(remote, host, &path).await?);
    }
    for file in texts.iter().flat_map(|t| environment_files(t)).collect::<Vec<_>>() {
        texts.extend(self::text(remote, host, &file).await?);
    }
    Ok(Some(texts))
}

/// Where a kubelet gets its serving certificate.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Serving {
    /// It makes this file and its key if it starts without them.
    Makes(PathBuf),
    /// Its settings name this file. It does not start without it.
    Reads(PathBuf),
    /// From the API, or its settings cannot be read.
    Other,
}

/// Reads the settings of the `running` process, and those for the next start of its `unit`.
pub async fn read_serving(
    remote: &Reader,
    host: &HostName,
    running: Option<&Component>,
    unit: &Path,
) -> Result<Serving, RemoteError> {
    let running = running.filter(|kubelet| matches!(kubelet.runs, Runs::Unit(_)));
    let texts = start_files(remote, host, unit).await?.unwrap_or_default();
    let flag = |name: &str| {
        let at_next_start = texts.iter().rev().find_map(|text| flag_in(text, name));
        running.and_then(|kubelet| kubelet.flags.get(name).cloned()).or(at_next_start)
    };
    if running.is_none() && texts.is_empty() {
        return Ok(Serving::Other);
    }
    let mut file = flag("tls-cert-file").filter(|file| !file.is_empty());
    let mut has_other = flag("tls-private-key-file").is_some_and(|key| !key.is_empty())
        || flag("rotate-server-certificates").is_some_and(|value| value != "false");
    let mut configs: Vec<PathBuf> = flag("config").map(PathBuf::from).into_iter().collect();
    if let Some(dir) = flag("config-dir").map(PathBuf::from) {
        let names = remote.ok(host, &Look::ListDir { dir: dir.clone() }).await?;
        let files: Vec<_> = names.text().lines().map(|name| dir.join(name)).collect();
        configs.extend(files.into_iter().filter(|file| file.extension().is_some_and(|e| e == "conf")));
    }
    // A flag wins, and then the last file.
    for path in configs.iter().rev() {
        let config = text(remote, host, path).await?.and_then(|text| yaml::parse::<Value>(&text).ok());
        let Some(config) = config else { return Ok(Serving::Other) };
        let setting = |key: &str| config[key].as_str().filter(|file| !file.is_empty());
        file = file.or_else(|| setting("tlsCertFile").map(str::to_owned));
        has_other |= setting("tlsPrivateKeyFile").is_some() || config["serverTLSBootstrap"] == true;
    }
    Ok(match file {
        Some(file) => Serving::Reads(file.into()),
        None if has_other => Serving::Other,
        None => Serving::Makes(Path::new(flag("cert-dir").as_deref().unwrap_or(CERT_DIR)).join("kubelet.crt")),
    })
}

async fn text(remote: &Reader, host: &HostName, path: &Path) -> Result<Option<String>, RemoteError> {
    let found = remote.find(host, &Look::ReadFile { path: path.to_owned() }).await?;
    Ok(found.map(|out| out.text().into_owned()))
}

/// Drop-ins of a unit, sorted by name as systemd reads them: from the directory next to the unit and from `/etc`, which
/// wins if both have the same name.
pub async fn drop_ins(remote: &Reader, host: &HostName, unit: &Path) -> Result<Vec<PathBuf>, RemoteError> {
    let mut found = BTreeMap::new();
    for dir in drop_in_dirs(unit) {
        let names = remote.ok(host, &Look::ListDir { dir: dir.clone() }).await?;
        // systemd ignores other files there.
        for name in names.text().lines().filter(|n| Path::new(n).extension().is_some_and(|e| e == "conf")) {
            found.insert(name.to_owned(), dir.join(name));
        }
    }
    Ok(found.into_values().collect())
}

/// Directories with drop-ins of a unit: the one next to it, then the one in `/etc`.
pub(super) fn drop_in_dirs(unit: &Path) -> Vec<PathBuf> {
    let mut own = unit.to_owned().into_os_string();
    own.push(".d");
    let own = PathBuf::from(own);
    let etc = Path::new("/etc/systemd/system").join(own.file_name().unwrap_or_default());
    if own == etc { vec![own] } else { vec![own, etc] }
}

/// Paths in the `EnvironmentFile=` lines of a unit. A dash before the path means that the file may be missing.
pub fn environment_files(unit: &str) -> Vec<PathBuf> {
    let values = unit.lines().filter_map(|l| l.trim().strip_prefix("EnvironmentFile="));
    let paths = values.map(|v| v.trim().trim_matches('"')).map(|v| v.strip_prefix('-').unwrap_or(v));
    paths.filter(|p| p.starts_with('/')).map(PathBuf::from).collect()
}

/// How a node reaches the API, according to kubelet's kubeconfig.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct ApiOfNode {
    pub url: String,
    /// Addresses of the host in the URL, as the node resolves it.
    pub addresses: Vec<IpAddr>,
}

impl ApiOfNode {
    /// Port in the URL.
    pub fn port(&self) -> u16 {
        self.url.parse::<hyper::Uri>().ok().and_then(|url| url.port_u16()).unwrap_or(HTTPS)
    }

    /// Whether it is on the node itself: a proxy, or a master's own apiserver.
    pub fn is_on(&self, node: IpAddr) -> bool {
        self.addresses.iter().any(|address| address.is_loopback() || *address == node)
    }
}

/// `None` if no kubelet runs there, or its kubeconfig cannot be read.
pub(super) async fn read_api(
    remote: &Reader,
    host: &HostName,
    components: &[Component],
) -> Result<Option<ApiOfNode>, RemoteError> {
    let mut kubelets = components.iter().filter(|c| c.program == Program::Kubelet);
    let Some(path) = kubelets.find_map(|c| c.file("kubeconfig")) else { return Ok(None) };
    api_in(remote, host, &path).await
}

/// How the users of a kubeconfig reach the API. `None` if there is no such file or no URL in it.
pub async fn api_in(remote: &Reader, host: &HostName, kubeconfig: &Path) -> Result<Option<ApiOfNode>, RemoteError> {
    let Some(url) = remote.on(host).secret(kubeconfig).await?.and_then(|text| server_in(text.expose())) else {
        return Ok(None);
    };
    let addresses = match host_in(&url).parse() {
        Ok(address) => vec![address],
        Err(_) => {
            let found = remote.find(host, &Look::Resolve { name: host_in(&url) }).await?;
            found.iter().flat_map(|out| out.text().lines().filter_map(|l| l.parse().ok()).collect::<Vec<_>>()).collect()
        }
    };
    Ok(Some(ApiOfNode { url: clean::line(&url), addresses }))
}

/// URL of the API in a kubeconfig.
pub(super) fn server_in(kubeconfig: &[u8]) -> Option<String> {
    let config: Value = yaml::parse(std::str::from_utf8(kubeconfig).ok()?).ok()?;
    config["clusters"].as_array()?.iter().find_map(|c| c["cluster"]["server"].as_str()).map(str::to_owned)
}

/// Host in a URL, without brackets. Empty if there is none.
pub fn host_in(url: &str) -> String {
    let url = url.parse::<hyper::Uri>().unwrap_or_default();
    url.host().unwrap_or_default().trim_matches(['[', ']']).to_owned()
}

/// Value of a flag in a unit or an environment file.
fn flag_in(text: &str, name: &str) -> Option<String> {
    let flag = format!("--{name}");
    let lines = text.lines().rev().filter(|l| !l.trim_start().starts_with('#'));
    let mut values = lines.flat_map(|l| l.split(&flag).skip(1).filter_map(|after| after.strip_prefix(['=', ' '])));
    let value = values.next()?.trim_start_matches(['"', '\'']);
    let end = value.find([' ', '"', '\'', '\\']).unwrap_or(value.len());
    Some(clean::line(&value[..end])).filter(|v| !v.is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn kubelets_name_is_found_in_every_form() {
        let hostname_override = |text| flag_in(text, NAME_FLAG);
        let line = "KUBELET_ARGS=\"--kubeconfig=/k --hostname-override=m4.example.com --config=/c\"";
        assert_eq!(hostname_override(line).as_deref(), Some("m4.example.com"));
        assert_eq!(hostname_override("KUBELET_HOSTNAME=\"--hostname-override=m4\"").as_deref(), Some("m4"));
        assert_eq!(hostname_override("ExecStart=/k --hostname-override m4 \\").as_deref(), Some("m4"));
        assert_eq!(hostname_override("# --hostname-override=old\nX=1"), None);
    }

    #[test]
    fn the_api_of_a_node_is_in_its_kubeconfig() {
        let config = b"clusters:\n- name: k\n  cluster: {server: \"https://10.0.0.9:6443\"}\n";
        assert_eq!(server_in(config).as_deref(), Some("https://10.0.0.9:6443"));
        assert_eq!(server_in(b"clusters: []"), None);
        for (url, host) in [("https://[::1]:6443", "::1"), ("https://api.example.com", "api.example.com"), ("", "")] {
            assert_eq!(host_in(url), host);
        }
    }

    #[test]
    fn environment_files_are_found_with_and_without_a_dash() {
        let unit = "[Service]\nEnvironmentFile=-/etc/kubernetes/kubelet\n EnvironmentFile=/etc/default/kubelet\n#EnvironmentFile=/no\nEnvironmentFile=%h/x\n";
        assert_eq!(environment_files(unit), [PathBuf::from("/etc/kubernetes/kubelet"), "/etc/default/kubelet".into()]);
    }
}
