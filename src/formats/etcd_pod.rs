//! Converts etcd's static pod of an existing master for a new member. All other settings stay, also those set by hand.

use std::net::IpAddr;

use super::{
    EditError, Result,
    manifest::{flag, set_flag},
    structured::{self, Key, with_host},
    url_host,
};

/// With this annotation, kubeadm finds the members when it joins, upgrades or resets a master.
const CLIENT_URLS: &str = "kubeadm.kubernetes.io/etcd.advertise-client-urls";

/// A member with this flag forms a cluster of its own.
const FORCE: &str = "force-new-cluster";

const LISTENERS: [&str; 4] =
    ["listen-client-urls", "listen-client-http-urls", "listen-peer-urls", "listen-metrics-urls"];

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct NewMember {
    pub name: String,
    pub address: IpAddr,
    pub peer_url: String,
    pub client_url: String,
    /// Names and peer URLs of all members, including this one.
    pub members: Vec<(String, String)>,
}

/// `source` is the address of the master that has `text`.
pub fn for_new_member(text: &str, source: IpAddr, new: &NewMember) -> Result<String> {
    let members: Vec<_> = new.members.iter().map(|(name, url)| format!("{name}={url}")).collect();
    let members = members.join(",");
    let own = [
        ("name", new.name.as_str()),
        ("advertise-client-urls", &new.client_url),
        ("initial-advertise-peer-urls", &new.peer_url),
        ("initial-cluster", &members),
        ("initial-cluster-state", "existing"),
    ];
    let mut out = without_force(text);
    check_rest(&out, own.iter().map(|(name, _)| *name))?;
    out = with_own_values(out, source, new)?;
    for name in LISTENERS {
        if let Some(urls) = flag(&out, name)? {
            out = set_flag(&out, name, &listening_on(&urls, new.address))?;
        }
    }
    own.into_iter().try_fold(out, |out, (name, value)| set_flag(&out, name, value))
}

/// Drops the lines that have nothing but this flag.
fn without_force(text: &str) -> String {
    let is_force = |line: &str| {
        let item = line.trim().strip_prefix("- ").unwrap_or_default().split(" #").next().unwrap_or_default();
        let item = item.trim().trim_matches(['"', '\'']).trim_start_matches('-');
        item.split('=').next() == Some(FORCE) && !item.contains(' ')
    };
    text.split_inclusive('\n').filter(|line| !is_force(line)).collect()
}

/// Fails if a setting that must change is in a place where the flags do not replace it.
fn check_rest<'a>(text: &str, own: impl Iterator<Item = &'a str>) -> Result<()> {
    let variable = |name: &str| format!("ETCD_{}", name.to_uppercase().replace('-', "_"));
    let variables: Vec<_> = own.chain(LISTENERS).chain([FORCE, "config-file"]).map(variable).collect();
    for found in structured::texts(&structured::parse(text)?) {
        if variables.contains(&found.value) {
            return Err(EditError::Elusive(found.value));
        }
        if let Some(name) = [FORCE, "config-file"].iter().find(|name| found.value.contains(&format!("-{name}"))) {
            return Err(EditError::Elusive(format!("--{name}")));
        }
    }
    Ok(())
}

/// Changes the annotation, and each other value that is an address of the source, such as the host of a probe.
fn with_own_values(mut text: String, source: IpAddr, new: &NewMember) -> Result<String> {
    for found in structured::texts(&structured::parse(&text)?) {
        let value = match found.path.last() {
            Some(Key::Name(key)) if key == CLIENT_URLS => new.client_url.clone(),
            Some(Key::Name(_)) => with_host(&found.value, source, new.address),
            _ => continue,
        };
        if value != found.value {
            text = structured::replace(&text, &found.path, &(0..found.value.len()), &value, &found.key)?;
        }
    }
    Ok(text)
}

/// Keeps the URLs that every host can listen on, and gives the others this address.
fn listening_on(urls: &str, address: IpAddr) -> String {
    let mut all = Vec::new();
    for url in urls.split(',').map(str::trim) {
        let url = with_address(url, address).unwrap_or_else(|| url.to_owned());
        if !all.contains(&url) {
            all.push(url);
        }
    }
    all.join(",")
}

/// `None` if the URL stays.
fn with_address(url: &str, address: IpAddr) -> Option<String> {
    let (scheme, rest) = url.split_once("://").filter(|(scheme, _)| scheme.starts_with("http"))?;
    let (host, port) = rest.rsplit_once(':')?;
    let is_shared = match host.trim_matches(['[', ']']).parse::<IpAddr>() {
        Ok(ip) => ip.is_loopback() || ip.is_unspecified(),
        Err(_) => host == "localhost",
    };
    (!is_shared).then(|| format!("{scheme}://{}:{port}", url_host(address)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const SOURCE: &str = "apiVersion: v1
kind: Pod
metadata:
  annotations:
    kubeadm.kubernetes.io/etcd.advertise-client-urls: https://10.0.0.1:2379
  name: etcd
spec:
  containers:
  - command:
    - etcd
    - --advertise-client-urls=https://10.0.0.1:2379
    - --initial-advertise-peer-urls=https://m1.example.com:2380
    - --initial-cluster=m1=https://m1.example.com:2380
    - --listen-client-urls=https://127.0.0.1:2379,https://10.0.0.1:2379,https://192.168.0.1:2379
    - --listen-metrics-urls=http://0.0.0.0:2381
    - --listen-peer-urls=https://10.0.0.1:2380
    - --name=m1
    - --quota-backend-bytes=8589934592 # by hand
    livenessProbe:
      httpGet:
        host: 10.0.0.1
";

    fn converted(text: &str) -> Result<String> {
        let new = NewMember {
            name: "m4".into(),
            address: [10, 0, 0, 4].into(),
            peer_url: "https://10.0.0.4:2380".into(),
            client_url: "https://10.0.0.4:2379".into(),
            members: vec![("m1".into(), "https://10.0.0.1:2380".into()), ("m4".into(), "https://10.0.0.4:2380".into())],
        };
        for_new_member(text, [10, 0, 0, 1].into(), &new)
    }

    #[test]
    fn a_new_member_gets_its_own_name_and_addresses_and_all_other_settings() {
        let out = converted(SOURCE).unwrap();
        for line in [
            "etcd.advertise-client-urls: https://10.0.0.4:2379",
            "--advertise-client-urls=https://10.0.0.4:2379",
            "--initial-advertise-peer-urls=https://10.0.0.4:2380",
            "--initial-cluster=m1=https://10.0.0.1:2380,m4=https://10.0.0.4:2380",
            "--initial-cluster-state=existing",
            "--listen-client-urls=https://127.0.0.1:2379,https://10.0.0.4:2379",
            "--listen-metrics-urls=http://0.0.0.0:2381",
            "--listen-peer-urls=https://10.0.0.4:2380",
            "--name=m4",
            "--quota-backend-bytes=8589934592 # by hand",
            "host: 10.0.0.4",
        ] {
            assert!(out.contains(&format!("{line}\n")), "{line} is missing in {out}");
        }
        assert_eq!(out.lines().count(), SOURCE.lines().count() + 1);
    }

    #[test]
    fn a_new_member_never_forms_its_own_cluster() {
        let with = |lines: &str| converted(&SOURCE.replace("# by hand\n", &format!("# by hand\n{lines}\n")));
        for line in ["    - --force-new-cluster", "    - '--force-new-cluster=true' # once", "    - -force-new-cluster"]
        {
            assert_eq!(with(line), converted(SOURCE), "{line}");
        }
        for lines in [
            "    args: [--force-new-cluster]",
            "    - --config-file=/etc/etcd.yaml",
            "    env: [{ name: ETCD_FORCE_NEW_CLUSTER, value: 'true' }]",
            "    env: [{ name: ETCD_INITIAL_CLUSTER_STATE, value: new }]",
        ] {
            assert!(matches!(with(lines), Err(EditError::Elusive(_))), "{lines}");
        }
    }
}
