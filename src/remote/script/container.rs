//! Scripts for containers and static pods.

use std::path::{Path, PathBuf};

use super::{
    files::{REAL, TARGET},
    processes::{self, Program},
    shell::{NOT_THERE, q, qp},
};

pub fn state(container: &str, file: &Path) -> String {
    let c = q(container);
    let f = qp(file);
    format!(
        "c={c}\nf={f}\n{INSIDE}\ndocker inspect --type container --format 'state {{{{.State.Status}}}}\nstarted {{{{.State.StartedAt}}}}' \"$c\" 2>/dev/null || {{ docker version >/dev/null || exit 1; echo 'state absent'; exit 0; }}\npid=$(docker inspect --format '{{{{.State.Pid}}}}' \"$c\")\ninside | while IFS= read -r p; do\n  s=-\n  if [ \"$pid\" -gt 0 ]; then s=$(sha256sum < \"/proc/$pid/root$p\" | cut -c1-64); fi\n  echo \"sees ${{s:--}} $p\"\ndone"
    )
}

/// Uses one `tail` for all files, so that there is only one process to end. kubelet creates a new container with a new
/// log file at every restart: when the list of files changes, `tail` ends and the caller starts again.
pub fn follow(components: &[String], lines: u32) -> String {
    let names = components.iter().map(|c| q(c)).collect::<Vec<_>>().join(" ");
    format!(
        r#"list() {{
  if ids=$(docker ps -q --filter label=io.kubernetes.pod.namespace=kube-system 2>/dev/null) && [ -n "$ids" ]; then
    docker inspect --format '{{{{index .Config.Labels "io.kubernetes.container.name"}}}} {{{{index .Config.Labels "io.kubernetes.pod.name"}}}} {{{{.LogPath}}}}' $ids 2>/dev/null
  else
    for d in /var/log/pods/kube-system_*/*/; do
      f=$(ls -t "$d"*.log 2>/dev/null | head -n 1)
      p=${{d#/var/log/pods/kube-system_}}
      [ -z "$f" ] || echo "- ${{p%%_*}} $f"
    done
  fi | while read -r container pod path; do
    [ "$container" != POD ] && [ -e "$path" ] || continue
    for n in {names}; do case $pod in "$n"-*) echo "$n $path" ;; esac; done
  done | sort
}}
l=$(list)
[ -n "$l" ] || exit {NOT_THERE}
echo "$l" | sed 's/^/file /'
exec 3<&0
set -- $(echo "$l" | cut -d ' ' -f 2)
tail -n {lines} -F "$@" </dev/null 2>/dev/null & p=$!
(cat <&3 >/dev/null; kill $p) >/dev/null 2>&1 &
(while sleep 10; do [ "$(list)" = "$l" ] || break; done; kill $p) >/dev/null 2>&1 3<&- &
w=$!
wait $p
kill $w 2>/dev/null
exit 0"#
    )
}

/// Waits until kubelet has run for 10 s. If a manifest disappears before a new kubelet has set up the volumes of its pod,
/// that pod keeps running for minutes (seen with 1.24).
const KUBELET_HAS_STARTED: &str = r#"k=$(grep -lx kubelet /proc/[0-9]*/comm 2>/dev/null | head -n 1)
if [ -n "$k" ] && ticks=$(cut -d' ' -f22 "${k%comm}stat" 2>/dev/null); then
  age=$(($(cut -d. -f1 /proc/uptime) - ticks / 100))
  if [ "$age" -ge 0 ] && [ "$age" -lt 10 ]; then sleep $((10 - age)); fi
fi"#;

/// Restores the manifest when the script ends, also after a signal: sshd, sudo and logind send one when a connection
/// ends. Prints nothing before that, because the reader may be gone.
pub fn restart_pod(manifest: &Path, program: Program, seconds: u64) -> String {
    let m = qp(manifest);
    let p = qp(&parked(manifest));
    let name = program.name();
    let found = processes::script(&[program]);
    format!(
        r#"m={m}
p={p}
runs() (
{found}
)
{KUBELET_HAS_STARTED}
trap '[ ! -e "$p" ] || mv -f -- "$p" "$m"' EXIT
trap 'exit 1' HUP INT PIPE TERM
mv -f -- "$m" "$p" || exit 1
n=0
while [ -n "$(runs)" ]; do
  if [ "$n" -ge {seconds} ]; then echo "{name} still runs after {seconds} s; check the journal of kubelet" >&2; exit 1; fi
  n=$((n + 1))
  sleep 1
done
mv -f -- "$p" "$m""#
    )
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

/// `inside` prints the path of the host file `$f` inside container `$c`. A mount of the file itself comes before a
/// mount of its directory.
const INSIDE: &str = r#"inside() {
  r=$(readlink -f -- "$f") || r=$f
  docker inspect --format '{{range .Mounts}}{{.Destination}}{{"\t"}}{{.Source}}{{"\n"}}{{end}}' "$c" | while IFS="$(printf '\t')" read -r to from; do
    [ -n "$from" ] || continue
    from=$(readlink -f -- "$from") || continue
    case $r in
      "$from") echo "0 $to" ;;
      "$from"/*) echo "1 $to${r#"$from"}" ;;
    esac
  done | sort | head -n 1 | cut -c3-
}"#;

pub fn nginx_test(container: &str, file: &Path) -> String {
    let f = qp(file);
    let c = q(container);
    format!("set -eu\numask 077\n{REAL}\n{TARGET}\ntarget {f}\nfresh\nc={c}\n{INSIDE}\n{NGINX_TEST}")
}

/// Starts a second container with the same image, command, environment, user, directory and mounts as `$c`. Only the
/// new file replaces `$f`, and nginx gets `-t`. The new file is in a new directory next to the old one, so that both
/// get the same SELinux label.
///
/// docker itself quotes the words for this shell, where `\x27` is a single quote. Environment variables can be secret,
/// and every user can read the arguments of a command. So they are passed on standard input, and those with several
/// lines in the environment of this shell.
const NGINX_TEST: &str = r#"cp -p -- "$f" new
cat > new
i=$(inside)
[ -n "$i" ] || { echo "container $c does not see $f" >&2; exit 1; }
of() { docker inspect --format "$1" "$c"; }
word='{{"\x27"}}{{join (split . "\x27") "\x27\\\x27\x27"}}{{"\x27"}} '
long='{{if gt (len (split . "\n")) 1}}'
eval "$(of "{{range .Config.Env}}${long}export $word;{{end}}{{end}}")"
eval "set -- $(of "{{range .Args}}$word{{end}}")"
p=$(of '{{.Path}}')
# A script that names no nginx starts it in its own way: then nginx is tested alone.
case "$p $*" in *nginx*|*openresty*) ;; *) p=nginx; set -- -c "$i" ;; esac
# nginx is what a shell's text ends with.
w=${p##*/}
for a do
  shift
  case $w:$a in
    sh:-*c|ash:-*c|bash:-*c|dash:-*c) w=/text ;;
    /text:*) a="$(printf %s "$a") -t"; w=/done ;;
    /done:*) ;;
    *) w=${a##*/} ;;
  esac
  set -- "$@" "$a"
done
[ "$w" = /done ] || set -- "$@" -t
n=container:$c
[ "$(of '{{.State.Pid}}')" -gt 0 ] || n=$(of '{{.HostConfig.NetworkMode}}')
of "{{range .Config.Env}}$long{{index (split . \"=\") 0}}{{else}}{{.}}{{end}}{{println}}{{end}}" |
  timeout 60 docker run --rm --network "$n" --volumes-from "$c" --volume "$d/$t/new:$i" --env-file /dev/stdin \
    --user "$(of '{{.Config.User}}')" --workdir "$(of '{{.Config.WorkingDir}}')" \
    --entrypoint "$p" "$(of '{{.Image}}')" "$@" >&2"#;

/// Continues [`new_file`](super::files::new_file).
pub fn nginx_reload(container: &str) -> String {
    format!("\nc={}\n{INSIDE}\n{NGINX_RELOAD}", q(container))
}

/// A mount of a single file keeps its inode. So that inode gets the new text while the path leads to another one, and
/// then gets its name again. `docker kill` is not used: after it, docker does not restart the container by itself.
const NGINX_RELOAD: &str = r#"pid=$(docker inspect --format '{{.State.Pid}}' "$c")
mounted=/proc/$pid/root$(inside)
cp new text
ln -- "../$n" old || :
mv -fT -- new "../$n"
if [ ! -L old ] && [ old -ef "$mounted" ]; then cat text > old; sync; mv -fT -- old "../$n"; fi
workers() { grep -lsx "PPid:.$pid" /proc/[0-9]*/status || :; }
if [ "../$n" -ef "$mounted" ] && grep -qs '^nginx: master' "/proc/$pid/cmdline"; then
  workers > before
  kill -HUP "$pid"
  for _ in $(seq 20); do
    sleep 0.5
    if workers | grep -qvxFf before; then exit 0; fi
  done
fi
echo "nginx cannot reload, so $c restarts" >&2
docker restart "$c" >/dev/null"#;

/// With docker, kubelet's containers have a label. `crictl` only shows pods that kubelet created. Its own time limit is
/// 2 s, and without its configuration file, it waits that long for each socket that it knows.
pub const STOP_PODS: &str = r#"set -u
e=
[ -e /etc/crictl.yaml ] || for s in /run/containerd/containerd.sock /run/crio/crio.sock /run/cri-dockerd.sock; do
  if [ -S $s ]; then e="-r unix://$s"; break; fi
done
if command -v docker >/dev/null && ids=$(docker ps -aq --filter label=io.kubernetes.pod.uid 2>/dev/null) && [ -n "$ids" ]; then
  docker stop -t 3 $ids >/dev/null 2>&1
  docker rm -f $ids >/dev/null
elif { [ -n "$e" ] || [ -e /etc/crictl.yaml ]; } && ids=$(crictl $e --timeout 30s pods -q 2>/dev/null) && [ -n "$ids" ]; then
  crictl $e --timeout 120s stopp $ids >/dev/null && crictl $e --timeout 120s rmp -f $ids >/dev/null
elif ! command -v crictl >/dev/null && ls -d /run/containerd/io.containerd.runtime.*/k8s.io/* >/dev/null 2>&1; then
  echo 'crictl not found, so the pods cannot be stopped' >&2; false
fi || exit 1
while read -r _ m _; do
  case $m in /var/lib/kubelet/pods/*) printf '%s\n' "$m";; esac
done </proc/mounts | sort -r | while IFS= read -r m; do umount -- "$m" || umount -l -- "$m"; done"#;

/// Reads the environment with `docker inspect`. With other runtimes, reads it from a process of the container, which it
/// finds by its cgroup.
pub fn env(container: &str, variable: &str) -> String {
    let v = q(variable);
    let id = q(container);
    format!(
        "v={v}\nshow() {{ while IFS= read -r l; do case $l in \"$v=\"*) printf '%s\\n' \"${{l#*=}}\"; return 0;; esac; done; return 1; }}\nif command -v docker >/dev/null && docker inspect --format '{{{{range .Config.Env}}}}{{{{println .}}}}{{{{end}}}}' {id} 2>/dev/null | show; then exit 0; fi\nfor p in /proc/[0-9]*; do\n  grep -qsF {id} \"$p/cgroup\" || continue\n  tr '\\0' '\\n' 2>/dev/null <\"$p/environ\" | show && exit 0\ndone\nexit {NOT_THERE}"
    )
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
        Do, Look, Op, Put,
        script::testing::{Place, run, text},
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
    fn a_manifest_stays_until_a_new_kubelet_has_started() {
        let place = Place::new();
        place.put("proc/7/comm", "kubelet\n", 0o644);
        place.put("proc/7/stat", &format!("7 (kubelet) S {}50000 0\n", "1 ".repeat(18)), 0o644);
        let manifest = place.put("kube-scheduler.yaml", "{}", 0o644);
        let script = restart_pod(&manifest, Program::Scheduler, 1)
            .replace("/proc/", &format!("{}/", place.path("proc").display()));
        let slept = place.path("slept");
        let script = format!("sleep() {{ [ -e \"$m\" ] && echo \"$1\" >{}; }}\n{script}", qp(&slept));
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

    #[test]
    fn the_scripts_are_shell_that_parses() {
        let env = Look::ContainerEnv { container: "it's".into(), variable: "A B".into() };
        for op in [Op::from(Do::StopPods), env.into()] {
            assert!(Command::new("sh").args(["-n", "-c", &op.script()]).status().unwrap().success(), "{op:?}");
        }
    }
}
