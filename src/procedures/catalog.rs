//! The kinds of steps of all procedures. Old run logs can name any of them.

use std::collections::BTreeMap;

use super::{Goal, KindsOfPhase};
use crate::{
    engine::{About, Phase},
    old_names,
};

/// Sorted by name.
pub fn kinds() -> Vec<&'static About> {
    let phases = Goal::all().into_iter().flat_map(|goal| goal.phases());
    let by_name: BTreeMap<_, _> = phases.flat_map(|phase| phase.kinds).map(|about| (about.kind, *about)).collect();
    by_name.into_values().collect()
}

/// Facts about a kind of step. `word` comes from a run log, so it can be an old name.
pub fn about(word: &str) -> Option<&'static About> {
    let kind = old_names::STEP_KINDS.today(word);
    kinds().into_iter().find(|about| about.kind == kind)
}

/// Phase of a kind of step, in the first procedure that has it.
pub fn phase(kind: &str) -> Option<Phase> {
    Goal::all().iter().find_map(|goal| KindsOfPhase::find(goal.phases(), kind))
}

/// Whether an undo reverses steps of this kind.
pub(super) fn is_undone(word: &str) -> bool {
    about(word).and_then(|about| phase(about.kind)).is_some_and(|phase| phase != Phase::BACKUP)
}

#[cfg(test)]
mod tests {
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
