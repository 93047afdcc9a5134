//! Rules for the project's own files: modules, words, translations, snapshots.

mod catalog;
mod choice;
mod descriptors;
mod modules;
mod snapshots;
mod texts;
mod translations;
mod tree;
mod words;
