//! Pages with text. Each one fills a [`Sheet`].

mod ask;
mod cluster;
mod hosts;
pub mod plan;
mod question;
pub mod result;
mod run;
mod running;
mod sheet;
pub mod start;
mod training;

pub use sheet::{Sheet, sheet};
