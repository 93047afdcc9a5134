//! The command line, as an operator types it. Hosts are simulated, or are local sockets that hang up.

mod acknowledge;
mod check_all;
mod local_paths;
mod masters;
mod mistakes;
mod output;
mod scenario_files;
mod settings;
mod shell;
mod unreachable;
mod unwritable;
mod upload;
