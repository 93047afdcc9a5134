//! Starts every script in the same environment, whatever the host's login, PAM or sudo have set. Variables such as
//! `ETCDCTL_ENDPOINTS`, `KUBECONFIG` and `TAR_OPTIONS` change what a tool does, so only an allow list is passed on.

use std::time::Duration;

use crate::remote::{
    Do, Op,
    op::Runtime,
    script::{Script, script},
};

/// The directories that every script searches first.
pub(super) const SYSTEM_PATH: &str = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/// The allow list. Scripts find the operator's home directory by `SUDO_USER`, and the port of sshd by `SSH_CONNECTION`.
const PASSED_ON: &str = r#"login_path="${PATH-}" SUDO_USER="${SUDO_USER-}" SSH_CONNECTION="${SSH_CONNECTION-}""#;

/// What a script gets in addition to the clean environment.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Launch {
    Plain,
    /// The host ends the script after this time. A change gets its limit from [`busy`](crate::remote::busy) instead.
    Limited(Duration),
    /// The script keeps the host's proxy settings.
    Downloading,
}

impl Launch {
    /// The launch of an operation that changes its host. A container runtime pulls images with its own proxy settings, but
    /// the credential helpers of docker run in its client.
    pub fn of_change(op: &Op) -> Self {
        match op {
            Op::Do(
                Do::InstallPackages { .. }
                | Do::RemovePackages { .. }
                | Do::PullImage { runtime: Runtime::Dockershim, .. },
            ) => Self::Downloading,
            _ => Self::Plain,
        }
    }

    /// The command that runs the command after it without the host's environment. It has no line break, backslash or
    /// exclamation mark, so that fish and csh leave it unchanged.
    pub fn launcher(self) -> String {
        // Tools must answer in English, because banister parses their output.
        let clean = format!(r#"/usr/bin/env -i LC_ALL=C PATH={SYSTEM_PATH} {PASSED_ON} "$@""#);
        let script = match self {
            Self::Plain => format!("exec {clean}"),
            // The preflight check must also be able to read a host that lacks GNU's tools.
            Self::Limited(limit) => {
                let seconds = limit.as_secs();
                format!(r#"[ -x /usr/bin/timeout ] && set -- /usr/bin/timeout {seconds} "$@"; exec {clean}"#)
            }
            // This shell stays, because the script reads the settings from it.
            Self::Downloading => format!("{clean}; exit $?"),
        };
        format!("/bin/sh -c '{script}' sh")
    }

    /// The lines that come before the script.
    pub fn prelude(self) -> String {
        let settings = if self == Self::Downloading { script!("download-settings.sh") } else { Script::default() };
        script!("environment.sh").then(settings).render() + "\n"
    }
}

#[cfg(test)]
mod tests {
    use std::process::Command;

    use super::*;
    use crate::remote::{
        script::{package::Manager, testing::Place},
        ssh::root_shell::{Rights, RootShell},
    };

    const PROXY: &str = "http://user:it's $ecret@127.0.0.1:1";

    /// The output of a script after each kind of login on a host with a cluttered environment.
    fn outputs(script: &str, launch: Launch) -> Vec<String> {
        let place = Place::new();
        place.program("sudo", "shift 2; exec \"$@\"");
        place.program("uname", "echo replaced");
        place.program("only-here", "echo found");
        let mut outputs = Vec::new();
        for rights in [Rights::Own, Rights::Sudo] {
            for encoded in [false, true] {
                let line = RootShell { rights: rights.clone(), encoded }.unmarked(script, launch).unwrap();
                // On Red Hat, /bin/sh is bash, which also imports functions and options.
                for line in [line.replace("/bin/sh -c", "/bin/bash --posix -c"), line] {
                    let clutter = "umask 0777; PATH=.::$PATH; uname() { echo function; }; export -f uname; \
                        set -euC; export SHELLOPTS ETCDCTL_ENDPOINTS=x ETCD_NAME=x KUBECONFIG=x TAR_OPTIONS=x LANGUAGE=de";
                    let mut login = Command::new("/bin/bash");
                    login.args(["-c", &format!("{clutter}; {line}")]).env_clear().env("https_proxy", PROXY);
                    login.env("PATH", format!("{}:/usr/bin:/bin", place.path("").display()));
                    outputs.push(String::from_utf8(login.output().unwrap().stdout).unwrap());
                }
            }
        }
        outputs
    }

    #[test]
    fn a_script_gets_only_the_allowed_variables() {
        let script = "false; env | cut -d= -f1 | grep -vxE '_|SHLVL|(OLD)?PWD' | sort | xargs; umask; pwd";
        for launch in [Launch::of_change(&Do::DaemonReload.into()), Launch::Limited(Duration::from_mins(5))] {
            for output in outputs(script, launch) {
                assert_eq!(output, "HOME LC_ALL PATH SSH_CONNECTION SUDO_USER\n0022\n/\n");
            }
        }
    }

    #[test]
    fn the_path_of_the_login_adds_binaries_but_replaces_none() {
        let script = "uname; only-here; echo \"$PATH\" | tr : '\\n' | grep -v ^/; echo \"${PATH##*:}\"";
        for output in outputs(script, Launch::Plain) {
            assert_eq!(output, "Linux\nfound\n/opt/kube/bin\n");
        }
    }

    #[test]
    fn a_package_manager_keeps_the_proxy_and_nothing_else() {
        let install = Do::InstallPackages { manager: Manager::Apt, packages: Vec::new() };
        for output in outputs("printenv https_proxy http_proxy KUBECONFIG", Launch::of_change(&install.into())) {
            assert_eq!(output, format!("{PROXY}\n"));
        }
    }

    #[test]
    fn the_host_ends_a_read_that_hangs() {
        let line = RootShell::default().unmarked("sleep 60", Launch::Limited(Duration::from_secs(1))).unwrap();
        assert_eq!(Place::new().shell(&line).status().unwrap().code(), Some(124));
    }
}
