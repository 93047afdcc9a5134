//! What kubelet needs of its host: the script that reads it, its parser, and the scripts for images.
//!
//! | key | value |
//! |---|---|
//! | `has` | a program of [`PROGRAMS`], or a kernel setting of [`SYSCTLS`] that is 1 |
//! | `problem` | `swap`, `cgroup-v1` if this kubelet refuses it by default, `no-unit` if kubelet lacks kubeadm's drop-in |
//! | `runtime-error` | why the container runtime does not answer; the keys below are missing then |
//! | `driver` | its cgroup driver |
//! | `sandbox` | the image that it uses for sandboxes |
//! | `missing` | an image that it lacks, including that of the sandbox |
//! | `relay` | `1` if it pulls through a proxy or a mirror |
//! | `end` | `1`, always the last line |

use std::collections::BTreeSet;

use super::{script, shell::q};
use crate::remote::{clean, op::Runtime};

/// The programs that some version of kubeadm demands, the container runtimes, and the package managers.
pub const PROGRAMS: &str =
    "crictl conntrack ip iptables losetup mount nsenter containerd crio docker apt-get dnf yum zypper";

pub const SYSCTLS: [&str; 3] =
    ["net.ipv4.ip_forward", "net.ipv6.conf.default.forwarding", "net.bridge.bridge-nf-call-iptables"];

/// Maximum number of characters in the error of the runtime.
const LONGEST_ERROR: usize = 300;

#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct NodeSetup {
    has: BTreeSet<String>,
    problems: BTreeSet<String>,
    pub runtime_error: Option<String>,
    /// Cgroup driver of the container runtime, if it tells it.
    pub driver: Option<String>,
    /// The pause image in the settings of the runtime.
    pub sandbox: Option<String>,
    pub missing_images: Vec<String>,
    /// Whether the runtime pulls through a proxy or a mirror.
    pub has_relay: bool,
}

impl NodeSetup {
    /// Whether one of [`PROGRAMS`] is installed, or one of [`SYSCTLS`] is 1.
    pub fn has(&self, name: &str) -> bool {
        self.has.contains(name)
    }

    pub fn has_swap(&self) -> bool {
        self.problems.contains("swap")
    }

    /// Whether the host has cgroup v1, and its kubelet refuses that by default.
    pub fn refuses_cgroups(&self) -> bool {
        self.problems.contains("cgroup-v1")
    }

    /// Whether kubelet's unit reads the files that kubeadm writes.
    pub fn has_unit(&self) -> bool {
        !self.problems.contains("no-unit")
    }
}

/// The command line of the runtime's client. `crictl` alone gives up after 2 s.
fn client(runtime: &Runtime, seconds: u32) -> String {
    match runtime {
        Runtime::Dockershim => "docker".into(),
        Runtime::Cri(socket) => format!("crictl -r {s} -i {s} --timeout {seconds}s", s = q(socket)),
    }
}

/// The command that succeeds if the runtime has the image that follows.
fn inspect(runtime: &Runtime) -> String {
    let verb = if *runtime == Runtime::Dockershim { "image inspect" } else { "inspecti" };
    format!("{} {verb} --", client(runtime, 30))
}

pub fn script(runtime: &Runtime, images: &[String]) -> String {
    script!("node-setup.sh")
        .word("programs", PROGRAMS)
        .words("sysctls", SYSCTLS)
        .word("is_dockershim", *runtime == Runtime::Dockershim)
        .word("endpoint", runtime.socket())
        .optional("unit", runtime.unit())
        .args(images)
        .render()
}

pub fn pull(runtime: &Runtime, image: &str) -> String {
    format!("{} pull -- {} >&2", client(runtime, 1100), q(image))
}

pub fn remove(runtime: &Runtime, image: &str) -> String {
    let image = q(image);
    format!("{} {image} >/dev/null 2>&1 || exit 0\n{} rmi -- {image} >&2", inspect(runtime), client(runtime, 120))
}

/// Whether a word from a host is safe as the name of an image, also in a command that the operator copies.
pub fn is_image(word: &str) -> bool {
    word.starts_with(|c: char| c.is_ascii_alphanumeric())
        && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_.:/@".contains(c))
}

/// `None` if the output is incomplete.
pub fn parse(stdout: &str) -> Option<NodeSetup> {
    let mut setup = NodeSetup::default();
    for (key, value) in stdout.lines().filter_map(|line| line.split_once('=')) {
        let value = clean::line(value);
        match key {
            "has" => drop(setup.has.insert(value)),
            "problem" => drop(setup.problems.insert(value)),
            "runtime-error" => setup.runtime_error = Some(message(&value)),
            "driver" => setup.driver = Some(value).filter(|driver| ["systemd", "cgroupfs"].contains(&driver.as_str())),
            "missing" if is_image(&value) && !setup.missing_images.contains(&value) => setup.missing_images.push(value),
            "sandbox" => setup.sandbox = Some(value).filter(|image| is_image(image)),
            "relay" => setup.has_relay = true,
            "end" => return Some(setup),
            _ => {}
        }
    }
    None
}

/// A line of `crictl` without its time and level.
fn message(line: &str) -> String {
    let text = line.split_once(" msg=").map_or(line, |(_, message)| message.trim_matches('"'));
    text.replace("\\\"", "\"").chars().take(LONGEST_ERROR).collect()
}

#[cfg(test)]
mod tests {
    use std::os::unix::net::UnixListener;

    use super::*;
    use crate::remote::script::testing::Place;

    /// Runs the script with a fake containerd, whose client runs these commands.
    fn read(crictl: &str, has_socket: bool) -> NodeSetup {
        let place = Place::new();
        let path = place.path("containerd.sock");
        let _socket = has_socket.then(|| UnixListener::bind(&path).unwrap());
        place.program("crictl", &format!("shift 6\n{crictl}"));
        place.program("containerd", "printf '%s\\n' \"  sandbox = 'example.com/pause:3'\" '  SystemdCgroup = true'");
        place.program("systemctl", "echo EnvironmentFile=-/var/lib/kubelet/kubeadm-flags.env");
        let runtime = Runtime::Cri(format!("unix://{}", path.display()));
        let script = script(&runtime, &["example.com/etcd:3".into(), "example.com/api:1".into()]);
        parse(&String::from_utf8(place.shell(&script).output().unwrap().stdout).unwrap()).unwrap()
    }

    #[test]
    fn missing_images_include_that_of_the_sandbox() {
        let setup = read("[ $1 = version ] || [ $3 = example.com/api:1 ]", true);
        assert_eq!(setup.missing_images, ["example.com/etcd:3", "example.com/pause:3"]);
        assert_eq!((setup.driver.as_deref(), &setup.runtime_error), (Some("systemd"), &None));
        assert!(setup.has("crictl") && setup.has_unit());
    }

    #[test]
    fn a_runtime_that_does_not_answer_is_quoted() {
        let setup = read("echo 'time=\"x\" level=fatal msg=\"unknown service runtime.v1\"' >&2; exit 1", true);
        assert_eq!(setup.runtime_error.as_deref(), Some("unknown service runtime.v1"));
        assert!(read("", false).runtime_error.unwrap().ends_with("containerd.sock does not exist"));
    }

    #[test]
    fn an_answer_is_complete_and_names_only_images() {
        assert_eq!(parse("has=ip\n"), None);
        assert_eq!(parse("missing=--all\nmissing=a;b\nmissing=a/b:1\nend=1\n").unwrap().missing_images, ["a/b:1"]);
    }
}
