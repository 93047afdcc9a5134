//! Runs one operation on one host.

use super::{Action, ActionContext, ActionError, ShortCommand, Shown};
use crate::{
    cluster::HostName,
    guard::Impact,
    remote::{Io, Op, lines::lines},
};

/// One operation on one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunOp {
    pub host: HostName,
    pub op: Op,
}

impl Action for RunOp {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, [self.op.clone()])
    }

    fn shown(&self) -> Shown {
        Shown {
            host: Some(self.host.clone()),
            title: self.op.summary(),
            commands: self.op.script(),
            short: ShortCommand::of(&self.host, [self.op.clone()]),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        run_op(cx, &self.host, &self.op).await
    }
}

/// An operation whose purpose gives it a better short form than its own, such as the origin of a file's content.
#[derive(Debug)]
pub struct RunOpAs {
    pub action: RunOp,
    pub short: String,
}

impl Action for RunOpAs {
    fn impacts(&self) -> Vec<Impact> {
        self.action.impacts()
    }

    fn shown(&self) -> Shown {
        Shown { short: vec![ShortCommand::on(&self.action.host, &self.short)], ..self.action.shown() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        self.action.run(cx).await
    }
}

/// Operations with one purpose, which several hosts can run in parallel.
#[derive(Debug, Clone)]
pub struct RunOps {
    pub host: HostName,
    pub title: String,
    pub ops: Vec<Op>,
}

impl super::batch::PerHost for RunOps {
    fn host(&self) -> HostName {
        self.host.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.ops.clone())
    }

    fn shown(batch: &[Self]) -> Shown {
        let scripts = batch.iter().flat_map(|one| one.ops.iter().map(|op| format!("# {}\n{}", one.host, op.script())));
        let title = batch.first().map(|one| one.title.clone()).unwrap_or_default();
        Shown {
            host: None,
            title,
            commands: scripts.collect::<Vec<_>>().join("\n"),
            short: ShortCommand::in_parallel(batch.iter().map(|one| ShortCommand::of(&one.host, one.ops.clone()))),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        for op in &self.ops {
            run_op(cx, &self.host, op).await?;
        }
        Ok(())
    }
}

/// Runs an operation and reports its standard error as progress. A non-zero exit status is an error.
pub async fn run_op(cx: &ActionContext, host: &HostName, op: &Op) -> Result<(), ActionError> {
    if !matches!(op, Op::Look(_)) {
        cx.lock.still().await?;
    }
    let (lines, mut arriving) = lines();
    let run = cx.run(host, op, Io { lines: Some(lines), ..Io::default() });
    let relay = async {
        while let Some(line) = arriving.next().await {
            cx.say(line);
        }
    };
    let (output, ()) = tokio::join!(run, relay);
    output?.checked(host, op)?;
    Ok(())
}
