//! The logs of the hosts: one line for each entry, the newest last.
//!
//! ```text
//! 03:15:02 master01 W etcd: ×311 rejected connection: tls: bad certificate …
//! ```

use ratatui::text::{Line, Span};

use crate::{
    inspect::outage::Level,
    remote::clean,
    ui::{
        draw::{Lines, Tone, span},
        journal::{Entry, component, guess_level},
        model::{Model, Page, Target},
        text,
    },
    watch::Follow,
};

/// Maximum width of the host column.
const HOST: usize = 18;

pub fn status(model: &Model) -> Span<'static> {
    let filter = model.journal.filter();
    span(filter.describe(), if filter.is_set() { Tone::Active } else { Tone::Dim })
}

/// Whether the view follows new lines.
pub fn position(model: &Model) -> Span<'static> {
    match model.journal.arrived() {
        None => span(trs!("following"), Tone::Dim),
        Some(new) => {
            span(tr!("paused, {n} new line; End resumes" | "paused, {n} new lines; End resumes" % new), Tone::Warn)
        }
    }
}

/// Adds the failed sources, then the entries that fit.
pub fn lines(model: &Model, lines: &mut Lines) {
    add_lost_sources(model, lines);
    let journal = &model.journal;
    let window = journal.window(lines.height.saturating_sub(lines.all.len()));
    if window.is_empty() {
        let words =
            if journal.filter().is_set() { trs!("No log lines match this filter.") } else { trs!("No log lines yet.") };
        return lines.line(words, Tone::Dim);
    }
    let widest = window.iter().map(|(_, entry)| text::width(entry.source.host.as_str())).max().unwrap_or(0);
    let cursor = journal.cursor().filter(|_| model.page == Page::Logs);
    for (position, entry) in window {
        let start = lines.all.len();
        lines.push(row(model, entry, widest.min(HOST), lines.width));
        if Some(position) == cursor {
            lines.selectable(start, Target::Log(Box::new(entry.clone())));
        }
    }
}

fn add_lost_sources(model: &Model, lines: &mut Lines) {
    let mut last_host = None;
    for (source, state) in &model.journal.sources {
        if let Follow::Lost(why) = state
            && lines.all.len() < lines.height / 4
            && model.journal.filter().covers(source)
            && last_host.replace(&source.host) != Some(&source.host)
        {
            // Most errors start with the host name already.
            let why = clean::line(why.strip_prefix(&format!("{}: ", source.host)).unwrap_or(why));
            lines.line(format!("! {} {}: {why}", source.host, source.unit), Tone::Warn);
        }
    }
}

/// The host and the component are left out if the filter names them.
fn row(model: &Model, entry: &Entry, host_width: usize, width: usize) -> Line<'static> {
    let filter = model.journal.filter();
    let (letter, tone) = describe(entry.level);
    let tone = match tone {
        _ if model.page == Page::Logs || model.focus.open.is_some() => tone,
        // A healthy cluster logs errors all the time. Beside another page, they must not draw the eye.
        Tone::Plain => Tone::Dim,
        _ => Tone::Plain,
    };
    let mut line = Line::from(span(time(model, entry.at), Tone::Dim));
    if filter.host.is_none() {
        line.push_span(span(format!(" {}", text::pad(entry.source.host.as_str(), host_width)), Tone::Dim));
    }
    line.push_span(span(format!(" {letter} "), tone));
    if filter.component.is_none() {
        line.push_span(span(format!("{}: ", component(&entry.source.unit)), Tone::Dim));
    }
    if entry.count > 1 {
        line.push_span(span(format!("×{} ", entry.count), Tone::Strong));
    }
    if model.journal.shift > 0 {
        line.push_span(span("…", Tone::Dim));
    }
    let room = width.saturating_sub(line.width());
    let message = if model.journal.shift == 0 && entry.level > Level::Info && text::width(entry.up_to_cause()) > room {
        text::fit_ends(entry.up_to_cause(), room)
    } else {
        entry.message().chars().skip(model.journal.shift).take(width).collect()
    };
    line.push_span(span(message, tone));
    line
}

/// The operator's time of day at a time in microseconds since the epoch.
pub fn time(model: &Model, at: i64) -> String {
    let seconds = model.now.time_of_day(at) / 1_000_000;
    format!("{:02}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// The letter and the tone of a level.
pub fn describe(level: Level) -> (char, Tone) {
    match level {
        Level::Info => (' ', Tone::Plain),
        Level::Warning => ('W', Tone::Warn),
        Level::Error => ('E', Tone::Bad),
        Level::Fatal => ('F', Tone::Bad),
    }
}

/// The tone of a line of a command's output.
pub fn tone(text: &str) -> Tone {
    describe(guess_level(text)).1
}
