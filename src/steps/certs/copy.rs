//! Plans the copy of a certificate, with the same view before and after an earlier step has signed it.

use std::collections::BTreeSet;

use crate::{
    actions::{copy::CopyFile, copy_cert::CopyCert},
    pki::{CertInfo, San, is_signed_by, sha256_hex},
    remote::SecretBytes,
    steps::prelude::*,
};

/// What the source must be when it is copied.
pub struct Expected<'a> {
    /// A certificate with the same subject, key and usages.
    pub like: &'a CertInfo,
    pub sans: &'a [San],
    /// The CA's certificate, on the host of the source.
    pub ca: PathBuf,
}

/// Adds the copy, its preview and its undo.
pub async fn copy_cert(
    cx: &Ctx,
    file: CopyFile,
    expected: Expected<'_>,
    previous: Previous<'_>,
    notes: Vec<String>,
    plan: &mut Plan,
) -> Result<()> {
    plan.view.certs.push(previous.change_to(expected.sans, &file.to, &file.to_path, notes));
    if let Some(backup) = file.backup.clone() {
        plan.undo_run(&file.to, Do::RestoreFile { path: file.to_path.clone(), backup });
    }
    add_verified_copy(cx, file, expected, plan).await
}

/// Adds only the copy. A source that has the SANs but is not as expected is shown with its checksum, so that only an approval
/// of that very file holds for it.
pub async fn add_verified_copy(cx: &Ctx, file: CopyFile, expected: Expected<'_>, plan: &mut Plan) -> Result<()> {
    let ca = cx.on(&file.from).need_secret(&expected.ca).await?;
    let source = cx.on(&file.from).secret(&file.from_path).await?;
    let pem = source.as_ref().map(SecretBytes::expose).unwrap_or_default();
    let sans: BTreeSet<_> = expected.sans.iter().cloned().collect();
    let with_sans = CertInfo::from_pem(pem).ok().filter(|cert| sans.iter().all(|san| cert.sans.contains(san)));
    let is_verified = with_sans.as_ref().is_some_and(|cert| {
        sha256_hex(pem) == file.sha256
            && is_signed_by(pem, ca.expose())
            && cert.has_identity_of(expected.like)
            && cert.sans.iter().all(|san| sans.contains(san))
            && cert.valid_at(jiff::Timestamp::now().as_second())
    });
    if with_sans.is_some() && !is_verified {
        plan.add(file);
    } else {
        let ca_sha256 = sha256_hex(ca.expose());
        plan.add(CopyCert { file, like: expected.like.clone(), sans, ca: expected.ca, ca_sha256, is_verified });
    }
    Ok(())
}
