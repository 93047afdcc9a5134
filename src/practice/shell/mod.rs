//! A prompt on the simulated hosts. Every command is a function of the simulator's state, and none starts a process or opens
//! a file on the real machine. `tests/lab/prompt` compares the output with that of the real tools.

mod args;
mod complete;
mod context;
mod expand;
mod format;
mod interpreter;
mod login;
mod secrets;
mod session;
mod syntax;
mod tools;

pub use complete::Completion;
pub use context::{NOT_FOUND, UNSUPPORTED};
pub use session::{Document, Exchange, Shell};
