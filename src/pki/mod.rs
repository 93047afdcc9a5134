//! Reads certificates, compares their SANs, and re-issues a leaf certificate from an existing CA. Uses no files or
//! network.

mod error;
mod info;
mod issue;
mod key;
mod read;
mod san;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;

pub use error::PkiError;
use error::Result;
pub use info::CertInfo;
pub use issue::{BACKDATED, Issued, Reissue, day, reissue, with_added};
pub use key::PrivateKey;
pub use read::{hex, is_signed_by, pem_to_der, public_key_der, sha256_hex};

pub use san::{San, SanDiff};
