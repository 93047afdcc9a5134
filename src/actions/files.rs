//! Waits for files that a program creates.

use std::{path::PathBuf, time::Duration};

use super::{ActionError, Observer, Shown, wait::Condition};
use crate::{
    cluster::HostName,
    remote::{FileKind, Look},
};

/// All these files or sockets exist on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathsExist {
    pub host: HostName,
    pub paths: Vec<PathBuf>,
}

impl Condition for PathsExist {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let paths = self.paths.iter().map(|path| path.display().to_string()).collect::<Vec<_>>().join(", ");
        Shown {
            host: Some(self.host.clone()),
            title: tr!("wait for {paths} (at most {seconds} s)", paths, seconds = limit.as_secs()),
            commands: Look::Stat { paths: self.paths.clone() }.script(),
        }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let states = observer.remote.on(&self.host).stat_any_mode(self.paths.clone()).await?;
        let missing = states.iter().filter(|state| state.kind == FileKind::Absent);
        Ok(missing.map(|state| tr!("{path} is missing", path = state.path.display())).collect())
    }
}
