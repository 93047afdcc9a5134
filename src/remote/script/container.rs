//! Scripts for containers and static pods.

use std::path::{Path, PathBuf};

use super::{
    Script,
    files::target,
    processes::{self, Program},
    script,
    shell::qp,
};

pub fn state(container: &str, file: &Path) -> String {
    script!("lib/docker-mounts.sh", "container-state.sh").word("container", container).path("file", file).render()
}

pub fn follow(components: &[String], lines: u32) -> String {
    script!("follow-pods.sh").args(components).word("lines", lines).render()
}

pub fn restart_pod(manifest: &Path, program: Program, seconds: u64) -> String {
    processes::lister(&[program])
        .then(script!("restart-pod.sh"))
        .word("program", program.name())
        .path("manifest", manifest)
        .path("parked", &parked(manifest))
        .word("seconds", seconds)
        .render()
}

pub fn unpark(manifest: &Path) -> String {
    let parked = qp(&parked(manifest));
    let manifest = qp(manifest);
    format!("if [ -e {parked} ]; then mv -f -- {parked} {manifest}; else [ -e {manifest} ]; fi")
}

/// Dot name of a manifest while its pod must not run.
pub fn parked(manifest: &Path) -> PathBuf {
    let name = manifest.file_name().map(|n| n.to_string_lossy().into_owned()).unwrap_or_default();
    manifest.with_file_name(format!(".{name}.banister-parked"))
}

/// Normal path of a parked manifest; `None` for any other file.
pub fn unparked(there: &Path) -> Option<PathBuf> {
    let name = there.file_name()?.to_str()?.strip_prefix('.')?.strip_suffix(".banister-parked")?;
    Some(there.with_file_name(name)).filter(|path| parked(path) == there)
}

pub fn nginx_test(container: &str, file: &Path) -> String {
    target(file).then(script!("lib/docker-mounts.sh", "test-nginx.sh")).word("container", container).render()
}

/// Continues [`new_file`](super::files::new_file).
pub(super) fn nginx_reload(container: &str) -> Script {
    script!("lib/docker-mounts.sh", "reload-nginx.sh").word("container", container)
}

pub fn env(container: &str, variable: &str) -> String {
    script!("container-env.sh").word("container", container).word("variable", variable).render()
}

/// State of a container and its view of a host file.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct ContainerState {
    /// `running`, `exited`, …, or `absent`.
    pub state: String,
    /// Time of the last start, in docker's format.
    pub started: String,
    /// Path of the file inside the container, if it is mounted.
    pub inside: Option<String>,
    /// sha256 of the file inside the container, lower-case hex; `None` if the container does not run.
    pub sha256: Option<String>,
}

impl ContainerState {
    /// Parses the output of [`Look::ContainerState`](crate::remote::Look::ContainerState).
    pub fn parse(text: &str) -> Self {
        let mut seen = Self::default();
        for line in text.lines() {
            match line.split_once(' ') {
                Some(("state", state)) => state.clone_into(&mut seen.state),
                Some(("started", at)) => at.clone_into(&mut seen.started),
                Some(("sees", rest)) => {
                    if let Some((sha, path)) = rest.split_once(' ') {
                        seen.inside = Some(path.to_owned());
                        seen.sha256 = Some(sha.to_owned()).filter(|s| s.len() == 64);
                    }
                }
                _ => {}
            }
        }
        seen
    }
}

#[cfg(test)]
mod tests {
    use std::{
        io::{BufRead as _, BufReader, Write as _},
        process::{Child, Command, Stdio},
    };

    use super::*;
    use crate::remote::{
        Do, Look, Put,
        script::{
            shell::{NOT_THERE, q},
            testing::{Place, run, text},
        },
    };

    #[test]
    fn a_container_that_sees_another_file_is_told() {
        let sha = "a".repeat(64);
        let seen = ContainerState::parse(&format!(
            "state running\nstarted 2026-01-01T00:00:00Z\nsees {sha} /etc/nginx/my nginx.conf\n"
        ));
        assert_eq!((seen.inside.as_deref(), seen.sha256), (Some("/etc/nginx/my nginx.conf"), Some(sha)));
        let gone = ContainerState::parse("state exited\nsees - /etc/nginx/nginx.conf\n");
        assert_eq!((gone.state.as_str(), gone.sha256), ("exited", None));
        assert_eq!(ContainerState::parse("state absent\n").inside, None);
    }

    /// Runs the test with a fake `docker`, whose only container has this path and these arguments. Returns the
    /// arguments of `docker run` from `--entrypoint` on, and the environment.
    fn tested(path: &str, args: &[&str]) -> (Vec<String>, String) {
        let place = Place::new();
        let conf = place.put("nginx.conf", "old", 0o644);
        let words = args.iter().map(|a| q(a)).collect::<Vec<_>>().join(" ");
        let docker = format!(
            r#"if [ "$1" = run ]; then
  cat >{env}
  echo "KEY=$KEY" >>{env}
  for a do [ "${{a%:/etc/nginx/nginx.conf}}" = "$a" ] || cat "${{a%%:*}}" >{new}; done
  while [ "$1" != --entrypoint ]; do shift; done
  printf '%s\0' "$@" >{told}
  exit
fi
case $3 in
  *.Mounts*) printf '/etc/nginx/nginx.conf\t%s\n' {conf} ;;
  *export*) echo {export} ;;
  *.Env*) printf 'KEY\nZONE=a b\n' ;;
  *.Args*) echo {words} ;;
  *.Path*) echo {path} ;;
  *.Pid*) echo 7 ;;
  *.Image*) echo sha256:77 ;;
esac"#,
            env = qp(&place.path("env")),
            new = qp(&place.path("new")),
            told = qp(&place.path("told")),
            conf = qp(&conf),
            export = q("export 'KEY=one\ntwo' ;"),
            words = q(&words),
            path = q(path),
        );
        place.program("docker", &docker);
        let op = Put::TestNginx { container: "proxy".into(), file: conf.clone(), content: "new".into() };
        let mut child = place.shell(&op.script()).stdin(Stdio::piped()).spawn().unwrap();
        child.stdin.take().unwrap().write_all(b"new").unwrap();
        assert!(child.wait().unwrap().success());
        assert_eq!(text(&place.path("new")), "new", "what is tested");
        assert_eq!(text(&conf), "old", "the file itself");
        let told = text(&place.path("told"));
        (told.split_terminator('\0').map(Into::into).collect(), text(&place.path("env")))
    }

    #[test]
    fn nginx_tests_a_file_with_the_arguments_that_its_container_has() {
        let global = "daemon off;\nload_module '/m/ngx stream.so';";
        let script = "/docker-entrypoint.sh";
        let text = "cp a b && exec nginx -g 'daemon off;'";
        let conf = ["-c", "/etc/nginx/nginx.conf", "-t"];
        for (path, args, program, wanted) in [
            ("nginx", &["-g", global][..], "nginx", &["-g", global, "-t"][..]),
            (script, &["nginx", "-g", global], script, &["nginx", "-g", global, "-t"]),
            ("/bin/sh", &["-c", &format!("{text}\n")], "/bin/sh", &["-c", &format!("{text} -t")]),
            (script, &["sh", "-ec", text, "x"], script, &["sh", "-ec", &format!("{text} -t"), "x"]),
            ("/usr/sbin/nginx", &conf[..2], "/usr/sbin/nginx", &conf),
            ("/start.sh", &[], "nginx", &conf),
        ] {
            let (told, env) = tested(path, args);
            assert_eq!(told[..3], ["--entrypoint", program, "sha256:77"]);
            assert_eq!(told[3..], *wanted);
            assert_eq!(env, "KEY\nZONE=a b\nKEY=one\ntwo\n");
        }
    }

    #[test]
    fn static_pods_are_followed_through_the_real_shell_until_the_channel_closes() {
        let place = Place::new();
        let log = |name: &str| place.path(name).display().to_string();
        let api = log("api.log");
        let scheduler = log("scheduler.log");
        place.program("docker", &format!("case $1 in ps) echo 'a b c' ;; *) cat {} ;; esac", log("inspected")));
        let inspected = format!(
            "POD kube-apiserver-m1 {api}\nkube-apiserver kube-apiserver-m1 {api}\ncoredns coredns-x {api}\nx kube-scheduler-m1 {scheduler}\n"
        );
        place.put("inspected", &inspected, 0o644);
        let op = Look::FollowPods { components: vec!["kube-apiserver".into(), "kube-scheduler".into()], lines: 5 };
        let start = || place.shell(&op.script()).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        // No log file yet.
        assert_eq!(start().wait().unwrap().code(), i32::try_from(NOT_THERE).ok());
        place.put("api.log", "one\n", 0o644);
        place.put("scheduler.log", "two\n", 0o644);
        let mut child = start();
        let mut lines = BufReader::new(child.stdout.take().unwrap()).lines().map(Result::unwrap);
        let mut next = |n: usize| lines.by_ref().filter(|l| !l.is_empty()).take(n).collect::<Vec<_>>();
        assert_eq!(next(2), [format!("file kube-apiserver {api}"), format!("file kube-scheduler {scheduler}")]);
        assert_eq!(next(4), [format!("==> {api} <=="), "one".into(), format!("==> {scheduler} <=="), "two".into()]);
        writeln!(std::fs::OpenOptions::new().append(true).open(&api).unwrap(), "three").unwrap();
        assert_eq!(next(2), [format!("==> {api} <=="), "three".into()]);
        // When the channel closes, all processes of the script end.
        drop(child.stdin.take());
        assert_eq!(next(1), [""; 0]);
        assert!(child.wait().unwrap().success());
    }

    #[test]
    fn a_manifest_that_was_left_under_its_dot_name_is_renamed_back_once() {
        let place = Place::new();
        let manifest = place.path("kube-apiserver.json");
        let op = Do::UnparkManifest { manifest: manifest.clone() };
        assert!(!place.shell(&op.script()).status().unwrap().success(), "there is none at all");
        std::fs::write(parked(&manifest), "{}").unwrap();
        for _ in 0..2 {
            run(op.clone());
            assert_eq!((manifest.exists(), parked(&manifest).exists()), (true, false));
        }
    }

    /// A host with a fake `/proc` that restarts its apiserver. Returns as soon as the manifest is renamed.
    fn restarting(seconds: u64) -> (Place, PathBuf, Child) {
        let place = Place::new();
        for (pid, comm, cmdline) in
            [("12", "kube-apiserver", "kube-apiserver\0--v=2\0"), ("13", "hyperkube", "/hyperkube\0kube-scheduler\0")]
        {
            place.put(&format!("proc/{pid}/comm"), &format!("{comm}\n"), 0o644);
            place.put(&format!("proc/{pid}/cmdline"), cmdline, 0o644);
            place.put(&format!("proc/{pid}/stat"), &format!("{pid} ({comm}) S {}", "1 ".repeat(40)), 0o644);
        }
        let manifest = place.put("kube-apiserver.json", "{}", 0o644);
        let op = Do::RestartPod { manifest: manifest.clone(), program: Program::Apiserver, seconds };
        let script = op.script().replace("/proc/", &format!("{}/", place.path("proc").display()));
        let child = place.shell(&script).spawn().unwrap();
        while manifest.exists() {
            std::thread::yield_now();
        }
        (place, manifest, child)
    }

    #[test]
    fn only_the_static_pod_is_ended_if_a_running_kubelet_does_not_stop_it() {
        let place = Place::new();
        let of_static = format!("0::/kubepods/pod{}/c", "a".repeat(32));
        for (pid, data, cgroup) in [
            (12, "/var/lib/etcd", of_static.as_str()),
            (13, "/var/lib/etcd-events", of_static.as_str()),
            (14, "/var/lib/etcd", "0::/kubepods/pod0b1c2d3e-0000-4000-a000-000000000000/c"),
        ] {
            place.put(&format!("proc/{pid}/comm"), "etcd\n", 0o644);
            place.put(&format!("proc/{pid}/cmdline"), &format!("etcd\0--data-dir={data}\0"), 0o644);
            place.put(&format!("proc/{pid}/stat"), &format!("{pid} (etcd) S {}", "1 ".repeat(40)), 0o644);
            place.put(&format!("proc/{pid}/cgroup"), cgroup, 0o644);
        }
        let manifest = place.put("etcd.yaml", "- --data-dir=/var/lib/etcd\n", 0o644);
        let script =
            format!("sleep() {{ :; }}; kill() {{ rm -r /proc/$2; }}\n{}", restart_pod(&manifest, Program::Etcd, 60));
        let script = script.replace("/proc/", &format!("{}/", place.path("proc").display()));
        assert!(!place.shell(&script).status().unwrap().success(), "no kubelet would start it again");
        assert_eq!(place.names("proc"), ["12", "13", "14"]);

        place.put("proc/7/comm", "kubelet\n", 0o644);
        assert!(place.shell(&script).status().unwrap().success());
        assert_eq!(place.names("proc"), ["13", "14", "7"]);
        assert!(manifest.exists());
    }

    #[test]
    fn a_manifest_stays_until_a_new_kubelet_has_started() {
        let place = Place::new();
        place.put("proc/7/comm", "kubelet\n", 0o644);
        place.put("proc/7/stat", &format!("7 (kubelet) S {}50000 0\n", "1 ".repeat(18)), 0o644);
        let manifest = place.put("kube-scheduler.yaml", "{}", 0o644);
        let script = restart_pod(&manifest, Program::Scheduler, 1)
            .replace("/proc/", &format!("{}/", place.path("proc").display()));
        let slept = place.path("slept");
        let script = format!("sleep() {{ [ -e \"$manifest\" ] && echo \"$1\" >{}; }}\n{script}", qp(&slept));
        for (uptime, seconds) in [("900.20 1.00", ""), ("501.20 1.00", "9\n")] {
            place.put("proc/uptime", uptime, 0o644);
            assert!(place.shell(&script).status().unwrap().success());
            assert_eq!(std::fs::read_to_string(&slept).unwrap_or_default(), seconds);
        }
    }

    #[test]
    fn the_manifest_of_an_apiserver_comes_back_however_its_restart_ends() {
        let is_back = |manifest: &Path| manifest.exists() && !parked(manifest).exists();

        let (place, manifest, mut child) = restarting(60);
        std::fs::remove_dir_all(place.path("proc/12")).unwrap();
        assert!(child.wait().unwrap().success());
        assert!(is_back(&manifest));

        let (_place, manifest, mut child) = restarting(1);
        assert!(!child.wait().unwrap().success());
        assert!(is_back(&manifest), "the old apiserver does not stop");

        for signal in ["-HUP", "-TERM", "-PIPE"] {
            let (_place, manifest, mut child) = restarting(60);
            assert!(Command::new("kill").args([signal, &child.id().to_string()]).status().unwrap().success());
            assert!(!child.wait().unwrap().success());
            assert!(is_back(&manifest), "the connection broke: {signal}");
        }
    }

    #[test]
    fn a_container_that_is_not_there_has_no_environment() {
        let op = Look::ContainerEnv { container: "0123456789abcdef-no-such".into(), variable: "PATH".into() };
        let out = Command::new("sh").args(["-c", &op.script()]).output().unwrap();
        assert_eq!(out.status.code(), i32::try_from(NOT_THERE).ok());
        assert!(out.stdout.is_empty());
    }
}
