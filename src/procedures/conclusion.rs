//! The result of a command, in the four parts that the result page, the plain output and JSON show.

use serde::Serialize;

#[derive(Debug, Clone, PartialEq, Eq, Default, Serialize)]
pub struct Conclusion {
    pub verified: Vec<String>,
    pub not_tested: Vec<String>,
    /// What remains for the operator.
    pub to_do: Vec<String>,
    /// `None` until the run logs have been read.
    pub rollback: Option<Reversal>,
}

/// Whether a command can be rolled back.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Reversal {
    /// `None` if there is no rollback.
    pub command: Option<String>,
    /// What the command rolls back, or why there is none.
    pub text: String,
}

impl Reversal {
    pub(super) fn none(why: &str) -> Self {
        Self { command: None, text: why.into() }
    }

    pub fn sentence(&self) -> String {
        match &self.command {
            Some(command) => tr!("`{command}` {effect}", command, effect = self.text),
            None => tr!("none: {why}", why = self.text),
        }
    }
}

impl Conclusion {
    /// The lines for a shell. The tasks come last, where they remain on the screen.
    pub fn lines(&self) -> Vec<String> {
        let verified = self.verified.iter().map(|result| tr!("verified: {result}", result));
        let not_tested = self.not_tested.iter().map(|what| tr!("not tested: {what}", what));
        let rollback = self.rollback.iter().map(|reversal| tr!("rollback: {how}", how = reversal.sentence()));
        let results = verified.chain(not_tested).chain(rollback).map(|line| format!("[result] {line}"));
        results.chain(self.task_lines()).collect()
    }

    pub fn task_lines(&self) -> Vec<String> {
        self.to_do.iter().map(|task| format!("[next] {task}")).collect()
    }
}
