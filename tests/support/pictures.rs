//! Pictures of the screen for the docs, made from the same scenes as the snapshots.
//!
//! `cargo run --example screens -- --pictures` updates them. A test fails if they are outdated.

use std::{collections::BTreeMap, fmt::Write as _, path::PathBuf};

use banister::ui::{
    Msg, Theme,
    theme::{Background, Colors, Signs},
    view,
};
use ratatui::{
    Terminal,
    backend::TestBackend,
    buffer::{Buffer, Cell},
    style::{Color, Modifier},
};
use unicode_width::UnicodeWidthStr as _;

use super::{
    fixtures::{feed, scene},
    live,
};

/// Name, scenes and size of each. Several scenes make an animation.
const PICTURES: [(&str, &[&str], (u16, u16)); 2] = [
    ("tour", &["cluster", "plan", "question-group", "running", "question-quorum", "result"], (120, 32)),
    ("drill", &["drill"], (80, 24)),
];
/// Time of a scene in an animation.
const SECONDS: usize = 4;
/// Size of a cell.
const CELL: (u16, u16) = (8, 17);

/// Around the cells.
const MARGIN: u16 = 12;

const PAPER: &str = "#1c1e26";
const INK: &str = "#d5d8da";

/// Where each lies, and its text.
pub fn pictures() -> Vec<(PathBuf, String)> {
    let dir = PathBuf::from(concat!(env!("CARGO_MANIFEST_DIR"), "/docs/pictures"));
    let theme = Theme { colors: Colors::True, background: Background::Dark, signs: Signs::All };
    let picture = |(name, scenes, size): (&str, &[&str], (u16, u16))| {
        let frame = |name: &&str| {
            let mut model = scene(name, size, theme);
            if ["cluster", "plan"].contains(name) {
                feed(&mut model, [Msg::Sources(live::sources())]);
                feed(&mut model, live::lines().into_iter().map(Msg::Journal));
            }
            let Ok(mut terminal) = Terminal::new(TestBackend::new(size.0, size.1));
            let Ok(_) = terminal.draw(|frame| view(&model, frame));
            terminal.backend().buffer().clone()
        };
        (dir.join(format!("{name}.svg")), svg(&scenes.iter().map(frame).collect::<Vec<_>>()))
    };
    PICTURES.into_iter().map(picture).collect()
}

/// A screen as SVG: a rectangle for what has a background, a text for each run of one style, every one held to its columns
/// whatever font there is.
fn svg(frames: &[Buffer]) -> String {
    let area = frames[0].area;
    let width = area.width * CELL.0 + 2 * MARGIN;
    let height = area.height * CELL.1 + 2 * MARGIN;
    let mut out = format!(
        "<svg xmlns=\"http://www.w3.org/2000/svg\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\">\n\
         <rect width=\"{width}\" height=\"{height}\" rx=\"8\" fill=\"{PAPER}\"/>\n\
         <g font-family=\"ui-monospace, Menlo, Consolas, 'DejaVu Sans Mono', 'Noto Sans Mono CJK SC', monospace\" font-size=\"13\" xml:space=\"preserve\">\n"
    );
    for (at, frame) in frames.iter().enumerate() {
        let values: Vec<_> = (0..frames.len()).map(|other| if other == at { "1" } else { "0" }).collect();
        let _ = writeln!(
            out,
            r#"<g opacity="{}"><animate attributeName="opacity" values="{}" dur="{}s" calcMode="discrete" repeatCount="indefinite"/>"#,
            values[0],
            values.join(";"),
            SECONDS * frames.len()
        );
        add_frame(&mut out, frame);
    }
    out + "</g>\n</svg>\n"
}

fn add_frame(out: &mut String, buffer: &Buffer) {
    let area = buffer.area;
    let mut strokes: BTreeMap<_, String> = BTreeMap::new();
    for y in 0..area.height {
        let mut x = 0;
        while x < area.width {
            let look = |x: u16| look(&buffer[(x, y)]);
            let start = x;
            let first = look(x);
            let mut text = String::new();
            while x < area.width && look(x) == first {
                let symbol = buffer[(x, y)].symbol();
                let stroke = stroke(symbol);
                text.push_str(if stroke.is_some() { " " } else { symbol });
                if let Some(stroke) = stroke {
                    let path = strokes.entry((first.ink.clone(), first.dim)).or_default();
                    let _ = write!(path, "M{} {}{stroke}", MARGIN + x * CELL.0, MARGIN + y * CELL.1);
                }
                x += u16::try_from(symbol.width().max(1)).unwrap_or(1);
            }
            run(out, (start, y), x - start, &text, &first);
        }
    }
    for ((ink, dim), path) in strokes {
        let opacity = if dim { 0.4 } else { 1.0 };
        let _ = writeln!(out, r#"<path d="{path}" fill="none" stroke="{ink}" opacity="{opacity}"/>"#);
    }
    out.push_str("</g>\n");
}

/// A part of a frame as a path from the upper left corner of its cell. In most fonts, these signs would leave gaps.
fn stroke(symbol: &str) -> Option<&'static str> {
    Some(match symbol {
        "─" => "m0 8h8",
        "━" => "m0 7h8m0 1h-8m0 1h8",
        "│" => "m4 0v17",
        "├" => "m4 0v17m0-9h4",
        "┤" => "m4 0v17m0-9h-4",
        "╭" => "m8 8q-4 0-4 4v5",
        "╮" => "m0 8q4 0 4 4v5",
        "╰" => "m4 0v4q0 4 4 4",
        "╯" => "m4 0v4q0 4-4 4",
        _ => return None,
    })
}

/// Ink, paper where it is not the screen's, and the rest.
#[derive(PartialEq)]
struct Look {
    ink: String,
    paper: Option<String>,
    bold: bool,
    dim: bool,
    underlined: bool,
}

fn look(cell: &Cell) -> Look {
    let mut ink = color(cell.fg);
    let mut paper = color(cell.bg);
    if cell.modifier.contains(Modifier::REVERSED) {
        (ink, paper) = (paper.or(Some(PAPER.to_owned())), ink.or(Some(INK.to_owned())));
    }
    Look {
        ink: ink.unwrap_or_else(|| INK.to_owned()),
        paper,
        bold: cell.modifier.contains(Modifier::BOLD),
        dim: cell.modifier.contains(Modifier::DIM),
        underlined: cell.modifier.contains(Modifier::UNDERLINED),
    }
}

fn color(color: Color) -> Option<String> {
    match color {
        Color::Rgb(r, g, b) => Some(format!("#{r:02x}{g:02x}{b:02x}")),
        _ => None,
    }
}

fn run(out: &mut String, (x, y): (u16, u16), columns: u16, text: &str, look: &Look) {
    let left = MARGIN + x * CELL.0;
    let top = MARGIN + y * CELL.1;
    let wide = columns * CELL.0;
    if let Some(paper) = &look.paper {
        let _ =
            writeln!(out, "<rect x=\"{left}\" y=\"{top}\" width=\"{wide}\" height=\"{}\" fill=\"{paper}\"/>", CELL.1);
    }
    // Blanks at both ends are left out, so the start and width of the remaining text are computed again.
    let lead = text.width() - text.trim_start().width();
    let kept = text.trim();
    if kept.is_empty() {
        return;
    }
    let column = |n: usize| u16::try_from(n).unwrap_or(0) * CELL.0;
    let mut more = String::new();
    for (on, attribute) in [
        (look.bold, " font-weight=\"bold\""),
        (look.dim, " opacity=\"0.65\""),
        (look.underlined, " text-decoration=\"underline\""),
    ] {
        if on {
            more.push_str(attribute);
        }
    }
    let escaped = kept.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;");
    let _ = writeln!(
        out,
        "<text x=\"{}\" y=\"{}\" textLength=\"{}\" lengthAdjust=\"spacingAndGlyphs\" fill=\"{}\"{more}>{escaped}</text>",
        left + column(lead),
        top + 13,
        column(kept.width()),
        look.ink
    );
}
