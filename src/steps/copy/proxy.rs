//! Gives a new master the nginx through which the components of each master reach the API, and starts it.

use super::{copied, directories::Missing};
use crate::{
    formats::renaming::has_word,
    inspect::{
        balancers::LocalProxy,
        parity::{Made, Wanted},
        read_unit,
    },
    remote::{SecretBytes, op::UnitVerb, script::processes::Program},
    steps::{clients::worker_proxy::Listed, context::cannot_edit, kubeadm::carried::Carried, prelude::*},
};

pub const ABOUT: About = About::new("kube.proxy", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct OwnProxy(pub MasterList);

/// The nginx of a master, which a unit starts.
pub(in crate::steps) struct ProxyUnit {
    pub name: String,
    proxy: LocalProxy,
}

fn lists_source(cx: &Ctx, text: &str) -> bool {
    let mut names = cx.cluster.names_of(cx.source()).into_iter().chain([cx.source().address.to_string()]);
    names.any(|name| has_word(text, &name))
}

impl ProxyUnit {
    /// That of the source master.
    pub async fn read(cx: &Ctx) -> Result<Self> {
        let host = &cx.source().name;
        let mut found = LocalProxy::read_all(&cx.remote, host).await?.into_iter().flatten();
        let found = found.find(|proxy| {
            proxy.setup.program() == Program::Nginx && proxy.setup.files().any(|(_, text)| lists_source(cx, text))
        });
        match found.and_then(|proxy| Some(Self { name: proxy.setup.balancer.unit()?.to_owned(), proxy })) {
            Some(unit) => Ok(unit),
            None => fail(tr!(
                "kubelet on {host} uses a local proxy, but neither haproxy nor an nginx unit is running there; \
                 start the proxy, or use the tool that created the cluster",
                host
            )),
        }
    }

    pub fn executable(&self) -> &Path {
        self.proxy.setup.balancer.executable.as_ref()
    }

    /// The directory of `-p`. An nginx below it is no part of the system.
    fn prefix(&self) -> Option<&Path> {
        self.proxy.setup.balancer.arguments.iter().skip_while(|word| *word != "-p").nth(1).map(Path::new)
    }

    fn is_portable(&self) -> bool {
        self.prefix().is_some_and(|prefix| self.executable().starts_with(prefix))
    }
}

pub struct ProxyOnHost {
    unit: ProxyUnit,
    files: Carried,
    program: Option<crate::actions::copy::CopyFile>,
    is_up: bool,
}

impl OwnProxy {
    async fn wanted(&self, cx: &Ctx, unit: &ProxyUnit) -> Result<Vec<Wanted>> {
        let source = &cx.source().name;
        let mut texts = Vec::new();
        if let Some(found) =
            read_unit(&cx.remote, source, Program::Nginx, &unit.name).await?.and_then(|nginx| nginx.unit)
        {
            let files = copied::unit_files(cx, source, &found.file).await?;
            texts.extend(files.iter().map(|file| (file.path.clone(), file.text().to_owned())));
        }
        for (path, text) in unit.proxy.setup.files() {
            let text = if lists_source(cx, text) {
                Listed::of_nginx(&cx.cluster, &self.0, text).map_err(cannot_edit(source, path))?.after
            } else {
                text.to_owned()
            };
            texts.push((path.to_owned(), text));
        }
        let mut wanted = Vec::new();
        for (path, text) in texts {
            wanted.push(Wanted {
                like: cx.on(source).stat(&path).await?,
                path,
                made: Made::Text(SecretBytes::new(text.into())),
            });
        }
        Ok(wanted)
    }
}

impl StepOn<Node> for OwnProxy {
    const ABOUT: &'static About = &ABOUT;
    type State = ProxyOnHost;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<ProxyOnHost> {
        let unit = ProxyUnit::read(cx).await?;
        let state = cx.on(&node.name).unit(&unit.name).await?;
        let is_up = state.active == "active" && state.boots();
        // Once the master serves, the steps for all proxies change its list.
        let wanted = if is_up && cx.cluster.unfinished.contains(&node.name) {
            Vec::new()
        } else {
            self.wanted(cx, &unit).await?
        };
        let files = Carried::read(cx, &cx.source().name, &node.name, wanted).await?;
        let path = unit.is_portable().then(|| (unit.executable().to_owned(), unit.executable().to_owned()));
        let program = super::programs::copies(cx, &ABOUT, node, Vec::from_iter(path)).await?.pop();
        Ok(ProxyOnHost { unit, files, program, is_up })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let unit = self.read(cx, node).await?.unit;
        if unit.is_portable() || cx.on(&node.name).stat(unit.executable()).await?.kind == FileKind::File {
            return Ok(Vec::new());
        }
        Ok(vec![Finding::block(
            Some(&node.name),
            tr!("{path} is missing", path = unit.executable().display()),
            tr!("{unit} starts it, and banister does not know its dependencies", unit = unit.name),
            tr!("install it the same way as on {source}, then run again", source = cx.source().name),
        )])
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &ProxyOnHost) -> Probe {
        let paths = seen.files.stale().map(|file| &file.path).chain(seen.program.iter().map(|copy| &copy.to_path));
        let lacking = join(paths.map(|path| path.display()));
        if !lacking.is_empty() {
            Probe::Todo(tr!("missing or different: {lacking}", lacking))
        } else if seen.is_up {
            Probe::Done(tr!("{unit} is running and lists the masters", unit = seen.unit.name))
        } else {
            Probe::Todo(tr!("{unit}.service is not running, or is not enabled at boot", unit = seen.unit.name))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: ProxyOnHost, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let unit = &seen.unit.name;
        let paths = seen.files.stale().map(|file| &file.path).chain(seen.program.iter().map(|copy| &copy.to_path));
        let mut dirs: Vec<_> = paths.filter_map(|path| path.parent()).map(Path::to_owned).collect();
        // nginx writes its process ID and its errors there.
        dirs.extend(seen.unit.prefix().map(|prefix| prefix.join("logs")));
        let missing = Missing::among(cx, node, dirs).await?;
        plan.undo_run(host, Do::StopUnit { unit: unit.clone() });
        missing.make(plan, host);
        if let Some(copy) = seen.program {
            plan.undo_run(host, cx.restore(&ABOUT, &copy.to_path));
            plan.add(copy);
        }
        seen.files.write(cx, &ABOUT, plan, |text| Some((None, text.to_owned())));
        plan.run(host, Do::DaemonReload);
        for verb in [UnitVerb::Enable, UnitVerb::Restart] {
            plan.run(host, Do::Systemctl { verb, unit: unit.clone() });
        }
        plan.undo_run(host, Do::DaemonReload);
        missing.remove(plan, host);
        Ok(())
    }
}
