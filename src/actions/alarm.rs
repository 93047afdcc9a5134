//! Clears etcd's NOSPACE alarm, and verifies that etcd accepts writes.

use std::{
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
    time::Duration,
};

use super::{
    Action, ActionContext, ActionError, ShortCommand, Shown, fail,
    wait::{Check, Timer, poll},
};
use crate::{guard::Impact, remote::etcd::TEST_KEY};

const PAUSE: Duration = Duration::from_secs(2);

#[derive(Debug)]
pub struct ClearNoSpace;

impl Action for ClearNoSpace {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        Shown {
            host: None,
            title: tr!("etcd: clear the NOSPACE alarms only"),
            commands: "# through the API: Alarm(DEACTIVATE, NOSPACE, ID-OF-THE-MEMBER)".into(),
            short: vec![ShortCommand::anywhere("etcdctl alarm list | grep -v NOSPACE || etcdctl alarm disarm")],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let seen = cx.etcd.look().await?;
        for alarm in &seen.alarms {
            if alarm.is_no_space() {
                cx.etcd.clear_no_space(&seen, alarm.member).await?;
            }
        }
        Ok(())
    }
}

/// Each member compares its own file with its own quota, and only at a write.
#[derive(Debug, Clone)]
pub struct TestWrites {
    /// Time after the writes in which no alarm may come.
    pub watch: Duration,
    /// IDs of the members that need not respond.
    pub absent: Vec<u64>,
    pub has_passed: Arc<AtomicBool>,
}

impl Action for TestWrites {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let title = match self.watch.as_secs() {
            0 => tr!("etcd: test a write on each member"),
            seconds => tr!("etcd: test a write on each member, then watch the alarms for {seconds} s", seconds),
        };
        Shown {
            host: None,
            title,
            commands: format!(
                "etcdctl put {TEST_KEY} ok   # through the API\netcdctl del {TEST_KEY}\netcdctl alarm list"
            ),
            short: vec![ShortCommand::anywhere(format!("etcdctl put {TEST_KEY} ok && etcdctl del {TEST_KEY}"))],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let seen = cx.etcd.look().await?.without(&self.absent);
        for member in &seen.members {
            cx.etcd.test_write(&seen, member).await?;
        }
        let timer = Timer::start(self.watch + PAUSE, PAUSE);
        poll(cx, timer, || async {
            if let Some(alarm) = cx.etcd.look().await?.alarms.first() {
                return fail(tr!(
                    "alarm {kind} was raised again; stop the client that is filling etcd, then run `banister check`",
                    kind = alarm.kind
                ));
            }
            Ok(Check::unless(
                (timer.elapsed() < self.watch).then(|| tr!("etcd accepts writes; watching whether the alarm returns")),
            ))
        })
        .await?;
        self.has_passed.store(true, Ordering::SeqCst);
        Ok(())
    }
}
