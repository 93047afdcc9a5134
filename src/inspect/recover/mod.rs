//! Finds deleted objects in etcd's history or in a backup, and decides how they can return through the API.

mod archive;
mod choice;
mod compare;
mod id;
mod item;
mod live;
mod manifests;
mod replace;
mod request;
mod salvage;
mod services;
mod sources;
mod texts;
mod versions;
mod volumes;
mod warnings;

pub use compare::{Change, Comparison, Difference};
pub use id::{Id, Place};
pub use item::{Item, essence};
pub use live::{AT_ONCE, Live, all_at_once};
pub use replace::Replacement;
pub use request::{Named, Request};
pub use salvage::Salvage;
pub use sources::Search;
pub use texts::Blocked;
pub use volumes::{Rebind, Volume};
