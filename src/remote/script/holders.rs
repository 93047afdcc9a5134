//! Finds the processes that hold files because they mount or name them, and ends a container of a static pod. Both use
//! only `/proc` and kubelet's directories, so they work with each container runtime.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::{Path, PathBuf},
};

use serde::{Deserialize, Serialize};

use super::{as_words, script};
use crate::remote::clean;

/// Seconds that a container gets to end by itself.
const GRACE: u32 = 10;

/// A container that kubelet has created.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct PodContainer {
    pub namespace: String,
    /// That of a static pod ends with the name of its node.
    pub pod: String,
    pub name: String,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hold {
    /// Its arguments or its environment have the path.
    Names,
    Mounts,
    /// It mounts the file that had this path before.
    MountsReplaced,
}

/// A process that holds a file, or that runs in a static pod.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Holder {
    pub pid: u32,
    /// Start time in clock ticks since the host's boot.
    pub start: u64,
    /// The first 15 characters of the program's name.
    pub program: String,
    pub cgroup: String,
    pub container: Option<PodContainer>,
    pub is_static: bool,
    /// Files that were asked for, and directories above them.
    pub holds: BTreeMap<PathBuf, Hold>,
}

/// Start of the line in `mountinfo` for the termination log, which kubelet mounts in each container from
/// `pods/UID/containers/NAME`. The UID of a static pod has no dashes.
const POD_MOUNT: &str = "^[0-9]+ [0-9]+ [0-9:]+ [^ ]*/pods/";

/// The files and the directories above them, except `/`.
pub fn with_dirs(files: &[PathBuf]) -> Vec<PathBuf> {
    let all: BTreeSet<_> = files.iter().flat_map(|file| file.ancestors()).filter(|p| p.parent().is_some()).collect();
    all.into_iter().map(Path::to_owned).collect()
}

pub fn script(files: &[PathBuf]) -> String {
    script!("holders.sh").args(as_words(&with_dirs(files))).word("pod_mount", POD_MOUNT).render()
}

/// Parses the output of [`Look::Holders`](crate::remote::Look::Holders). The oldest process comes first.
pub fn parse(text: &str) -> Vec<Holder> {
    // Links can lead to the same place.
    let mut places: BTreeMap<String, Vec<PathBuf>> = BTreeMap::new();
    // `None` for a process that has ended during the search.
    let mut found: Vec<Option<Holder>> = Vec::new();
    for line in text.lines().map(clean::line) {
        let (key, value) = line.split_once(' ').unwrap_or_default();
        match (key, &value.splitn(3, ' ').collect::<Vec<_>>()[..]) {
            ("place", [device, root, path]) => places.entry(format!("{device} {root}")).or_default().push(path.into()),
            ("process", words) => found.push(Holder::new(words)),
            _ => found.last_mut().into_iter().flatten().for_each(|holder| holder.add(key, value.trim(), &places)),
        }
    }
    let mut found: Vec<_> = found.into_iter().flatten().collect();
    found.sort_by_key(|holder| (holder.start, holder.pid));
    found
}

impl Holder {
    fn new(words: &[&str]) -> Option<Self> {
        let [pid, start, program] = words else { return None };
        Some(Self { pid: pid.parse().ok()?, start: start.parse().ok()?, program: (*program).into(), ..Self::default() })
    }

    fn add(&mut self, key: &str, value: &str, places: &BTreeMap<String, Vec<PathBuf>>) {
        match key {
            "cgroup" => value.clone_into(&mut self.cgroup),
            "container" => {
                let is_name = |word: &&str| word.chars().all(|c| c.is_ascii_alphanumeric() || "-.".contains(c));
                let words: Vec<_> = value.split([' ', '_']).take_while(is_name).collect();
                if let [name, namespace, pod, uid] = words[..] {
                    self.container =
                        Some(PodContainer { namespace: namespace.into(), pod: pod.into(), name: name.into() });
                    self.is_static = !uid.contains('-');
                }
            }
            "has" if value.starts_with('/') => drop(self.holds.insert(value.into(), Hold::Names)),
            "has" => {
                let replaced = value.strip_suffix("//deleted").map(|place| (place, Hold::MountsReplaced));
                let (place, hold) = replaced.unwrap_or((value, Hold::Mounts));
                self.holds.extend(places.get(place).into_iter().flatten().map(|path| (path.clone(), hold)));
            }
            _ => {}
        }
    }
}

/// Sends SIGTERM to the main process of a container, and SIGKILL to all that are left after some seconds. A kubelet that
/// has not reached the API since its start deletes no pod, so renaming the manifest would not end a pod that holds the
/// API's address. But it starts a container again.
pub fn end(container: &PodContainer) -> String {
    script!("end-container.sh")
        .word("pod", format!("{}_{}", container.namespace, container.pod))
        .word("container", &container.name)
        .word("grace", GRACE)
        .word("pod_mount", POD_MOUNT)
        .render()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    const UID: &str = "0123456789abcdef0123456789abcdef";

    fn start(place: &Place, pid: u32, comm: &str, root: &str, files: &[(&str, &str)]) {
        let stat = format!("{pid} ({comm}) S {}\n", format!("{pid} ").repeat(40));
        let usual = [("comm", &*format!("{comm}\n")), ("stat", &stat), ("cgroup", "0::/system.slice/a.service\n")];
        for (name, text) in usual.iter().chain(files) {
            place.put(&format!("proc/{pid}/{name}"), text, 0o644);
        }
        place.link(&format!("proc/{pid}/root"), root);
    }

    #[test]
    fn mounts_and_names_are_found_and_nothing_else_is_printed() {
        let place = Place::new();
        let file = place.put("etc/kubernetes/admin.conf", "", 0o600);
        let dir = file.parent().unwrap();
        // The directory is a file system of its own.
        place.program(
            "findmnt",
            &format!("case $5 in {0}*) echo '8:2 / {0}' ;; *) echo '8:1 / /' ;; esac", dir.display()),
        );
        place.put(&format!("log/kube-system_kube-vip-m1_{UID}/x"), "", 0o644);
        let vip = format!(
            "5 4 8:2 /admin.conf//deleted /a ro - x\n6 4 8:1 /var/lib/kubelet/pods/{UID}/containers/vip/1 /dev/t rw - x\n"
        );
        start(&place, 11, "kube-vip", "/tmp", &[("mountinfo", &vip)]);
        start(&place, 12, "exporter", "/tmp", &[("mountinfo", "5 4 8:2 / /k ro - x\n")]);
        start(&place, 13, "other", "/tmp", &[("mountinfo", "5 4 8:1 / /host ro - x\n")]);
        let environ = format!("TOKEN=hidden\0KUBECONFIG={}\0", file.display());
        start(&place, 14, "agent", "/", &[("environ", &environ), ("mountinfo", "5 4 8:2 / /k rw - x\n")]);

        let within = |name: &str| format!("{}/", place.path(name).display());
        let script = script(std::slice::from_ref(&file));
        let script = script.replace("/proc/", &within("proc")).replace("/var/log/pods/", &within("log"));
        let out = String::from_utf8(place.shell(&script).output().unwrap().stdout).unwrap();
        assert!(!out.contains("hidden"), "{out}");
        let found = parse(&out);
        let holds: Vec<_> = found.iter().flat_map(|h| h.holds.iter().map(|(p, hold)| (h.pid, &**p, *hold))).collect();
        assert_eq!(
            holds,
            [(11, &*file, Hold::MountsReplaced), (12, dir, Hold::Mounts), (14, &file, Hold::Names)],
            "{out}"
        );
        let vip = PodContainer { namespace: "kube-system".into(), pod: "kube-vip-m1".into(), name: "vip".into() };
        assert_eq!((&found[0].container, found[0].is_static, found[0].start), (&Some(vip), true, 11));
        assert_eq!((found[2].container.as_ref(), found[2].cgroup.as_str()), (None, "/system.slice/a.service"));
    }
}
