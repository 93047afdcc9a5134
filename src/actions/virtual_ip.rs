//! Starts and stops the programs that hold a virtual IP, and watches the address while they do.

use std::time::Duration;

use futures::future::join_all;

use super::{
    Action, ActionContext, ActionError, Observer, ShortCommand, Shown,
    apiserver::ready,
    fail,
    run::run_op,
    wait::{Condition, Timer},
};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::balancers::{Route, VirtualIp},
    remote::{Do, Op, Reader, Target, tls::TlsClient},
};

/// Time for one request. A cluster is often busy while its masters change.
const ANSWERS: Duration = Duration::from_secs(8);

/// Each of these addresses has one holder, and the API answers through it.
#[derive(Debug, Clone)]
pub struct AddressesServed {
    pub ips: Vec<VirtualIp>,
    /// The masters that can hold them.
    pub hosts: Vec<HostName>,
    /// The one of them that must not.
    pub not_on: Option<HostName>,
    /// The master to connect from.
    pub via: HostName,
    pub client: TlsClient,
}

impl AddressesServed {
    /// One result for each address. The error is the first thing that is wrong.
    pub async fn verify(&self, remote: &Reader) -> Result<Vec<String>, String> {
        let reads: Vec<_> = self.hosts.iter().map(|host| remote.on(host).addresses()).collect();
        let all = join_all(reads).await.into_iter().collect::<Result<Vec<_>, _>>().map_err(|e| e.to_string())?;
        let mut results = Vec::new();
        for VirtualIp { address, route, .. } in &self.ips {
            let holding = self.hosts.iter().zip(&all).filter(|(_, own)| own.iter().any(|one| one.address == *address));
            let holders: Vec<_> = holding.map(|(host, _)| host.as_str()).collect();
            let hosts = holders.join(", ");
            results.push(match holders[..] {
                [_, _, ..] => return Err(tr!("several hosts hold the virtual IP {address}: {hosts}", address, hosts)),
                [one] if self.not_on.as_ref().is_some_and(|host| host.as_str() == one) => {
                    return Err(tr!("{host} still holds the virtual IP {address}", host = one, address));
                }
                [one] => tr!("{host} holds the virtual IP {address}", host = one, address),
                // Another host can hold it, or routers lead to it.
                [] if route.is_some() => tr!("no master holds the virtual IP {address}", address),
                [] => return Err(tr!("no master holds the virtual IP {address}", address)),
            });
            let Some(route) = route else { continue };
            let to = Target { address: *address, port: route.port };
            let answer =
                ready(remote, &self.client.clone().with_deadline(ANSWERS).with_name(&route.name), &self.via, to).await;
            answer.map_err(|why| tr!("the API does not respond at {to}: {why}", to, why))?;
            results.push(tr!("the API responds at {to}", to));
        }
        Ok(results)
    }
}

impl Condition for AddressesServed {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let title =
            tr!("wait until the API responds at its virtual IP (at most {seconds} s)", seconds = limit.as_secs());
        Shown { host: None, title, commands: String::new(), short: Vec::new() }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        Ok(Vec::from_iter(self.verify(&observer.remote).await.err()))
    }
}

/// A change that is reversed at once if the virtual IPs do not work afterwards: clients cannot wait for an operator.
#[derive(Debug, Clone)]
pub struct Trial {
    pub host: HostName,
    pub change: Vec<Op>,
    pub reverse: Do,
    pub goal: AddressesServed,
    /// Time for which the goal must hold.
    pub steady: Duration,
}

/// Time for which the goal of a [`Trial`] can be missed. A new holder needs some seconds.
const PATIENCE: Duration = Duration::from_secs(20);

impl Trial {
    async fn watch(&self, cx: &ActionContext) -> Result<(), ActionError> {
        for op in &self.change {
            run_op(cx, &self.host, op).await?;
        }
        let timer = Timer::start(PATIENCE + self.steady * 2, Duration::from_millis(500));
        let mut holds_since = None;
        loop {
            let seen = self.goal.verify(&cx.reader()).await;
            let now = timer.elapsed();
            let state = match seen {
                Ok(_) if now >= *holds_since.get_or_insert(now) + self.steady => return Ok(()),
                Ok(results) => results.join("; "),
                Err(why) if now >= PATIENCE => return fail(why),
                Err(why) => {
                    holds_since = None;
                    why
                }
            };
            timer.pause(cx, &state).await?;
        }
    }
}

impl Action for Trial {
    fn impacts(&self) -> Vec<Impact> {
        Impact::of(&self.host, self.change.iter().cloned().chain([self.reverse.clone().into()]))
    }

    fn shown(&self) -> Shown {
        let action = self.change.iter().map(Op::summary).collect::<Vec<_>>().join(", ");
        let between = tr!("# only if the virtual IP does not work afterwards:");
        let scripts = self.change.iter().map(Op::script).chain([between, self.reverse.script()]);
        Shown {
            host: Some(self.host.clone()),
            title: tr!("{action}, then verify the virtual IP", action),
            commands: scripts.collect::<Vec<_>>().join("\n"),
            short: ShortCommand::of(&self.host, self.change.clone()),
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let Err(why) = self.watch(cx).await else { return Ok(()) };
        cx.say(&why);
        run_op(cx, &self.host, &self.reverse.clone().into()).await?;
        fail(tr!(
            "{why}, so the change was rolled back ({action}); check the logs of keepalived or kube-vip, \
             and that firewalls allow VRRP",
            why,
            action = self.reverse.summary()
        ))
    }
}

/// The API answers through the haproxy on a host.
#[derive(Debug, Clone)]
pub struct ProxyServes {
    pub host: HostName,
    pub to: Target,
    pub client: TlsClient,
}

impl Condition for ProxyServes {
    type Memory = ();

    fn shown(&self, limit: Duration) -> Shown {
        let title =
            tr!("wait until the API responds at {to} (at most {seconds} s)", to = self.to, seconds = limit.as_secs());
        Shown { host: Some(self.host.clone()), title, commands: String::new(), short: Vec::new() }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let answer = ready(
            &observer.remote,
            &self.client.clone().with_deadline(ANSWERS).with_name(Route::USUAL_NAME),
            &self.host,
            self.to,
        )
        .await;
        Ok(Vec::from_iter(answer.err().map(|why| tr!("the API does not respond at {to}: {why}", to = self.to, why))))
    }
}
