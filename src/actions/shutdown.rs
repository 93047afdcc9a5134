//! Restarts an apiserver to see whether it shuts down gracefully.

use std::time::Duration;

use super::{Action, ActionContext, ActionError, Shown, fail, recycle::Recycle};
use crate::{
    guard::Impact,
    remote::kube::{KubeError, KubeLook},
};

const PAUSE: Duration = Duration::from_millis(500);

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
