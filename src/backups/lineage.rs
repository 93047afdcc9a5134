//! Decides whether the live data continues the backups of its cluster.

use super::{KubeSystem, Lineage, Listed, Point, Suspicion};

/// What is known about the data that etcd serves now.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Live {
    pub point: Point,
    /// The raised revision, if the record of a restore on the masters describes this data.
    pub restored: Option<i64>,
    pub hashes_differ: bool,
}

impl Live {
    /// The lineage that a backup of this data gets, without its masters. `earlier` are the backups of the cluster under all of
    /// its names, the newest first, and `name` is the name in use now.
    pub fn lineage(&self, name: &str, earlier: &[Listed]) -> Lineage {
        let recorded = || earlier.iter().filter_map(|listed| listed.summary.lineage.as_ref());
        // An apiserver can create kube-system after the operator has accepted data without it.
        let previous = self.previous(earlier).or(earlier.first().filter(|last| self.point.continues(&last.point())));
        let previous = previous.and_then(|listed| listed.summary.lineage.as_ref());
        Lineage {
            history: self.point.history.clone(),
            sequence: recorded().map(|lineage| lineage.sequence).max().unwrap_or(0).saturating_add(1),
            suspicion: self.suspicion(name, earlier).or(self.hashes_differ.then_some(Suspicion::HashesDiffer)),
            restored: self.restored.or(previous.and_then(|lineage| lineage.restored)),
            accepted: previous.and_then(|lineage| lineage.accepted),
            ..Lineage::default()
        }
    }

    /// The last backup with the same identity. All empty starts without `kube-system` look alike, so for such data the search ends
    /// at the last trusted backup that has the namespace.
    fn previous<'l>(&self, earlier: &'l [Listed]) -> Option<&'l Listed> {
        let history = &self.point.history;
        let ends_search = |listed: &Listed| {
            history.created().is_none() && listed.history.created().is_some() && listed.summary.suspicion().is_none()
        };
        earlier.iter().take_while(|listed| !ends_search(listed)).find(|listed| listed.history == *history)
    }

    fn suspicion(&self, name: &str, earlier: &[Listed]) -> Option<Suspicion> {
        let history = &self.point.history;
        let trusted: Vec<_> = earlier.iter().filter(|listed| listed.summary.suspicion().is_none()).collect();
        // Restoring the data of an empty start does not bring back what was lost.
        let latest_of_cluster = earlier.iter().find(|listed| listed.history.kube_system == history.kube_system);
        let was_reported =
            latest_of_cluster.is_some_and(|listed| listed.summary.suspicion() == Some(Suspicion::OtherCluster));
        let is_empty_start = (was_reported || trusted.iter().any(|listed| history.has_started_after(&listed.history)))
            && trusted.iter().all(|listed| listed.history.kube_system != history.kube_system);
        let is_newly_restored = !is_empty_start
            && self.restored.is_some()
            && trusted.iter().all(|listed| listed.history.etcd != history.etcd);
        // A suspicion outlasts its symptom: a revision that went backward soon overtakes the old one.
        if let Some(previous) = self.previous(earlier) {
            return match previous.summary.suspicion() {
                Some(Suspicion::OtherCluster | Suspicion::OtherEtcd) if is_newly_restored => None,
                known => known.or_else(|| self.point.break_since(&previous.point())),
            };
        }
        if is_newly_restored {
            return None;
        }
        let named = trusted.iter().find(|listed| listed.summary.cluster == name);
        let Some(last) = named.or(trusted.first()) else { return earlier.first()?.summary.suspicion() };
        if history.kube_system == KubeSystem::Unknown && last.history.created().is_some() {
            return self.point.break_since(&last.point()).or(Some(Suspicion::Unreadable));
        }
        let suspicion_since = |listed: &Listed| {
            let may_be_empty = history.may_have_lost_kube_system(&listed.history);
            may_be_empty.then_some(Suspicion::OtherCluster).or(self.point.break_since(&listed.point()))
        };
        if last.summary.lineage.is_some() {
            return suspicion_since(last);
        }
        // Earlier versions made no such comparison, so the data may have been lost before the last of their backups.
        let mut series = trusted.iter().filter(|listed| listed.summary.cluster == last.summary.cluster);
        series.find_map(|listed| suspicion_since(listed))
    }

    /// Records that the operator wants to continue with this data. That is impossible while the members disagree about it.
    pub fn accept(&self, lineage: &mut Lineage) {
        if !self.hashes_differ && lineage.suspicion.take().is_some() {
            lineage.accepted = Some(lineage.sequence);
        }
    }
}

impl Lineage {
    /// Whether `backup` holds an earlier state of the history that has reached `point`.
    pub fn includes(&self, point: &Point, backup: &Listed) -> bool {
        let own = backup.summary.lineage.as_ref();
        let has_led_to_acceptance = backup.summary.suspicion().is_some() && backup.history == self.history;
        point.continues(&backup.point())
            && self.restored.is_none_or(|first| backup.summary.revision >= first)
            && (own.and_then(|own| own.accepted) == self.accepted || has_led_to_acceptance)
    }
}
