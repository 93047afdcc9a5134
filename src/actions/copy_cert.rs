//! Copies a certificate that an earlier step signs. The plan shows what it must be, in place of its checksum.

use std::{collections::BTreeSet, path::PathBuf};

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, copy::CopyFile, fail};
use crate::{
    guard::Impact,
    pki::{CertInfo, San},
    remote::short::install,
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CopyCert {
    pub file: CopyFile,
    /// A certificate with the same subject, key and usages.
    pub like: CertInfo,
    pub sans: BTreeSet<San>,
    /// Path and checksum of the CA's certificate, on the host of the source.
    pub ca: PathBuf,
    pub ca_sha256: String,
    /// Whether the checksum in `file` is that of such a certificate. If not, the action can be shown, but fails.
    pub is_verified: bool,
}

impl Action for CopyCert {
    fn impacts(&self) -> Vec<Impact> {
        self.file.impacts()
    }

    fn shown(&self) -> Shown {
        let rule = tr!(
            "# $SHA256 is the checksum of the source, after banister has verified:\n#   valid, and signed by {ca} (sha256 {ca_sha256})\n#   subject: {subject}; usages: {usages}\n#   public key: sha256 {key}\n#   SANs: {names}",
            ca = self.ca.display(),
            ca_sha256 = self.ca_sha256,
            subject = self.like.subject,
            usages = self.like.usages.join(", "),
            key = self.like.key_fingerprint,
            names = self.sans.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ")
        );
        let copy = CopyFile { sha256: "$SHA256".into(), ..self.file.clone() }.shown();
        // The target can be in use, so a failed read must not leave it empty.
        let read = self.file.short_read();
        let write = install(&self.file.to_path, self.file.mode, &self.file.owner);
        let short = vec![ShortCommand::on(&self.file.to, format!(r#"pem=$({read}) && echo "$pem" | {write}"#))];
        Shown { commands: format!("{rule}\n{}", copy.commands), short, ..copy }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        if !self.is_verified {
            return fail(tr!(
                "{source}: {path} was not copied, because it is missing SANs; run again to re-issue it",
                source = self.file.from,
                path = self.file.from_path.display()
            ));
        }
        self.file.run(cx).await
    }
}
