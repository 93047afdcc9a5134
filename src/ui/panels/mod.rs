//! Pages with live data. Each has a short form, which is shown beside other pages.

mod certs;
pub mod etcd;
pub mod journal;
pub mod masters;
pub mod nodes;
mod panel;
pub mod steps;
mod vitals;

pub use panel::{brief, fill, old};
