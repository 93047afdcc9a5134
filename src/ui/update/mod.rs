//! The only code that changes the model: it applies a message and returns effects.

mod answers;
mod dispatch;
mod engine;
mod keyboard;
mod live;

pub use dispatch::update;
pub use keyboard::LEAVE;
