//! Gives a new master haproxy and keepalived. The other masters list it by then, so its keepalived hears them.

use std::collections::BTreeSet;

use super::edits::{reload, restore};
use crate::{
    actions::virtual_ip::{ProxyServes, Trial},
    engine::plan::FileDiff,
    inspect::{
        balancers::{BalancerFile, Balancers, Install, NewHost},
        protection::{Passage, Protection},
    },
    remote::{
        Op, Put, Target,
        op::{Owner, UnitVerb},
        script::processes::Program,
    },
    steps::prelude::*,
};

pub const ABOUT: About = About::new("balancer.start", Risk::Reversible, EtcdNeed::NotNeeded);

const SYSCTL: &str = "/etc/sysctl.d/90-nonlocal-bind.conf";

/// Time for a new haproxy to serve.
const SERVES: Duration = Duration::from_mins(1);

pub struct Start;

pub struct NewBalancers {
    balancers: Balancers,
    host: NewHost,
    /// Units that run, but not after a reboot.
    disabled: Vec<String>,
}

/// Collects the actions for one host. The undo has the reverse order.
struct Planner<'a> {
    cx: &'a Ctx,
    node: &'a Node,
    balancers: &'a Balancers,
    plan: &'a mut Plan,
    undo: Vec<Do>,
    /// Directories that exist by now.
    dirs: BTreeSet<PathBuf>,
}

/// The socket on which the haproxy of a master can be tested. `None` if it listens only on a virtual IP.
async fn proxy_on(cx: &Ctx, balancers: &Balancers, node: &Node) -> Result<Option<ProxyServes>> {
    let Some(model) = balancers.model(Program::Haproxy) else { return Ok(None) };
    let source = balancers.master(&model.host).map(|master| master.address);
    let to = balancers.binds(model).into_iter().filter(|bind| !bind.ends_tls).find_map(|bind| {
        let is_own = bind.address.is_none() || bind.address == source;
        let address = if is_own { node.address } else { bind.address.filter(std::net::IpAddr::is_loopback)? };
        Some(Target { address, port: bind.port })
    });
    let Some(to) = to else { return Ok(None) };
    Ok(Some(ProxyServes { host: node.name.clone(), to, client: cx.client().await? }))
}

impl Planner<'_> {
    fn run(&mut self, op: impl Into<Op>) {
        self.plan.run(&self.node.name, op);
    }

    async fn make_dir_of(&mut self, path: &Path) -> Result<()> {
        let Some(dir) = path.parent().filter(|dir| self.dirs.insert(dir.to_path_buf())) else { return Ok(()) };
        if self.cx.on(&self.node.name).stat(dir).await?.kind == FileKind::Absent {
            self.run(Do::MakeDir { path: dir.to_owned(), mode: 0o755, owner: Owner::root() });
            self.undo.push(Do::RemoveEmptyDir { path: dir.to_owned() });
        }
        Ok(())
    }

    fn write_op(&self, BalancerFile { like, content }: &BalancerFile) -> Put {
        let backup = Some(self.cx.backup_path(ABOUT.kind, &like.path));
        let content = Content::Secret(content.clone());
        Put::WriteFile { path: like.path.clone(), content, mode: like.mode, owner: like.owner(), backup }
    }

    async fn allow_nonlocal_bind(&mut self, families: &[bool]) -> Result<()> {
        let mut text = String::new();
        for &is_ipv6 in families {
            text += if is_ipv6 { "net.ipv6.ip_nonlocal_bind = 1\n" } else { "net.ipv4.ip_nonlocal_bind = 1\n" };
        }
        if text.is_empty() {
            return Ok(());
        }
        let path = PathBuf::from(SYSCTL);
        self.make_dir_of(&path).await?;
        self.undo.push(restore(self.cx, &ABOUT, &path, None));
        let backup = Some(self.cx.backup_path(ABOUT.kind, &path));
        self.run(Put::WriteFile { path, content: Content::Text(text), mode: 0o644, owner: Owner::root(), backup });
        for &is_ipv6 in families {
            self.run(Do::SetNonlocalBind { is_ipv6, is_on: true });
            self.undo.push(Do::SetNonlocalBind { is_ipv6, is_on: false });
        }
        Ok(())
    }

    async fn open_ports(&mut self, install: &Install) -> Result<()> {
        let ports: BTreeSet<_> = self.balancers.binds(&install.model).iter().map(|bind| bind.port).collect();
        // The step that prepares the host opens that of the API.
        let ports: Vec<_> = ports.into_iter().filter(|port| *port != self.cx.cluster.ports.api).collect();
        let seen = self.cx.observed.host(&self.node.name);
        let passage =
            seen.map(|seen| Protection::of(&self.cx.cluster, &self.cx.observed, self.node, &seen.facts).passage);
        if passage != Some(Passage::Ports) || ports.is_empty() {
            return Ok(());
        }
        let ports = self.cx.on(&self.node.name).closed_ports(ports).await?;
        if !ports.is_empty() {
            self.run(Do::OpenPorts { ports: ports.clone() });
            self.undo.push(Do::ClosePorts { ports });
        }
        Ok(())
    }

    /// The program tests its files when it has the last one. It reloads them if it runs with those of its package.
    async fn write_files(&mut self, install: &Install) -> Result<()> {
        let (cx, host) = (self.cx, &self.node.name);
        for file in &install.needed {
            self.make_dir_of(&file.like.path).await?;
            let write = self.write_op(file);
            self.run(write);
            self.undo.push(restore(cx, &ABOUT, &file.like.path, None));
        }
        for (index, file) in install.files.iter().enumerate() {
            let path = &file.like.path;
            self.make_dir_of(path).await?;
            let write = if index + 1 == install.files.len() {
                reload(cx, &ABOUT, &install.balancer, &install.model, &file.like, file.content.expose()).await?
            } else {
                self.write_op(file)
            };
            self.run(write);
            self.undo.push(restore(cx, &ABOUT, path, (index == 0).then_some(&install.balancer)));
            let before = cx.on(host).secret(path).await?.map(|old| String::from_utf8_lossy(old.expose()).into_owned());
            let after = String::from_utf8_lossy(file.content.expose()).into_owned();
            let whole = Some(FileDiff::sum(file.content.expose()));
            self.plan.show_diff(
                FileDiff { host: host.clone(), path: path.clone(), before, after, whole },
                Masking::Balancer,
            );
        }
        Ok(())
    }

    fn enable(&mut self, unit: &str) {
        self.run(Do::Systemctl { verb: UnitVerb::Enable, unit: unit.to_owned() });
        self.undo.push(Do::Systemctl { verb: UnitVerb::Disable, unit: unit.to_owned() });
    }

    async fn install(&mut self, install: &Install) -> Result<()> {
        let (cx, node) = (self.cx, self.node);
        let Install { model, balancer, .. } = install;
        let unit = match balancer.unit() {
            Some(name) => Some((name, cx.on(&node.name).unit(name).await?)),
            None => None,
        };
        self.allow_nonlocal_bind(&install.nonlocal).await?;
        self.open_ports(install).await?;
        self.write_files(install).await?;

        let stop = Do::StopBalancer { balancer: balancer.clone(), addresses: model.addresses(), is_pause: false };
        if unit.as_ref().is_none_or(|(_, state)| state.active != "active") {
            self.undo.push(stop.clone());
        }
        let mut start: Vec<Op> = Vec::new();
        if let Some(manifest) = &install.manifest {
            start.push(self.write_op(manifest).into());
            self.undo.push(restore(cx, &ABOUT, &manifest.like.path, None));
        }
        start.push(Do::StartBalancer { balancer: balancer.clone() }.into());
        if balancer.program == Program::Keepalived {
            // A backup that hears nothing takes the address after three advertisements.
            let seconds = model.instances.iter().map(|instance| instance.advert_seconds).max().unwrap_or(1);
            let steady = Duration::from_secs(4 * seconds + 1);
            let goal = cx.addresses_served(self.balancers).await?;
            self.plan.add(Trial { host: node.name.clone(), change: start, reverse: stop, goal, steady });
        } else {
            for op in start {
                self.run(op);
            }
            if let Some(serves) = proxy_on(cx, self.balancers, node).await? {
                self.plan.wait(serves, SERVES);
            }
        }
        if let Some((name, _)) = unit.filter(|(_, state)| !state.boots()) {
            self.enable(name);
        }
        Ok(())
    }
}

impl StepOn<Node> for Start {
    const ABOUT: &'static About = &ABOUT;
    type State = NewBalancers;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<NewBalancers> {
        let balancers = cx.balancers().await?;
        let host = NewHost::read(&balancers, &cx.cluster, &cx.remote, node).await;
        let mut disabled = Vec::new();
        for program in [Program::Haproxy, Program::Keepalived] {
            if host.installs.iter().all(|install| install.balancer.program != program)
                && let Some(unit) = balancers.of(&node.name, program).and_then(|setup| setup.balancer.unit())
                && !cx.on(&node.name).unit(unit).await?.boots()
            {
                disabled.push(unit.to_owned());
            }
        }
        Ok(NewBalancers { balancers, host, disabled })
    }

    fn probe(&self, _: &Ctx, node: &Node, seen: &NewBalancers) -> Probe {
        if !seen.host.lacks.is_empty() {
            return Probe::Blocked(seen.host.lacks.clone());
        }
        let installs = seen.host.installs.iter().map(|install| install.balancer.name().to_owned());
        let missing = join(installs.chain(seen.disabled.clone()));
        if !missing.is_empty() {
            return Probe::Todo(tr!("not set up yet: {missing}", missing));
        }
        let running = seen.balancers.all().filter(|setup| setup.host == node.name).map(|setup| setup.balancer.name());
        Probe::Done(tr!("running and enabled at boot: {programs}", programs = join(running)))
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: NewBalancers, plan: &mut Plan) -> Result<()> {
        let mut planner =
            Planner { cx, node, balancers: &seen.balancers, plan, undo: Vec::new(), dirs: BTreeSet::new() };
        for unit in &seen.disabled {
            planner.enable(unit);
        }
        for install in &seen.host.installs {
            planner.install(install).await?;
        }
        let Planner { plan, undo, .. } = planner;
        for op in undo.into_iter().rev() {
            plan.undo_run(&node.name, op);
        }
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: NewBalancers, found: String) -> Result<Vec<String>> {
        let mut results = vec![found];
        if let Some(serves) = proxy_on(cx, &seen.balancers, node).await? {
            if let Some(why) = cx.missing(&serves).await?.pop() {
                return fail(why);
            }
            results.push(tr!("the API responds at {to}", to = serves.to));
        }
        let served = cx.addresses_served(&seen.balancers).await?;
        results.extend(served.verify(&cx.remote).await.or_else(fail)?);
        Ok(results)
    }
}
