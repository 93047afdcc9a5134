//! Records everything that is drawn, with one event per frame.

use std::{
    fs::{File, OpenOptions},
    io::{self, Write},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, PoisonError},
    time::Instant,
};

use serde_json::json;

use super::CastError;

/// Reads the columns and rows of the terminal.
type ReadSize = fn() -> Option<(u16, u16)>;

/// Records the output that is written to it. All clones write to one file. Each flush writes a frame, so a crash loses
/// only the last one.
#[derive(Debug, Clone)]
pub struct Recorder(Arc<Mutex<Tape>>);

#[derive(Debug)]
struct Tape {
    /// After the first failed write, the reason why the recording is incomplete.
    file: Result<File, String>,
    path: PathBuf,
    began: Instant,
    /// Last recorded columns and rows.
    size: (u16, u16),
    read_size: ReadSize,
    /// Bytes of the current frame.
    frame: Vec<u8>,
}

impl Recorder {
    /// Starts a recording. Reads the terminal size before each frame. Only the owner can read the file.
    ///
    /// # Errors
    /// If the file already exists or cannot be created.
    pub fn create(path: &Path, read_size: ReadSize, title: &str) -> Result<Self, CastError> {
        let failed = |why: String| CastError::Create { path: path.to_owned(), why };
        let file = OpenOptions::new().append(true).create_new(true).mode(0o600).open(path);
        let file = file.map_err(|e| failed(e.to_string()))?;
        let size = read_size().unwrap_or((80, 24));
        let began = Instant::now();
        let mut tape = Tape { file: Ok(file), path: path.to_owned(), began, size, read_size, frame: Vec::new() };
        tape.line(&json!({
            "version": 2,
            "width": size.0,
            "height": size.1,
            "timestamp": jiff::Timestamp::now().as_second(),
            "title": title,
            "env": { "TERM": "xterm-256color" },
        }));
        tape.event("o", "\u{1b}[?25l");
        tape.check().map_err(failed)?;
        Ok(Self(Arc::new(Mutex::new(tape))))
    }

    /// Ends the recording: a player then shows the cursor again, below the last output. The error says why the
    /// recording is incomplete.
    pub fn end(&self, rows: u16) -> Result<(), String> {
        self.with(|tape| {
            tape.frame();
            tape.event("o", &format!("\u{1b}[0m\u{1b}[{rows};1H\u{1b}[?25h"));
            tape.check()
        })
    }

    fn with<T>(&self, work: impl FnOnce(&mut Tape) -> T) -> T {
        work(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Write for Recorder {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.with(|tape| tape.frame.extend_from_slice(bytes));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.with(Tape::frame);
        Ok(())
    }
}

impl Tape {
    fn check(&self) -> Result<(), String> {
        self.file.as_ref().map(|_| ()).map_err(String::clone)
    }

    /// Writes the current frame. An incomplete UTF-8 character waits for the rest of its bytes.
    fn frame(&mut self) {
        let whole = match std::str::from_utf8(&self.frame) {
            Ok(_) => self.frame.len(),
            Err(e) => e.valid_up_to(),
        };
        let rest = self.frame.split_off(whole);
        let text = String::from_utf8(std::mem::replace(&mut self.frame, rest)).unwrap_or_default();
        if !text.is_empty() {
            if let Some(size) = (self.read_size)().filter(|size| *size != self.size) {
                self.size = size;
                self.event("r", &format!("{}x{}", size.0, size.1));
            }
            self.event("o", &text);
        }
        // Drop invalid UTF-8, because it would block all later output.
        if self.frame.len() > 4 {
            self.frame.clear();
        }
    }

    fn event(&mut self, kind: &str, text: &str) {
        let micros = u64::try_from(self.began.elapsed().as_micros()).unwrap_or(u64::MAX);
        #[expect(clippy::cast_precision_loss, reason = "a session of 285 years would lose a microsecond")]
        let seconds = micros as f64 / 1e6;
        self.line(&json!([seconds, kind, text]));
    }

    fn line(&mut self, value: &serde_json::Value) {
        let Ok(file) = &mut self.file else { return };
        // One write per line, so that only the last line can be incomplete.
        if let Err(e) = file.write_all(format!("{value}\n").as_bytes()) {
            self.file = Err(tr!(
                "the recording {path} is incomplete: {e}; free up space or record to another disk",
                path = self.path.display(),
                e
            ));
        }
    }
}

#[cfg(test)]
mod tests {
    use std::{
        os::unix::fs::PermissionsExt as _,
        sync::atomic::{AtomicU16, Ordering},
    };

    use super::*;
    use crate::cast::{What, read};

    static COLUMNS: AtomicU16 = AtomicU16::new(80);

    const SIZE: ReadSize = || Some((COLUMNS.load(Ordering::SeqCst), 24));

    #[test]
    fn what_is_flushed_is_in_the_file_and_only_the_owner_may_read_it() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("x.cast");
        let mut recorder = Recorder::create(&path, SIZE, "banister 练习").unwrap();
        let word = "练".as_bytes();
        for part in [&word[..1], &word[1..], b"x"] {
            recorder.write_all(part).unwrap();
            recorder.flush().unwrap();
            COLUMNS.store(if part.len() == 2 { 100 } else { 80 }, Ordering::SeqCst);
        }
        // No `end`, as after a crash.
        let cast = read(&path).unwrap();
        assert_eq!((cast.size, cast.title.as_str()), ((80, 24), "banister 练习"));
        let what: Vec<_> = cast.events.into_iter().map(|e| e.what).collect();
        let output = |text: &str| What::Output(text.into());
        assert_eq!(what, [output("\u{1b}[?25l"), output("练"), What::Resize(100, 24), output("x")]);
        assert_eq!(path.metadata().unwrap().permissions().mode() & 0o777, 0o600);
        let again = Recorder::create(&path, SIZE, "").unwrap_err().to_string();
        assert!(again.contains("x.cast") && again.contains("another"), "{again}");
        assert_eq!(recorder.end(24), Ok(()));
    }

    #[test]
    fn a_full_disk_ends_the_recording_and_nothing_else() {
        let Ok(full) = OpenOptions::new().write(true).open("/dev/full") else { panic!("no /dev/full on this machine") };
        let dir = tempfile::tempdir().unwrap();
        let mut recorder = Recorder::create(&dir.path().join("x.cast"), || None, "").unwrap();
        recorder.with(|tape| tape.file = Ok(full));
        recorder.write_all(b"frame").unwrap();
        recorder.flush().unwrap();
        assert!(recorder.end(24).unwrap_err().contains("is incomplete"));
    }
}
