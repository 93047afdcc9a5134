//! Changes the peer URLs of a member. They are part of etcd's data, so no flag changes them.

use std::time::Duration;

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown,
    wait::{Check, Timer, poll},
};
use crate::{guard::Impact, remote::short::word};

#[derive(Debug, Clone)]
pub struct UpdateMember {
    pub id: u64,
    pub name: String,
    pub peer_urls: Vec<String>,
}

impl Action for UpdateMember {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let urls = self.peer_urls.join(",");
        let command = format!("etcdctl member update {:x} --peer-urls={}", self.id, word(&urls));
        Shown {
            host: None,
            title: tr!("etcd: set the peer URL of {name} to {urls}", name = self.name, urls),
            commands: format!("{command}   # through the API"),
            short: vec![ShortCommand::anywhere(command)],
        }
    }

    /// The members may still be electing a leader, and repeating the request does no harm.
    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        poll(cx, Timer::start(Duration::from_mins(1), Duration::from_secs(2)), || async {
            let result = cx.etcd.update(self.id, self.peer_urls.clone()).await;
            Ok(Check::unless(result.err().map(|why| why.to_string())))
        })
        .await
    }
}
