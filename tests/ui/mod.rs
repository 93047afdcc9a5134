//! Drives the screen with messages and checks what it shows.

mod acknowledged;
mod browser;
mod every;
mod flow;
mod logs;
mod menu;
mod paces;
mod panels;
mod pictures;
mod plain;
mod questions;
mod result;
mod rows;
mod screens;
mod small;
mod stages;
