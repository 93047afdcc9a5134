//! Master comparison. Each difference is marked, and its consequence is shown.
//!
//! ```text
//!                        master01     master02     master03
//!  etcd CA               1f3a9b02     1f3a9b02   ≠ 77aa01ce
//!    members don't take each other's certificates …
//! ```

use ratatui::text::Line;

use super::panel::old;
use crate::{
    cluster::HostName,
    remote::clean,
    ui::{
        comparison::{Matrix, Row},
        draw::{Lines, Tone, span},
        model::{Model, SLOW_STALE},
        text,
    },
};

/// Width of the label column.
const LABEL: usize = 21;

/// Minimum width of a host's column.
const NARROWEST: usize = 11;

/// Visible masters, and the width of their columns.
struct Places {
    from: usize,
    count: usize,
    column: usize,
}

impl Places {
    /// As many masters as fit, from the scroll position on. At the right end, the last ones are shown.
    fn new(model: &Model, width: usize) -> Self {
        let hosts = model.masters.matrix.hosts.len().max(1);
        let room = width.saturating_sub(LABEL + 1);
        let count = (room / NARROWEST).clamp(1, hosts);
        Self { from: model.masters_from.min(hosts - count), count, column: (room / count).min(26) }
    }

    /// Columns for the text of a cell.
    fn room(&self) -> usize {
        self.column.saturating_sub(3)
    }
}

/// Highest scroll position to the right, as the index of the first visible master.
pub fn furthest(model: &Model, width: usize) -> usize {
    model.masters.matrix.hosts.len().saturating_sub(Places::new(model, width).count)
}

pub fn lines(model: &Model, lines: &mut Lines) {
    let masters = &model.masters;
    let matrix = &masters.matrix;
    if matrix.hosts.is_empty() {
        return;
    }
    let places = Places::new(model, lines.width);
    add_verdict(matrix, lines);
    let left = places.from;
    let right = matrix.hosts.len() - places.from - places.count;
    if left + right > 0 {
        let words = tr!(" {total} masters: ← {left} more, {right} more →", total = matrix.hosts.len(), left, right);
        lines.line(words, Tone::Warn);
    }
    for (host, at) in &masters.hosts {
        if let Err(why) = &host.seen {
            lines.labelled(" ✗", 3, &clean::line(&why.to_string()), Tone::Bad);
        } else if let Some(old) = old(model, *at, SLOW_STALE) {
            lines.push(vec![span(format!(" {}  ", host.name), Tone::Plain), old]);
        }
    }
    for (i, part) in matrix.parts.iter().enumerate() {
        let mut title = vec![span(" ", Tone::Plain), span(part.title, Tone::Heading)];
        if i == 0 {
            // The first title line also has the names of the masters.
            let mut names = " ".repeat(LABEL.saturating_sub(text::width(part.title)));
            for host in matrix.hosts.iter().skip(places.from).take(places.count) {
                names += "  ";
                names += &text::pad(host.as_str(), places.column - 2);
            }
            title.push(span(names, Tone::Strong));
        } else {
            lines.blank();
        }
        lines.push(title);
        for row in &part.rows {
            lines.push(cells(row, &places));
            if row.differs() {
                add_long_values(row, &matrix.hosts, &places, lines);
                // Repeat the whole label if it was cut in its column.
                let whole = if text::width(&row.label) > LABEL { format!("{}: ", row.label) } else { String::new() };
                lines.labelled("", 4, &format!("{whole}{}", row.symptom), Tone::Warn);
            }
        }
        if part.alike > 0 {
            lines.line(tr!(" one identical flag" | " {n} identical flags" % part.alike), Tone::Dim);
        }
    }
}

/// Adds the number and names of the rows that differ. They come first, because the details may need scrolling.
fn add_verdict(matrix: &Matrix, lines: &mut Lines) {
    let rows = matrix.parts.iter().flat_map(|p| &p.rows).filter(|r| r.differs());
    let names: Vec<&str> = rows.map(|r| r.label.as_str()).collect();
    if names.is_empty() {
        return lines.line(trs!(" ✓ no unexpected differences"), Tone::Good);
    }
    let words = tr!("one difference: {rows}" | "{n} differences: {rows}" % names.len(), rows = names.join(" · "));
    lines.labelled(" ≠", 3, &words, Tone::Warn);
}

/// If a value is too long for its cell, adds each value of the row once, with its masters.
fn add_long_values(row: &Row, hosts: &[HostName], places: &Places, lines: &mut Lines) {
    if row.cells.iter().all(|c| text::width(&c.text) <= places.room()) {
        return;
    }
    let mut seen: Vec<(&str, bool, Vec<&str>)> = Vec::new();
    for (cell, host) in row.cells.iter().zip(hosts).filter(|(c, _)| c.text != "-") {
        match seen.iter_mut().find(|(text, ..)| *text == cell.text) {
            Some((.., on)) => on.push(host.as_str()),
            None => seen.push((&cell.text, cell.differs, vec![host.as_str()])),
        }
    }
    for (value, differs, on) in seen {
        let sign = if differs { "  ≠" } else { "" };
        lines.labelled(sign, 4, &format!("{}: {value}", on.join(", ")), Tone::Plain);
    }
}

fn cells(row: &Row, places: &Places) -> Line<'static> {
    // Also mark a difference on a master that is not visible.
    let visible = places.from..places.from + places.count;
    let hidden = row.cells.iter().enumerate().any(|(i, cell)| cell.differs && !visible.contains(&i));
    let tone = if row.differs() { Tone::Strong } else { Tone::Dim };
    let (mark, tone) = if hidden { ('≠', Tone::Bad) } else { (' ', tone) };
    let mut line = Line::from(span(format!("{mark}{}", text::pad(&row.label, LABEL)), tone));
    // Show a value only once if it is the same everywhere but too long for a cell.
    let mut there = row.cells.iter().filter(|c| c.text != "-");
    if let Some(first) = there.next()
        && text::width(&first.text) > places.room()
        && there.all(|c| c.text == first.text)
    {
        let room = (places.column * places.count).saturating_sub(2);
        line.push_span(span(format!("  {}", text::fit(&first.text, room)), Tone::Plain));
        return line;
    }
    for cell in row.cells.iter().skip(places.from).take(places.count) {
        let (mark, mark_tone, tone) =
            if cell.differs { ("≠ ", Tone::Bad, Tone::Alarm) } else { ("  ", Tone::Plain, Tone::Plain) };
        // Put the gap after the text, so that reversed text does not touch the next cell.
        let text = text::fit(&cell.text, places.room());
        let gap = places.column.saturating_sub(2 + text::width(&text));
        line.extend([span(mark, mark_tone), span(text, tone), span(" ".repeat(gap), Tone::Plain)]);
    }
    line
}
