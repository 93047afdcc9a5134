//! Access to hosts over SSH, with russh. Keeps one control session per host, and reconnects when it is lost. Bulk
//! streams have their own sessions, because one unread channel stalls all others of its session. Every wait has a
//! deadline; the one for answers from the user is long. A login that russh cannot make goes through the system's ssh.

mod ask;
mod auth;
mod candidates;
mod channel;
mod client;
mod connect;
mod endpoint;
mod exec;
mod handler;
mod hostkey;
mod hosts;
mod keys;
mod known_name;
mod launch;
mod places;
mod program;
mod prompts;
mod relay;
mod revoked;
mod rights;
mod root_shell;
mod session;
mod settings;
mod stall;
mod state;
mod system;
mod task;
mod tokens;
mod tunnel;

pub use ask::Entered;
pub use hosts::SshRemote;
pub use known_name::is_host_name;
pub use program::askpass;
pub use settings::Environment;
pub use state::{ConnectState, Connected};
