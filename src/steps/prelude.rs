//! Names that many steps use.

pub use std::{
    path::{Path, PathBuf},
    time::Duration,
};

pub use super::{Ctx, clients::lists::MasterList, step::StepOn};
pub use crate::{
    actions::{ActionError, UndoAction, fail},
    cluster::{Cluster, EtcdRuns, HostName, Installed, Node},
    engine::{About, CertEdit, Edit, EtcdNeed, Plan, Previous, Probe, Remark, Risk, plan::CertChange},
    formats::secrets::Masking,
    inspect::Finding,
    lang::{listed, some_of},
    remote::{Content, Do, FileKind, FileState},
};

pub type Result<T, E = ActionError> = std::result::Result<T, E>;

/// Joins items with commas.
pub fn join<T: ToString>(items: impl IntoIterator<Item = T>) -> String {
    items.into_iter().map(|item| item.to_string()).collect::<Vec<_>>().join(", ")
}
