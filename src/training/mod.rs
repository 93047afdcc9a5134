//! Training: questions before a step ([`quiz`]), and faults to find and fix ([`drill`]).
//!
//! The texts are in `assets/`. The code computes the numbers, names and commands in a question from the current cluster
//! and plan.

pub mod drill;
pub mod quiz;
pub mod variant;
