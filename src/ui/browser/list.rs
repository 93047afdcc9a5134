//! The list of the plan browser.

use ratatui::text::Span;

use super::{Entry, listed, selected};
use crate::{
    engine::{Risk, event::StepState, texts},
    ui::{
        draw::{Lines, Tone, span},
        model::Model,
        text,
    },
};

/// The numbers of the selected steps.
pub fn summary(model: &Model) -> Span<'static> {
    let entries = listed(model);
    let numbers = entries.get(selected(model, &entries)).map(Entry::numbers).unwrap_or_default();
    span(format!("{} / {}", numbers.replace('–', "-"), model.run.steps.len()), Tone::Dim)
}

pub fn add(model: &Model, lines: &mut Lines) {
    let entries = listed(model);
    let cursor = selected(model, &entries);
    let stem = common_stem(model);
    let mut phase = "";
    let mut cursor_row = 0;
    for (at, entry) in entries.iter().enumerate() {
        let own = entry.first().info.phase.title();
        if std::mem::replace(&mut phase, own) != own {
            lines.line(own, Tone::Heading);
        }
        if at == cursor {
            cursor_row = lines.all.len();
        }
        add_entry(entry, stem, at == cursor, lines);
    }
    lines.keep_around(cursor_row, lines.height);
}

/// What the names of all hosts have before their numbers. A narrow list leaves it out.
fn common_stem(model: &Model) -> &str {
    let hosts = model.run.steps.iter().filter_map(|step| step.info.id.host.as_ref());
    let mut stems = hosts.map(|host| {
        let name = host.as_str();
        Some(name.trim_end_matches(|c: char| c.is_ascii_digit())).filter(|stem| *stem != name)
    });
    stems.next().filter(|first| stems.all(|stem| stem == *first)).flatten().unwrap_or_default()
}

fn add_entry(entry: &Entry<'_>, stem: &str, is_selected: bool, lines: &mut Lines) {
    let step = entry.leading();
    let will_interrupt = step.state == StepState::Waiting && step.risk() == Risk::Disruptive;
    let (sign, sign_tone) = if will_interrupt { ('!', Tone::Warn) } else { step.sign() };
    let room = lines.width.saturating_sub(3);
    let mut title = entry.title();
    if text::width(&title) > room {
        let hosts = entry.hosts().replace(stem, "");
        title = format!("{}{}", if step.info.is_undo { "↶ " } else { "" }, texts::title_for(step.info.id.kind, &hosts));
        // The hosts tell entries of one kind apart, so the cut comes before them.
        if let Some(words) = title.strip_suffix(&hosts).filter(|_| (1..room / 2).contains(&hosts.len())) {
            title = format!("{} {hosts}", text::fit(words.trim_end(), room - hosts.len() - 1));
        }
    }
    let (cursor, tone) = if is_selected { (">", Tone::Selected) } else { (" ", Tone::Plain) };
    lines.push(vec![
        span(cursor, Tone::Active),
        span(format!("{sign} "), sign_tone),
        span(text::pad(&title, room), tone),
    ]);
}
