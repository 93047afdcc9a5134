//! Tests every certificate against every CA file that has to accept it. If a test fails, either file could be the wrong one,
//! so the other files of the cluster vote.

use std::{
    cell::RefCell,
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    path::Path,
};

use super::{Channel, HostNeeds, KeyId, Pair};
use crate::{cluster::HostName, inspect::authorities::keys_beside, pki::CertInfo};

pub(super) struct Trust<'a> {
    hosts: &'a [HostNeeds<'a>],
    /// The results of signature checks, by the fingerprints of the certificate and of the CA.
    signed: RefCell<BTreeMap<(&'a str, &'a str), bool>>,
    /// The CA files and kubeconfigs that have the wrong CA.
    pub wrong_anchors: BTreeSet<(&'a HostName, &'a Path)>,
}

impl<'a> Trust<'a> {
    pub fn new(hosts: &'a [HostNeeds<'a>]) -> Self {
        let mut trust = Self { hosts, signed: RefCell::default(), wrong_anchors: BTreeSet::new() };
        for host in hosts {
            for anchor in &host.needs.anchors {
                if trust.is_outvoted(*host, &anchor.path) {
                    trust.wrong_anchors.insert((&host.node.name, &anchor.path));
                }
            }
        }
        trust
    }

    fn witnesses(&self) -> impl Iterator<Item = HostNeeds<'a>> + use<'a> {
        self.hosts.iter().copied().filter(HostNeeds::is_witness)
    }

    /// A signature that banister cannot verify counts as accepted; another finding reports it.
    fn accepts(&self, cas: &'a [CertInfo], chain: &'a [CertInfo]) -> bool {
        let Some((cert, rest)) = chain.split_first() else { return true };
        let has_signed = |ca: &'a CertInfo| {
            let mut known = self.signed.borrow_mut();
            *known.entry((&cert.fingerprint, &ca.fingerprint)).or_insert_with(|| cert == ca || cert.leads_to(rest, ca))
        };
        cas.is_empty() || cas.iter().any(has_signed) || cert.unsupported_kind(cas.iter().chain(rest)).is_some()
    }

    /// Whether a CA file rejects a certificate, and more files contradict it than agree with it.
    fn is_outvoted(&self, host: HostNeeds<'a>, path: &Path) -> bool {
        let cas = host.needs.cas(path);
        let own = host.needs.anchors.iter().filter(|anchor| anchor.path == path);
        let channels: Vec<Channel> = own.map(|anchor| anchor.channel).collect();
        let mut votes = Vec::new();
        for witness in self.witnesses() {
            let pairs = witness.needs.pairs.iter().filter(|pair| channels.contains(&pair.channel));
            votes.extend(
                pairs.filter_map(|pair| witness.needs.parsed(&pair.cert)).map(|file| self.accepts(cas, &file.certs)),
            );
        }
        if votes.iter().all(|agrees| *agrees) {
            return false;
        }
        let is_own = |fingerprint: &String| cas.iter().any(|ca| ca.key_fingerprint == *fingerprint);
        for witness in self.witnesses() {
            let anchors = witness.needs.anchors.iter().filter(|anchor| channels.contains(&anchor.channel));
            let files: BTreeSet<_> = anchors.map(|anchor| &anchor.path).collect();
            let lists = files.into_iter().map(|file| witness.needs.cas(file)).filter(|list| !list.is_empty());
            votes.extend(lists.map(|list| list.iter().any(|ca| is_own(&ca.key_fingerprint))));
        }
        for key in keys_beside(path) {
            if let Some(KeyId::Known(fingerprint)) = host.needs.parsed(&key).and_then(|file| file.key.as_ref()) {
                votes.push(is_own(fingerprint));
            }
        }
        let changed = |path: &Path| Some(host.needs.files.get(path)?.existing()?.changed);
        let mut pairs = host.needs.pairs.iter().filter(|pair| channels.contains(&pair.channel));
        let in_favor = votes.iter().filter(|agrees| **agrees).count() * 2;
        // In a tie, the file that has changed last is the wrong one.
        in_favor < votes.len() || (in_favor == votes.len() && pairs.all(|pair| changed(&pair.cert) < changed(path)))
    }

    /// A correct CA file that rejects the certificate of a pair.
    pub fn rejecting(&self, host: HostNeeds<'a>, pair: &Pair) -> Option<&'a Path> {
        let chain = &host.needs.parsed(&pair.cert)?.certs;
        self.witnesses().find_map(|witness| {
            let anchors = witness.needs.anchors.iter().filter(|anchor| anchor.channel == pair.channel);
            let mut paths = anchors.map(|anchor| anchor.path.as_path());
            paths.find(|path| {
                !self.wrong_anchors.contains(&(&witness.node.name, *path))
                    && !self.accepts(witness.needs.cas(path), chain)
            })
        })
    }
}

/// The fingerprint of the cluster's service account key: the one in most files, and of those the one in the oldest file.
pub fn token_key<'a>(hosts: &[HostNeeds<'a>]) -> Option<&'a String> {
    let mut changes = BTreeMap::<_, Vec<_>>::new();
    for HostNeeds { needs, .. } in hosts {
        for path in needs.token_signers.union(&needs.token_verifiers) {
            for key in needs.parsed(path).iter().flat_map(|file| &file.public_keys) {
                changes.entry(key).or_default().push(needs.files[path].existing().map(|state| state.changed));
            }
        }
    }
    changes.into_iter().max_by_key(|(_, times)| (times.len(), Reverse(times.iter().min().copied()))).map(|(key, _)| key)
}
