//! A table of the CAs, certificates, keys and addresses that change. Applying it to its own result changes nothing.

use std::{collections::BTreeMap, sync::Arc};

use super::{
    addresses::{self, Moves},
    pem::{self, Block, Replacements},
};
use crate::pki::{CertInfo, PrivateKey, San};

/// What takes the place of a CA.
#[derive(Debug, Clone)]
pub struct Bundle {
    /// The CAs to trust, starting with the one that signs: kubeadm pairs the key with the first certificate of a file.
    pub trusted: Vec<CertInfo>,
    pub retired: Vec<CertInfo>,
    /// The [bridge](crate::pki::authority::bridge) that follows each apiserver's certificate.
    pub bridge: Option<CertInfo>,
}

impl Bundle {
    pub fn of(ca: CertInfo) -> Self {
        Self { trusted: vec![ca], retired: Vec::new(), bridge: None }
    }

    pub fn has(&self, cert: &CertInfo) -> bool {
        self.trusted.iter().chain(&self.retired).any(|ca| cert.is_same_ca(ca))
    }

    /// The certificates that follow a leaf, in place of the `present` ones.
    fn chain_of(&self, leaf: &CertInfo, present: &[&CertInfo]) -> Vec<&CertInfo> {
        let is_of_api = leaf.sans.iter().any(|san| matches!(san, San::Dns(name) if name.starts_with("kubernetes")));
        let bridge = self.bridge.iter().filter(|bridge| is_of_api && leaf.is_from(bridge));
        let has_ca = present.iter().any(|cert| {
            cert.is_self_issued() || self.trusted.iter().any(|ca| ca.issuer == cert.issuer && cert.is_same_ca(ca))
        });
        bridge.chain(self.trusted.first().filter(|_| has_ca)).collect()
    }
}

#[derive(Debug, Clone, Default)]
pub struct Substitution {
    pub bundles: Vec<Bundle>,
    /// New certificates by the fingerprints of the old ones.
    pub certs: BTreeMap<String, CertInfo>,
    /// New keys by the fingerprints of the old ones.
    pub keys: BTreeMap<String, Arc<PrivateKey>>,
    pub addresses: Moves,
}

impl Substitution {
    pub fn apply(&self, text: &str) -> String {
        pem::rewrite(&addresses::rewrite(text, &self.addresses), &mut |group| self.replacements(group))
    }

    /// The certificate that takes the place of this one, which is itself if it stays.
    pub fn successor<'a>(&'a self, cert: &'a CertInfo) -> &'a CertInfo {
        self.certs.get(&cert.fingerprint).unwrap_or(cert)
    }

    /// Replaces `old`, and every certificate that `old` was going to replace.
    pub fn replace_cert(&mut self, old: &CertInfo, new: CertInfo) {
        for successor in self.certs.values_mut().filter(|successor| *successor == old) {
            successor.clone_from(&new);
        }
        self.certs.insert(old.fingerprint.clone(), new);
    }

    /// Whether a copy of this certificate outside of banister's reach needs attention.
    pub fn outdates(&self, cert: &CertInfo) -> bool {
        self.bundles.iter().any(|bundle| {
            if cert.is_ca {
                return bundle.has(cert) && !bundle.trusted.contains(cert);
            }
            bundle.trusted.iter().skip(1).chain(&bundle.retired).any(|ca| cert.is_from(ca))
        })
    }

    fn replacements(&self, group: &[Block]) -> Replacements {
        let successor = |block: &Block| match block {
            Block::Cert(cert) => self.certs.get(&cert.fingerprint).map(CertInfo::to_pem),
            Block::Key(key) => self.keys.get(&key.public_key_fingerprint()).map(|new| key_text(new)),
            Block::PublicKey(_) | Block::Other => None,
        };
        let mut new: Replacements = group.iter().map(successor).collect();
        let certs: Vec<_> = group.iter().enumerate().filter_map(|(at, block)| Some((at, block.cert()?))).collect();
        let leaf = certs.first().filter(|(_, cert)| !cert.is_ca);
        let leaf = leaf.map(|&(at, cert)| (at, self.successor(cert)));
        for bundle in &self.bundles {
            let (places, present): (Vec<_>, Vec<_>) =
                certs.iter().copied().filter(|(_, cert)| bundle.has(cert)).unzip();
            let wanted =
                leaf.map_or_else(|| bundle.trusted.iter().collect(), |(_, leaf)| bundle.chain_of(leaf, &present));
            if wanted == present {
                continue;
            }
            for place in &places {
                new[*place] = Some(String::new());
            }
            let text: String = wanted.iter().map(|cert| cert.to_pem()).collect();
            match (places.first(), leaf) {
                (Some(first), _) => new[*first] = Some(text),
                (None, Some((at, leaf))) => new[at] = Some(leaf.to_pem() + &text),
                (None, None) => {}
            }
        }
        new
    }
}

pub fn key_text(key: &PrivateKey) -> String {
    String::from_utf8_lossy(&key.to_pem()).into_owned()
}
