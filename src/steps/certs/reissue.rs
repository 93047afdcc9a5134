//! Notes about a certificate that is re-issued for the same key.

use crate::{pki::CertInfo, steps::prelude::*};

/// Longest lifetime without a note: a limit of the CA/Browser Forum. Apple clients reject longer ones.
const LONG_LIFETIME_DAYS: i64 = 825;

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
