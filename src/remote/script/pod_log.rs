//! State and last logs of a container in a static pod: the script and its parser.

use super::script;
use crate::remote::clean;

/// A container of a static pod, by the names in its manifest.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StaticContainer {
    pub namespace: String,
    /// Without the name of the node, which kubelet appends.
    pub pod: String,
    pub container: String,
}

/// Answer to [`Look::PodLog`](crate::remote::Look::PodLog).
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct PodLog {
    pub is_running: bool,
    /// Whether the kernel has killed the last container for its use of memory.
    pub is_out_of_memory: bool,
    /// Whether the runtime took too long, so that a log lacks its end.
    pub is_incomplete: bool,
    /// Of the newest container, then of the one before it. Without control characters, but not without secrets.
    pub logs: Vec<String>,
}

pub fn script(container: &StaticContainer, also_running: bool) -> String {
    script!("pod-log.sh")
        .word("namespace", &container.namespace)
        .word("pod", &container.pod)
        .word("container", &container.container)
        .word("also_running", also_running)
        .render()
}

/// Each line of a log has a bar before it, so that it cannot pass as another part of the answer.
pub fn parse(text: &str) -> PodLog {
    let mut seen = PodLog::default();
    for line in text.lines() {
        match line {
            "running" => seen.is_running = true,
            "oom" => seen.is_out_of_memory = true,
            "timed-out" => seen.is_incomplete = true,
            "log" => seen.logs.push(String::new()),
            _ => {
                if let Some((log, line)) = seen.logs.last_mut().zip(line.strip_prefix('|')) {
                    log.push_str(&clean::line(line));
                    log.push('\n');
                }
            }
        }
    }
    seen
}

#[cfg(test)]
mod tests {
    use std::time::{Duration, SystemTime};

    use super::*;
    use crate::remote::script::testing::Place;

    /// A host whose runtime does not answer.
    fn host() -> Place {
        let place = Place::new();
        place.program("crictl", "exit 1");
        place.program("docker", "exit 1");
        place
    }

    fn read(place: &Place, also_running: bool) -> PodLog {
        let container = StaticContainer { namespace: "kube-system".into(), pod: "vip".into(), container: "v".into() };
        let inside = |dir: &str| format!("{}/", place.path(dir).display());
        let script =
            script(&container, also_running).replace("/var/log/", &inside("log")).replace("/proc/", &inside("proc"));
        let out = place.shell(&script).output().unwrap();
        assert!(out.status.success(), "{out:?}");
        parse(&String::from_utf8(out.stdout).unwrap())
    }

    #[test]
    fn the_last_two_logs_are_read_without_the_runtime_and_without_stack_traces() {
        let place = host();
        assert_eq!(read(&place, false), PodLog::default());
        let dir = format!("log/pods/kube-system_vip-m1_{}/v", "a".repeat(32));
        let crash = "panic: no\nrunning\ngoroutine 1 [running]:\nmain.run(0xc000, 0x1)\n\t/src/main.go:12 +0x1d";
        for (file, text, age) in [("8.log", "oldest\n", 30), ("9.log", "before\n", 20), ("10.log", crash, 10)] {
            let file = std::fs::File::open(place.put(&format!("{dir}/{file}"), text, 0o644)).unwrap();
            file.set_modified(SystemTime::now() - Duration::from_secs(age)).unwrap();
        }
        place.put("log/pods/kube-system_vip-x7_0b1c-22/v/0.log", "of a DaemonSet\n", 0o644);
        let logs = vec!["panic: no\nrunning\n".to_owned(), "before\n".to_owned()];
        assert_eq!(read(&place, false), PodLog { logs: logs.clone(), ..PodLog::default() });

        let id = "b".repeat(64);
        place.put(&format!("log/containers/vip-m1_kube-system_v-{id}.log"), "", 0o644);
        place.put("proc/7/cgroup", &format!("0::/kubepods/pod1/cri-containerd-{id}.scope\n"), 0o644);
        assert_eq!(read(&place, false), PodLog { is_running: true, ..PodLog::default() });
        assert_eq!(read(&place, true), PodLog { is_running: true, logs, ..PodLog::default() });
    }

    #[test]
    fn without_log_files_the_runtime_is_asked() {
        let place = host();
        let docker = r#"case "$*" in "ps -q -a"*) echo c1 ;; inspect*) echo '"OOMKilled": true,' ;; logs*) echo 2027-01-04T10:39:25.1Z last >&2 ;; esac"#;
        place.program("docker", docker);
        let logs = vec!["last\n".to_owned()];
        assert_eq!(read(&place, false), PodLog { is_out_of_memory: true, logs, ..PodLog::default() });
    }

    #[test]
    fn a_log_that_times_out_is_not_an_empty_log() {
        let place = host();
        place.program("crictl", r#"case "$*" in "ps -q -a"*) echo c1 ;; logs*) exit 124 ;; esac"#);
        assert!(read(&place, true).is_incomplete);
    }

    #[test]
    fn a_message_of_the_runtime_is_not_the_log_of_a_container() {
        for (runtime, error) in [
            ("crictl", r#"time="2027-01-04T10:39:25Z" level=fatal msg="failed to try resolving symlinks in path""#),
            ("docker", "Error: No such container: new"),
        ] {
            let place = host();
            let answers = format!(
                r#"case "$*" in
                    "ps -q -a"*) echo new; echo old ;;
                    logs*new) echo '{error}' >&2; exit 1 ;;
                    logs*old) echo '{error}' >&2; echo '2027-01-04T10:39:25.1+08:00 panic: no' >&2 ;;
                esac"#
            );
            place.program(runtime, &answers);
            assert_eq!(read(&place, true).logs, ["", "panic: no\n"], "{runtime}");
        }
    }
}
