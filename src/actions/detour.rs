//! Leads new requests around an apiserver while it restarts. The balancers' own checks notice that only after seconds.

use serde::{Deserialize, Serialize};

use super::{Action, ActionContext, ActionError, ShortCommand, Shown, UndoAction, run::run_op};
use crate::{
    cluster::HostName,
    guard::Impact,
    inspect::balancers::Balancers,
    remote::{Do, script::processes::Program},
};

/// A pause on one host. It ends by itself if banister is killed. Run logs have it in this form.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Detour {
    host: String,
    begin: Do,
    end: Do,
}

impl Detour {
    /// Each haproxy leaves out the apiserver of `host`. If a virtual IP leads straight to it, the address moves away.
    pub fn around(balancers: &Balancers, host: &HostName, api_port: u16) -> Vec<Self> {
        let mut all = Vec::new();
        for setup in balancers.running(Program::Haproxy) {
            let Some((path, server)) = balancers.server_of(setup, host) else { continue };
            let balancer = setup.balancer.clone();
            let begin = Do::PauseServer { balancer: balancer.clone(), path: path.to_owned(), server };
            all.push(Self { host: setup.host.to_string(), begin, end: Do::ResumeServer { balancer } });
        }
        let mut routes = balancers.virtual_ips.iter().filter_map(|ip| ip.route.as_ref());
        if !all.is_empty() || !routes.any(|route| route.port == api_port) {
            return all;
        }
        for program in [Program::Keepalived, Program::KubeVip] {
            let (own, others): (Vec<_>, Vec<_>) = balancers.running(program).partition(|setup| setup.host == *host);
            for setup in own.into_iter().filter(|_| !others.is_empty()) {
                let balancer = setup.balancer.clone();
                let begin =
                    Do::StopBalancer { balancer: balancer.clone(), addresses: setup.addresses(), is_pause: true };
                all.push(Self { host: host.to_string(), begin, end: Do::StartBalancer { balancer } });
            }
        }
        all
    }

    pub fn pauses_server(&self) -> bool {
        matches!(self.begin, Do::PauseServer { .. })
    }

    fn host(&self) -> HostName {
        HostName::new(&self.host)
    }

    /// Of the beginnings and the ends.
    pub(super) fn impacts(all: &[Self]) -> Vec<Impact> {
        [BeginDetours(all.to_vec()).impacts(), EndDetours(all.to_vec()).impacts()].concat()
    }

    /// A script between the beginnings and the ends.
    pub(super) fn script_around(all: &[Self], script: String) -> String {
        let [begin, end] = [BeginDetours(all.to_vec()).shown(), EndDetours(all.to_vec()).shown()];
        if all.is_empty() { script } else { [begin.commands, script, end.commands].join("\n\n") }
    }

    /// Short commands between those of the beginnings and the ends.
    pub(super) fn short_around(all: &[Self], commands: Vec<ShortCommand>) -> Vec<ShortCommand> {
        [short(all, |detour| &detour.begin), commands, short(all, |detour| &detour.end)].concat()
    }

    /// The undo actions for its beginning and its end.
    pub fn in_undo(&self) -> [UndoAction; 2] {
        [&self.begin, &self.end].map(|op| UndoAction::run(&self.host(), op.clone()))
    }
}

#[derive(Debug, Clone)]
pub struct BeginDetours(pub Vec<Detour>);

#[derive(Debug, Clone)]
pub struct EndDetours(pub Vec<Detour>);

fn short(all: &[Detour], op: fn(&Detour) -> &Do) -> Vec<ShortCommand> {
    ShortCommand::in_parallel(all.iter().map(|detour| ShortCommand::of(&detour.host(), [op(detour).clone()])))
}

fn shown(title: &str, all: &[Detour], op: fn(&Detour) -> &Do) -> Shown {
    let one = |detour: &Detour| format!("# {}: {}\n{}", detour.host, op(detour).summary(), op(detour).script());
    Shown {
        host: None,
        title: title.into(),
        commands: all.iter().map(one).collect::<Vec<_>>().join("\n"),
        short: short(all, op),
    }
}

impl Action for BeginDetours {
    fn impacts(&self) -> Vec<Impact> {
        self.0.iter().flat_map(|detour| Impact::of(&detour.host(), [detour.begin.clone()])).collect()
    }

    fn shown(&self) -> Shown {
        shown(trs!("route new requests to the other apiservers"), &self.0, |detour| &detour.begin)
    }

    /// A balancer that fails must not prevent a repair of the apiserver.
    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        for detour in &self.0 {
            match run_op(cx, &detour.host(), &detour.begin.clone().into()).await {
                Err(ActionError::Remote(why)) => cx.say(tr!("requests may fail during the restart: {why}", why)),
                result => result?,
            }
        }
        Ok(())
    }
}

impl Action for EndDetours {
    fn impacts(&self) -> Vec<Impact> {
        self.0.iter().flat_map(|detour| Impact::of(&detour.host(), [detour.end.clone()])).collect()
    }

    fn shown(&self) -> Shown {
        shown(trs!("route requests to all apiservers again"), &self.0, |detour| &detour.end)
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let mut result = Ok(());
        for detour in &self.0 {
            result = result.and(run_op(cx, &detour.host(), &detour.end.clone().into()).await);
        }
        result
    }
}
