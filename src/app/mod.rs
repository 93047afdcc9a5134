//! The commands, and how everything is connected: command line, channels and event loop.

mod address;
mod cli;
mod commands;
mod debug;
mod edit;
mod exit;
mod host_names;
mod inventory;
mod lock_wait;
mod mistakes;
mod options;
mod output;
mod paths;
mod session;
mod start;
mod target;
mod tty;
mod tui;

pub use cli::Cli;
pub use paths::Home;
pub use session::{Session, Start};
pub use start::main;
