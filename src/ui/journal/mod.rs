//! The logs of all hosts and of banister. A line is parsed, folded and filtered when it arrives, so the time to draw a frame
//! does not depend on the number of lines.

mod buffer;
mod entry;
mod filter;
mod parse;

pub use buffer::Journal;
pub use entry::Entry;
pub use filter::{Filter, component};
pub use parse::{contains, guess_level};
