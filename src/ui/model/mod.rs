//! State of the whole screen. Only [`super::update`] changes it.

mod figures;
mod focus;
mod live;
mod run;
mod screen;

pub use figures::SinceCheck;
pub use focus::{Cursor, FindingId, Focus, Target, Visited};
pub(super) use live::{Answered, Beat, Etcd, Masters, Nodes};
pub use run::{Run, Stopping};
pub use screen::{BEATS, Field, Model, NODES_STALE, Page, Question, SLOW_STALE, SMALLEST, STALE, Setup, Stage};
