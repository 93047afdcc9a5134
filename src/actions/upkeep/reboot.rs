//! Reboots a host, and waits until it is back.

use std::time::Duration;

use crate::{
    actions::{
        Action, ActionContext, ActionError, Lease, Shown, fail,
        run::RunOp,
        wait::{Check, Timer, poll},
    },
    cluster::HostName,
    guard::Impact,
    inspect::boot::BootCheck,
    remote::{
        Do, RemoteError,
        op::{BootQuestion, Shutdown},
    },
};

/// The time for one attempt to reach the host.
const ANSWERS: Duration = Duration::from_secs(15);

/// A host refuses logins for a moment while it boots. Quick retries could get this machine banned.
const AFTER_REFUSAL: Duration = Duration::from_secs(10);

/// Repeats the check of the next boot, because the operator's command can have changed it.
#[derive(Debug, Clone)]
pub struct CheckBoot(pub BootCheck);

impl Action for CheckBoot {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let title = tr!("check that the host would come back");
        Shown { host: Some(self.0.host.clone()), title, commands: String::new(), short: Vec::new() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let blockers = self.0.blockers(&cx.reader()).await?;
        if blockers.is_empty() { Ok(()) } else { Err(ActionError::Blocked(blockers)) }
    }
}

#[derive(Debug, Clone)]
pub struct RebootHost {
    pub host: HostName,
    pub shutdown: Shutdown,
    pub limit: Duration,
}

impl RebootHost {
    fn start(&self) -> RunOp {
        RunOp { host: self.host.clone(), op: Do::Reboot { shutdown: self.shutdown.clone() }.into() }
    }

    async fn check(&self, cx: &ActionContext, timer: Timer) -> Result<Check, ActionError> {
        let host = &self.host;
        let state = match cx.reader().on(host).within(ANSWERS).boot(BootQuestion::default()).await {
            Ok(boot) if boot.rebooted_in(self.shutdown.round).is_some() => return Ok(Check::Done(())),
            Ok(_) => tr!("{host} is shutting down", host),
            Err(error @ RemoteError::ChangedHostKey { .. }) => return Err(error.into()),
            Err(error @ RemoteError::Auth { .. }) => {
                tokio::time::sleep(AFTER_REFUSAL).await;
                cx.allow_login(host);
                error.to_string()
            }
            Err(_) => tr!("{host} has not come back", host),
        };
        if timer.elapsed() < self.limit {
            return Ok(Check::NotYet(state));
        }
        let seconds = self.limit.as_secs();
        fail(tr!("{state} after {seconds} s, so it stays cordoned; look at its console", state, seconds))
    }
}

impl Action for RebootHost {
    fn impacts(&self) -> Vec<Impact> {
        self.start().impacts()
    }

    fn shown(&self) -> Shown {
        let shown = self.start().shown();
        let title = tr!(
            "{action}, then wait for the host (at most {seconds} s)",
            action = shown.title,
            seconds = self.limit.as_secs()
        );
        Shown { title, ..shown }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        match self.start().run(cx).await {
            Err(ActionError::Remote(error)) if error.outcome_unknown() => cx.say(error),
            result => result?,
        }
        // One or two masters cannot renew the lock meanwhile. This wait changes nothing, and the next action checks the lock.
        let mut cx = cx.clone();
        cx.lock = Lease::default();
        let timer = Timer::start(self.limit, Duration::from_secs(1));
        poll(&cx, timer, || self.check(&cx, timer)).await
    }
}
