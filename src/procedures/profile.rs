//! The facts about a procedure that do not depend on the cluster.

use crate::inspect::Remedy;

#[derive(Debug, Clone, Copy)]
pub struct Profile {
    /// Its name in backup directories and in JSON.
    pub id: &'static str,
    /// Its name on the screens, in the current language.
    pub title: &'static str,
    pub nature: Nature,
    pub listing: Listing,
    pub urgency: Urgency,
    /// It fixes the findings that have this remedy.
    pub remedy: Option<Remedy>,
}

impl Profile {
    /// The profile of an ordinary change that is always in the menu.
    pub(super) fn new(id: &'static str, title: &'static str) -> Self {
        Self { id, title, nature: Nature::Change, listing: Listing::Always, urgency: Urgency::Usual, remedy: None }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Nature {
    Change,
    /// It runs every day and changes nothing, so `undo` and `report` ignore its run logs.
    Routine,
    /// It reverses the steps of other runs.
    Undo,
}

/// When the menu has a line for a procedure.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Listing {
    Always,
    /// It is a command of its own, but only the line of another procedure leads to it.
    Indirect,
    /// It is a part of another command, and is not among the actions in JSON either.
    Never,
}

/// Of several recommended lines of the menu, the cursor starts on the most urgent one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
pub enum Urgency {
    /// Nothing is broken.
    Precaution,
    #[default]
    Usual,
    /// etcd refuses writes, or soon will.
    Emergency,
    /// It includes the other remedies, in the right order.
    Repair,
}
