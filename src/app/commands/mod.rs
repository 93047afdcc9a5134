//! The commands that print lines, and those that start the screens.

pub mod approve;
mod backup;
mod check;
pub mod dispatch;
mod masters;
pub mod no_tui;
mod plan;
pub mod practice;
mod replay;
pub mod report;
mod verify_backup;
