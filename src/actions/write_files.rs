//! Writes the files of one host for a rollout, unless one of them has changed since the plan was made.

use std::path::PathBuf;

use super::{
    ActionContext, ActionError, ShortCommand, Shown, batch::PerHost, fail, run::run_op, sequence::scripts_of_hosts,
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::SIDE_BY_SIDE,
    lang::some_of,
    remote::{Op, RemoteError},
};

#[derive(Debug, Clone)]
pub struct HostWrites {
    pub host: HostName,
    /// Each existing file that `ops` replace, with its checksum.
    pub expected: Vec<(PathBuf, String)>,
    pub ops: Vec<Op>,
    /// The writes whose failure is only reported. They run first, because the others tell that the host is done.
    pub optional: Vec<Op>,
    pub short: Vec<String>,
}

impl HostWrites {
    fn all_ops(&self) -> impl Iterator<Item = &Op> {
        self.optional.iter().chain(&self.ops)
    }
}

impl PerHost for HostWrites {
    const AT_ONCE: usize = SIDE_BY_SIDE;

    fn host(&self) -> HostName {
        self.host.clone()
    }

    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.all_ops().cloned())
    }

    fn shown(batch: &[Self]) -> Shown {
        let hosts: Vec<_> = batch.iter().map(|one| one.host.to_string()).collect();
        let script = |one: &Self| one.all_ops().map(Op::script).collect::<Vec<_>>().join("\n\n");
        let short = |one: &Self| one.short.iter().map(|line| ShortCommand::on(&one.host, line)).collect();
        Shown {
            host: if let [only] = batch { Some(only.host.clone()) } else { None },
            title: tr!("write the files on {hosts}", hosts = some_of(&hosts)),
            commands: scripts_of_hosts(batch.iter().map(|one| (&one.host, script(one)))),
            short: ShortCommand::in_parallel(batch.iter().map(short)),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let host = &self.host;
        let now =
            cx.reader().on(host).stat_any_mode(self.expected.iter().map(|(path, _)| path.clone()).collect()).await?;
        let mut both = self.expected.iter().zip(now);
        if let Some(((path, _), _)) = both.find(|((_, sum), now)| now.sha256.as_ref() != Some(sum)) {
            let name = format!("{host}:{}", path.display());
            return fail(tr!("{name} has changed since this step was planned; run again", name));
        }
        for op in &self.optional {
            match run_op(cx, host, op).await {
                Err(ActionError::Remote(why @ RemoteError::Failed { .. })) => cx.say(tr!("not changed: {why}", why)),
                result => result?,
            }
        }
        for op in &self.ops {
            run_op(cx, host, op).await?;
        }
        Ok(())
    }
}
