//! Certificates that a layout describes.

use std::collections::BTreeMap;

use bytes::Bytes;
use rcgen::{
    CertificateParams, DnType,
    ExtendedKeyUsagePurpose::{ClientAuth, ServerAuth},
};
use serde::Deserialize;

use super::{
    pki::{ISSUED, Pair, authority, leaf, params},
    roster::Group,
    template::Template,
};
use crate::cluster::Node;

/// Age in days of the certificates that last less than the cluster has run.
const RENEWED: i64 = 100;

/// Gives the files `NAME.pem` and `NAME-key.pem`. Name, subject and SANs can have placeholders.
#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct CertSpec {
    name: String,
    /// Hosts that each get one.
    each: Option<Group>,
    /// An earlier entry that signs it; `None` for a CA.
    ca: Option<String>,
    /// Such as `O=k8s/CN=etcd`.
    subject: String,
    #[serde(default)]
    usage: Usage,
    #[serde(default)]
    sans: Vec<String>,
    days: i64,
}

#[derive(Debug, Clone, Copy, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
enum Usage {
    #[default]
    Client,
    Server,
    Both,
}

pub fn field(name: &str) -> DnType {
    match name {
        "C" => DnType::CountryName,
        "ST" => DnType::StateOrProvinceName,
        "L" => DnType::LocalityName,
        "O" => DnType::OrganizationName,
        "OU" => DnType::OrganizationalUnitName,
        _ => DnType::CommonName,
    }
}

impl CertSpec {
    fn sign(&self, template: &Template<'_>, node: &Node, ca: Option<&Pair>) -> Result<Pair, rcgen::Error> {
        let subject = template.fill(&self.subject, node);
        let parts = subject.split('/').filter_map(|part| part.split_once('='));
        let subject: Vec<_> = parts.map(|(name, value)| (field(name), value)).collect();
        let Some(ca) = ca else {
            return authority(params(&subject, ISSUED, template.scenario.cas_last.unwrap_or(self.days)));
        };
        let mut params = match template.scenario.certificates_last {
            None if self.days <= ISSUED => params(&subject, RENEWED, self.days),
            lasts => params(&subject, ISSUED, lasts.unwrap_or(self.days)),
        };
        let mut sans = Vec::new();
        for san in template.fill(&self.sans.join("\n"), node).lines().map(str::to_owned) {
            if !sans.contains(&san) {
                sans.push(san);
            }
        }
        params.subject_alt_names = CertificateParams::new(sans)?.subject_alt_names;
        match self.usage {
            Usage::Client => leaf(ca, params, &[ClientAuth]),
            Usage::Server => leaf(ca, params, &[ServerAuth]),
            Usage::Both => leaf(ca, params, &[ServerAuth, ClientAuth]),
        }
    }
}

/// Certificates and keys by file name.
pub fn make(specs: &[CertSpec], template: &Template<'_>) -> Result<BTreeMap<String, Bytes>, rcgen::Error> {
    let mut pairs = BTreeMap::new();
    for spec in specs {
        for node in template.roster.group(spec.each.unwrap_or(Group::FirstMember)) {
            let pair = spec.sign(template, node, spec.ca.as_ref().and_then(|ca| pairs.get(ca)))?;
            pairs.insert(template.fill(&spec.name, node), pair);
        }
    }
    let mut files = BTreeMap::new();
    for (name, pair) in pairs {
        files.insert(format!("{name}.pem"), pair.pem().into());
        files.insert(format!("{name}-key.pem"), pair.key().serialize_pem().into());
    }
    Ok(files)
}
