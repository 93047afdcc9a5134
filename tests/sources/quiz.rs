//! The length of a quiz choice must not reveal whether it is the right one.

use serde_yaml::{Mapping, Value};
use unicode_width::UnicodeWidthStr as _;

/// Points for a right answer. Ties between up to four choices divide it evenly.
const POINTS: usize = 12;

/// The widths of the choices of each question with a fixed answer. The right choice comes first.
fn choice_widths(language: &str) -> Vec<Vec<usize>> {
    let steps: Mapping = serde_yaml::from_str(banister::engine::texts::FILE).unwrap();
    let width = |choice: &Value| choice.as_str().unwrap().width();
    steps
        .values()
        .filter_map(|step| step["questions"].as_mapping())
        .flat_map(Mapping::values)
        .filter(|question| question["answer"].as_str() == Some("fixed"))
        .map(|question| question[language]["choices"].as_sequence().unwrap().iter().map(width).collect())
        .collect()
}

/// The expected points for picking at random among the choices of the given width.
fn points(widths: &[usize], picked: usize) -> usize {
    if widths[0] == picked { POINTS / widths.iter().filter(|width| **width == picked).count() } else { 0 }
}

#[test]
fn picking_the_longest_or_shortest_choice_scores_about_as_well_as_guessing() {
    for language in ["en", "zh"] {
        let questions = choice_widths(language);
        let chance: usize = questions.iter().map(|widths| POINTS / widths.len()).sum();
        let longest: usize = questions.iter().map(|widths| points(widths, *widths.iter().max().unwrap())).sum();
        let shortest: usize = questions.iter().map(|widths| points(widths, *widths.iter().min().unwrap())).sum();
        for (name, score) in [("longest", longest), ("shortest", shortest)] {
            assert!(
                score.abs_diff(chance) < chance * 3 / 10,
                "{language}: the {name} choice scores {score} points, and guessing scores {chance}"
            );
        }
    }
}
