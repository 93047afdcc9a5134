//! Asks `ssh-keygen` about a binary list of revoked keys (KRL), which can also name serial numbers of certificates.

use std::path::Path;

use tokio::process::Command;

use crate::remote::clean;

/// First bytes of such a list.
pub(super) const MAGIC: &[u8] = b"SSHKRL\n\0";

/// Fails if the list has this key or certificate, given as a line of OpenSSH. As in ssh, no key is trusted if the list cannot
/// be read.
pub(super) async fn check(list: &Path, presented: &str) -> Result<(), String> {
    let file = list.display();
    let ask = async {
        let key = tempfile::NamedTempFile::new()?;
        tokio::fs::write(&key, format!("{presented}\n")).await?;
        let mut command = Command::new("ssh-keygen");
        command.arg("-Q").arg("-f").arg(list).arg(key.path()).kill_on_drop(true).output().await
    };
    let why = match ask.await {
        Ok(answer) if answer.status.success() => return Ok(()),
        Ok(answer) if answer.stdout.ends_with(b"REVOKED\n") => {
            return Err(tr!("{file} revokes the host's key; find out why before you log in", file));
        }
        Ok(answer) => clean::tail(&clean::text(&String::from_utf8_lossy(&answer.stderr)), 2),
        Err(e) => e.to_string(),
    };
    Err(tr!("`ssh-keygen -Q` cannot read {file} ({why}); check RevokedHostKeys in your SSH config", file, why))
}
