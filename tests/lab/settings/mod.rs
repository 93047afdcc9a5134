//! `banister config` and `banister encryption`. The hosts' own tools judge the results.

mod adoption;
mod changes;
mod encryption;
mod presets;
mod stories;
