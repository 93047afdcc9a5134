//! TLS over a [`BoxStream`](super::BoxStream): certificate checks and small HTTPS requests. All TLS connections use [`TlsClient`], so
//! that ring is the only crypto provider, every wait has a deadline, and errors say which side refused and what to do.

mod client;
mod credentials;
mod error;
mod http;
mod probe;
#[cfg(test)]
pub(crate) mod testing;
#[cfg(test)]
mod tests;
mod verify;

pub(super) use client::{ClientFiles, now};
pub use client::{DEADLINE, TlsClient};
pub use credentials::{ClientIdentity, Roots};
pub(super) use error::error_chain;
pub use error::{TlsError, refusal};
pub use http::Method;
pub(super) use http::{HttpConnection, HttpRequest};
pub use probe::{ClientAuth, Served};
