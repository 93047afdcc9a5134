//! Any actions of one host as its part of a batch, and how such a batch is shown.

use super::{ActionContext, ActionError, AnyAction, ShortCommand, Shown, batch::PerHost};
use crate::{cluster::HostName, guard::Impact};

/// Actions that run one after the other.
#[derive(Debug)]
pub struct Sequence {
    pub host: HostName,
    pub actions: Vec<Box<dyn AnyAction>>,
}

impl PerHost for Sequence {
    const COUNTS_HOSTS: bool = true;

    fn host(&self) -> HostName {
        self.host.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        self.actions.iter().flat_map(|action| action.impacts()).collect()
    }

    fn shown(batch: &[Self]) -> Shown {
        shown_together(batch.iter().map(|one| (&one.host, one.actions.iter().map(|action| action.shown()).collect())))
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let cx = cx.naming(&self.host);
        for action in &self.actions {
            action.run_boxed(&cx).await?;
        }
        Ok(())
    }
}

/// Describes the actions of several hosts as one. Its title has those of the first host.
pub(super) fn shown_together<'a>(batch: impl Iterator<Item = (&'a HostName, Vec<Shown>)>) -> Shown {
    let mut names = Vec::new();
    let mut titles = None;
    let mut short = Vec::new();
    let commands = scripts_of_hosts(batch.map(|(host, actions)| {
        names.push(host.as_str());
        short.push(actions.iter().flat_map(|shown| shown.short.clone()).collect());
        titles.get_or_insert_with(|| actions.iter().map(|shown| shown.title.as_str()).collect::<Vec<_>>().join("; "));
        (host, actions.into_iter().map(|shown| shown.commands).collect::<Vec<_>>().join("\n\n"))
    }));
    let title = tr!(
        "{n} hosts in parallel: {actions} ({names})",
        n = names.len(),
        actions = titles.unwrap_or_default(),
        names = names.join(", ")
    );
    Shown { host: None, title, commands, short: ShortCommand::in_parallel(short.into_iter()) }
}

/// The scripts of a batch. One that is like an earlier one, often but for a checksum, has only the lines that differ.
pub(super) fn scripts_of_hosts<'a>(scripts: impl Iterator<Item = (&'a HostName, String)>) -> String {
    let mut whole: Vec<(&HostName, String)> = Vec::new();
    let mut lines = Vec::new();
    for (host, script) in scripts {
        let length = script.lines().count();
        let Some((first, model)) = whole.iter().find(|(_, model)| model.lines().count() == length) else {
            lines.push(format!("# {host}\n{script}"));
            whole.push((host, script));
            continue;
        };
        lines.push(tr!("# {host}: same as on {first}", host, first));
        for (number, (line, usual)) in (1..).zip(script.lines().zip(model.lines())) {
            if line != usual {
                lines.push(tr!("#   but line {number} is: {line}", number, line));
            }
        }
    }
    lines.join("\n")
}
