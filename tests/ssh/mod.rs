//! The SSH remote against hosts in this process: real russh servers on loopback that run scripts as the current user.

mod acting;
mod copying;
pub mod host;
mod hostkeys;
mod keys;
mod logins;
mod losses;
mod memory;
mod power;
mod program;
mod running;
mod setup;
mod silent;
mod wire;
