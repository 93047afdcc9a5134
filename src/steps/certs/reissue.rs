//! Notes about a certificate that is re-issued for the same key.

use crate::pki::CertInfo;

/// Note about a certificate that is re-issued.
pub fn key_note(cert: &CertInfo) -> String {
    tr!("same key ({key_type}) and same subject: {subject}", key_type = cert.key_type, subject = cert.subject)
}
