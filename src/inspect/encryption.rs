//! How Secrets are encrypted at rest: the keys of each master, and the keys under which etcd stores the objects.

use std::{collections::BTreeMap, path::PathBuf};

use futures::future::try_join_all;
use serde_json::{Value, json};

use super::{Checked, Component, Observed, Shared, SharedFlag};
use crate::{
    cluster::{Cluster, HostName},
    formats::encryption::{EncryptionConfig, EncryptionKey, Resource, Sample},
    lang::{listed, some_of},
    remote::{
        Program, Reader,
        etcd::{EtcdError, EtcdLook, Pages},
    },
};

/// The name of kubespray's encryption config, and that of its key. kubespray keeps only the first key, and gives it this name.
pub const KUBESPRAY: (&str, &str) = ("secrets_encryption.yaml", "key");

/// The encryption config of one master.
pub struct Keyring {
    pub host: HostName,
    /// `None` if its apiserver has none.
    pub path: Option<PathBuf>,
    pub config: EncryptionConfig,
    /// The name of the key to which an interrupted run was changing.
    pub unfinished: Option<String>,
}

/// The flag that names the encryption config, with its value.
pub fn encryption_flag(apiserver: &Component) -> Option<(&'static str, &str)> {
    let mut flags = SharedFlag::ALL.iter().filter(|one| one.kind == Shared::Encryption);
    flags.find_map(|one| Some((one.flag, apiserver.flag(one.flag).filter(|value| !value.is_empty())?)))
}

impl Keyring {
    /// Reads the file at `path`. A missing one counts as no encryption, unless it `is_used`.
    pub async fn read(remote: &Reader, host: &HostName, path: PathBuf, is_used: bool) -> Result<Self, String> {
        let file = remote.on(host).secret(&path).await.map_err(|error| error.to_string())?;
        if file.is_none() && !is_used {
            return Ok(Self::none(host));
        }
        let content = file.as_ref().map_or(&[][..], |file| file.expose());
        let config = EncryptionConfig::parse(content).ok_or_else(|| {
            tr!("{host}: the encryption config {path} is missing or invalid", host, path = path.display())
        })?;
        let unfinished = EncryptionConfig::unfinished_key(&String::from_utf8_lossy(content)).map(str::to_owned);
        Ok(Self { host: host.clone(), path: Some(path), config, unfinished })
    }

    /// Whether kubespray would rename its key, after which nothing could read the Secrets.
    pub fn is_misnamed(&self) -> bool {
        let first = &self.config.keys_of_secrets()[0];
        self.path.as_ref().is_some_and(|path| path.ends_with(KUBESPRAY.0))
            && !first.is_identity()
            && first.name() != KUBESPRAY.1
    }

    /// Whether another rotation has to run.
    pub fn is_unfinished(&self) -> bool {
        self.unfinished.is_some() || self.is_misnamed()
    }

    fn none(host: &HostName) -> Self {
        Self { host: host.clone(), path: None, config: EncryptionConfig::default(), unfinished: None }
    }

    /// Those of all masters, by the flags of their apiservers.
    pub async fn of_masters(cluster: &Cluster, observed: &Observed, remote: &Reader) -> Result<Vec<Self>, String> {
        let read = |host| async move {
            let seen = observed.host(host).ok_or_else(|| tr!("{host} is unreachable", host))?;
            let apiserver = seen.components.get(Program::Apiserver).filter(|one| one.is_managed());
            let apiserver = apiserver
                .ok_or_else(|| tr!("{host} has no unit or manifest for {name}", host, name = "kube-apiserver"))?;
            match encryption_flag(apiserver) {
                Some((flag, value)) => {
                    Self::read(remote, host, apiserver.file(flag).unwrap_or_else(|| value.into()), true).await
                }
                None => Ok(Self::none(host)),
            }
        };
        let leaving = cluster.masters.remove.iter().filter(|old| observed.works(cluster, old));
        try_join_all(cluster.masters.keep.iter().chain(leaving).map(|master| read(&master.name))).await
    }
}

/// The part of etcd that shares its keys with the Secrets.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Scope {
    /// The value of `--etcd-prefix`, without a final slash.
    prefix: String,
    /// As the encryption config names them.
    pub resources: Vec<String>,
}

/// One stored object.
pub struct Stored {
    /// As the encryption config names it.
    pub resource: String,
    /// `NAMESPACE/NAME`, or only a name.
    pub name: String,
    pub sample: Sample,
}

/// Reads the objects of a [`Scope`] from etcd, one page at a time.
pub struct Scan {
    /// Each with its resource and its prefix.
    ranges: Vec<(String, String, Pages)>,
}

impl Scope {
    pub fn of(cluster: &Cluster, observed: &Observed, keyrings: &[Keyring]) -> Self {
        let mut apiservers = cluster
            .masters
            .keep
            .iter()
            .filter_map(|master| observed.host(&master.name)?.components.get(Program::Apiserver));
        let prefix = apiservers.find_map(|one| one.flag("etcd-prefix")).unwrap_or("/registry");
        let mut resources: Vec<_> = keyrings.iter().flat_map(|one| one.config.resources_with_secrets()).collect();
        resources.sort();
        resources.dedup();
        Self { prefix: format!("/{}", prefix.trim_matches('/')), resources }
    }

    /// The first resource whose keys in etcd cannot be told from its name.
    pub fn unsupported(&self) -> Option<&String> {
        self.resources.iter().find(|name| Resource::directories(name).is_empty())
    }

    /// With `is_frozen`, all pages are from the current revision.
    pub async fn scan(&self, etcd: &EtcdLook, is_frozen: bool) -> Result<Scan, EtcdError> {
        let seen = etcd.look().await?;
        let mut ranges = Vec::new();
        for resource in &self.resources {
            for directory in Resource::directories(resource) {
                let prefix = format!("{}/{directory}/", self.prefix);
                ranges.push((resource.clone(), prefix.clone(), etcd.pages(&seen, &prefix, is_frozen)?));
            }
        }
        Ok(Scan { ranges })
    }

    /// Counts the objects at one revision.
    pub async fn count(&self, etcd: &EtcdLook, keys: &[EncryptionKey]) -> Result<Census, EtcdError> {
        let mut census = Census::default();
        let mut scan = self.scan(etcd, true).await?;
        while let Some(page) = scan.next().await? {
            for Stored { sample, .. } in page {
                let is_readable =
                    keys.iter().any(|key| key.reads(&sample) || (key.is_kms() && key.label() == sample.provider()));
                let list = if is_readable { &mut census.readable } else { &mut census.others };
                *list.entry(sample.provider()).or_default() += 1;
            }
        }
        Ok(census)
    }
}

impl Scan {
    pub async fn next(&mut self) -> Result<Option<Vec<Stored>>, EtcdError> {
        while let Some((resource, prefix, pages)) = self.ranges.last_mut() {
            let read = |key: &str, value: &[u8]| {
                Some(Stored {
                    resource: resource.clone(),
                    name: key.strip_prefix(&*prefix)?.to_owned(),
                    sample: Sample::of(value),
                })
            };
            if let Some(page) = pages.next(read).await? {
                return Ok(Some(page));
            }
            self.ranges.pop();
        }
        Ok(None)
    }
}

/// The number of objects by the provider that has written them.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Census {
    /// Those that one of the given keys decrypts.
    pub readable: BTreeMap<String, u64>,
    pub others: BTreeMap<String, u64>,
}

impl Census {
    /// Such as `12 (identity)`.
    pub fn words(counts: &BTreeMap<String, u64>) -> String {
        listed(counts.iter().map(|(provider, count)| format!("{count} ({provider})")))
    }
}

/// The result of `banister encryption status`.
pub struct Status {
    keyrings: Vec<Keyring>,
    scope: Scope,
    census: Census,
}

impl Status {
    pub async fn read(checked: &Checked, remote: &Reader) -> Result<Self, String> {
        let Checked { cluster, observed, .. } = checked;
        let keyrings = Keyring::of_masters(cluster, observed, remote).await?;
        let mut scope = Scope::of(cluster, observed, &keyrings);
        if scope.unsupported().is_some() {
            scope.resources = vec![Resource::secrets().to_string()];
        }
        let etcd = checked.etcd.as_ref().ok_or_else(|| observed.etcd.clone().err().unwrap_or_default())?;
        let mut shared = keyrings.first().map(|first| first.config.keys_of_secrets()).unwrap_or_default();
        shared.retain(|key| keyrings.iter().all(|one| one.config.keys_of_secrets().contains(key)));
        let census = scope.count(etcd, &shared).await.map_err(|error| error.to_string())?;
        Ok(Self { keyrings, scope, census })
    }

    fn labels(keyring: &Keyring) -> Vec<String> {
        keyring.config.keys_of_secrets().iter().map(EncryptionKey::label).collect()
    }

    /// Its word in JSON.
    fn state(&self) -> &'static str {
        let writes_plain = |one: &Keyring| one.config.keys_of_secrets()[0].is_identity();
        if !self.census.others.is_empty() {
            "unreadable"
        } else if self.keyrings.iter().any(Keyring::is_unfinished) {
            "unfinished"
        } else if self.keyrings.iter().all(writes_plain) {
            "off"
        } else if self.keyrings.iter().any(writes_plain) || self.census.readable.contains_key("identity") {
            "partial"
        } else {
            "on"
        }
    }

    pub fn has_unreadable(&self) -> bool {
        !self.census.others.is_empty()
    }

    /// `cluster` is the argument for a command.
    pub fn lines(&self, cluster: &str) -> Vec<String> {
        let mut lines = vec![match self.state() {
            "unreadable" => {
                tr!("Not every master has the key for some objects. Run `banister repair {cluster}`.", cluster)
            }
            "unfinished" => tr!(
                "A change of the key is unfinished. Run `banister encryption rotate {cluster}` to finish it.",
                cluster
            ),
            "off" => tr!("Secrets are not encrypted at rest. Run `banister encryption enable {cluster}`.", cluster),
            "partial" => {
                tr!("Some Secrets are not encrypted at rest. Run `banister encryption enable {cluster}`.", cluster)
            }
            _ => tr!("All Secrets in etcd are encrypted."),
        }];
        let mut groups = BTreeMap::<_, Vec<_>>::new();
        for keyring in &self.keyrings {
            groups.entry(Self::labels(keyring)).or_default().push(&keyring.host);
        }
        for (keys, hosts) in groups {
            lines.push(tr!(
                "Configured on {hosts}: write with {first}, read with {keys}.",
                hosts = some_of(&hosts),
                first = keys[0],
                keys = listed(&keys)
            ));
        }
        let resources = listed(&self.scope.resources);
        let counts = if self.census.readable.is_empty() { "0".into() } else { Census::words(&self.census.readable) };
        lines.push(tr!("Stored {resources}: {counts}.", resources, counts));
        lines.extend(
            self.has_unreadable()
                .then(|| tr!("Without a key on every master: {counts}.", counts = Census::words(&self.census.others))),
        );
        lines.iter().map(|line| crate::remote::clean::line(line)).collect()
    }

    pub fn json(&self) -> Value {
        let master =
            |one: &Keyring| json!({ "host": one.host.as_str(), "file": one.path, "providers": Self::labels(one) });
        json!({
            "state": self.state(),
            "resources": self.scope.resources,
            "masters": self.keyrings.iter().map(master).collect::<Value>(),
            "stored": self.census.readable,
            "unreadable": self.census.others,
        })
    }
}
