//! The row cursor of each page, and the details that Enter has opened.

use std::{collections::BTreeMap, sync::Arc};

use super::{Model, Page, Stage};
use crate::{
    cluster::HostName,
    inspect::{Code, Finding},
    ui::{
        certificates::CertId,
        journal::{Entry, Filter},
    },
};

/// What a selectable row stands for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Target {
    Finding(FindingId),
    Host(HostName),
    /// Several workers in the same state, identified by the first of them.
    Workers(HostName),
    Member(u64),
    Node(String),
    Certificates(Arc<[CertId]>),
    Log(Box<Entry>),
}

impl Target {
    /// Whether its details end with its logs.
    pub fn has_logs(&self) -> bool {
        !matches!(self, Self::Certificates(_) | Self::Log(_))
    }
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FindingId {
    pub code: Code,
    pub host: Option<HostName>,
    pub what: String,
}

impl From<&Finding> for Target {
    fn from(finding: &Finding) -> Self {
        Self::Finding(FindingId { code: finding.code, host: finding.host.clone(), what: finding.what.clone() })
    }
}

/// The selected row. The cursor follows its target when the rows are reordered, and keeps its index if the target is gone.
#[derive(Debug, Clone)]
pub struct Cursor {
    pub target: Target,
    pub index: usize,
}

/// A view that Esc returns to.
#[derive(Debug, Clone)]
pub struct Visited {
    pub page: Page,
    pub open: Option<Target>,
    pub details: bool,
    pub scroll: Option<usize>,
    pub filter: Filter,
}

#[derive(Debug, Clone, Default)]
pub struct Focus {
    /// A page has none until the operator moves it.
    pub cursors: BTreeMap<Page, Cursor>,
    /// The row whose details cover the page.
    pub open: Option<Target>,
    /// The views that led to the current one, oldest first.
    pub trail: Vec<Visited>,
}

impl Model {
    /// Whether the open page has selectable rows, and neither details nor a login prompt cover them.
    pub(in crate::ui) fn has_rows(&self) -> bool {
        match self.page {
            _ if self.focus.open.is_some() || !self.asks.is_empty() || self.fatal.is_some() => false,
            Page::Main => self.stage == Stage::Cluster && self.list.is_none(),
            Page::Etcd | Page::Nodes | Page::Certs | Page::Logs => true,
            Page::Task | Page::Shell | Page::Steps | Page::Masters => false,
        }
    }

    pub(in crate::ui) fn shows_logs(&self) -> bool {
        self.page == Page::Logs && self.has_rows()
    }
}
