//! The screens at work: the terminal, the event loop, and the tasks behind the pages.

mod asked;
mod clipboard;
mod drill;
mod event_loop;
mod input;
mod live;
mod planner;
pub mod screen;
mod transcript;
mod two_person_approval;
mod visit;
pub mod welcome;
mod work;

use asked::AtScreen;
use event_loop::Inner;
pub(super) use visit::{Visit, show};
