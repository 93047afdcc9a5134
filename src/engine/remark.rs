//! What a step tells the operator besides the lines of its verification.

/// A sentence for one part of a command's result.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Remark {
    /// One of the results that the text of a probe combines. A step that is already done has no verification to list them.
    Verified(String),
    /// A check that the step has skipped, or cannot make.
    NotTested(String),
    /// What the operator must do after the run.
    Task(String),
    /// A task that a later stage of the same command can outdate, such as the path of the current admin kubeconfig.
    Provisional(String),
}

impl Remark {
    pub fn text(&self) -> &str {
        let (Self::Verified(text) | Self::NotTested(text) | Self::Task(text) | Self::Provisional(text)) = self;
        text
    }

    /// Its text, if it is for the operator to act on.
    pub fn task(&self) -> Option<&str> {
        matches!(self, Self::Task(_) | Self::Provisional(_)).then(|| self.text())
    }
}
