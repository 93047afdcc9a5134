//! The kinds of steps of all procedures. Old run logs can name any of them.

use super::{
    rebuild::REBUILD,
    renew::{RENEW, RESTART},
    repair_round::{FILES, OBJECTS},
    restore::{API, ETCD, MASTERS},
};
use crate::{
    engine::{About, Phase, run_log::current_kind},
    steps::{
        addresses, backup, balancers, calico, canary, certs, clients, control_plane, copy, defrag, encryption, etcd,
        host, kubeadm, node, rebuild, recover, repair, restore, sans, settings, transition, upgrade, upkeep, verify,
    },
};

struct Kind {
    about: &'static About,
    /// The phase under which an undo lists it. `None` if an undo leaves it alone.
    undo: Option<Phase>,
}

const fn reversed(about: &'static About, phase: Phase) -> Kind {
    Kind { about, undo: Some(phase) }
}

/// A kind that no undo reverses. Backups, for example, do no harm, and the undos of other steps need them.
const fn kept(about: &'static About) -> Kind {
    Kind { about, undo: None }
}

/// A kind stays here as long as a stored run log can name it.
const KINDS: &[Kind] = &[
    kept(&addresses::members::ABOUT),
    kept(&addresses::redirect::ADD),
    kept(&addresses::redirect::DATA),
    kept(&addresses::redirect::OLD_SANS),
    kept(&addresses::redirect::REMOVE),
    kept(&backup::clean::ABOUT),
    kept(&backup::external::ABOUT),
    kept(&backup::files::ABOUT),
    kept(&backup::outdated::ABOUT),
    kept(&backup::prune::ABOUT),
    kept(&backup::save::ABOUT),
    kept(&backup::snapshot::ABOUT),
    kept(&backup::trial::ABOUT),
    kept(&backup::upload::ABOUT),
    reversed(&balancers::leave::ABOUT, Phase::WORKERS),
    reversed(&balancers::lists::ABOUT, Phase::WORKERS),
    reversed(&balancers::lists::EARLY, Phase::ETCD),
    reversed(&balancers::lists::LATE, Phase::WORKERS),
    reversed(&balancers::start::ABOUT, Phase::WORKERS),
    reversed(&calico::controllers::ABOUT, Phase::WORKERS),
    reversed(&calico::endpoints::ENDPOINTS, Phase::START),
    reversed(&calico::endpoints::SECRET, Phase::START),
    reversed(&calico::pods::ABOUT, Phase::START),
    reversed(&calico::reach::ABOUT, Phase::START),
    reversed(&certs::renew::ABOUT, RENEW),
    reversed(&certs::restart::NODES, RESTART),
    reversed(&certs::restart::REST, RESTART),
    kept(&certs::verify::ABOUT),
    reversed(&clients::balancer::ABOUT, Phase::WORKERS),
    reversed(&clients::kubeconfigs::ABOUT, Phase::ETCD),
    reversed(&clients::lists::CONF, Phase::WORKERS),
    reversed(&clients::lists::EARLY.apiserver, Phase::ETCD),
    reversed(&clients::lists::EARLY.calico, Phase::ETCD),
    reversed(&clients::lists::EARLY.pods, Phase::ETCD),
    reversed(&clients::lists::EARLY.proxies, Phase::ETCD),
    reversed(&clients::lists::LATE.apiserver, Phase::WORKERS),
    reversed(&clients::lists::LATE.calico, Phase::WORKERS),
    reversed(&clients::lists::LATE.pods, Phase::WORKERS),
    reversed(&clients::lists::LATE.proxies, Phase::WORKERS),
    reversed(&clients::lists::MEMBERS.apiserver, Phase::WORKERS),
    reversed(&clients::lists::MEMBERS.calico, Phase::WORKERS),
    reversed(&clients::lists::MEMBERS_EARLY.apiserver, Phase::ETCD),
    reversed(&clients::lists::MEMBERS.pods, Phase::WORKERS),
    reversed(&clients::proxies::ABOUT, Phase::WORKERS),
    reversed(&control_plane::cert::ABOUT, Phase::CERTIFICATE),
    reversed(&control_plane::openssl::ABOUT, Phase::CERTIFICATE),
    reversed(&control_plane::rollout::ABOUT, Phase::CERTIFICATE),
    reversed(&control_plane::stop::ABOUT, Phase::WORKERS),
    reversed(&control_plane::token::ABOUT, Phase::START),
    reversed(&copy::addresses::ABOUT, Phase::KUBERNETES),
    reversed(&copy::kubelet::ABOUT, Phase::KUBERNETES),
    reversed(&copy::packages::ABOUT, Phase::KUBERNETES),
    reversed(&copy::packages::EARLY, Phase::ETCD),
    reversed(&copy::pki::ABOUT, Phase::START),
    reversed(&copy::proxy::ABOUT, Phase::START),
    reversed(&copy::services::ABOUT, Phase::KUBERNETES),
    reversed(&copy::start::ABOUT, Phase::START),
    reversed(&copy::trees::ABOUT, Phase::KUBERNETES),
    reversed(&copy::trees::EARLY, Phase::ETCD),
    kept(&defrag::alarm::ABOUT),
    kept(&defrag::compact::ABOUT),
    kept(&defrag::members::ABOUT),
    kept(&defrag::snapshot::EXTERNAL),
    kept(&encryption::rewrite::ABOUT),
    kept(&encryption::rewrite::VERIFY),
    kept(&encryption::rounds::ADD),
    kept(&encryption::rounds::PROMOTE),
    kept(&encryption::rounds::RETIRE),
    kept(&encryption::STORE),
    reversed(&etcd::certs::ABOUT, Phase::ETCD),
    reversed(&etcd::conf::ABOUT, Phase::ETCD),
    reversed(&etcd::install::ABOUT, Phase::ETCD),
    reversed(&etcd::join::ABOUT, Phase::ETCD),
    reversed(&etcd::kubelet::ABOUT, Phase::ETCD),
    reversed(&etcd::new_master_certs::ABOUT, Phase::ETCD),
    reversed(&etcd::own_certs::ABOUT, Phase::ETCD),
    reversed(&etcd::pod::ABOUT, Phase::WORKERS),
    reversed(&etcd::promote::ABOUT, Phase::ETCD),
    reversed(&etcd::remove::ABOUT, Phase::ETCD),
    reversed(&etcd::share_certs::ABOUT, Phase::ETCD),
    reversed(&etcd::test_tls::ABOUT, Phase::ETCD),
    reversed(&host::accounts::ABOUT, Phase::ETCD),
    reversed(&host::inputs::ABOUT, Phase::ETCD),
    reversed(&transition::inherit::ABOUT, Phase::ETCD),
    reversed(&host::lookups::ABOUT, Phase::ETCD),
    reversed(&host::names::ABOUT, Phase::KUBERNETES),
    reversed(&host::names::LATE, Phase::WORKERS),
    reversed(&host::prepare::ABOUT, Phase::ETCD),
    reversed(&host::retire::ABOUT, Phase::WORKERS),
    kept(&host::wipe::ABOUT),
    reversed(&kubeadm::endpoint::ABOUT, Phase::ETCD),
    reversed(&kubeadm::endpoint::own::ABOUT, Phase::START),
    reversed(&kubeadm::endpoint::proxy::ABOUT, Phase::ETCD),
    reversed(&kubeadm::endpoint::same_address::BYPASS, Phase::ETCD),
    reversed(&kubeadm::endpoint::same_address::RETURN, Phase::WORKERS),
    reversed(&kubeadm::files::ABOUT, Phase::KUBERNETES),
    reversed(&kubeadm::images::ABOUT, Phase::ETCD),
    reversed(&kubeadm::kubelet::ABOUT, Phase::START),
    reversed(&kubeadm::lists::ABOUT, Phase::KUBERNETES),
    reversed(&kubeadm::member::ABOUT, Phase::START),
    reversed(&kubeadm::pods::ABOUT, Phase::START),
    reversed(&kubeadm::programs::ABOUT, Phase::ETCD),
    reversed(&kubeadm::ready::ABOUT, Phase::START),
    reversed(&kubeadm::settings::ABOUT, Phase::START),
    reversed(&node::drain::ABOUT, Phase::WORKERS),
    reversed(&node::mark::ABOUT, Phase::START),
    reversed(&rebuild::balancers::ABOUT, REBUILD),
    reversed(&rebuild::files::FILES, REBUILD),
    reversed(&rebuild::files::MANIFESTS, REBUILD),
    reversed(&rebuild::host::ABOUT, REBUILD),
    reversed(&repair::files::ABOUT, FILES),
    reversed(&repair::moves::ABOUT, FILES),
    reversed(&repair::objects::ABOUT, OBJECTS),
    kept(&repair::member::REJOIN),
    kept(&repair::member::REMOVE),
    kept(&repair::pods::ABOUT),
    kept(&repair::services::ABOUT),
    kept(&repair::verify::ABOUT),
    reversed(&restore::external::ABOUT, MASTERS),
    reversed(&restore::fence::ABOUT, ETCD),
    reversed(&restore::kubeadm::ENDPOINT, MASTERS),
    reversed(&restore::nodes::ABOUT, MASTERS),
    reversed(&restore::nodes::REBUILT_ROLE, API),
    kept(&restore::prepare::ABOUT),
    reversed(&restore::rejoin::ABOUT, MASTERS),
    reversed(&restore::replace::ABOUT, ETCD),
    reversed(&restore::start::API, API),
    reversed(&restore::start::CONTROLLERS, API),
    reversed(&restore::start::FURTHER_API, MASTERS),
    kept(&restore::verify::ABOUT),
    reversed(&sans::CERTS, Phase::CERTIFICATE),
    kept(&sans::served::ABOUT),
    reversed(&sans::served::RESTART, RESTART),
    reversed(&sans::settings::ABOUT, Phase::CERTIFICATE),
    reversed(&settings::adopt::PATCH, Phase::KUBERNETES),
    kept(&settings::adopt::VERIFY),
    reversed(&settings::apply::ABOUT, Phase::KUBERNETES),
    reversed(&settings::proxy::ABOUT, Phase::KUBERNETES),
    reversed(&settings::store::ABOUT, Phase::KUBERNETES),
    kept(&settings::verify::ABOUT),
    reversed(&transition::files::ABOUT, FILES),
    reversed(&transition::objects::ABOUT, Phase::WORKERS),
    kept(&transition::pods::ABOUT),
    reversed(&transition::record::BEGIN, FILES),
    kept(&transition::record::FINISH),
    kept(&transition::restart::READERS),
    kept(&transition::restart::TOKENS),
    kept(&transition::verify::ABOUT),
    kept(&recover::AWAIT),
    kept(&recover::CONNECT),
    kept(&recover::CREATE),
    kept(&recover::PROTECT),
    kept(&recover::REPLACE),
    kept(&recover::VERIFY),
    kept(&upgrade::addons::ABOUT),
    kept(&upgrade::fetch::ABOUT),
    kept(&upgrade::images::ABOUT),
    kept(&upgrade::kubelets::HOST),
    kept(&upgrade::kubelets::WORKERS),
    kept(&upgrade::replace::APISERVER),
    kept(&upgrade::replace::CONTROLLERS),
    kept(&upgrade::replace::ETCD),
    kept(&upgrade::replace::ETCD_PATCH),
    kept(&upgrade::replace::PROXY),
    kept(&upgrade::settings::ABOUT),
    kept(&upgrade::trial::ABOUT),
    kept(&upgrade::verify::ABOUT),
    kept(&upkeep::reboot::MASTER),
    kept(&upkeep::reboot::WORKER),
    kept(&upkeep::reboot::WORKERS),
    kept(&upkeep::round::BEGIN),
    kept(&upkeep::round::FINISH),
    reversed(&canary::ABOUT, Phase::WORKERS),
    reversed(&verify::ABOUT, Phase::WORKERS),
];

/// `word` can come from a run log, so it can be an old name.
fn find(word: &str) -> Option<&'static Kind> {
    let name = current_kind(word);
    KINDS.iter().find(|kind| kind.about.kind == name)
}

/// All kinds, sorted by name.
pub fn kinds() -> Vec<&'static About> {
    let mut all: Vec<_> = KINDS.iter().map(|kind| kind.about).collect();
    all.sort_by_key(|about| about.kind);
    all
}

pub fn about(word: &str) -> Option<&'static About> {
    find(word).map(|kind| kind.about)
}

/// The phase under which an undo lists a kind of step. `None` if no undo reverses it.
pub fn undo_phase(word: &str) -> Option<Phase> {
    find(word)?.undo
}

/// Whether a step in a run log only saves copies or makes a test, and leaves the cluster as it is.
pub(super) fn only_prepares(step: &str) -> bool {
    let Some(About { kind, .. }) = step.split('@').next().and_then(about) else { return false };
    kind.starts_with("backup.")
        || [defrag::snapshot::EXTERNAL.kind, restore::prepare::ABOUT.kind, canary::ABOUT.kind].contains(kind)
}

/// Whether a kind of step writes to the cluster's directory on this machine.
pub(super) fn saves_locally(about: &About) -> bool {
    let kinds = [
        &backup::external::ABOUT,
        &backup::save::ABOUT,
        &backup::snapshot::ABOUT,
        &defrag::snapshot::EXTERNAL,
        &transition::record::FINISH,
    ];
    kinds.iter().any(|known| known.kind == about.kind)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use unicode_width::UnicodeWidthStr as _;

    use super::*;
    use crate::{
        cluster::HostName,
        engine::{
            Risk,
            texts::{self, Entry, TITLE_COLUMNS, UNDO_COLUMNS, title},
        },
    };

    fn sentences(text: &str) -> usize {
        let ends =
            text.match_indices(['.', '?']).filter(|(i, _)| text[i + 1..].chars().next().is_none_or(|c| c == ' '));
        ends.count()
    }

    #[test]
    fn every_kind_has_its_words_and_no_others_are_there() {
        let catalog: BTreeMap<String, Entry> = serde_yaml::from_str(texts::FILE).unwrap();
        let known: Vec<_> = kinds().iter().map(|about| about.kind).collect();
        assert_eq!(catalog.keys().cloned().collect::<Vec<_>>(), known);
    }

    #[test]
    fn each_kind_tells_its_undo_and_what_it_interrupts_without_the_runbook() {
        for About { kind, risk, .. } in kinds() {
            let Entry { en, zh, .. } = texts::entry(kind);
            for text in [en, zh] {
                assert!((1..=70).contains(&text.verify.width()), "{kind}");
                assert!((1..=UNDO_COLUMNS).contains(&text.undo.short.width()), "{kind}");
                assert!(*risk != Risk::Disruptive || text.interrupts.is_some(), "{kind}");
                for words in [&text.what, &text.why, &text.undo.short, &text.undo.until, &text.undo.cost] {
                    assert!(!words.contains("runbook") && !words.contains("手册"), "{kind}");
                }
            }
        }
    }

    #[test]
    fn the_words_fit_their_place() {
        for kind in kinds().iter().map(|about| about.kind) {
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
