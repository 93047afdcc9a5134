//! Scripts for haproxy, keepalived, kube-vip and nginx, as units and in containers.

use std::{
    net::IpAddr,
    path::{Path, PathBuf},
};

use super::{
    container::{parked, unpark},
    files::{REAL, TARGET, restore_file},
    lock,
    processes::Program,
    shell::{NOT_THERE, q, qp},
};
use crate::remote::{
    clean,
    op::{Balancer, Starter},
};

/// Time after which a host ends a pause by itself, in case banister was killed.
pub const PAUSE_SECONDS: u64 = 360;

/// An address on a network interface.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Address {
    pub interface: String,
    pub address: IpAddr,
}

/// `addresses` prints `INTERFACE ADDRESS/PREFIX` lines. Several hosts can have an address on `lo` or on kube-proxy's
/// interface, because they do not announce it.
const ADDRESSES: &str = r#"addresses() {
  all=$(ip -o addr show) || return 1
  printf '%s\n' "$all" | while read -r _ interface _ address _; do
    case $interface/$address in lo/* | kube-ipvs0/* | */fe80:*) ;; *) echo "$interface $address" ;; esac
  done
}"#;

pub fn addresses() -> String {
    format!("{ADDRESSES}\naddresses")
}

/// Parses the output of [`Look::Addresses`](crate::remote::Look::Addresses).
pub fn parse_addresses(text: &str) -> Vec<Address> {
    let parse = |line: &str| {
        let (interface, address) = line.split_once(' ')?;
        Some(Address { interface: clean::line(interface), address: address.split('/').next()?.parse().ok()? })
    };
    text.lines().filter_map(parse).collect()
}

/// Prints the first process of each container with the program `$name`, unless the API or a user has created it.
const CONTAINERS: &str = r#"containers() {
  for p in $(grep -lsx "$name" /proc/[0-9]*/comm | cut -d / -f 3); do
    grep -qs '[0-9a-f]\{64\}' "/proc/$p/cgroup" || continue
    if grep -qs -e '/user\.slice/' -e 'pod[0-9a-f]\{8\}[-_]' "/proc/$p/cgroup"; then continue; fi
    grep -qsx "$name" "/proc/$(sed -n 's/^PPid:.//p' "/proc/$p/status")/comm" || echo "$p"
  done
}
main() { for p in $(containers); do if mounts "$p"; then echo "$p"; break; fi; done; }
inside() {
  id=$(grep -o '[0-9a-f]\{64\}' "/proc/$pid/cgroup" | tail -n 1)
  if docker inspect "$id" >/dev/null 2>&1; then docker exec "$id" "$@"
  elif crictl inspect "$id" >/dev/null 2>&1; then crictl exec "$id" "$@"
  else nsenter -t "$pid" -m -n -p -r -w -S "$(stat -c %u "/proc/$pid")" -G "$(stat -c %g "/proc/$pid")" -- "$@"; fi
}"#;

/// Sets `$pid` to its main process, if it runs. Defines `check`, which tests its files, `signal`, which makes it read
/// them again, and `workers`, which lists the processes that a reload replaces.
fn find(balancer: &Balancer) -> String {
    let name = balancer.name();
    let executable = q(&balancer.executable);
    let files = |most| balancer.files.iter().take(most).map(|file| format!("-f {}", qp(&file.seen_as))).collect();
    let (test, flags, signal): (_, Vec<_>, _) = match balancer.program {
        Program::Haproxy => ("-c", files(usize::MAX), "USR2"),
        Program::Nginx => ("-t", balancer.arguments.iter().map(|word| q(word)).collect(), "HUP"),
        // keepalived finds its other files by itself.
        _ => ("-t", files(1), "HUP"),
    };
    let files = flags.join(" ");
    // A worker can run other instances of nginx, and under other names.
    let (process, workers) = if balancer.program == Program::Nginx {
        let file = balancer.executable.rsplit('/').next().unwrap_or(name);
        (q(file.get(..15).unwrap_or(file)), r#""PPid:.$pid" /proc/[0-9]*/status"#)
    } else {
        (name.to_owned(), r#""$name" /proc/[0-9]*/comm"#)
    };
    let functions = match &balancer.starter {
        Starter::Unit(unit) => format!(
            r#"main() {{ systemctl show {unit}.service -p MainPID | sed -n 's/^MainPID=\([1-9]\)/\1/p'; }}
check() {{ "$(command -v {executable} || echo {name})" {test} {files}; }}
signal() {{
  if [ "$(systemctl show {unit}.service -p CanReload)" = CanReload=no ]; then kill -{signal} "$pid"; else systemctl reload {unit}.service; fi
}}"#,
            unit = q(unit)
        ),
        Starter::Pod(_) | Starter::Container => {
            let same = balancer
                .files
                .iter()
                .map(|file| format!(" && [ \"/proc/$1/root\"{} -ef {} ]", qp(&file.seen_as), qp(&file.on_host)));
            format!(
                r#"mounts() {{ true{same}; }}
{CONTAINERS}
check() {{ [ -z "$pid" ] || inside {executable} {test} {files}; }}
signal() {{ kill -{signal} "$pid"; }}"#,
                same = same.collect::<String>()
            )
        }
    };
    format!("name={process}\n{functions}\nworkers() {{ grep -lsx {workers} || :; }}\npid=$(main)")
}

/// `complaints` prints a checksum of the messages in `$said`, without line numbers and process IDs.
const COMPLAINTS: &str = r#"complaints() { printf '%s\n' "$said" | tr -d 0-9 | sort -u | cksum; }"#;

pub fn complaints(balancer: &Balancer) -> String {
    format!("{}\n{COMPLAINTS}\nsaid=$(check 2>&1) || complaints", find(balancer))
}

/// haproxy and nginx start a new process for new files, and only if they can use them. The old one finishes its connections.
const RELOAD: &str = r#"reload() {
  old=$(workers)
  signal || return 1
  [ "$name" != keepalived ] || return 0
  for _ in $(seq 75); do
    fresh_ones=$(workers | grep -vxF "$old" || :)
    sleep 0.2
    for one in $fresh_ones; do if [ -e "$one" ]; then return 0; fi; done
  done
  return 1
}"#;

/// `place FILE` replaces `../$n` with a copy of the file. A mount of a single file keeps its inode. So for a pod, that inode
/// gets the new text while the path leads to another one, and then gets its name again.
fn place(balancer: &Balancer) -> &'static str {
    match balancer.starter {
        Starter::Unit(_) => r#"place() { cp -a -- "$1" text; sync text; mv -fT -- text "../$n"; }"#,
        Starter::Pod(_) | Starter::Container => {
            r#"place() {
  cp -a -- "$1" text; sync text
  [ -z "$pid" ] || ln -- "../$n" mounted
  mv -fT -- text "../$n"
  if [ -n "$pid" ]; then cat -- "$1" > mounted; sync mounted; mv -fT -- mounted "../$n"; fi
}"#
        }
    }
}

/// The functions for a script that changes a file. It runs to its end, also if the connection breaks.
fn changing(balancer: &Balancer) -> String {
    format!("trap '' HUP PIPE\n{}\n{RELOAD}\n{}", find(balancer), place(balancer))
}

/// Fails if a pod would read its old file again.
fn need_current(balancer: &Balancer) -> &'static str {
    match balancer.starter {
        Starter::Unit(_) => "",
        Starter::Pod(_) | Starter::Container => {
            r#"[ -n "$pid" ] || [ -z "$(containers)" ] || stop "the pod of $name has an older version of $f: restart it, then run again""#
        }
    }
}

/// Continues [`new_file`](super::files::new_file). A line with a password is left out of the messages.
pub fn reload_with(balancer: &Balancer, tolerated: Option<&str>) -> String {
    format!(
        r#"
{changing}
{COMPLAINTS}
{current}
[ ! -e "../$n" ] || cp -a -- "../$n" before
give_up() {{ if [ -e before ]; then place before; else rm -f -- "../$n"; fi; stop "$1; the old $f stays"; }}
trap 'give_up "$name did not accept the new file in time"' TERM
place new
if ! said=$(check 2>&1) && [ "$(complaints)" != {tolerated} ]; then
  printf '%s\n' "$said" | grep -viE 'auth|pass' | tail -n 10 >&2
  give_up "$name rejects the new file"
fi
[ -z "$pid" ] || reload || give_up "$name cannot reload, check its log""#,
        changing = changing(balancer),
        current = need_current(balancer),
        tolerated = q(tolerated.unwrap_or("none")),
    )
}

/// The backup gets another name only after the reload, so that a second try reloads again.
pub fn restore(path: &Path, backup: &Path, balancer: Option<&Balancer>) -> String {
    let plain = format!("(\n{}\n)\ns=$?\n[ $s = {NOT_THERE} ] || exit $s", restore_file(path, backup));
    let Some(balancer) = balancer else { return plain };
    format!(
        r#"b={backup}
if [ -e "$b" ]; then
set -eu
umask 077
{REAL}
{TARGET}
target {path}
fresh
{changing}
place "$b"
[ -z "$pid" ] || reload || stop "$name cannot reload, check its log"
mv -f -- "$b" "$b.restored"
exit 0
fi
{plain}"#,
        backup = qp(backup),
        path = qp(path),
        changing = changing(balancer),
    )
}

/// A file that exists during a pause. It contains the process ID of the script that began it.
fn pause_mark(balancer: &Balancer) -> String {
    format!("{}/paused-{}", lock::DIR, balancer.name())
}

/// Runs a command after [`PAUSE_SECONDS`], unless the pause has ended or another one has begun.
fn end_pause_later(balancer: &Balancer, command: &str) -> String {
    format!(
        r#"mark={mark}
echo $$ > "$mark"
(
  cd /
  for _ in $(seq {turns}); do sleep 2; [ "$(cat "$mark")" = $$ ] || exit 0; done
  rm -f "$mark"
  {command}
) </dev/null >/dev/null 2>&1 &"#,
        mark = pause_mark(balancer),
        turns = PAUSE_SECONDS / 2,
    )
}

/// Only the process keeps the change: the file is as before when the script ends.
pub fn pause_server(balancer: &Balancer, path: &Path, server: &str) -> String {
    format!(
        r#"set -eu
umask 077
{REAL}
{TARGET}
target {path}
fresh
{changing}
{current}
[ -n "$pid" ] || exit 0
cp -a -- "../$n" before
cp -a before new
server={server} awk '$1 == "server" && $3 == ENVIRON["server"] {{ $3 = $3 " disabled" }} {{ print }}' before > new
{later}
trap 'place before; exit 1' TERM
place new
if reload; then place before; else place before; rm -f "$mark"; stop "$name cannot reload, check its log"; fi"#,
        path = qp(path),
        server = q(server),
        changing = changing(balancer),
        current = need_current(balancer),
        later = end_pause_later(balancer, r#"pid=$(main); [ -z "$pid" ] || reload"#),
    )
}

pub fn resume_server(balancer: &Balancer) -> String {
    format!(
        r#"[ -e {mark} ] || exit 0
{find}
{RELOAD}
[ -z "$pid" ] || reload || {{ echo "$name cannot reload, check its log" >&2; exit 1; }}
rm -f {mark}"#,
        mark = pause_mark(balancer),
        find = find(balancer),
    )
}

const ONLY_RELOADED: &str = r#"{ echo "the container of $name can only be reloaded" >&2; exit 1; }"#;

fn start_command(balancer: &Balancer) -> String {
    match &balancer.starter {
        Starter::Unit(unit) => format!("systemctl start {}.service", q(unit)),
        Starter::Pod(manifest) => unpark(manifest),
        Starter::Container => ONLY_RELOADED.into(),
    }
}

pub fn start(balancer: &Balancer) -> String {
    format!(
        r#"{find}
{start} || exit 1
rm -f {mark}
for _ in $(seq 180); do [ -z "$(main)" ] || exit 0; sleep 0.5; done
echo "$name does not start, check its log" >&2
exit 1"#,
        find = find(balancer),
        start = start_command(balancer),
        mark = pause_mark(balancer),
    )
}

/// When an address moves, the connections to it break. So new ones wait, until the open requests are answered and the
/// address has moved: their clients repeat the first packet by themselves.
const HOLD: &str = r#"held() { for ip in $virtual; do addresses | grep -F " $ip/"; done; }
hold() {
  for ip in $virtual; do
    case $ip in *:*) tables=ip6tables ;; *) tables=iptables ;; esac
    $tables -w "$1" INPUT -d "$ip" -p tcp --syn -j DROP 2>/dev/null
  done
}
if [ -n "$(held)" ]; then
  trap 'hold -D' EXIT
  trap 'exit 1' INT TERM
  hold -I
  sleep 1
fi"#;

/// `SIGUSR1` lets haproxy finish its connections. A pod does not wait for kubelet, which can take 20 s to notice.
pub fn stop(balancer: &Balancer, addresses: &[IpAddr], is_pause: bool) -> String {
    let is_haproxy = balancer.program == Program::Haproxy;
    let stop = match &balancer.starter {
        Starter::Unit(unit) if is_haproxy => {
            format!(
                "[ -z \"$pid\" ] || {{ kill -USR1 \"$pid\"; ends 50; }}\nsystemctl stop {}.service || exit 1",
                q(unit)
            )
        }
        Starter::Unit(unit) => format!("systemctl stop {}.service || exit 1", q(unit)),
        Starter::Container => ONLY_RELOADED.into(),
        Starter::Pod(manifest) => format!(
            r#"[ ! -e {manifest} ] || mv -f -- {manifest} {parked} || exit 1
[ -z "$pid" ] || {{ kill -{signal} "$pid"; ends 900; }} || {{ echo "$name still runs, check the journal of kubelet" >&2; exit 1; }}"#,
            parked = qp(&parked(manifest)),
            manifest = qp(manifest),
            signal = if is_haproxy { "USR1" } else { "TERM" },
        ),
    };
    format!(
        r#"trap '' HUP PIPE
{find}
{ADDRESSES}
ends() {{ for _ in $(seq "$1"); do [ -e "/proc/$pid" ] || return 0; sleep 0.1; done; return 1; }}
virtual={virtual_ones}
{later}
{HOLD}
{stop}
held | while read -r interface address; do ip addr del "$address" dev "$interface"; done
[ -z "$(held)" ]"#,
        find = find(balancer),
        virtual_ones = q(&addresses.iter().map(ToString::to_string).collect::<Vec<_>>().join(" ")),
        later = if is_pause {
            end_pause_later(balancer, &start_command(balancer))
        } else {
            format!("rm -f {}", pause_mark(balancer))
        },
    )
}

/// The kernel's setting that lets a program listen on an address that the host does not hold.
pub fn nonlocal_bind(is_ipv6: bool) -> PathBuf {
    format!("/proc/sys/net/{}/ip_nonlocal_bind", if is_ipv6 { "ipv6" } else { "ipv4" }).into()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::{
        op::ConfPath,
        script::testing::{Place, text},
    };

    /// Writes `new` over `old` for a fake keepalived, which complains about each line with `odd`. Returns whether the script
    /// succeeds, the file, and whether the program has reloaded.
    fn reloaded(old: &str, new: &str) -> (bool, String, bool) {
        let place = Place::new();
        let path = place.put("etc/keepalived.conf", old, 0o600);
        let mark = place.path("reloaded");
        place.program("keepalived", r#"! grep -n odd "$3""#);
        place.program("systemctl", &format!("case $1 in show) echo MainPID=7 ;; reload) : > {} ;; esac", qp(&mark)));
        let files = vec![ConfPath { on_host: path.clone(), seen_as: path.clone() }];
        let starter = Starter::Unit("keepalived".into());
        let balancer = Balancer {
            program: Program::Keepalived,
            executable: "keepalived".into(),
            arguments: Vec::new(),
            starter,
            files,
        };
        let tolerated = String::from_utf8(place.shell(&complaints(&balancer)).output().unwrap().stdout).unwrap();
        let script = format!(
            "set -eu\n{REAL}\n{TARGET}\ntarget {}\nfresh\nprintf %s {} > new{}",
            qp(&path),
            q(new),
            reload_with(&balancer, tolerated.lines().next())
        );
        let out = place.shell(&script).output().unwrap();
        assert!(!String::from_utf8_lossy(&out.stderr).contains("hunter2"));
        assert_eq!(place.names("etc"), ["keepalived.conf"]);
        (out.status.success(), text(&path), mark.exists())
    }

    #[test]
    fn a_file_takes_effect_only_if_the_program_has_no_new_complaint() {
        assert_eq!(reloaded("a\n", "a\nb\n"), (true, "a\nb\n".into(), true));
        assert_eq!(reloaded("odd\n", "b\nodd\n"), (true, "b\nodd\n".into(), true));
        assert_eq!(reloaded("a\n", "odd auth_pass hunter2\n"), (false, "a\n".into(), false));
        assert_eq!(reloaded("odd\n", "odd\nodd, too\n"), (false, "odd\n".into(), false));
    }

    #[test]
    fn only_announced_addresses_count() {
        let place = Place::new();
        let lines = "1: lo inet 10.0.0.9/32 scope host\n2: eth0    inet 10.0.0.1/24 brd 10.0.0.255\n2: eth0 inet6 fe80::1/64 scope link\n3: kube-ipvs0 inet 10.0.0.9/32 scope global";
        place.program("ip", &format!("echo '{lines}'"));
        let out = place.shell(&addresses()).output().unwrap();
        let expected = [Address { interface: "eth0".into(), address: [10, 0, 0, 1].into() }];
        assert_eq!(parse_addresses(&String::from_utf8(out.stdout).unwrap()), expected);
    }
}
