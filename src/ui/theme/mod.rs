//! Colors and signs that the terminal can show, with fallbacks for terminals without color or Unicode.
//!
//! Panels draw with all signs and with the 16 colors of the terminal's own palette, on its own foreground and
//! background, so light and dark both work. [`Theme::finish`] is the only place that replaces what this terminal cannot
//! show, and that uses better colors if the background is known. Color is never the only sign of anything.

mod choice;
mod palette;

pub use choice::{Background, Colors, Signs, Theme};
