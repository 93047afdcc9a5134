//! Scripts for the package manager, and the versions of installed programs.

use std::path::PathBuf;

use super::script;
use crate::remote::clean;

/// A supported package manager.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, serde::Serialize, serde::Deserialize)]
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
    /// Whether that package is an RPM rather than a Debian package.
    pub is_rpm: bool,
}

/// Programs and package manager of a host.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Programs {
    /// The supported package managers that the host has, the preferred one first.
    pub managers: Vec<Manager>,
    /// Installed programs, in the order of the request.
    pub found: Vec<Program>,
}

impl Programs {
    /// The package manager of this host that can install the package of a binary from another host.
    pub fn manager_for(&self, theirs: &Program) -> Option<Manager> {
        self.managers.iter().copied().find(|manager| theirs.is_rpm == (*manager != Manager::Apt))
    }

    pub fn get(&self, name: &str) -> Option<&Program> {
        self.found.iter().find(|p| p.name == name)
    }
}

pub fn find(programs: &[String]) -> String {
    script!("lib/package-of.sh", "find-programs.sh").args(programs).render()
}

pub fn install(manager: Manager, packages: &[Package]) -> String {
    let (install, separator) = match manager {
        Manager::Apt => (script!("install-deb.sh"), '='),
        Manager::Dnf | Manager::Yum => (script!("lib/rpm.sh", "install-rpm.sh").word("manager", manager.word()), '-'),
    };
    let pinned = packages.iter().map(|Package { name, version }| format!("{name}{separator}{version}"));
    script!("lib/package-lock.sh").then(install).args(pinned).render()
}

pub fn remove(manager: Manager, packages: &[String]) -> String {
    script!("lib/package-lock.sh", "lib/rpm.sh", "remove-packages.sh")
        .word("manager", manager.word())
        .args(packages)
        .render()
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
            "manager" => programs.managers.extend(Manager::from_word(&value)),
            "format" => programs.found.last_mut()?.is_rpm = value == "rpm",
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
    fn a_package_needs_a_manager_for_its_format() {
        let theirs =
            parse_programs("program=a /a\npackage=a 1-0\nformat=rpm\nprogram=b /b\npackage=b 1\nend=1\n").unwrap();
        let managers = |output: &str| {
            let host = parse_programs(output).unwrap();
            theirs.found.iter().map(|program| host.manager_for(program)).collect::<Vec<_>>()
        };
        assert_eq!(managers("manager=apt-get\nend=1\n"), [None, Some(Manager::Apt)]);
        assert_eq!(managers("manager=dnf\nmanager=yum\nend=1\n"), [Some(Manager::Dnf), None]);
        assert_eq!(managers("manager=apt-get\nmanager=yum\nend=1\n"), [Some(Manager::Yum), Some(Manager::Apt)]);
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
