//! Runs phases of `kubeadm join`.

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, copy::CopyFile, run::run_op};
use crate::{
    cluster::HostName,
    formats::secrets::masked,
    guard::Impact,
    remote::{
        Content, Do, Op, Put,
        op::{JoinPhase, Owner},
        short::word,
    },
};

const CONFIG: &str = "join.yaml";

/// Runs phases on a new master. The configuration and the kubeconfig that it names exist only during this action.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Join {
    pub host: HostName,
    pub phases: Vec<JoinPhase>,
    pub config: String,
    /// Administrator's kubeconfig of an existing master. `config` names the copy.
    pub kubeconfig: CopyFile,
    /// Replaces the copy if its endpoint does not answer yet: the same file with the address of an existing master.
    pub bypass: Option<Content>,
}

impl Join {
    fn short(&self) -> Vec<ShortCommand> {
        let (make, phases, remove) = self.ops();
        let short = |op: Op| match &op {
            Op::Put(Put::WriteFile { path, .. }) if path.ends_with(CONFIG) => {
                let lines: Vec<_> = masked(&self.config).lines().map(word).collect();
                let command = format!(r"printf '%s\n' {} >{}", lines.join(" "), word(&path.to_string_lossy()));
                vec![ShortCommand::on(&self.host, command)]
            }
            _ => ShortCommand::of(&self.host, [op]),
        };
        let rest = phases.into_iter().chain([remove]).flat_map(short).collect();
        [ShortCommand::of(&self.host, [make]), self.kubeconfig.shown().short, rest].concat()
    }

    /// Operations before and after the copy of the kubeconfig, and the last one.
    fn ops(&self) -> (Op, Vec<Op>, Op) {
        let dir = self.kubeconfig.to_path.parent().unwrap_or(&self.kubeconfig.to_path).to_owned();
        let path = dir.join(CONFIG);
        let write = |path, content| Put::WriteFile { path, content, mode: 0o600, owner: Owner::root(), backup: None };
        let bypass = self.bypass.clone().map(|content| write(self.kubeconfig.to_path.clone(), content));
        let writes = bypass.into_iter().chain([write(path.clone(), Content::Text(self.config.clone()))]);
        let phase = |phase: &JoinPhase| Do::KubeadmJoin { phase: *phase, config: path.clone() }.into();
        let phases = writes.map(Op::from).chain(self.phases.iter().map(phase)).collect();
        let make = Do::MakeDir { path: dir.clone(), mode: 0o700, owner: Owner::root() };
        (make.into(), phases, Do::RemoveTree { path: dir }.into())
    }
}

impl Action for Join {
    fn impacts(&self) -> Vec<Impact> {
        let (make, phases, remove) = self.ops();
        [self.kubeconfig.impacts(), Impact::of(&self.host, phases.into_iter().chain([make, remove]))].concat()
    }

    fn shown(&self) -> Shown {
        let names: Vec<_> = self.phases.iter().map(|phase| phase.words()).collect();
        let (make, phases, remove) = self.ops();
        let phases = phases.iter().map(Op::script).collect::<Vec<_>>().join("\n\n");
        Shown {
            host: Some(self.host.clone()),
            title: tr!("run `kubeadm join phase` for {phases}", phases = names.join(", ")),
            commands: [make.script(), self.kubeconfig.shown().commands, phases, remove.script()].join("\n\n"),
            short: self.short(),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let (make, phases, remove) = self.ops();
        run_op(cx, &self.host, &make).await?;
        let run = async {
            self.kubeconfig.run(cx).await?;
            for op in &phases {
                run_op(cx, &self.host, op).await?;
            }
            Ok(())
        };
        let ran = run.await;
        // Also after a failure: the kubeconfig gives access to the whole cluster.
        let removed = run_op(cx, &self.host, &remove).await;
        ran.and(removed)
    }
}
