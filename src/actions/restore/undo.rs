//! Gives the first master of a restore its old data again.

use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{Halt, Part};
use crate::{
    actions::{
        Action, ActionContext, ActionError, ShortCommand, Shown,
        batch::{Batch, PerHost},
        run::run_op,
    },
    cluster::HostName,
    guard::{Impact, Replacement},
    remote::{
        Do,
        op::{RestoreOp, staged},
    },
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
        halt_for_undo(&self.host, vec![self.etcd.clone()], self.cluster, &self.api_mark)
    }

    fn op(&self) -> Do {
        RestoreOp::Unplace { data: self.data.clone(), wal: self.wal.clone(), kept: self.kept.clone() }.into()
    }

    /// Clients can have written to the restored etcd, such as the apiserver of a master that has returned.
    /// The search for sources skips this hidden directory.
    fn keep_op(&self) -> Do {
        Do::MoveToBackup { path: staged(&self.data).join("member"), backup: self.data.join(".banister-undone") }
    }
}

impl Action for Unrestore {
    fn impacts(&self) -> Vec<Impact> {
        let halt = self.halt();
        [halt.impacts(), Impact::of(&halt.host, [self.op(), self.keep_op()])].concat()
    }

    fn shown(&self) -> Shown {
        let halt = self.halt();
        let short = [halt.short(), ShortCommand::of(&halt.host, [self.op(), self.keep_op()])].concat();
        let commands = [halt.script(), self.op().script(), self.keep_op().script()].join("\n");
        Shown {
            host: Some(halt.host),
            title: tr!("stop the restored etcd, and {action}", action = self.op().summary()),
            commands,
            short,
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let halt = self.halt();
        match cx.reader().on(&halt.host).etcd_data_in(&self.data, self.wal.clone()).await? {
            Some(data) if data.member.is_none_or(|member| member.cluster != self.cluster) => return Ok(()),
            Some(_) => halt.run(cx).await?,
            None => {}
        }
        run_op(cx, &halt.host, &self.op().into()).await?;
        run_op(cx, &halt.host, &self.keep_op().into()).await
    }
}

/// Stops the first apiserver of a restore. The guard refuses that if it has ever been ready. Run logs have it in this form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct StopUnreadyApi {
    pub host: String,
    pub parts: Vec<Part>,
    /// ID of the restored cluster.
    pub cluster: u64,
    pub api_mark: PathBuf,
}

impl StopUnreadyApi {
    pub(in crate::actions) fn action(&self) -> Batch<Halt> {
        Batch(vec![halt_for_undo(&self.host, self.parts.clone(), self.cluster, &self.api_mark)])
    }
}

fn halt_for_undo(host: &str, parts: Vec<Part>, restored: u64, api_mark: &Path) -> Halt {
    let host = HostName::new(host);
    let replacement = Replacement::Undo { restored, host: host.clone(), api_mark: api_mark.into() };
    Halt { host, parts, replacement }
}
