//! `banister replay`: plays a recording in this terminal.

use std::{path::Path, time::Duration};

use crossterm::event::{KeyCode, KeyEvent, KeyEventKind, KeyModifiers};
use tokio::time::sleep;

use crate::{
    app::{
        cli::ReplayArgs,
        exit::{Code, bad_input},
        options::Extras,
        output::print_lines,
        tui::screen::Taken,
    },
    cast::{self, Player},
    ui::{Msg, terminal::Screen},
};

/// Plays a recording. Returns the exit code.
pub async fn run(args: &ReplayArgs) -> Code {
    let cast = cast::read(&args.file).map_err(bad_input)?;
    let player = Player::new(cast, args.speed, args.idle_time_limit.map(Duration::from_secs_f64));
    let mut taken = Taken::take(Extras::default(), "", trs!("replay needs a terminal; run it interactively"))?;
    let at = play(player, &mut taken, &args.file).await;
    taken.give_back();
    print_lines([tr!("{file}: played {seconds} s", file = args.file.display(), seconds = at.as_secs())]);
    Ok(0)
}

async fn play(mut player: Player, taken: &mut Taken, file: &Path) -> Duration {
    let color = std::env::var_os("NO_COLOR").is_none_or(|v| v.is_empty());
    let mut paused = false;
    loop {
        let wait = player.wait();
        draw(&mut taken.screen, &player, color, paused, file);
        tokio::select! {
            msg = taken.inputs.next() => match msg {
                Msg::Key(key) if leaves(&key) => return player.at(),
                Msg::Key(KeyEvent { code: KeyCode::Char(' '), kind: KeyEventKind::Press, .. }) => paused = !paused,
                Msg::Terminate => return player.at(),
                _ => {}
            },
            () = sleep(wait.unwrap_or_default()), if wait.is_some() && !paused => {
                player.step();
                // Process all due events before the next frame: drawing takes longer.
                while player.wait() == Some(Duration::ZERO) {
                    player.step();
                }
            }
        }
    }
}

fn leaves(key: &KeyEvent) -> bool {
    let ctrl = key.modifiers.contains(KeyModifiers::CONTROL);
    matches!((key.code, ctrl), (KeyCode::Char('q') | KeyCode::Esc, false) | (KeyCode::Char('c'), true))
}

fn draw(screen: &mut Screen, player: &Player, color: bool, paused: bool, file: &Path) {
    let _ = screen.draw(|frame| {
        let area = frame.area();
        cast::paint(player.screen(), area, color, frame.buffer_mut());
        let (columns, rows) = player.size();
        let cut = columns > area.width || rows > area.height;
        let words = match (player.wait(), paused, cut) {
            (None, ..) => trs!(" end of the recording: q quits ").to_owned(),
            (_, true, _) => trs!(" paused: Space plays, q quits ").to_owned(),
            (.., true) => {
                tr!(" recorded at {columns}x{rows}: enlarge the terminal to see all ", columns, rows)
            }
            _ => return,
        };
        let title = crate::remote::clean::line(&tr!(" replay of {file}{words}", file = file.display(), words));
        let width = u16::try_from(title.chars().count()).unwrap_or(u16::MAX).min(area.width);
        if area.height > 0 {
            let style = ratatui::style::Style::new().add_modifier(ratatui::style::Modifier::REVERSED);
            frame.buffer_mut().set_stringn(area.right() - width, area.bottom() - 1, title, usize::from(width), style);
        }
    });
}
