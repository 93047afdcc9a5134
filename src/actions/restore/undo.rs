//! Gives the first master of a restore its old data again.

use std::path::PathBuf;

use serde::{Deserialize, Serialize};

use super::{Halt, Part};
use crate::{
    actions::{Action, ActionContext, ActionError, Shown, batch::PerHost, run::run_op},
    cluster::HostName,
    guard::{Impact, Replacement},
    remote::{Do, op::RestoreOp},
};

/// Does nothing if the old data is still in place: a member without quorum must not restart. Run logs have it in this form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Unrestore {
    pub host: String,
    pub etcd: Part,
    pub data: PathBuf,
    pub wal: Option<PathBuf>,
    pub kept: PathBuf,
    /// ID of the restored cluster.
    pub cluster: u64,
    pub api_mark: PathBuf,
}

impl Unrestore {
    fn halt(&self) -> Halt {
        let host = HostName::new(&self.host);
        let replacement =
            Replacement::Undo { restored: self.cluster, host: host.clone(), api_mark: self.api_mark.clone() };
        Halt { host, parts: vec![self.etcd.clone()], replacement }
    }

    fn op(&self) -> Do {
        RestoreOp::Unplace { data: self.data.clone(), wal: self.wal.clone(), kept: self.kept.clone() }.into()
    }
}

impl Action for Unrestore {
    fn impacts(&self) -> Vec<Impact> {
        let halt = self.halt();
        [halt.impacts(), Impact::of(&halt.host, [self.op()])].concat()
    }

    fn shown(&self) -> Shown {
        let halt = self.halt();
        let commands = format!("{}\n{}", halt.script(), self.op().script());
        Shown {
            host: Some(halt.host),
            title: tr!("stop the restored etcd, and {action}", action = self.op().summary()),
            commands,
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let halt = self.halt();
        match cx.reader().on(&halt.host).etcd_data_in(&self.data, self.wal.clone()).await? {
            Some(data) if data.member.is_none_or(|member| member.cluster != self.cluster) => return Ok(()),
            Some(_) => halt.run(cx).await?,
            None => {}
        }
        run_op(cx, &halt.host, &self.op().into()).await
    }
}
