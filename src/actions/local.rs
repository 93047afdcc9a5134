//! Deletes directories on the operator's machine.

use std::{io::ErrorKind, path::PathBuf};

use super::{Action, ActionContext, ActionError, ShortCommand, Shown};
use crate::{guard::Impact, remote::short::files};

#[derive(Debug)]
pub struct DeleteLocalDirs(pub Vec<PathBuf>);

impl Action for DeleteLocalDirs {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let command = format!("rm -rf {}", files(&self.0));
        Shown {
            host: None,
            title: tr!("delete {n} directory on this machine" | "delete {n} directories on this machine" % self.0.len()),
            commands: command.clone(),
            short: vec![ShortCommand::anywhere(command)],
        }
    }

    async fn run(&self, _: &ActionContext) -> Result<(), ActionError> {
        for path in &self.0 {
            match tokio::fs::remove_dir_all(path).await {
                Err(why) if why.kind() != ErrorKind::NotFound => {
                    return Err(ActionError::Local { path: path.clone(), why: why.to_string() });
                }
                _ => {}
            }
        }
        Ok(())
    }
}
