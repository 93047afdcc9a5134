//! Waits for static pods, and for the sockets that they create.

use std::{path::PathBuf, time::Duration};

use super::{ActionError, Observer, Shown, crashes::Watched, wait::Condition};
use crate::{
    cluster::HostName,
    inspect::outage::Subject,
    remote::{FileKind, Look, script::pod_log::StaticContainer},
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
            short: Vec::new(),
        }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let states = observer.remote.on(&self.host).stat_any_mode(self.paths.clone()).await?;
        let missing = states.iter().filter(|state| state.kind == FileKind::Absent);
        Ok(missing.map(|state| tr!("{path} is missing", path = state.path.display())).collect())
    }
}

/// These containers of static pods run on a host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PodsRun {
    pub host: HostName,
    pub containers: Vec<StaticContainer>,
}

impl Condition for PodsRun {
    const PAUSE: Duration = Duration::from_secs(2);

    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let pods = self.containers.iter().map(|container| container.pod.as_str()).collect::<Vec<_>>().join(", ");
        let title = tr!("wait until these pods run: {pods} (at most {seconds} s)", pods, seconds = limit.as_secs());
        Shown { host: Some(self.host.clone()), title, commands: String::new(), short: Vec::new() }
    }

    fn watched(&self) -> Vec<Watched> {
        let subjects = self.containers.iter().cloned().map(Subject::Pod);
        subjects.map(|subject| Watched { host: self.host.clone(), subject }).collect()
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let mut missing = Vec::new();
        for container in &self.containers {
            if !observer.remote.on(&self.host).pod_log(container, false).await?.is_running {
                missing.push(tr!("{host}: {name} has not started yet", host = self.host, name = container.pod));
            }
        }
        Ok(missing)
    }
}
