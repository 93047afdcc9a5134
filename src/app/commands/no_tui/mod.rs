//! Commands without a screen: plain lines or JSON, and flags instead of questions. The engine is the same.

mod connect;
mod console;
mod events;
mod recap;
mod run;
mod signals;
mod waiting;

pub use connect::{asker, check, start_from};
pub use console::Console;
pub use run::{ByFlags, Position, abandon, admit, execute, run, run_one};
pub use signals::until_signal;
pub use waiting::run_when_unlocked;
