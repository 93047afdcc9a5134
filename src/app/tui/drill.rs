//! Applies a trainee's fixes in a drill to the practice cluster.

use std::{
    fs, io,
    process::Command,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use tokio::sync::mpsc::UnboundedSender;

use super::Inner;
use crate::{
    inspect::check,
    practice::Practice,
    remote::Reader,
    training::drill::Drill,
    ui::{DrillMsg, Msg},
};

/// Number of checks after an action that should fix the fault. Members need time to reconnect, and an apiserver to
/// start.
const CHECKS: u32 = 24;

/// Number of checks after a file change, or after an action that cannot fix the fault alone.
const FEW_CHECKS: u32 = 6;

/// Pause between two checks.
const BETWEEN: Duration = Duration::from_millis(700);

/// A drill in progress and its practice cluster.
#[derive(Clone)]
pub struct Trainee {
    drill: Arc<Drill>,
    practice: Practice,
    to: UnboundedSender<Inner>,
    /// Set after a manual file change. From then on, any action can complete the fix.
    edited: Arc<AtomicBool>,
}

impl Trainee {
    pub fn new(drill: Arc<Drill>, practice: Practice, to: UnboundedSender<Inner>) -> Self {
        Self { drill, practice, to, edited: Arc::default() }
    }

    pub fn repair(&self, at: usize) {
        let can_help =
            self.drill.repairs.get(at).is_some_and(|repair| repair.right) || self.edited.load(Ordering::SeqCst);
        let refused = self.drill.repair(at, &self.practice).err();
        tokio::spawn(self.clone().judge(Some(at), refused, if can_help { CHECKS } else { FEW_CHECKS }));
    }

    /// Opens a copy of a file in the trainee's editor, and writes it to its host. A file that is left empty is removed.
    pub fn edit(&self, at: usize) -> Result<(), String> {
        let name = &self.drill.files[at];
        let before = self.practice.read_text(name)?;
        if before.contains("PRIVATE KEY") {
            return Err(tr!("{file} contains a private key, which is never shown", file = name));
        }
        let edit = || -> io::Result<String> {
            let copy = tempfile::NamedTempFile::with_suffix(format!("-{}", name.replace([':', '/'], "-")))?;
            fs::write(&copy, &before)?;
            let status =
                Command::new("sh").args(["-c", r#"${VISUAL:-${EDITOR:-vi}} "$0""#]).arg(copy.path()).status()?;
            if status.success() { fs::read_to_string(copy) } else { Err(io::Error::other(status.to_string())) }
        };
        let after = edit().map_err(|why| tr!("the editor failed ({why}); set EDITOR to one that is installed", why))?;
        if after != before {
            self.edited.store(true, Ordering::SeqCst);
            let saved = if after.trim().is_empty() {
                self.practice.remove_file(name)
            } else {
                self.practice.write_text(name, &after)
            };
            tokio::spawn(self.clone().judge(None, saved.err(), FEW_CHECKS));
        }
        Ok(())
    }

    /// Checks until the fault is fixed, at most as often as given, and tells the screen.
    async fn judge(self, repair: Option<usize>, refused: Option<String>, checks: u32) {
        let hosts = Reader::new(Arc::new(self.practice.clone()));
        for left in (0..checks).rev() {
            let checked = check(&self.practice.cluster, &hosts).await;
            let cured = self.drill.cleared(&checked.observed, &self.practice);
            if cured || left == 0 || refused.is_some() {
                let _ = self.to.send(Inner::Checked(checked));
                let _ = self.to.send(Inner::Msg(Msg::Drill(DrillMsg { repair, refused, cured })));
                return;
            }
            tokio::time::sleep(BETWEEN).await;
        }
    }
}
