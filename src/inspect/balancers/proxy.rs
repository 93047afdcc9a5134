//! nginx and haproxy on a worker, as a unit, a static pod or a plain container.

use std::path::{Path, PathBuf};

use super::{
    Setup,
    setup::{Processes, Unread, named_in},
};
use crate::{
    cluster::HostName,
    inspect::Runs,
    remote::{
        Reader, RemoteError,
        op::Starter,
        script::{processes::Program, proxy::ProxyProcess},
    },
};

/// Without `-c`, nginx reads one of these.
const NGINX_CONF: [&str; 3] =
    ["/etc/nginx/nginx.conf", "/usr/local/nginx/conf/nginx.conf", "/usr/local/openresty/nginx/conf/nginx.conf"];

/// Maximum number of instances that are read on one host.
const MOST: usize = 8;

/// An instance that belongs to the host, and its files.
#[derive(Debug, Clone)]
pub struct LocalProxy {
    pub setup: Setup,
    /// Files on the host of which its container still has an older version.
    pub replaced: Vec<PathBuf>,
}

impl LocalProxy {
    /// The instances on a host. An inner error says why one cannot be read.
    pub async fn read_all(remote: &Reader, host: &HostName) -> Result<Vec<Result<Self, String>>, RemoteError> {
        let mut processes = remote.on(host).proxies().await?;
        // After a reload, an old haproxy can still finish its connections.
        processes.sort_by_key(|process| (process.cgroup.clone(), std::cmp::Reverse(process.last_start)));
        processes.dedup_by_key(|process| (process.cgroup.clone(), process.program));
        let mut found = Vec::new();
        for process in processes {
            let Some(starter) = starter_of(remote, host, &process).await? else { continue };
            match Self::read(remote, host, process, starter).await {
                Ok(proxy) => found.push(Ok(proxy)),
                Err(Unread::Because(why)) => found.push(Err(why)),
                Err(Unread::Unmanaged) => {}
            }
            if found.len() == MOST {
                break;
            }
        }
        Ok(found)
    }

    async fn read(remote: &Reader, host: &HostName, process: ProxyProcess, starter: Starter) -> Result<Self, Unread> {
        let mut setup = Setup::stopped(host, process.program, starter, Vec::new());
        setup.balancer.executable.clone_from(&process.executable);
        setup.processes = Some(Processes { count: 1, ports: Vec::new(), last_start: process.last_start });
        if setup.balancer.unit().is_none() {
            let root = ("/".into(), format!("/proc/{}/root", process.pid).into());
            setup.mounts = process.mounts.clone().into_iter().chain([root]).collect();
        }
        if process.program == Program::Haproxy {
            setup.roots =
                named_in(process.program, &process.args).iter().map(|file| process.directory.join(file)).collect();
        } else {
            let flags = NginxFlags::in_title(process.args.first().map_or("", String::as_str));
            for conf in flags.candidates() {
                let Some(path) = setup.path_of(&conf) else { continue };
                if remote.on(host).secret(&path).await?.is_some() {
                    setup.balancer.arguments = flags.for_test(&conf);
                    setup.roots = vec![conf];
                    break;
                }
            }
        }
        setup.read_files(remote.on(host)).await?;
        let mut replaced = Vec::new();
        for file in
            setup.balancer.files.iter().filter(|file| process.unlinked.contains(&file.seen_as)).collect::<Vec<_>>()
        {
            let inside = PathBuf::from(format!("/proc/{}/root{}", process.pid, file.seen_as.display()));
            if remote.on(host).secret(&inside).await? != remote.on(host).secret(&file.on_host).await? {
                replaced.push(file.on_host.clone());
            }
        }
        Ok(Self { setup, replaced })
    }

    /// Whether a file of its setup is only in the image of its container, where a change would not last.
    pub fn is_in_image(path: &Path) -> bool {
        path.starts_with("/proc")
    }
}

/// `None` for a process of a user, or in a pod that the API has created. A test of its files runs its program as root.
async fn starter_of(remote: &Reader, host: &HostName, process: &ProxyProcess) -> Result<Option<Starter>, RemoteError> {
    Ok(match Runs::of(&process.cgroup) {
        Runs::Unit(unit) if process.is_root => {
            // A process that was started by hand is in the unit of sshd or cron.
            let is_own = remote.on(host).unit(&unit).await?.main_pid == process.pid;
            (is_own || unit.contains(process.program.name())).then_some(Starter::Unit(unit))
        }
        Runs::Pod(uid) if !uid.contains('-') => Some(Starter::Container),
        Runs::Container(_) => Some(Starter::Container),
        _ => None,
    })
}

/// The flags of nginx that decide which files it reads, and how.
#[derive(Debug, Default)]
struct NginxFlags<'a> {
    conf: Option<&'a str>,
    prefix: Option<&'a str>,
    directives: Option<&'a str>,
}

impl<'a> NginxFlags<'a> {
    fn in_title(title: &'a str) -> Self {
        let value = |flag: &str| title.split_once(flag)?.1.split_whitespace().next();
        let directives = title.split_once(" -g ").and_then(|(_, rest)| rest.get(..=rest.rfind(';')?));
        Self { conf: value(" -c "), prefix: value(" -p "), directives }
    }

    fn candidates(&self) -> Vec<PathBuf> {
        let below_prefix = |path: &str| Path::new(self.prefix.unwrap_or("/usr/local/nginx")).join(path);
        match self.conf {
            Some(conf) => vec![below_prefix(conf)],
            None => self
                .prefix
                .iter()
                .map(|_| below_prefix("conf/nginx.conf"))
                .chain(NGINX_CONF.map(PathBuf::from))
                .collect(),
        }
    }

    fn for_test(&self, conf: &Path) -> Vec<String> {
        let conf = conf.to_string_lossy();
        let flags = [("-c", Some(&*conf)), ("-p", self.prefix), ("-g", self.directives)];
        flags.into_iter().filter_map(|(flag, value)| Some([flag, value?])).flatten().map(str::to_owned).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nginx_is_tested_with_the_flags_in_its_title() {
        for (title, expected) in [
            ("nginx -g daemon off; load_module /m.so;", "-c|/etc/nginx/nginx.conf|-g|daemon off; load_module /m.so;"),
            ("/lb/kube-lb -c /lb/lb.conf -p /lb", "-c|/lb/lb.conf|-p|/lb"),
            ("nginx -p /lb -g daemon off; -c a.conf", "-c|/lb/a.conf|-p|/lb|-g|daemon off;"),
        ] {
            let flags = NginxFlags::in_title(title);
            assert_eq!(flags.for_test(&flags.candidates()[0]).join("|"), expected);
        }
    }
}
