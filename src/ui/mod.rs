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
pub mod comparison;
mod details;
mod draw;
mod frame;
mod hosts;
mod journal;
mod keys;
mod layout;
mod menu;
mod message;
mod model;
mod offers;
mod pace;
mod pages;
mod panels;
pub mod plain;
mod steps;
pub mod terminal;
mod text;
pub mod theme;
mod training;
mod update;
mod usage;
mod view;

pub use message::{
    Ask, ConnectState, DrillMsg, DrillWish, Effect, Known, Lesson, Msg, Now, Outline, Place, Secret, Start,
};
pub use model::{Model, SMALLEST, Setup};
pub use pace::Pace;
pub use theme::Theme;
pub use update::update;
pub use view::view;
