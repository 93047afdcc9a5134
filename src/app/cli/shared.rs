//! Access to the flags that several commands share.

use super::{
    AddArgs, ApplyArgs, ChangeArgs, Command, DefragArgs, NoTui, PracticeArgs, RemoveArgs, RenewArgs, ReplaceArgs,
    RestoreArgs, RunArgs,
};
use crate::{
    cluster::{MaxUnavailable, inventory::RoleGroups},
    engine::Pace,
    procedures::{Masters, Task},
};

impl Command {
    /// The common arguments of `add`, `remove` and `replace`.
    pub(in crate::app) fn change_args(&self) -> Option<&ChangeArgs> {
        match self {
            Self::Add(AddArgs { common, .. })
            | Self::Remove(RemoveArgs { common, .. })
            | Self::Replace(ReplaceArgs { common, .. }) => Some(common),
            _ => None,
        }
    }

    /// What the command asks of its cluster. `None` if it runs no steps, or edits the cluster file first.
    pub fn task(&self) -> Option<Task> {
        Some(match self {
            Self::Apply(args) => Task { goal: Masters.into(), stop_after: args.run.stop_after },
            Self::Renew(args) => args.task(),
            Self::San(command) => Task::whole(command.goal()),
            Self::Ca(command) => Task::whole(command.goal()),
            Self::Config(command) => Task::whole(command.goal()?.ok()?),
            Self::Encryption(command) if command.mode().target().is_some() => Task::whole(command.goal()),
            Self::Reboot(args) => args.task(),
            Self::Upgrade(args) if args.version.is_some() => args.task(),
            Self::Defrag(args) => args.task(),
            Self::Repair(args) => args.task(),
            Self::Restore(args) => args.task(),
            Self::Recover(args) if !args.prints_objects() => Task::whole(args.procedure()),
            Self::Undo(args) => args.task(),
            Self::Backup(args) if args.verify.is_none() && !args.compares() => Task::whole(args.procedure().ok()?),
            _ => return None,
        })
    }

    fn run_args(&self) -> Option<&RunArgs> {
        match self {
            Self::Apply(ApplyArgs { run, .. })
            | Self::Renew(RenewArgs { run, .. })
            | Self::Defrag(DefragArgs { run, .. })
            | Self::Repair(super::RepairArgs { run, .. })
            | Self::Restore(RestoreArgs { run, .. })
            | Self::Practice(PracticeArgs { run, .. }) => Some(run),
            Self::Recover(args) => Some(&args.target.run),
            Self::Reboot(args) => Some(&args.target.run),
            Self::Upgrade(args) => args.version.map(|_| &args.run),
            Self::San(command) => Some(&command.target().run),
            Self::Ca(command) => Some(&command.target().run),
            Self::Config(command) => Some(&command.mode().target()?.run),
            Self::Encryption(command) => Some(&command.mode().target()?.run),
            _ => self.change_args().map(|args| &args.apply.run),
        }
    }

    /// `None` for a command that runs no steps.
    pub(in crate::app) fn no_tui(&self) -> Option<NoTui> {
        match self {
            Self::Undo(args) => Some(args.no_tui),
            Self::Backup(args) => Some(args.no_tui()),
            _ => self.run_args().map(|run| run.no_tui),
        }
    }

    pub(super) fn pace(&self) -> Option<Pace> {
        match self {
            Self::Undo(args) => args.pace.chosen(),
            Self::Backup(args) => args.pace.chosen(),
            _ => self.run_args()?.pace.chosen(),
        }
    }

    pub(in crate::app) fn max_unavailable(&self) -> Option<MaxUnavailable> {
        match self {
            Self::Plan(args) => args.batches.max_unavailable,
            Self::Undo(args) => args.batches.max_unavailable,
            _ => self.run_args()?.batches.max_unavailable,
        }
    }

    /// `None` unless the command's target is an inventory.
    pub(in crate::app) fn inventory_groups(&self) -> Option<RoleGroups> {
        let groups = match self {
            Self::Check(args) => args.inventory.is_some().then_some(&args.groups),
            _ => self.change_args().filter(|args| args.inventory).map(|args| &args.groups),
        };
        groups.cloned().map(Into::into)
    }

    /// Whether the command compares the wanted masters with those of the live cluster.
    pub(in crate::app) fn compares_masters(&self) -> bool {
        matches!(self, Self::Check(_) | Self::Plan(_) | Self::Apply(_)) || self.change_args().is_some()
    }
}
