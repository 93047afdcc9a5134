//! Exit codes of the commands.

use std::fmt::Display;

use super::output::print_error;

/// Exit code for invalid input or usage.
pub const BAD_INPUT: u8 = 2;

/// Exit code of a command. With `Err`, the error is already printed.
pub type Code = Result<u8, u8>;

/// Prints an error and returns the exit code for invalid input.
pub fn bad_input(error: impl Display) -> u8 {
    print_error(error);
    BAD_INPUT
}
