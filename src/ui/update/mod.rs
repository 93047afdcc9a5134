//! The only code that changes the model: it applies a message and returns effects.

mod answers;
mod browser;
mod dispatch;
mod engine;
mod keyboard;
mod live;
mod logs;
mod pace;
mod rows;
mod search;

pub use dispatch::update;
pub use keyboard::LEAVE;
