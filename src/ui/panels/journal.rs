//! Panel with the hosts' journals, newest line last.

use ratatui::text::{Line, Span};

use crate::{
    remote::clean,
    ui::{
        draw::{Lines, Tone, span},
        journal::{Entry, contains},
        model::{Model, Page},
        text,
    },
    watch::{Follow, Origin},
};

/// Width of the host column.
const HOST: usize = 9;

pub fn status(model: &Model) -> Span<'static> {
    match model.journal.newer() {
        0 => span(trs!("all hosts, newest last"), Tone::Dim),
        newer => span(tr!("{newer} newer lines; End follows", newer), Tone::Warn),
    }
}

/// Adds the failed sources, then the lines that fit.
pub fn lines(model: &Model, lines: &mut Lines) {
    let journal = &model.journal;
    let mut lost: Vec<_> = journal.sources.iter().filter(|(_, state)| matches!(state, Follow::Lost(_))).collect();
    lost.dedup_by_key(|(source, _)| source.host.clone());
    for (source, state) in lost.into_iter().take(lines.height / 4) {
        let Follow::Lost(why) = state else { continue };
        // Most errors start with the host name already.
        let why = clean::line(why.strip_prefix(&format!("{}: ", source.host)).unwrap_or(why));
        lines.line(text::fit(&format!("! {} {}: {why}", source.host, source.unit), lines.width), Tone::Warn);
    }
    let room = lines.height - lines.all.len();
    let width = lines.width;
    let older = journal.backwards().flat_map(|entry| entry_lines(model, entry, width).into_iter().rev());
    let mut shown: Vec<_> = older.take(room).collect();
    shown.reverse();
    let newer = journal.below().flat_map(|entry| entry_lines(model, entry, width));
    lines.all.extend(shown.into_iter().chain(newer).take(room));
}

fn entry_lines(model: &Model, Entry { at, text: message, source }: &Entry, width: usize) -> Vec<Line<'static>> {
    let seconds = model.now.time_of_day(*at) / 1_000_000;
    let host = text::pad(source.host.as_str(), text::width(source.host.as_str()).clamp(HOST - 1, 2 * HOST));
    let margin = format!("{:02}:{:02}:{:02} {host} ", seconds / 3600, seconds / 60 % 60, seconds % 60);
    // A line of a systemd unit names its program, a line of a container does not.
    let content = if source.origin == Origin::Pod {
        format!("{}: {message}", source.unit.trim_start_matches("kube-"))
    } else {
        message.to_string()
    };
    let indent = text::width(&margin);
    let tone = match tone(message) {
        tone if model.page == Page::Logs => tone,
        // A healthy cluster logs errors all the time. Beside another page, they must not draw the eye.
        Tone::Bad | Tone::Warn => Tone::Plain,
        _ => Tone::Dim,
    };
    let room = width.saturating_sub(indent);
    let parts = if model.page == Page::Logs {
        text::wrap_code(&content, room)
    } else {
        vec![text::fit(&shortened(&content), room)]
    };
    let margins = std::iter::once(margin).chain(std::iter::repeat_with(|| " ".repeat(indent)));
    parts
        .into_iter()
        .zip(margins)
        .map(|(part, margin)| vec![span(margin, Tone::Dim), span(part, tone)].into())
        .collect()
}

/// Program and message, without the process, and without time and source file of klog or of etcd's JSON.
fn shortened(line: &str) -> String {
    let Some((program, rest)) = line.split_once(": ") else { return line.into() };
    let klog = rest.split_once("] ").filter(|(head, _)| head.contains(".go:"));
    let message = klog.or_else(|| rest.split_once(r#""msg":"#)).map_or(rest, |(_, message)| message);
    format!("{}: {message}", program.split('[').next().unwrap_or(program))
}

/// Finds errors and warnings by the words that etcd, kubelet and systemd use.
pub fn tone(text: &str) -> Tone {
    // The last ones are the level letters of etcd and klog.
    const BAD: [&str; 9] = ["denied", "no space", "panic", "fatal", "error", "failed", " e | ", "]: e0", "]: e1"];
    const WARN: [&str; 6] = ["warn", "slow", "lost", " w | ", "]: w0", "]: w1"];
    // A line of a container starts with klog's level letter.
    let klog = |letter: char| {
        text.strip_prefix(letter).is_some_and(|rest| rest.bytes().take(4).filter(u8::is_ascii_digit).count() == 4)
    };
    if klog('E') || klog('F') || BAD.iter().any(|w| contains(text, w)) {
        Tone::Bad
    } else if klog('W') || WARN.iter().any(|w| contains(text, w)) {
        Tone::Warn
    } else {
        Tone::Plain
    }
}
