//! Tests of the cluster file.

mod hostile;
mod keys;
mod samples;
mod typed;
