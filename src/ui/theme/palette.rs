//! Colors of the screen, adapted to the terminal and readable on its background.
//!
//! Panels draw with green, yellow, red and cyan of the terminal's own palette. If the background is unknown, these
//! colors stay, because the palette should fit it. If it is known, readable colors replace them: on white, yellow and
//! cyan of most palettes are unreadable.

use ratatui::style::Color;

use super::{Background, Colors};

/// Color to send to the terminal for a drawn one.
pub fn shown(drawn: Color, colors: Colors, background: Background) -> Color {
    // As 256-color index and as RGB, for dark and for light backgrounds.
    let [dark, light] = match (drawn, colors, background) {
        (_, Colors::None, _) => return Color::Reset,
        // These two of the 16 colors are unreadable on white.
        (Color::Yellow, Colors::Sixteen, Background::Light) => return Color::Magenta,
        (Color::Cyan, Colors::Sixteen, Background::Light) => return Color::Blue,
        (_, Colors::Sixteen, _) | (_, _, Background::Unknown) => return drawn,
        (Color::Green, ..) => [(114, [0x87, 0xd7, 0x87]), (22, [0x00, 0x5f, 0x00])],
        (Color::Yellow, ..) => [(221, [0xff, 0xd7, 0x5f]), (94, [0x87, 0x4f, 0x00])],
        (Color::Red, ..) => [(210, [0xff, 0x87, 0x87]), (124, [0xaf, 0x00, 0x00])],
        (Color::Cyan, ..) => [(80, [0x5f, 0xd7, 0xd7]), (24, [0x00, 0x5f, 0x87])],
        _ => return drawn,
    };
    let (indexed, [r, g, b]) = if background == Background::Light { light } else { dark };
    if colors == Colors::True { Color::Rgb(r, g, b) } else { Color::Indexed(indexed) }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Linear value of a color channel (WCAG 2).
    fn linear(channel: u8) -> f64 {
        let c = f64::from(channel) / 255.0;
        if c <= 0.04045 { c / 12.92 } else { ((c + 0.055) / 1.055).powf(2.4) }
    }

    fn brightness([r, g, b]: [u8; 3]) -> f64 {
        0.2126 * linear(r) + 0.7152 * linear(g) + 0.0722 * linear(b)
    }

    fn contrast(a: [u8; 3], b: [u8; 3]) -> f64 {
        let a = brightness(a);
        let b = brightness(b);
        (a.max(b) + 0.05) / (a.min(b) + 0.05)
    }

    /// RGB value in the 6×6×6 color cube, which is the same on every terminal.
    fn of_the_cube(index: u8) -> [u8; 3] {
        let level = |n: u8| if n == 0 { 0 } else { 55 + 40 * n };
        let n = index - 16;
        [level(n / 36), level(n / 6 % 6), level(n % 6)]
    }

    #[test]
    fn every_color_can_be_read_on_the_background_it_is_for() {
        // Not pure black and white, because real themes use colors like these.
        for (background, paper) in [(Background::Dark, [0x28, 0x28, 0x28]), (Background::Light, [0xf5, 0xf0, 0xe0])] {
            for drawn in [Color::Green, Color::Yellow, Color::Red, Color::Cyan] {
                for colors in [Colors::Indexed, Colors::True] {
                    let ink = match shown(drawn, colors, background) {
                        Color::Rgb(r, g, b) => [r, g, b],
                        Color::Indexed(i) => of_the_cube(i),
                        other => panic!("{drawn} became {other}"),
                    };
                    let contrast = contrast(ink, paper);
                    assert!(contrast >= 4.5, "{drawn} on {background:?} with {colors:?}: {contrast:.1}");
                }
            }
        }
    }

    #[test]
    fn the_four_stay_four() {
        for background in [Background::Unknown, Background::Dark, Background::Light] {
            for colors in [Colors::Sixteen, Colors::Indexed, Colors::True] {
                let all = [Color::Green, Color::Yellow, Color::Red, Color::Cyan].map(|c| shown(c, colors, background));
                for (i, a) in all.iter().enumerate() {
                    assert!(!all[i + 1..].contains(a), "{background:?} {colors:?}: {all:?}");
                }
            }
        }
    }
}
