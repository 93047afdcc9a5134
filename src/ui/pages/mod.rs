//! Pages with text. Each one fills a [`Sheet`].

mod ask;
mod browser;
mod certificate;
mod cluster;
mod hosts;
pub mod plan;
mod question;
pub mod result;
pub mod row;
mod run;
mod running;
mod sheet;
pub mod start;
mod training;

pub use sheet::{Sheet, sheet};
