//! Drives the screen with messages and checks what it shows.

mod every;
mod flow;
mod panels;
mod pictures;
mod plain;
mod questions;
mod screens;
