//! Terminal user interface. [`update`] is the only code that changes the [`Model`], and [`view`] only draws it. Neither
//! does any I/O or reads a clock: `app::tui` carries out the [`Effect`]s. Only [`terminal`] does I/O.
//!
//! ```text
//! keys, ticks, engine events ─▶ Msg ─▶ update(&mut Model) ─▶ Vec<Effect> ─▶ app
//!                                          │
//!                                          └─▶ view(&Model, &mut Frame)
//! ```
//!
//! [`plain`] prints events and plans as lines, for `--no-tui`, `banister plan` and the transcript.

mod bars;
mod brief;
mod browser;
mod certificates;
pub mod comparison;
mod details;
mod draw;
mod drill;
mod forecast;
mod frame;
mod frame_rate;
mod journal;
mod keys;
mod layout;
mod menu;
mod message;
mod model;
mod offers;
mod pages;
mod panels;
mod picker;
pub mod plain;
pub mod runbook;
mod steps;
pub mod terminal;
mod text;
pub mod theme;
mod training;
mod update;
mod usage;
mod view;

pub use drill::task::Level;
pub use frame_rate::FrameRate;
pub use message::{
    Ask, ConnectState, DrillMsg, DrillWish, Effect, Known, Lesson, Msg, Now, Outline, Place, Secret, Start,
};
pub use model::{Model, SMALLEST, Setup};
pub use picker::Picks;
pub use theme::Theme;
pub use update::update;
pub use view::view;
