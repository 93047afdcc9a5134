//! Lays out a table. Wide characters count as two columns. If it does not fit, its widest column is wrapped.

use std::iter::once;

use unicode_width::UnicodeWidthStr;

use crate::lang::wrap_options;

/// Spaces before each column.
pub(super) const GAP: usize = 2;

/// Width to which a column can shrink if words must be broken.
const NARROWEST: usize = 4;

/// The head comes first. All rows have the same number of cells.
pub(super) type Rows = Vec<Vec<String>>;

/// Breaks a word only if the table does not fit otherwise. Nothing if the table has only its head.
pub(super) fn lines(rows: &Rows, width: usize) -> Vec<String> {
    if rows.len() < 2 {
        return Vec::new();
    }
    let mut widths = measure(rows, UnicodeWidthStr::width);
    let narrowest = vec![NARROWEST; widths.len()];
    shrink(&mut widths, &measure(rows, longest_word), width);
    shrink(&mut widths, &narrowest, width);
    rows.iter().flat_map(|row| row_lines(row, &widths)).collect()
}

/// Never breaks a word. Columns that do not fit continue in another table, which repeats the first column.
pub(super) fn lines_of_whole_words(rows: &Rows, width: usize) -> Vec<String> {
    let least = measure(rows, longest_word);
    let fitting = (3..=least.len()).rfind(|count| total(&least[..*count]) <= width).unwrap_or(2);
    if fitting >= least.len() || rows.len() < 2 {
        return lines(rows, width.max(total(&least)));
    }
    let left = rows.iter().map(|row| row[..fitting].to_vec()).collect();
    let right = rows.iter().map(|row| once(&row[0]).chain(&row[fitting..]).cloned().collect()).collect();
    [lines_of_whole_words(&left, width), lines_of_whole_words(&right, width)].join(&String::new())
}

/// The largest size of a cell in each column.
fn measure(rows: &Rows, size: fn(&str) -> usize) -> Vec<usize> {
    let largest = |column: usize| rows.iter().map(|row| size(&row[column])).max().unwrap_or(0);
    (0..rows.first().map_or(0, Vec::len)).map(largest).collect()
}

fn longest_word(cell: &str) -> usize {
    wrap_options(0).word_separator.find_words(cell).map(|word| word.word.width()).max().unwrap_or(0)
}

fn total(widths: &[usize]) -> usize {
    widths.iter().map(|width| GAP + width).sum()
}

/// Shrinks the widest column until all fit, but none below its width in `least`.
fn shrink(widths: &mut [usize], least: &[usize], room: usize) {
    while total(widths) > room {
        let shrinkable = widths.iter_mut().zip(least).filter(|(width, least)| **width > **least);
        let Some(widest) = shrinkable.map(|(width, _)| width).max() else { return };
        *widest -= 1;
    }
}

/// Lines of a row after its cells are wrapped.
fn row_lines(row: &[String], widths: &[usize]) -> Vec<String> {
    let cells: Vec<Vec<String>> = row
        .iter()
        .zip(widths)
        .map(|(cell, width)| textwrap::wrap(cell, wrap_options((*width).max(1))).into_iter().map(Into::into).collect())
        .collect();
    let height = cells.iter().map(Vec::len).max().unwrap_or(0);
    (0..height)
        .map(|i| {
            let mut line = " ".repeat(GAP);
            for (cell, width) in cells.iter().zip(widths) {
                let text = cell.get(i).map_or("", String::as_str);
                line += text;
                line += &" ".repeat(width.saturating_sub(text.width()) + GAP);
            }
            line.trim_end().to_owned()
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_word_is_broken_at_any_width() {
        let row = ["kube-controller-manager", "unit kube-controller-manager.service", "master01, master02, master03"];
        let rows = [["COMPONENT", "STARTED BY", "HOSTS"], row].map(|row| row.map(String::from).to_vec()).to_vec();
        for width in [40, 60, 80] {
            let text = lines_of_whole_words(&rows, width).join("\n");
            assert!(row.iter().flat_map(|cell| cell.split(' ')).all(|word| text.contains(word)), "{text}");
            assert!(text.lines().all(|line| line.width() <= width.max(60)), "{text}");
        }
    }
}
