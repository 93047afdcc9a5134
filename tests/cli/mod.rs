//! The command line, as an operator types it. Hosts are simulated, or are local sockets that hang up.

mod masters;
mod mistakes;
mod output;
mod shell;
mod unreachable;
