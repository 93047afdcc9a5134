//! Finds nginx and haproxy in `/proc`, and the files on the host behind the paths that they see.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
};

use super::{processes::Program, script};
use crate::remote::clean;

pub fn script() -> String {
    script!("proxies.sh").render()
}

/// The main process of nginx or haproxy.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ProxyProcess {
    pub program: Program,
    pub pid: u32,
    pub is_root: bool,
    pub cgroup: String,
    /// As the process sees it, like the next two.
    pub executable: String,
    pub directory: PathBuf,
    pub args: Vec<String>,
    /// Start of the newest process, in clock ticks since the host's boot. It has read the files then.
    pub last_start: u64,
    /// Paths on the host, by their paths in the container.
    pub mounts: BTreeMap<PathBuf, PathBuf>,
    /// Files in the container that have lost their name on the host. They can have got it again.
    pub unlinked: Vec<PathBuf>,
}

/// A part of a file system, and where it appears.
struct Mount {
    device: String,
    root: PathBuf,
    at: PathBuf,
    is_deleted: bool,
}

impl Mount {
    fn parse(fields: &str) -> Option<Self> {
        let mut fields = fields.split(' ').map(|field| field.replace("\\040", " "));
        let (device, root, at) = (fields.next()?, fields.next()?, fields.next()?);
        let kept = root.strip_suffix("//deleted");
        Some(Self { device, root: kept.unwrap_or(&root).into(), at: at.into(), is_deleted: kept.is_some() })
    }

    /// Path of the same files among the mounts of the host.
    fn on_host(&self, host: &[Self]) -> Option<PathBuf> {
        let same = host.iter().filter(|own| own.device == self.device && self.root.starts_with(&own.root));
        let widest = same.min_by_key(|own| (own.root.as_os_str().len(), own.at.as_os_str().len()))?;
        Some(widest.at.join(self.root.strip_prefix(&widest.root).ok()?).components().collect())
    }
}

impl ProxyProcess {
    /// Parses `PROGRAM PID`.
    fn new(words: &str) -> Option<Self> {
        let (name, pid) = words.split_once(' ')?;
        Some(Self {
            program: [Program::Nginx, Program::Haproxy].into_iter().find(|program| program.name() == name)?,
            pid: pid.parse().ok()?,
            is_root: false,
            cgroup: String::new(),
            executable: String::new(),
            directory: PathBuf::new(),
            args: Vec::new(),
            last_start: 0,
            mounts: BTreeMap::new(),
            unlinked: Vec::new(),
        })
    }

    fn add_mount(&mut self, mount: &Mount, host: &[Mount]) {
        let Some(path) = mount.on_host(host).filter(|_| mount.at != Path::new("/")) else { return };
        if mount.is_deleted {
            self.unlinked.push(mount.at.clone());
        }
        self.mounts.insert(mount.at.clone(), path);
    }
}

/// Parses the output of [`Look::Proxies`](crate::remote::Look::Proxies), and removes control characters.
pub fn parse(text: &str) -> Vec<ProxyProcess> {
    let lines = text.lines().filter_map(|line| line.split_once(' ')).map(|(key, value)| (key, clean::line(value)));
    let host: Vec<_> =
        lines.clone().filter(|(key, _)| *key == "host").filter_map(|(_, mount)| Mount::parse(&mount)).collect();
    let mut found: Vec<ProxyProcess> = Vec::new();
    for (key, value) in lines {
        match (key, found.last_mut()) {
            ("proxy", _) => found.extend(ProxyProcess::new(&value)),
            ("uid", Some(process)) => process.is_root = value == "0",
            ("cgroup", Some(process)) => process.cgroup = value,
            ("exe", Some(process)) => process.executable = value.trim_end().trim_end_matches(" (deleted)").into(),
            ("cwd", Some(process)) => process.directory = value.trim_end().into(),
            ("arg", Some(process)) => process.args.push(value),
            ("start", Some(process)) => process.last_start = process.last_start.max(value.parse().unwrap_or(0)),
            ("mount", Some(process)) => Mount::parse(&value).iter().for_each(|mount| process.add_mount(mount, &host)),
            _ => {}
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    #[test]
    fn a_renamed_nginx_is_found_with_the_files_that_its_container_mounts() {
        let place = Place::new();
        for (pid, parent, comm, cmdline) in [
            (20, 1, "kube-lb", "nginx: master process /lb/kube-lb -c /lb/lb.conf\0"),
            (21, 20, "kube-lb", "nginx: worker process\0"),
            (30, 1, "haproxy", "haproxy\0-W\0"),
            (31, 30, "haproxy", "haproxy\0-W\0"),
            (40, 1, "less", "less\0nginx.conf\0"),
        ] {
            let put = |name: &str, text: &str| place.put(&format!("proc/{pid}/{name}"), text, 0o644);
            put("comm", &format!("{comm}\n"));
            put("cmdline", cmdline);
            put("status", &format!("PPid:\t{parent}\nUid:\t0\t0\t0\t0\n"));
        }
        let mounts = "1 1 0:50 / / rw\n2 1 8:2 /srv/my\\040lb /lb rw\n3 1 8:1 /etc/a.conf//deleted /a.conf rw\n4 1 0:9 / /tmp rw\n";
        place.put("proc/20/mountinfo", mounts, 0o444);
        place.put("proc/self/mountinfo", "1 1 8:1 / / rw\n2 1 8:2 /srv /data rw\n3 1 0:50 / /run/rootfs rw\n", 0o444);
        let script = script().replace("/proc/", &format!("{}/", place.path("proc").display()));
        let found = parse(&String::from_utf8(place.shell(&script).output().unwrap().stdout).unwrap());
        let [nginx, haproxy] = &found[..] else { panic!("{found:?}") };
        assert_eq!((nginx.program, nginx.is_root, haproxy.pid), (Program::Nginx, true, 30));
        assert_eq!(format!("{:?}", nginx.mounts), r#"{"/a.conf": "/etc/a.conf", "/lb": "/data/my lb"}"#);
        assert_eq!(nginx.unlinked, [Path::new("/a.conf")]);
    }
}
