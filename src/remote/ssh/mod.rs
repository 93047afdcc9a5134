//! Access to hosts over SSH, with russh. Keeps one control session per host, and reconnects when it is lost. Bulk
//! streams have their own sessions, because one unread channel stalls all others of its session. Every wait has a
//! deadline; the one for answers from the user is long.

mod ask;
mod auth;
mod connect;
mod endpoint;
mod exec;
mod handler;
mod hostkey;
mod hosts;
mod keys;
mod root_shell;
mod session;
mod settings;
mod stall;
mod state;
mod task;

pub use ask::Entered;
pub use hosts::SshRemote;
pub use settings::Environment;
pub use state::{ConnectState, Connected};
