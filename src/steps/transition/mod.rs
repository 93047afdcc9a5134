//! The steps that carry out a transition: they record it, replace the files, restart their readers, and update objects and
//! pods. [`super::ca`], [`super::addresses`] and [`super::sans`] decide what changes, with a [`Draft`].

mod draft;
pub mod files;
pub mod inherit;
mod leaves;
mod leftovers;
mod model;
pub mod objects;
pub mod pods;
mod readers;
pub mod record;
pub mod restart;
mod until;
mod vault;
pub mod verify;
mod workloads;

pub(super) use draft::Draft;
pub(super) use leaves::Leaf;
pub use model::Transition;
