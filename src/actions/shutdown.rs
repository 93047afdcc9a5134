//! The graceful shutdown of an apiserver.

use std::time::Duration;

use super::{Action, ActionContext, ActionError, Shown, fail, recycle::Recycle, restore::processes::Part};
use crate::{
    cluster::HostName,
    guard::Impact,
    remote::kube::{KubeError, KubeLook},
};

const PAUSE: Duration = Duration::from_millis(500);

/// Ends an apiserver that has a shutdown delay, without waiting for the next one. A kubelet that has just started would kill an
/// outdated pod after 2 s, and a second SIGTERM ends an apiserver at once.
#[derive(Debug)]
pub struct ShutDown(pub Recycle);

impl Action for ShutDown {
    fn impacts(&self) -> Vec<Impact> {
        self.0.impacts()
    }

    fn shown(&self) -> Shown {
        let title = tr!("shut down kube-apiserver with its delay of {seconds} s", seconds = self.0.delay);
        Shown { title, ..self.0.shown() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        self.0.end(cx, &Part::running(&cx.reader(), &HostName::new(&self.0.host), &self.0.parts).await?).await
    }
}

/// Restarts an apiserver to see whether it shuts down gracefully.
#[derive(Debug)]
pub struct WatchShutdown(pub Recycle);

/// Returns when the apiserver fails its readiness check because of its shutdown, and still serves a request afterward.
async fn until_draining(api: &KubeLook) {
    loop {
        let is_ending = matches!(api.ready().await, Err(error @ KubeError::Refused { .. }) if error.to_string().contains("shutdown"));
        if is_ending && api.get("/api/v1/namespaces/kube-system").await.is_ok() {
            return;
        }
        tokio::time::sleep(PAUSE).await;
    }
}

impl Action for WatchShutdown {
    fn impacts(&self) -> Vec<Impact> {
        self.0.impacts()
    }

    fn shown(&self) -> Shown {
        Shown { title: tr!("restart kube-apiserver once more, and watch its shutdown"), ..self.0.shown() }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let Some(at) = &self.0.api else { return Ok(()) };
        let api = KubeLook::open(&cx.reader(), at).await?;
        let mut restart = Box::pin(self.0.run(cx));
        tokio::select! {
            () = until_draining(&api) => {
                cx.say(tr!("{host}: the apiserver reports its shutdown, and still serves requests", host = at.host));
                restart.await
            }
            result = &mut restart => {
                result?;
                fail(tr!("{host}: the apiserver stopped serving requests before it reported its shutdown", host = at.host))
            }
        }
    }
}
