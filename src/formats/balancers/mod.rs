//! The files of haproxy and keepalived on the masters. They can contain passwords: show them only [`masked`].

pub mod haproxy;
pub mod keepalived;
mod mask;
mod masters;
#[cfg(test)]
mod tests;
mod words;

pub use mask::masked;
pub use masters::{ListChange, Master};
