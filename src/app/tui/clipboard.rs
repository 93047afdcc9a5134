//! Copies text to the operator's clipboard. Many terminals ignore that, so it is also written to a file.

use std::process::{Command, Stdio};

use base64::Engine as _;

use super::screen;
use crate::app::paths;

/// Returns the message for the operator.
pub fn copy(text: &str) -> String {
    let file = paths::all_run_logs().join("copied.txt");
    let written = paths::write_private(&file, text);
    let tmux = |flags: &[&str]| {
        let status = Command::new("tmux")
            .arg("load-buffer")
            .args(flags)
            .arg(&file)
            .stdin(Stdio::null())
            .stderr(Stdio::null())
            .status();
        status.is_ok_and(|status| status.success())
    };
    // tmux has `-w` since 3.2.
    if !(written.is_ok() && std::env::var_os("TMUX").is_some() && (tmux(&["-w"]) || tmux(&[]))) {
        screen::signal(&sequence(text, |name| std::env::var(name).ok()));
    }
    match written {
        Ok(()) => tr!("Copied, and saved in {file}", file = file.display()),
        Err(why) => tr!("{path}: {why}; check free space and permissions", path = file.display(), why),
    }
}

/// Builds the OSC 52 sequence. GNU screen drops it unless it is wrapped. tmux accepts it as it is.
fn sequence(text: &str, var: impl Fn(&str) -> Option<String>) -> String {
    let encoded = base64::engine::general_purpose::STANDARD.encode(text);
    let osc = format!("\x1b]52;c;{encoded}\x07");
    let screen = var("TERM").is_some_and(|t| t.starts_with("screen")) && var("TMUX").is_none();
    if !screen {
        return osc;
    }
    // GNU screen passes on at most 768 bytes of a string at a time.
    let parts = osc.as_bytes().chunks(512).map(|part| format!("\x1bP{}\x1b\\", String::from_utf8_lossy(part)));
    parts.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn in_term(term: &str, tmux: bool) -> impl Fn(&str) -> Option<String> + '_ {
        move |name| match name {
            "TERM" => Some(term.to_owned()),
            "TMUX" if tmux => Some("/tmp/tmux-0/default,1,0".to_owned()),
            _ => None,
        }
    }

    #[test]
    fn the_sequence_reaches_the_terminal_around_gnu_screen() {
        assert_eq!(sequence("hi", in_term("xterm", false)), "\x1b]52;c;aGk=\x07");
        assert_eq!(sequence("hi", in_term("screen-256color", true)), "\x1b]52;c;aGk=\x07");
        let long = "x".repeat(3000);
        let wrapped = sequence(&long, in_term("screen", false));
        let parts: Vec<&str> = wrapped.split("\x1b\\").filter(|p| !p.is_empty()).collect();
        assert!(parts.len() > 2 && parts.iter().all(|p| p.starts_with("\x1bP") && p.len() <= 514), "{}", parts.len());
        let joined: String = parts.iter().map(|p| &p[2..]).collect();
        assert_eq!(joined, sequence(&long, in_term("xterm", false)));
    }
}
