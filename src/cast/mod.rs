//! Records a session as an [asciicast v2](https://docs.asciinema.org/manual/asciicast/v2/) file, and plays such files.
//! Keys are not recorded, so hidden input such as a password is never in the file.

mod play;
mod read;
mod record;

pub use play::{Player, paint};
pub use read::{Cast, CastError, Event, What, read};
pub use record::Recorder;
