//! Finds out how scripts run as root on a host: directly, or through sudo with or without a password.

use std::time::Duration;

use secrecy::SecretString;

use super::{
    endpoint::{Endpoint, Shared},
    exec::Job,
    root_shell::{self, Probed, Rights, RootShell},
    settings::Resolved,
};
use crate::remote::{Output, RemoteError, clean, locked, timeout};

/// Deadline for the test script.
const PROBE_DEADLINE: Duration = Duration::from_secs(20);
/// Messages of sudo and sudo-rs after which no password helps. If they are translated, asking for one is the better guess.
const FINAL: [&str; 6] = ["not found", "sudoers", NO_TTY, "not allowed", "may not run", "afraid I can't do that"];
const NO_TTY: &str = "must have a tty";

impl Endpoint {
    /// Runs the test script.
    async fn probe(&self, shared: &Shared, shell: &RootShell) -> Result<(Probed, Output), RemoteError> {
        let what = trs!("testing the login shell");
        let job = Job {
            command: shell.probe().map_err(|why| self.unexpected(what, why))?,
            first: shell.preamble().into_iter().collect(),
            most: 1 << 20,
            ..Job::default()
        };
        let output = timeout(PROBE_DEADLINE, self.run(shared, what, job)).await;
        let output = output.map_err(|_| self.late(what.into(), PROBE_DEADLINE))??;
        Ok((root_shell::probed(&output.text()), output))
    }

    pub async fn find_root_shell(&self, shared: &Shared) -> Result<RootShell, RemoteError> {
        let to = self.resolved(shared).await?;
        if to.sudo {
            // Most often, this one test is enough.
            let shell = RootShell { rights: Rights::Sudo, ..RootShell::default() };
            if self.probe(shared, &shell).await?.0 == Probed::Clean(0) {
                return Ok(shell);
            }
        }
        let mut shell = RootShell::default();
        let (mut probed, mut output) = self.probe(shared, &shell).await?;
        if probed == Probed::Spoiled {
            shell.encoded = true;
            (probed, output) = self.probe(shared, &shell).await?;
        }
        match probed {
            Probed::Spoiled => {
                let why = tr!(
                    "the login shell does not run commands (it prints `{said}`)",
                    said = clean::tail(&clean::text(&format!("{}\n{}", output.text(), output.stderr)), 3)
                );
                let fix = tr!("give {user} a normal login shell", user = to.user);
                Err(self.refused(to, why, fix))
            }
            Probed::Clean(_) if to.sudo => {
                shell.rights = self.sudo(shared, to, shell.encoded).await?;
                Ok(shell)
            }
            Probed::Clean(0) => Ok(shell),
            Probed::Clean(_) => {
                let why = tr!("logged in, but {user} is not root", user = to.user);
                let fix = tr!("set `sudo: true` under ssh in the cluster file, or log in as root");
                Err(self.refused(to, why, fix))
            }
        }
    }

    async fn sudo(&self, shared: &Shared, to: &Resolved, encoded: bool) -> Result<Rights, RemoteError> {
        let (probed, output) = self.probe(shared, &RootShell { rights: Rights::Sudo, encoded }).await?;
        if probed == Probed::Clean(0) {
            return Ok(Rights::Sudo);
        }
        let mut said = clean::tail(&output.stderr, 2);
        let mut typed = 0;
        let mut refused = None;
        let is_final = |said: &str| FINAL.iter().any(|words| said.contains(words));
        let entered = &shared.env.entered;
        let group = shared.unconfirmed_with(&self.name);
        let scope = format!("sudo {} {}", to.user, group.as_deref().unwrap_or_default());
        // Most often, sudo needs the password of the login.
        let of_login = locked(&self.password).clone();
        if let Some(password) = of_login
            && !is_final(&said)
            && !entered.has(&scope).await
        {
            match self.try_password(shared, &password, encoded).await? {
                Ok(rights) => return Ok(rights),
                Err(why) => said = why,
            }
        }
        while typed < root_shell::ATTEMPTS && !is_final(&said) {
            let again = if typed == 0 { "" } else { trs!("wrong, try again: ") };
            let prompt = match &group {
                None => tr!("{again}sudo password for {user} on {name}", again, user = to.user, name = self.name),
                Some(hosts) => tr!(
                    "{again}sudo password for {user} on the unconfirmed hosts {hosts}",
                    again,
                    user = to.user,
                    hosts
                ),
            };
            let Some((password, is_new)) = shared.questions.shared(entered, &scope, refused.as_ref(), &prompt).await
            else {
                let why = tr!("sudo needs a password ({said}), but none was entered", said);
                let fix = tr!("allow NOPASSWD, or run banister in a terminal");
                return Err(self.refused(to, why, fix));
            };
            typed += usize::from(is_new);
            match self.try_password(shared, &password, encoded).await? {
                Ok(rights) => return Ok(rights),
                Err(why) => said = why,
            }
            refused = Some(password);
        }
        let fix = if said.contains(NO_TTY) {
            tr!("run `visudo` on the host, and add the line `Defaults:{user} !requiretty`", user = to.user)
        } else {
            tr!("allow {user} to run /bin/sh with sudo and without a terminal", user = to.user)
        };
        Err(self.refused(to, tr!("sudo refused ({said})", said), fix))
    }

    /// The inner error is the message of sudo.
    async fn try_password(
        &self,
        shared: &Shared,
        password: &SecretString,
        encoded: bool,
    ) -> Result<Result<Rights, String>, RemoteError> {
        let shell = RootShell { rights: Rights::SudoTry(password.clone()), encoded };
        Ok(match self.probe(shared, &shell).await? {
            (Probed::Clean(0), _) => Ok(Rights::SudoPassword(password.clone())),
            (_, output) => Err(clean::tail(&output.stderr, 2)),
        })
    }
}
