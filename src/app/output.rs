//! Standard output and standard error of all commands. A failed write interrupts nothing, because a change must not stop
//! halfway. Instead, the command ends with an error. A closed pipe is not an error: its reader has seen enough.

use std::{
    fmt::Display,
    io::{self, ErrorKind, Write},
    sync::OnceLock,
};

use rustix::{fs::FileType, io::Errno};

use crate::{engine::Outcome, remote::clean};

/// The first reason why the output is incomplete.
static LOSS: OnceLock<String> = OnceLock::new();

/// A writer that never fails. [`finish`] reports its errors.
#[derive(Debug, Clone, Copy)]
pub enum Stream {
    Output,
    Messages,
}

impl Stream {
    /// Remembers the error of a write to this stream.
    pub fn note(self, written: io::Result<()>) {
        let Some(why) = written.err().filter(|error| !self.has_lost_its_reader(error)) else { return };
        note_loss(match self {
            Self::Output => tr!("cannot write to standard output: {why}", why),
            Self::Messages => tr!("cannot write to standard error: {why}", why),
        });
    }

    /// Whether a pipe was closed, or a terminal has hung up.
    fn has_lost_its_reader(self, error: &io::Error) -> bool {
        let status = match self {
            Self::Output => rustix::fs::fstat(io::stdout()),
            Self::Messages => rustix::fs::fstat(io::stderr()),
        };
        let is_device = status.is_ok_and(|status| FileType::from_raw_mode(status.st_mode) == FileType::CharacterDevice);
        error.kind() == ErrorKind::BrokenPipe || (is_device && Errno::from_io_error(error) == Some(Errno::IO))
    }

    pub fn print(self, text: &[u8]) {
        let print = |to: &mut dyn Write| to.write_all(text).and_then(|()| to.flush());
        self.note(match self {
            Self::Output => print(&mut io::stdout().lock()),
            Self::Messages => print(&mut io::stderr().lock()),
        });
    }

    /// Removes control characters, because the lines can contain text from a host.
    fn print_lines(self, lines: impl IntoIterator<Item = impl AsRef<str>>) {
        let text: String = lines.into_iter().map(|line| clean::line(line.as_ref()) + "\n").collect();
        self.print(text.as_bytes());
    }
}

impl Write for Stream {
    fn write(&mut self, text: &[u8]) -> io::Result<usize> {
        self.print(text);
        Ok(text.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

/// Prints to standard output, even with `--quiet`.
pub fn print_lines(lines: impl IntoIterator<Item = impl AsRef<str>>) {
    Stream::Output.print_lines(lines);
}

/// Prints to standard error, even with `--quiet`.
pub fn print_messages(lines: impl IntoIterator<Item = impl AsRef<str>>) {
    Stream::Messages.print_lines(lines);
}

pub fn print_error(error: impl Display) {
    print_messages(format!("banister: {error}").lines());
}

/// Makes the command end with an error, because some output that the operator asked for is incomplete.
pub fn note_loss(why: String) {
    LOSS.get_or_init(|| why);
}

/// Reports incomplete output. Returns the exit code of the process, given that of the command.
pub fn finish(code: u8) -> u8 {
    // A network file system can report a full disk this late. Other errors mean that the output is not a file.
    if let Err(error @ (Errno::NOSPC | Errno::DQUOT)) = rustix::fs::fsync(io::stdout()) {
        Stream::Output.note(Err(error.into()));
    }
    let Some(why) = LOSS.get() else { return code };
    print_error(why);
    print_error(tr!("the output is incomplete, but the command itself ran to its end, with exit code {code}", code));
    code.max(Outcome::Failed.code())
}
