//! A drill on the screen: its task and score, the shell with its editor, and the debrief.

pub mod prompt;
pub mod shell_page;
pub mod task;
pub mod task_page;
