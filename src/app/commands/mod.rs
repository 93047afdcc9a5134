//! The commands that print lines, and those that start the screens.

pub mod approve;
pub mod no_tui;
pub mod plan;
pub mod practice;
pub mod replay;
