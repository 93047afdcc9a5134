//! Re-issues a certificate for the same key, and describes the new one.

use crate::{
    actions::issue::{Ca, ForKey, IssueCert},
    pki::{CertInfo, San},
    steps::prelude::*,
};

/// Longest lifetime without a note: a limit of the CA/Browser Forum. Apple clients reject longer ones.
const LONG_LIFETIME_DAYS: i64 = 825;

/// Re-issues a certificate in place, for the same key. `file` is the current one.
pub fn reissue(cx: &Ctx, step: &About, ca: Ca, host: &HostName, file: &FileState, sans: Vec<San>) -> IssueCert {
    IssueCert {
        ca,
        template_host: host.clone(),
        template: file.path.clone(),
        host: host.clone(),
        path: file.path.clone(),
        mode: file.mode,
        owner: file.owner(),
        backup: Some(cx.backup_path(step.kind, &file.path)),
        sans,
        lifetime_days: cx.cluster.lifetime_days,
        key: ForKey::Kept,
    }
}

/// etcd's CA, on the existing master with its key. The preflight check has verified that the key matches the CA
/// certificate.
pub fn etcd_ca(cx: &Ctx) -> Result<Ca> {
    let has =
        |n: &&Node| cx.observed.host(&n.name).and_then(|h| h.etcd.as_ref()).is_some_and(|e| e.ca_key == Some(true));
    match cx.cluster.masters.keep.iter().find(has) {
        Some(node) => {
            let etcd = &cx.layout(node).etcd;
            Ok(Ca { host: node.name.clone(), cert: etcd.ca(), key: etcd.ca_key() })
        }
        None => Err(ActionError::Pki {
            what: trs!("etcd CA key").into(),
            why: tr!(
                "no existing master has {ca_key}; restore it on one of them, then run again",
                ca_key = cx.layout(cx.source()).etcd.ca_key().display()
            ),
        }),
    }
}

/// Lifetime of the certificate that replaces `cert`, as text.
pub fn lifetime(cx: &Ctx, cert: &CertInfo) -> String {
    let kept = (cert.not_after - cert.not_before) / 86_400;
    let days = cx.cluster.lifetime_days.map_or(kept, i64::from);
    let long = if days > LONG_LIFETIME_DAYS {
        trs!("; over 825 days: to shorten it, set `certificates: { lifetime_days: … }`")
    } else {
        ""
    };
    tr!("lifetime {days} days{long}", days, long)
}

/// Note about a certificate that is re-issued.
pub fn key_note(cert: &CertInfo) -> String {
    tr!("same key ({key_type}) and same subject: {subject}", key_type = cert.key_type, subject = cert.subject)
}
