//! Tests that run only in Chinese.

mod scale_out;
mod words;
