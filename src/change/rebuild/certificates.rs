//! Issues the certificates of a backup again, if they are due or lack the new master. Their keys stay.

use std::{collections::BTreeMap, path::PathBuf};

use super::{
    files::{Conversion, Files},
    model::{File, NewMaster, unfit},
};
use crate::{
    change::signing::{ForUser, Lifetime, Like, Signer},
    cluster::KubeLayout,
    formats::{
        kubeconfig::{Kubeconfig, Pem, beside, decode},
        kubeconfig_edit,
    },
    inspect::{
        Finding, SOON_DAYS, Severity,
        authorities::{Authorities, Ca},
        kubeadm::created,
    },
    pki::{CertInfo, PrivateKey, San, with_added},
    remote::SecretBytes,
};

const BEGIN: &str = "-----BEGIN CERTIFICATE-----";
const END: &str = "-----END CERTIFICATE-----";

pub(super) struct Issuer<'a> {
    conversion: &'a Conversion<'a>,
    authorities: Authorities,
    /// The files in which the authorities were found.
    originals: BTreeMap<PathBuf, SecretBytes>,
    now: i64,
}

fn kubelet_conf() -> PathBuf {
    KubeLayout::default().dir.join("kubelet.conf")
}

fn no_key() -> String {
    tr!("it needs a new certificate, and the backup lacks the key of its CA")
}

impl<'a> Issuer<'a> {
    pub fn new(conversion: &'a Conversion<'a>, files: &Files) -> Self {
        let contents = files.values().map(|file| (file.path.as_path(), file.content.expose())).collect();
        Self {
            conversion,
            authorities: Authorities::in_backup(&conversion.node.name, &contents),
            originals: files.values().map(|file| (file.path.clone(), file.content.clone())).collect(),
            now: jiff::Timestamp::now().as_second(),
        }
    }

    fn signer(&self, ca: &Ca) -> Result<Signer, String> {
        let key = PrivateKey::from_pem(self.originals[&ca.key].expose()).map_err(|error| error.to_string())?;
        Ok(Signer::new(self.originals[&ca.cert].expose().to_vec(), key))
    }

    /// The old SANs stay, because the endpoint can be one of them.
    fn sans(&self, cert: &CertInfo) -> Vec<San> {
        let Conversion { old, node, name, .. } = self.conversion;
        let of_old = [San::Ip(old.address), San::Dns(old.node.as_ref().unwrap_or(&old.name).clone())];
        let of_new = [San::Ip(node.address), San::Dns(name.clone())];
        let is_needed = of_old != of_new && of_old.iter().any(|san| cert.sans.contains(san));
        with_added(&cert.sans, if is_needed { &of_new } else { &[] })
    }

    /// The text with a new first certificate. `None` if the old one serves.
    fn renewed(&self, text: &str) -> Result<Option<String>, String> {
        let Some(old) = text.find(BEGIN).zip(text.find(END)).and_then(|(from, to)| text.get(from..to + END.len()))
        else {
            return Ok(None);
        };
        let Some(cert) = CertInfo::from_pem(old.as_bytes()).ok().filter(|cert| !cert.is_ca) else { return Ok(None) };
        let sans = &self.sans(&cert);
        let serves = cert.valid_at(self.now) && sans.iter().all(|san| cert.sans.contains(san));
        let ca = self.authorities.signer_of(&cert, &self.conversion.node.name);
        if serves && (ca.is_none() || cert.days_left(self.now) >= SOON_DAYS) {
            return Ok(None);
        }
        let ca = ca.ok_or_else(no_key)?;
        let like = Like::new(&cert, Lifetime::of(self.conversion.cluster).when_renewed(&cert)).with_sans(sans);
        let new = self.signer(ca)?.sign(like).map_err(|error| error.to_string())?;
        Ok(Some(text.replacen(old, new.pem.trim_end(), 1)))
    }

    fn renewed_file(&self, text: &str) -> Result<Option<String>, String> {
        let config = Kubeconfig::parse(text.as_bytes()).unwrap_or_default();
        let Some(Pem::Inside(data)) = config.client_cert() else { return self.renewed(text) };
        let old = decode(data).unwrap_or_default();
        let Some(new) = self.renewed(&String::from_utf8_lossy(&old))? else { return Ok(None) };
        kubeconfig_edit::with_certificate(text, &old, new.as_bytes()).map(Some).ok_or_else(not_editable)
    }

    /// A failure blocks only for the files of kubeadm: others can be unused, or from another CA.
    pub fn renew(&self, file: &mut File) -> Result<(), Finding> {
        let severity =
            if created(&KubeLayout::default()).contains(&file.path) { Severity::Block } else { Severity::Warn };
        if let Some(text) =
            self.renewed_file(file.text()).map_err(|why| Finding { severity, ..unfit(&file.path)(why) })?
        {
            file.set_text(text);
        }
        Ok(())
    }

    /// Gives kubelet a new key and certificate, because no API runs that could issue them. Returns [`NewMaster::link`].
    pub fn add_kubelet_identity(&self, files: &mut Files) -> Result<Option<PathBuf>, Finding> {
        let path = kubelet_conf();
        let failed = unfit::<String>(&path);
        let trusted = self.authorities.of_kubernetes(&self.conversion.node.name);
        let ca = trusted.and_then(|ca| ca.signer.as_ref()).ok_or_else(|| failed(no_key()))?;
        let user = &format!("system:node:{}", self.conversion.name);
        let lifetime_days = Lifetime::of(self.conversion.cluster).when_new();
        let request = ForUser { user, group: "system:nodes", sans: &[], lifetime_days };
        let signer = self.signer(ca).map_err(&failed)?;
        let client = signer.new_client(request).map_err(|error| failed(error.to_string()))?;
        let file = files.get_mut(&path).ok_or_else(|| failed(tr!("the file does not exist")))?;
        let config = Kubeconfig::parse(file.content.expose()).map_err(&failed)?;
        if let Some(Pem::File(link)) =
            config.current_user().and_then(|user| user.cert().filter(|cert| Some(*cert) == user.key()))
        {
            let link = beside(&path, link);
            let pair = File::of_root(NewMaster::linked(&link), 0o600, client.cert + &client.key);
            files.remove(&link);
            files.insert(pair.path.clone(), pair);
            return Ok(Some(link));
        }
        let text = kubeconfig_edit::with_identity(file.text(), client.cert.as_bytes(), client.key.as_bytes());
        file.set_text(text.ok_or_else(|| failed(not_editable()))?);
        Ok(None)
    }
}

fn not_editable() -> String {
    tr!("banister cannot replace its client certificate")
}
