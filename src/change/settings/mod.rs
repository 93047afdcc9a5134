//! What the operator asks of `banister config`, which of that is safe, and how an installer would say it.

mod cautions;
mod installer;
mod presets;
mod request;
mod rules;

pub use cautions::{caution, caution_about_file};
pub use installer::installer_lines;
pub use presets::{AUDIT_POLICY, Preset};
pub use request::{Request, Setting, Wish};
pub use rules::{Refusal, refusal};
