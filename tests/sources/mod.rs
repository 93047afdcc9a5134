//! Rules for the project's own files: modules, translations, snapshots, docs.

mod advice;
mod alerts;
mod catalog;
mod choice;
mod claims;
mod descriptors;
mod docs;
mod examples;
mod layout;
mod modules;
mod quiz;
mod reference;
mod snapshots;
mod texts;
mod translations;
pub mod tree;
