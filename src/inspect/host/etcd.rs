//! Reads the unit, configuration and certificates of etcd on one host.

use std::{collections::BTreeMap, path::PathBuf};

use futures::future::try_join_all;

use super::{
    CertOnDisk, Component, StaticPod,
    answer::{Key, ask, key_of, on_disk, or_default},
    component::flags_in_config_file,
    components::read_config_file,
    units::UnitFiles,
};
use crate::{
    cluster::{EtcdLayout, EtcdPair, HostName},
    formats::{etcd_conf, flags::Flags},
    remote::{
        Facts, FileState, Reader, RemoteError, UnitState, clean, etcd::wal::StoredMember, script::processes::Program,
    },
};

/// Files and unit of etcd on one host.
#[derive(Debug, Clone, PartialEq, Default)]
pub struct EtcdOnHost {
    /// Paths at which all this was read.
    pub layout: EtcdLayout,
    /// Version of the binary on disk, such as `3.4.23`; `None` if there is none.
    pub version: Option<String>,
    pub unit: UnitState,
    /// Text of the configuration file, exactly as on the host: remove control characters before you show it.
    pub config: Option<String>,
    /// Flags at its next start; `None` if their file cannot be read.
    pub flags: Option<Flags>,
    /// Text of the unit file, exactly as on the host: remove control characters before you show it.
    pub unit_text: Option<String>,
    /// Number of entries in the data directory; `None` if it does not exist.
    pub data_entries: Option<usize>,
    /// The IDs in the data directory; `None` if it has no data, or if they cannot be read.
    pub stored: Option<StoredMember>,
    pub ca: Option<CertOnDisk>,
    /// `None` if there is no CA key, `Some(false)` if it does not match the CA certificate or cannot be read.
    pub ca_key: Option<bool>,
    /// Server, peer and client certificates that exist.
    pub certs: BTreeMap<EtcdPair, CertOnDisk>,
    /// All files below the configuration directory and the certificate directory.
    pub files: Vec<FileState>,
}

impl EtcdOnHost {
    pub(super) async fn read(
        remote: &Reader,
        host: &HostName,
        layout: &EtcdLayout,
        facts: &Facts,
    ) -> Result<Self, RemoteError> {
        let on = remote.on(host);
        let (version, unit, config, unit_text, data, files) = tokio::join!(
            on.etcd_version(&layout.bin),
            on.unit(&layout.unit),
            on.lossy_text(&layout.config),
            on.lossy_text(&layout.unit_file),
            on.names(&layout.data),
            read_files(remote, host, layout),
        );
        // etcd ignores other entries, such as `lost+found` on a disk of its own.
        let has_data = or_default(data)?.iter().any(|name| name == "member");
        let stored = if has_data { or_default(on.etcd_data(layout).await)? } else { None };
        let config = or_default(config)?;
        let pod = layout.manifest().and_then(|_| StaticPod::parse(config.as_deref()?).ok());
        let mut etcd = Self {
            layout: layout.clone(),
            version: or_default(version)?.map(|version| version.to_string()).or(pod.map(|pod| pod.version)),
            unit: or_default(unit)?,
            flags: next_flags(remote, host, layout, config.as_deref()).await?,
            config,
            unit_text: or_default(unit_text)?,
            data_entries: facts.entries.get(&layout.data).map(|&entries| if has_data { entries } else { 0 }),
            stored: stored.and_then(|data| data.member),
            files: files?,
            ..Self::default()
        };
        etcd.read_certificates(remote, host).await?;
        Ok(etcd)
    }

    async fn read_certificates(&mut self, remote: &Reader, host: &HostName) -> Result<(), RemoteError> {
        let layout = &self.layout;
        let read = async |cert: PathBuf, key| tokio::try_join!(ask(remote, host, &cert), key_of(remote, host, key));
        let pairs = try_join_all(EtcdPair::ALL.map(|pair| read(layout.cert(pair), layout.key(pair))));
        let ((ca, ca_key), pairs) = tokio::try_join!(read(layout.ca(), layout.ca_key()), pairs)?;
        for (pair, (cert, key)) in EtcdPair::ALL.into_iter().zip(pairs) {
            self.certs.extend(on_disk(layout.cert(pair), &cert, &key, ca.bytes()).map(|cert| (pair, cert)));
        }
        self.ca = on_disk(layout.ca(), &ca, &ca_key, ca.bytes());
        if let Some(ca) = &mut self.ca {
            ca.choose_ca(&self.certs.values().cloned().collect::<Vec<_>>());
        }
        self.ca_key = match ca_key {
            Key::Absent => None,
            Key::Unreadable | Key::Of(_) => Some(self.ca.as_ref().is_some_and(|ca| ca.key_matches == Some(true))),
        };
        Ok(())
    }
}

/// `config` is the text of the manifest, the environment file or the unit, whichever the layout names.
pub(super) async fn next_flags(
    remote: &Reader,
    host: &HostName,
    layout: &EtcdLayout,
    config: Option<&str>,
) -> Result<Option<Flags>, RemoteError> {
    let Some(config) = config else { return Ok(None) };
    if layout.is_pod() {
        if let Some(path) = &layout.config_file {
            let text = or_default(remote.on(host).lossy_text(path).await)?;
            return Ok(text.as_deref().and_then(flags_in_config_file));
        }
    } else if let Some(files) = or_default(UnitFiles::read(remote, host, &layout.unit_file).await)? {
        if let Some(mut etcd) = Component::stopped_unit(Program::Etcd, &layout.unit, &files) {
            return Ok(read_config_file(remote, host, &mut etcd).await?.then_some(etcd.flags));
        }
        // The unit starts a script, which can take flags from all of these texts.
        let texts: Vec<_> = files.texts().map(String::as_str).chain([config]).collect();
        return Ok(Some(etcd_conf::flags(&clean::text(&texts.join("\n")))));
    }
    Ok(Some(etcd_conf::flags(&clean::text(config))))
}

/// All files below the configuration directory, and below the certificate directory if that is elsewhere.
async fn read_files(remote: &Reader, host: &HostName, layout: &EtcdLayout) -> Result<Vec<FileState>, RemoteError> {
    let mut files = or_default(remote.on(host).tree(&layout.dir).await)?;
    if !layout.pki.starts_with(&layout.dir) {
        files.extend(or_default(remote.on(host).tree(&layout.pki).await)?);
    }
    Ok(files)
}
