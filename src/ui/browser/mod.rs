//! The plan browser: a list of steps with a cursor, and the selected step beside it. The Markdown runbook and the prompt for a
//! single step show the same entries and the same work.

mod card;
mod entry;
pub mod list;
mod state;
mod work;

pub use card::add_work;
pub use entry::{Entry, entries, purpose};
pub use state::{Browser, Depth, draw, has_list, is_drawn, is_open, is_visible, listed, selected};
pub use work::{Audience, Work};
