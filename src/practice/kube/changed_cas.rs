//! The files of a simulated `kubeadm join` are prepared together with the cluster. This module updates them for the CAs that
//! have been extended or rotated since.

use std::path::PathBuf;

use bytes::Bytes;

use crate::{
    formats::pem,
    pki::{CertInfo, PrivateKey, Reissue, reissue},
    practice::{
        files::{Entry, Kind},
        host::Host,
    },
};

struct ChangedCa {
    old: CertInfo,
    new: CertInfo,
    key: PrivateKey,
}

pub struct ChangedCas(Vec<ChangedCa>);

impl ChangedCas {
    /// Compares the CAs among the `prepared` files with those that were copied to the host.
    pub fn on(host: &Host, prepared: &[(PathBuf, Entry)]) -> Self {
        let changed = prepared.iter().filter_map(|(path, entry)| {
            let Kind::File(old) = &entry.kind else { return None };
            let new = host.files.text(path).filter(|new| new.as_bytes() != &old[..])?;
            let key = host.files.text(path.with_extension("key"))?;
            Some(ChangedCa {
                old: CertInfo::from_pem(old).ok().filter(|cert| cert.is_ca)?,
                new: CertInfo::from_pem(new.as_bytes()).ok()?,
                key: PrivateKey::from_pem(key.as_bytes()).ok()?,
            })
        });
        Self(changed.collect())
    }

    pub fn update(&self, content: &mut Bytes) {
        if !self.0.is_empty()
            && let Ok(text) = str::from_utf8(content)
        {
            let new =
                pem::rewrite(text, &mut |blocks| blocks.iter().map(|block| self.successor(block.cert()?)).collect());
            *content = new.into();
        }
    }

    fn successor(&self, cert: &CertInfo) -> Option<String> {
        if let Some(ca) = self.0.iter().find(|ca| ca.old.fingerprint == cert.fingerprint) {
            return Some(ca.new.to_pem());
        }
        let ca = self.0.iter().find(|ca| cert.is_from(&ca.old))?;
        let issued = reissue(&Reissue {
            cert: cert.to_pem().as_bytes(),
            ca: ca.new.to_pem().as_bytes(),
            ca_key: &ca.key,
            sans: &cert.sans,
            new_key: None,
            common_name: None,
            changes_ca: true,
            lifetime_days: None,
            now: jiff::Timestamp::now().as_second(),
        });
        Some(issued.ok()?.pem)
    }
}
