//! Scripts for the package manager, and the versions of installed programs.

use std::{fmt::Write as _, path::PathBuf};

use super::shell::q;
use crate::remote::clean;

/// A supported package manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Manager {
    /// For Debian and Ubuntu.
    Apt,
    /// For Fedora and newer versions of Red Hat.
    Dnf,
    /// For older versions of Red Hat.
    Yum,
}

impl Manager {
    pub const fn word(self) -> &'static str {
        match self {
            Self::Apt => "apt-get",
            Self::Dnf => "dnf",
            Self::Yum => "yum",
        }
    }

    fn from_word(word: &str) -> Option<Self> {
        [Self::Apt, Self::Dnf, Self::Yum].into_iter().find(|m| m.word() == word)
    }
}

/// A package with its exact version.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
pub struct Package {
    pub name: String,
    /// In the format of the package manager: `1:2.3-4` for dpkg, `version-release` for rpm.
    pub version: String,
}

/// An installed program.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Program {
    pub name: String,
    /// Path that `command -v` prints.
    pub path: PathBuf,
    /// The same path with all links resolved.
    pub real: PathBuf,
    /// First line of the program's version output.
    pub version: String,
    /// Name and version of its package.
    pub package: Option<(String, String)>,
}

/// Programs and package manager of a host.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Programs {
    /// `None` if the host has no supported package manager.
    pub manager: Option<Manager>,
    /// Installed programs, in the order of the request.
    pub found: Vec<Program>,
}

impl Programs {
    pub fn get(&self, name: &str) -> Option<&Program> {
        self.found.iter().find(|p| p.name == name)
    }
}

/// kubeadm has no `--version`. Without `--client`, kubectl also asks the API for the server's version.
pub fn find(programs: &[String]) -> String {
    let mut script = String::from(
        r#"for m in apt-get dnf yum; do if command -v $m >/dev/null 2>&1; then echo "manager=$m"; break; fi; done
owner() {
  if command -v rpm >/dev/null 2>&1 && o=$(rpm -qf --qf '%{NAME} %{VERSION}-%{RELEASE}\n' -- "$1" 2>/dev/null); then echo "$o" | head -n 1; return; fi
  command -v dpkg-query >/dev/null 2>&1 || return 0
  for f in "$1" "${1#/usr}"; do
    o=$(dpkg-query -S -- "$f" 2>/dev/null | head -n 1) || continue
    [ -n "$o" ] || continue
    case $o in diversion*) continue;; esac
    dpkg-query -W -f '${binary:Package} ${Version}\n' "${o%%: /*}" 2>/dev/null | head -n 1
    return
  done
}
prog() {
  p=$(command -v "$1" 2>/dev/null) || return 0
  r=$(readlink -f -- "$p")
  case $1 in kubectl) v=$("$p" version --client --short 2>/dev/null || "$p" version --client 2>/dev/null);; kubeadm) v=$("$p" version -o short 2>/dev/null);; *) v=$("$p" --version 2>/dev/null);; esac
  printf 'program=%s %s\nreal=%s\nversion=%s\npackage=%s\n' "$1" "$p" "$r" "$(printf '%s\n' "$v" | head -n 1)" "$(owner "$r")"
}
"#,
    );
    for program in programs {
        let _ = writeln!(script, "prog {}", q(program));
    }
    script + "echo end=1"
}

/// `patient COMMAND` runs a command of the package manager. If another process holds the lock (unattended-upgrades, an
/// operator), tries again for up to 5 min: apt before 1.9.11, dpkg and rpm fail immediately.
const PATIENT: &str = r#"LC_ALL=C; export LC_ALL
patient() {
  n=0
  while :; do
    s=0; e=$("$@" 2>&1 >&3) || s=$?
    case $e in *" lock"*) [ "$s" = 0 ] || [ "$n" -ge 60 ] || {
      [ "$n" -gt 0 ] || printf 'waiting for another package manager to end: %s\n' "$e" >&2
      n=$((n + 1)); sleep 5; continue
    } ;; esac
    [ -z "$e" ] || printf '%s\n' "$e" >&2
    return "$s"
  done
} 3>&2"#;

/// Debian packages start their services, and kubelet would then register with whatever name it finds. `policy-rc.d` is
/// Debian's way to prevent that; rpm packages start nothing. First finishes an installation that a power loss
/// interrupted, because apt refuses all other work until then.
pub fn install(manager: Manager, packages: &[Package]) -> String {
    let list =
        |sep: &str| packages.iter().map(|p| q(&format!("{}{sep}{}", p.name, p.version))).collect::<Vec<_>>().join(" ");
    match manager {
        Manager::Apt => format!(
            "set -eu\nr=/usr/sbin/policy-rc.d\nif [ ! -e \"$r\" ]; then\n  trap 'rm -f -- \"$r\"' EXIT\n  printf '#!/bin/sh\\nexit 101\\n' > \"$r\"\n  chmod 0755 \"$r\"\nfi\nexport DEBIAN_FRONTEND=noninteractive\n{PATIENT}\npatient apt-get update -q\npatient dpkg --configure -a\npatient apt-get install -qy --no-install-recommends --allow-downgrades --allow-change-held-packages -o Dpkg::Options::=--force-confold {}",
            list("=")
        ),
        Manager::Dnf | Manager::Yum => {
            let word = manager.word();
            // The repository configuration often excludes kubelet's packages, so this command ignores excludes. dnf 5
            // has no option for that, and dnf 4 has no setting.
            format!(
                "set -eu\ncase $({word} --version 2>/dev/null) in\n  *dnf5*) all='--setopt=disable_excludes=*';;\n  *) all=--disableexcludes=all;;\nesac\n{PATIENT}\npatient {word} install -y \"$all\" {}",
                list("-")
            )
        }
    }
}

pub fn remove(manager: Manager, packages: &[String]) -> String {
    let names = packages.iter().map(|p| q(p)).collect::<Vec<_>>().join(" ");
    let there = match manager {
        Manager::Apt => "dpkg-query -W -f '${db:Status-Status}' \"$p\" 2>/dev/null | grep -qx installed",
        Manager::Dnf | Manager::Yum => "rpm -q \"$p\" >/dev/null 2>&1",
    };
    format!(
        "set -eu\nexport DEBIAN_FRONTEND=noninteractive\n{PATIENT}\nfor p in {names}; do\n  if {there}; then patient {word} remove -y \"$p\"; fi\ndone",
        word = manager.word()
    )
}

/// Whether a package name or version is safe as an argument of the package manager. It comes from another host and is
/// used as root, so it must not be an option, a path or a URL.
fn is_word(word: &str) -> bool {
    let fits = |c: char| c.is_ascii_alphanumeric() || "+-.:~^_".contains(c);
    word.starts_with(|c: char| c.is_ascii_alphanumeric()) && !word.ends_with('-') && word.chars().all(fits)
}

/// Parses the output of [`Look::FindPrograms`](crate::remote::Look::FindPrograms); returns `None` if it is incomplete.
pub fn parse_programs(stdout: &str) -> Option<Programs> {
    let mut programs = Programs::default();
    let mut ended = false;
    for (key, value) in stdout.lines().filter_map(|l| l.split_once('=')) {
        let value = clean::line(value);
        match key {
            "manager" => programs.manager = Manager::from_word(&value),
            "program" => {
                let (name, path) = value.split_once(' ')?;
                programs.found.push(Program { name: name.into(), path: path.into(), ..Program::default() });
            }
            "real" => programs.found.last_mut()?.real = value.into(),
            "version" => programs.found.last_mut()?.version = value,
            "package" => {
                let package = value.split_once(' ').filter(|(name, version)| is_word(name) && is_word(version));
                programs.found.last_mut()?.package = package.map(|(n, v)| (n.to_owned(), v.to_owned()));
            }
            "end" => ended = true,
            _ => {}
        }
    }
    ended.then_some(programs)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::{
        Do, Look,
        script::testing::{Place, run, text},
    };

    #[test]
    fn programs_say_where_they_are_and_what_they_are() {
        let place = Place::new();
        place.program("kubelet", "echo Kubernetes v1.20.2; echo more");
        place.program("kubectl", "echo Client Version: v1.20.2; echo more");
        let op = Look::FindPrograms { programs: ["kubelet", "no-such-program", "kubectl"].map(str::to_owned).into() };
        let out = place.shell(&op.script()).output().unwrap();
        let programs = parse_programs(&String::from_utf8(out.stdout).unwrap()).unwrap();
        assert_eq!(programs.found.len(), 2);
        let kubelet = programs.get("kubelet").unwrap();
        assert_eq!((kubelet.version.as_str(), &kubelet.package), ("Kubernetes v1.20.2", &None));
        assert_eq!(kubelet.real, place.path("kubelet"));
        assert_eq!(programs.get("kubectl").unwrap().version, "Client Version: v1.20.2");
        assert_eq!(parse_programs("manager=apt-get\n"), None, "cut off");
    }

    #[test]
    fn what_would_be_an_option_a_path_or_a_removal_is_no_package() {
        let package = |said: &str| {
            let text = format!("program=kubelet /usr/bin/kubelet\npackage={said}\nend=1\n");
            parse_programs(&text).unwrap().found[0].package.clone()
        };
        for (name, version) in
            [("kubelet", "1.20.2-00"), ("docker.io", "20.10.24+dfsg1-1+deb12u1"), ("g++", "4:12~rc^1")]
        {
            assert_eq!(package(&format!("{name} {version}")), Some((name.to_owned(), version.to_owned())));
        }
        for said in ["-x 1", "--setopt=a 1", "/tmp/x.rpm 1", "https://example.com/x 1", "x 1-", "x -1", "x 1 -y", "x "]
        {
            assert_eq!(package(said), None, "{said}");
        }
    }

    #[test]
    fn versions_are_pinned() {
        let packages = vec![Package { name: "kubelet".into(), version: "1.12.6-0".into() }];
        let script = |manager| Do::InstallPackages { manager, packages: packages.clone() }.script();
        assert!(script(Manager::Apt).contains("'kubelet=1.12.6-0'"), "{}", script(Manager::Apt));
        // yum and dnf also install packages that the repository configuration excludes. Each version has its own option
        // for that.
        for (manager, version, option) in [
            (Manager::Yum, "3.4.3", "--disableexcludes=all"),
            (Manager::Dnf, "4.14.0", "--disableexcludes=all"),
            (Manager::Dnf, "dnf5 version 5.2.6.2", "--setopt=disable_excludes=*"),
        ] {
            let place = Place::new();
            let args = place.path("args");
            let program = format!("[ \"$1\" != --version ] || exec echo '{version}'\necho \"$@\" > {}", args.display());
            place.program(manager.word(), &program);
            assert!(place.shell(&script(manager)).status().unwrap().success());
            assert_eq!(text(&args), format!("install -y {option} kubelet-1.12.6-0\n"));
        }
    }

    #[test]
    fn what_is_not_installed_is_not_removed() {
        // Without `rpm`, the package counts as not installed.
        let op = Do::RemovePackages { manager: Manager::Yum, packages: vec!["no-such-package".into()] };
        run(op);
    }

    /// Runs an operation with fake programs first in `PATH`, given as name and shell script. Returns the exit status,
    /// the messages and the commands that ran.
    fn with_programs(op: &Do, programs: &[(&str, &str)]) -> (Option<i32>, String, String) {
        let place = Place::new();
        let log = place.put("log", "", 0o600);
        for (name, script) in programs {
            place.program(name, &format!("cd {}\necho \"{name} $1\" >> log\n{script}", place.path("").display()));
        }
        let policy = place.path("policy");
        let script = op.script().replace("/usr/sbin/policy-rc.d", &policy.display().to_string());
        let out = place.shell(&script).output().unwrap();
        assert!(!policy.exists());
        (out.status.code(), String::from_utf8(out.stderr).unwrap(), text(&log))
    }

    const LOCKED: &str = "echo 'E: Could not get lock /var/lib/dpkg/lock-frontend. It is held by process 7 (apt)' >&2";

    #[test]
    fn another_package_manager_is_waited_for_and_named() {
        let packages = vec![Package { name: "kubelet".into(), version: "1.20.2-00".into() }];
        let op = Do::InstallPackages { manager: Manager::Apt, packages };
        let busy = format!("[ $(grep -c install log) != 2 ] || exit 0\n[ $1 = update ] || {{ {LOCKED}; exit 100; }}");
        let (status, said, ran) = with_programs(&op, &[("apt-get", &busy), ("dpkg", ""), ("sleep", "")]);
        assert_eq!(status, Some(0), "{said}");
        assert_eq!(said.matches("process 7").count(), 1, "{said}");
        assert_eq!(ran, "apt-get update\ndpkg --configure\napt-get install\nsleep 5\napt-get install\n");

        let (status, said, ran) = with_programs(&op, &[("apt-get", LOCKED), ("dpkg", "exit 2"), ("sleep", "")]);
        assert_eq!(status, Some(2), "no lock, no wait: {said}");
        assert!(!ran.contains("sleep"), "{ran}");

        let always = format!("{LOCKED}; exit 100");
        let (status, said, ran) = with_programs(&op, &[("apt-get", &always), ("dpkg", ""), ("sleep", "")]);
        assert_eq!((status, ran.matches("sleep").count()), (Some(100), 60), "{said}");
        assert!(said.ends_with("It is held by process 7 (apt)\n"), "the reason comes last: {said}");
    }
}
