//! Pages with text. Each one fills a [`Sheet`].

mod ask;
mod cluster;
pub mod plan;
pub mod result;
mod run;
mod sheet;
pub mod start;
mod training;

pub use sheet::{Sheet, sheet};
