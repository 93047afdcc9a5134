//! All kinds of steps, and which of them an undo reverses.

use super::{backup, calico, certs, clients, control_plane, copy, etcd, host, kubeadm, node, verify};
use crate::{
    engine::{
        About, Phase,
        run_log::{Line, Record},
        undo::{self, Begun},
    },
    old_names,
};

/// All kinds of steps. Old run logs can name any of them.
pub const KINDS: [&About; 51] = [
    &backup::FILES,
    &backup::SNAPSHOT,
    &host::prepare::ABOUT,
    &etcd::install::ABOUT,
    &etcd::certs::ABOUT,
    &etcd::new_master_certs::ABOUT,
    &etcd::test_tls::ABOUT,
    &etcd::join::ABOUT,
    &etcd::promote::ABOUT,
    &etcd::conf::ABOUT,
    &copy::packages::ABOUT,
    &copy::trees::ABOUT,
    &copy::addresses::ABOUT,
    &copy::kubelet::ABOUT,
    &control_plane::openssl::ABOUT,
    &control_plane::cert::ABOUT,
    &control_plane::rollout::ABOUT,
    &copy::pki::ABOUT,
    &calico::endpoints::SECRET,
    &calico::endpoints::ENDPOINTS,
    &copy::start::ABOUT,
    &node::mark::ABOUT,
    &control_plane::token::ABOUT,
    &calico::pods::ABOUT,
    &clients::proxies::ABOUT,
    &verify::ABOUT,
    &certs::renew::ABOUT,
    &certs::restart::NODES,
    &certs::restart::REST,
    &certs::verify::ABOUT,
    &kubeadm::files::ABOUT,
    &kubeadm::kubelet::ABOUT,
    &kubeadm::member::ABOUT,
    &kubeadm::ready::ABOUT,
    &clients::balancer::ABOUT,
    &node::drain::ABOUT,
    &host::retire::ABOUT,
    &kubeadm::endpoint::ABOUT,
    &etcd::remove::ABOUT,
    &control_plane::stop::ABOUT,
    &clients::kubeconfigs::ABOUT,
    &clients::lists::LATE.proxies,
    &clients::lists::LATE.apiserver,
    &clients::lists::LATE.calico,
    &clients::lists::LATE.pods,
    &clients::lists::CONF,
    &clients::lists::EARLY.proxies,
    &clients::lists::EARLY.apiserver,
    &clients::lists::EARLY.calico,
    &clients::lists::EARLY.pods,
    &etcd::pod::ABOUT,
];

/// Facts about a kind of step. `word` comes from a run log, so it can be an old name.
pub fn about(word: &str) -> Option<&'static About> {
    let kind = old_names::STEP_KINDS.today(word);
    KINDS.into_iter().find(|a| a.kind == kind)
}

/// Whether an undo reverses steps of this kind. Backups stay: they do no harm, and the other undo actions restore files
/// from them.
fn is_undone(word: &str) -> bool {
    about(word).is_some_and(|a| a.phase != Phase::Backup)
}

/// The steps that an undo reverses, latest first. `lines` are those of all run logs of a procedure.
pub fn begun(lines: &[Line]) -> Vec<Begun> {
    let removal = last_removal(lines);
    let reversed =
        |b: &Begun| is_undone(kind_of(&b.step)) && !(removal.is_some() && b.step.starts_with(clients::lists::PREFIX));
    undo::begun(&lines[removal.unwrap_or(0)..]).into_iter().filter(reversed).collect()
}

/// The line at which the removal of a member began. No undo goes back further: the older files name a master that is gone.
pub fn last_removal(lines: &[Line]) -> Option<usize> {
    let removes = |step| [etcd::remove::ABOUT.kind, host::retire::ABOUT.kind].contains(&kind_of(step));
    lines.iter().rposition(|line| matches!(&line.record, Record::ActionIntent { step, .. } if removes(step)))
}

fn kind_of(step: &str) -> &str {
    step.split('@').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use unicode_width::UnicodeWidthStr as _;

    use super::*;
    use crate::{
        cluster::HostName,
        engine::texts::{self, Entry, TITLE_COLUMNS, title},
    };

    fn sentences(text: &str) -> usize {
        let ends =
            text.match_indices(['.', '?']).filter(|(i, _)| text[i + 1..].chars().next().is_none_or(|c| c == ' '));
        ends.count()
    }

    #[test]
    fn every_kind_has_its_words_and_no_others_are_there() {
        let catalog: BTreeMap<String, Entry> = serde_yaml::from_str(texts::FILE).unwrap();
        let mut known = KINDS.map(|a| a.kind.to_owned()).to_vec();
        known.sort();
        assert_eq!(catalog.keys().cloned().collect::<Vec<_>>(), known);
    }

    #[test]
    fn the_words_fit_their_place() {
        for kind in KINDS.map(|a| a.kind) {
            let step = &texts::entry(kind).en;
            let title = title(kind, Some(&HostName::new("master04")));
            assert!(title.width() <= TITLE_COLUMNS, "{kind}");
            assert_eq!(step.title.contains("{host}"), title.contains("master04"), "{kind}: {title}");
            assert!((2..=4).contains(&sentences(&step.what)), "{kind}: what has {}", sentences(&step.what));
            assert!((2..=5).contains(&sentences(&step.why)), "{kind}: why has {}", sentences(&step.why));
            for words in [&step.title, &step.what, &step.why, &step.runbook, &step.undo.until, &step.undo.cost] {
                assert!(!words.trim().is_empty() && !words.contains('!') && !words.contains('\n'), "{kind}: {words}");
            }
            assert!((1..=600).contains(&texts::entry(kind).expected_seconds), "{kind}");
        }
    }
}
