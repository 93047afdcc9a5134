//! State of the whole screen. Only [`super::update`] changes it.

mod live;
mod screen;

pub(super) use live::{Answered, Beat, CertKind, Etcd, Masters, Nodes};
pub use screen::{
    BEATS, Field, Model, NODES_STALE, Page, Question, Run, SLOW_STALE, SMALLEST, STALE, Setup, Stage, Stopping,
};
