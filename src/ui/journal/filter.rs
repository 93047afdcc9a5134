//! Selects log entries by host, component and level.

use std::collections::BTreeSet;

use super::Entry;
use crate::{cluster::HostName, inspect::outage::Level, watch::Source};

/// The default filter accepts everything.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Filter {
    pub host: Option<HostName>,
    /// As returned by [`component`].
    pub component: Option<String>,
    /// The lowest level that is shown.
    pub level: Level,
    /// The [patterns](Entry::pattern) of the messages that are hidden.
    pub muted: BTreeSet<u64>,
}

impl Filter {
    pub fn is_set(&self) -> bool {
        *self != Self::default()
    }

    pub fn covers(&self, source: &Source) -> bool {
        self.host.as_ref().is_none_or(|host| *host == source.host)
            && self.component.as_ref().is_none_or(|name| name == component(&source.unit))
    }

    pub(super) fn accepts(&self, entry: &Entry) -> bool {
        entry.level >= self.level
            && self.covers(&entry.source)
            && (self.muted.is_empty() || !self.muted.contains(&entry.pattern()))
    }

    pub fn describe(&self) -> String {
        let host = self.host.as_ref().map_or(trs!("all hosts"), HostName::as_str);
        let component = self.component.as_deref().unwrap_or(trs!("all components"));
        let level = match self.level {
            Level::Info => trs!("all levels"),
            Level::Warning => trs!("warnings and errors"),
            Level::Error | Level::Fatal => trs!("errors only"),
        };
        let filter = format!("{host} · {component} · {level}");
        if self.muted.is_empty() { filter } else { tr!("{filter} · {count} muted", filter, count = self.muted.len()) }
    }
}

/// The short name of a unit or a static pod. Installers give etcd's unit various names.
pub fn component(unit: &str) -> &str {
    if unit.contains("etcd") { "etcd" } else { unit.trim_start_matches("kube-") }
}
