//! What this terminal can show, and the replacements for the rest.

use clap::ValueEnum;
use ratatui::buffer::Buffer;

use super::palette;

/// Colors that may be used: the values of `--color` and `BANISTER_COLOR`, with their help.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Colors {
    /// No colors
    #[value(name = "never")]
    None,
    /// The terminal's own 16 colors
    #[default]
    #[value(name = "16")]
    Sixteen,
    /// 256 colors
    // All except the first 16 are the same on every terminal.
    #[value(name = "256")]
    Indexed,
    /// 16 million colors
    #[value(name = "truecolor")]
    True,
}

/// Background of the terminal: the values of `--background` and `BANISTER_BACKGROUND`, with their help.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum Background {
    /// Not known. The terminal's own palette is expected to be readable on it.
    #[default]
    #[value(skip)]
    Unknown,
    /// Light text on dark
    Dark,
    /// Dark text on light
    Light,
}

impl Background {
    /// Reads `COLORFGBG`, which rxvt, Konsole and others set, for example `15;0` or `0;default;15`. The last number is
    /// the background.
    fn of_colorfgbg(value: &str) -> Self {
        match value.rsplit(';').next().and_then(|n| n.parse().ok()) {
            Some(0..=6 | 8) => Self::Dark,
            Some(7 | 9..=15) => Self::Light,
            _ => Self::Unknown,
        }
    }
}

/// Signs that the terminal can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Signs {
    #[default]
    All,
    /// Signs of the Linux console. Its font has 256 or 512 glyphs, and all missing signs look the same, even ✓ and ✗.
    Console,
    /// Some Chinese terminals draw signs such as `·` two columns wide.
    Letters,
    Ascii,
}

impl Signs {
    /// Replacement for a sign that is not ASCII; `None` keeps the sign.
    fn shown(self, sign: char) -> Option<char> {
        match self {
            Self::All => None,
            Self::Console if CONSOLE.contains(sign) => None,
            // Keep letters: consoles with their own terminal emulator can show them.
            Self::Console => square_corner(sign).or_else(|| stand_in(sign)),
            Self::Letters => stand_in(sign),
            Self::Ascii => Some(stand_in(sign).unwrap_or('?')),
        }
    }
}

/// Signs that the kernel's own font (code page 437) and all of Debian's console fonts have (package console-setup-linux 1.221,
/// files `*-Fixed16.psf.gz`; kbd 2.5.1, `default8x16.psf.gz`).
const CONSOLE: &str = "─│┌┐└┘├┤┬┴┼·▶░█→←↑↓»•";

/// Colors and signs that the terminal can show.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Theme {
    pub colors: Colors,
    pub background: Background,
    pub signs: Signs,
}

impl Theme {
    /// Reads `BANISTER_COLOR`, `BANISTER_BACKGROUND`, `NO_COLOR` (any non-empty value, <https://no-color.org>),
    /// `COLORTERM`, `COLORFGBG`, `TERM`, and the locale in POSIX order (`LC_ALL`, `LC_CTYPE`, `LANG`). `var` returns a
    /// variable, so that this function does no I/O.
    pub fn detect(var: impl Fn(&str) -> Option<String>) -> Self {
        let set = |name: &str| var(name).filter(|v| !v.is_empty());
        let locale = set("LC_ALL").or_else(|| set("LC_CTYPE")).or_else(|| set("LANG")).unwrap_or_default();
        let locale = locale.to_ascii_lowercase();
        let colors = set("BANISTER_COLOR").and_then(|w| Colors::from_str(&w, false).ok());
        let background = set("BANISTER_BACKGROUND").and_then(|w| Background::from_str(&w, false).ok());
        Self {
            colors: colors.unwrap_or_else(|| if set("NO_COLOR").is_some() { Colors::None } else { of_term(&set) }),
            background: background.unwrap_or_else(|| Background::of_colorfgbg(&set("COLORFGBG").unwrap_or_default())),
            signs: match set("TERM").as_deref() {
                _ if !locale.contains("utf-8") && !locale.contains("utf8") => Signs::Ascii,
                Some("linux") => Signs::Console,
                _ => Signs::All,
            },
        }
    }

    /// Replaces everything that the terminal cannot show. Call it after everything is drawn.
    pub fn finish(self, buf: &mut Buffer) {
        for cell in &mut buf.content {
            cell.fg = palette::shown(cell.fg, self.colors, self.background);
            cell.bg = palette::shown(cell.bg, self.colors, self.background);
            if !cell.symbol().is_ascii()
                && let Some(plain) = self.signs.shown(cell.symbol().chars().next().unwrap_or(' '))
            {
                cell.set_char(plain);
            }
        }
    }
}

/// Number of colors, from `TERM` and `COLORTERM`.
fn of_term(set: &impl Fn(&str) -> Option<String>) -> Colors {
    let term = set("TERM").unwrap_or_default();
    if term == "dumb" || term.starts_with("vt1") || term.starts_with("vt2") {
        return Colors::None;
    }
    // GNU screen passes on COLORTERM from the outer terminal, but cannot show those colors. tmux can.
    let screen = term.starts_with("screen") && set("TMUX").is_none();
    let truecolor = set("COLORTERM").is_some_and(|c| c == "truecolor" || c == "24bit") || term.ends_with("-direct");
    if truecolor && !screen {
        Colors::True
    } else if term.contains("256color") {
        Colors::Indexed
    } else {
        Colors::Sixteen
    }
}

fn square_corner(round: char) -> Option<char> {
    "╭╮╰╯".chars().zip("┌┐└┘".chars()).find(|(sign, _)| *sign == round).map(|(_, square)| square)
}

/// ASCII replacement for a sign; `None` for letters of other scripts.
fn stand_in(sign: char) -> Option<char> {
    Some(match sign {
        '─' | '╌' | '—' | '–' | '▂' | '▃' | '▄' => '-',
        '│' | '┃' => '|',
        '┌' | '┐' | '└' | '┘' | '├' | '┤' | '┬' | '┴' | '┼' | '╭' | '╮' | '╰' | '╯' | '✓' => {
            '+'
        }
        '·' | '░' | '•' => '.',
        '▶' | '▷' | '↪' | '→' | '»' => '>',
        '←' => '<',
        '✗' | '×' => 'x',
        '≠' => '!',
        '▁' => '_',
        '━' | '▅' | '▆' | '▇' => '=',
        '◆' | '█' => '#',
        '○' => 'o',
        '●' => '*',
        '↶' => 'u',
        '…' => '~',
        '↑' => '^',
        '↓' => 'v',
        '“' | '”' => '"',
        '‘' | '’' => '\'',
        _ => return None,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn detect(vars: &[(&str, &str)]) -> Theme {
        Theme::detect(|name| vars.iter().find(|(n, _)| *n == name).map(|(_, v)| (*v).to_owned()))
    }

    #[test]
    fn colors_are_those_the_terminal_has() {
        let truecolor = ("COLORTERM", "truecolor");
        let cases: [(&[(&str, &str)], Colors); 10] = [
            (&[("TERM", "linux")], Colors::Sixteen),
            (&[("TERM", "xterm-256color")], Colors::Indexed),
            (&[("TERM", "xterm-256color"), truecolor], Colors::True),
            (&[("TERM", "vt100"), truecolor], Colors::None),
            // GNU screen and tmux inside a terminal with 24-bit colors.
            (&[("TERM", "screen"), truecolor], Colors::Sixteen),
            (&[("TERM", "screen.xterm-256color"), truecolor], Colors::Indexed),
            (&[("TERM", "screen"), ("TMUX", "/tmp/t,1,0"), truecolor], Colors::True),
            // By the convention, an empty NO_COLOR does not count.
            (&[("NO_COLOR", ""), truecolor], Colors::True),
            (&[("NO_COLOR", "1"), truecolor], Colors::None),
            (&[("NO_COLOR", "1"), ("BANISTER_COLOR", "256")], Colors::Indexed),
        ];
        for (vars, colors) in cases {
            assert_eq!(detect(vars).colors, colors, "{vars:?}");
        }
    }

    #[test]
    fn the_background_is_what_the_terminal_or_the_operator_says() {
        let cases: [(&[(&str, &str)], Background); 5] = [
            (&[], Background::Unknown),
            (&[("COLORFGBG", "15;0")], Background::Dark),
            (&[("COLORFGBG", "0;default;15")], Background::Light),
            (&[("COLORFGBG", "default;default")], Background::Unknown),
            (&[("COLORFGBG", "15;0"), ("BANISTER_BACKGROUND", "light")], Background::Light),
        ];
        for (vars, background) in cases {
            assert_eq!(detect(vars).background, background, "{vars:?}");
        }
    }

    /// On the Linux console, done and failed must not look the same. Wide signs keep their columns.
    #[test]
    fn signs_that_the_terminal_lacks_are_replaced() {
        for (vars, shown) in [
            (&[("LANG", "de_DE.UTF-8"), ("TERM", "xterm")], "┌✓✗ ▶…─┐ Müller 主 "),
            (&[("LANG", "de_DE.UTF-8"), ("TERM", "linux")], "┌+x ▶~─┐ Müller 主 "),
            (&[("LANG", "C"), ("TERM", "linux")], "++x >~-+ M?ller ? "),
            (&[("LANG", "C.UTF-8"), ("LC_ALL", "C")], "++x >~-+ M?ller ? "),
        ] {
            let mut buf = Buffer::with_lines(["┌✓✗ ▶…─┐ Müller 主"]);
            detect(vars).finish(&mut buf);
            let text: String = buf.content.iter().map(ratatui::buffer::Cell::symbol).collect();
            assert_eq!(text, shown, "{vars:?}");
        }
    }
}
