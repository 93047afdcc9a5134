//! The commands that print lines, and those that start the screens.

pub mod approve;
mod backup;
mod check;
mod check_all;
mod config;
pub mod dispatch;
mod masters;
pub mod no_tui;
mod objects;
mod plan;
pub mod practice;
mod replay;
pub mod report;
mod upgrade;
mod verify_backup;
