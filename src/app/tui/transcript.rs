//! The text file in which a trainer reads what a trainee has typed.

use std::{
    fs::OpenOptions,
    io::{self, Write},
    path::PathBuf,
};

use crate::{app::paths, practice::shell::Exchange, training::drill::Drill};

/// The limit for the output of one command, in lines.
const OUTPUT: usize = 40;

/// It is written after each command, so a dropped connection loses nothing.
pub struct Transcript {
    path: PathBuf,
    error: Option<io::Error>,
}

impl Transcript {
    pub fn new(drill: &Drill) -> Self {
        let name = drill.seed.map_or_else(|| drill.name.clone(), |seed| format!("seed-{seed}"));
        let now = jiff::Zoned::now();
        let file = format!("{}-{name}-{}.txt", now.strftime("%Y%m%d-%H%M%S"), std::process::id());
        // No cluster has a directory with an `@`.
        let path = paths::all_run_logs().join("@drills").join(file);
        let user = std::env::var("USER").unwrap_or_default();
        let error = paths::write_private(&path, &format!("# {name} {} {user}\n", now.date())).err();
        Self { path, error }
    }

    pub fn add(&mut self, exchange: &Exchange) {
        let command = format!("{} {}{}", jiff::Zoned::now().strftime("%H:%M:%S"), exchange.prompt, exchange.command);
        let output = exchange.output.lines().take(OUTPUT).map(|line| format!("    {line:.500}"));
        self.append(&[command].into_iter().chain(output).collect::<Vec<_>>().join("\n"));
        for harm in &exchange.harms {
            self.note(harm.describe());
        }
    }

    pub fn note(&mut self, text: &str) {
        self.append(&format!("# {}", text.replace('\n', "\n# ")));
    }

    fn append(&mut self, text: &str) {
        let written = OpenOptions::new().append(true).open(&self.path).and_then(|mut file| writeln!(file, "{text}"));
        self.error = self.error.take().or(written.err());
    }

    /// Adds the result of the drill. Returns a line that says where the file is.
    pub fn finish(&mut self, result: &[String]) -> String {
        self.note(&result.join("\n"));
        let path = self.path.display();
        match &self.error {
            None => tr!("Your commands are in {path}", path),
            Some(why) => tr!("Your commands could not be saved in {path}: {why}", path, why),
        }
    }
}
