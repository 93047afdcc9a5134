//! Tests of the cluster file.

mod hostile;
mod keys;
mod old_keys;
mod samples;
mod typed;
