//! Decides what the extension and the rotation of the CAs change. The steps are those of every [transition](super::transition).

mod clients;
pub mod extension;
mod keys;
mod limits;
pub mod refresh;
pub mod rotation;
mod signers;
mod survivors;
