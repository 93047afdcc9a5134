//! Writes kubelet's unit and environment files with the new master's node name, and issues its certificates. Does not start it.

use super::{copied, derived_file::DerivedFile, directories::Missing, host_checks, identity::Unissued};
use crate::{
    formats::kubelet_env,
    inspect::kubelet::{NAME_FLAG, Named, named},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("kube.kubelet", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Kubelet;

pub struct KubeletFiles {
    made: Vec<DerivedFile>,
    unissued: Unissued,
    loaded: bool,
    running: bool,
    /// Source of the node name, as shown to the operator.
    named_by: &'static str,
    blockers: Vec<Finding>,
}

impl KubeletFiles {
    fn stale(&self) -> impl Iterator<Item = &PathBuf> {
        self.made.iter().filter(|m| !m.right()).map(|m| &m.source.path).chain(self.unissued.paths())
    }

    /// `hostname` is that of the new master when this step runs.
    async fn read(cx: &Ctx, node: &Node, hostname: &str) -> Result<Self> {
        let conversion = cx.conversion_for(node);
        let source = &cx.source().name;
        let name = cx.cluster.node_name(node);
        let special = copied::find_special(cx, node).await?;
        let mut blockers = Vec::new();
        let mut block = |what: String, why: &str, fix: String| {
            blockers.push(Finding::block(Some(&node.name), what, why, fix));
        };
        let (by_flag, on_source) = match named(&cx.remote, source, &cx.layout(source).kube.kubelet_unit_file).await? {
            Named::Flag(name) => (true, name),
            Named::Hostname | Named::NoUnit => (false, cx.on(source).hostname().await?),
        };
        if on_source != conversion.source.node_name {
            block(
                tr!(
                    "kubelet on {source} registers as {on_source}, but the cluster file says {by_file}",
                    source,
                    on_source,
                    by_file = conversion.source.node_name
                ),
                trs!("the new master would get the wrong node name, and its certificates depend on that name"),
                trs!("set `domain` in the cluster file so that NAME.DOMAIN matches `kubectl get nodes`").into(),
            );
        }
        let add_flag = !by_flag && hostname != name;
        let mut texts: Vec<_> = special.kubelet.iter().map(|f| conversion.lines(f.text())).collect();
        if add_flag && !texts.iter_mut().any(|t| kubelet_env::append(t, &format!("--{NAME_FLAG}={name}"))) {
            block(
                tr!(
                    "the hostname is not {new_master}, and no variable of kubelet's unit can set the node name",
                    new_master = name
                ),
                trs!("kubelet would register under the hostname"),
                tr!("add --{flag} to kubelet's arguments on {source}, then run again", flag = NAME_FLAG, source),
            );
        }
        DerivedFile::prepare(cx, node, &special.kubelet).await;
        let mut made = Vec::new();
        for (file, text) in special.kubelet.iter().zip(texts) {
            made.push(DerivedFile::read(cx, node, &conversion, file, text).await?);
        }
        for what in made.iter().flat_map(DerivedFile::unexplained) {
            block(
                what,
                trs!("kubelet would use the name or address of another master"),
                tr!(
                    "fix the file on {source}, or create it manually on {new_master}; then run again",
                    source,
                    new_master = node.name
                ),
            );
        }
        let mut unissued = Unissued::read(cx, node, special.identities).await?;
        blockers.append(&mut unissued.blockers);
        Ok(Self {
            made,
            unissued,
            loaded: cx.on(&node.name).unit(&cx.layout(node).kube.kubelet_unit()).await?.load == "loaded",
            running: host_checks::is_running(cx, node).await?,
            named_by: if by_flag || add_flag { "--hostname-override" } else { trs!("the hostname") },
            blockers,
        })
    }
}

impl StepOn<Node> for Kubelet {
    const ABOUT: &'static About = &ABOUT;
    type State = KubeletFiles;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<KubeletFiles> {
        KubeletFiles::read(cx, node, &cx.on(&node.name).hostname().await?).await
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let hostname =
            if cx.cluster.set_hostname { node.name.to_string() } else { cx.on(&node.name).hostname().await? };
        Ok(KubeletFiles::read(cx, node, &hostname).await?.blockers)
    }

    fn probe(&self, cx: &Ctx, node: &Node, seen: &KubeletFiles) -> Probe {
        let stale = seen.stale().map(|path| path.display().to_string());
        let lacking = join(stale.chain((!seen.loaded).then(|| trs!("the unit is not loaded").into())));
        let name = cx.cluster.node_name(node);
        match (seen.blockers.is_empty(), lacking.is_empty(), seen.running) {
            (false, ..) => Probe::Blocked(seen.blockers.clone()),
            (true, true, true) => Probe::Done(tr!("kubelet runs as node {name}", name)),
            (true, true, false) => Probe::Done(tr!("unit and environment files are correct for {name}", name)),
            (true, false, true) => Probe::Blocked(vec![host_checks::must_stop(cx, node)]),
            (true, false, false) => Probe::Todo(tr!("missing or different: {lacking}", lacking)),
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        host_checks::check_ready(cx, node, false).await
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: KubeletFiles, plan: &mut Plan) -> Result<()> {
        let missing = Missing::above(cx, node, seen.stale().cloned().collect()).await?;
        missing.make(plan, &node.name);
        for made in seen.made.iter().filter(|m| !m.right()) {
            made.write(plan, cx, node, &ABOUT);
        }
        seen.unissued.plan(cx, &node.name, plan);
        missing.remove(plan, &node.name);
        plan.run(&node.name, Do::DaemonReload);
        plan.undo_run(&node.name, Do::DaemonReload);
        plan.note(tr!(
            "kubelet will register as {node} (from {named_by}); a later step starts it",
            node = cx.cluster.node_name(node),
            named_by = seen.named_by
        ));
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, seen: KubeletFiles, _: String) -> Result<Vec<String>> {
        Ok(vec![
            tr!("kubelet's unit is loaded, and {n_files} files are correct", n_files = seen.made.len()),
            tr!(
                "its node name is {node} (from {named_by})",
                node = cx.cluster.node_name(node),
                named_by = seen.named_by
            ),
            if seen.running { trs!("kubelet is running") } else { trs!("kubelet is not running yet") }.into(),
        ])
    }
}
