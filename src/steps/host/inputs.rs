//! Copies the files that the control plane reads outside of its usual directories, and checks that a new master has every
//! file that a flag names.

use crate::{
    inspect::{
        findings::need_blocker,
        parity::{MissingInput, copied::comes_with_installation, extras::Extras, missing_inputs},
    },
    remote::clean,
    steps::{
        copy::copied::{find_special, written_later},
        kubeadm::{carried::Carried, join::absent},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("host.inputs", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct CopyInputs;

pub struct Inputs {
    files: Carried,
    blockers: Vec<Finding>,
}

/// The files outside of the usual directories that the installation rewrites or issues for the new master.
async fn made_by_installation(cx: &Ctx, node: &Node) -> Result<Vec<PathBuf>> {
    if cx.cluster.installed() == Installed::Kubeadm {
        return Ok(Vec::new());
    }
    Ok(written_later(cx, &Box::pin(find_special(cx, node)).await?))
}

impl StepOn<Node> for CopyInputs {
    const ABOUT: &'static About = &ABOUT;
    type State = Inputs;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Inputs> {
        let source = &cx.source().name;
        let Extras { mut wanted, mut needs } =
            Box::pin(Extras::read(&cx.cluster, &cx.remote, &cx.observed, source, node)).await?;
        let later = made_by_installation(cx, node).await?;
        wanted.retain(|file| !later.contains(&file.path));
        needs.retain(|need| !later.contains(&need.path));
        if !needs.is_empty() {
            let missing = absent(cx, &node.name, needs.iter().map(|need| need.path.clone()).collect()).await?;
            needs.retain(|need| missing.contains(&need.path));
        }
        let blockers = needs.iter().map(|need| need_blocker(node, source, need)).collect();
        Ok(Inputs { files: Carried::read(cx, source, &node.name, wanted).await?, blockers })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        self.blockers_now(cx, node).await
    }

    /// The plans of later steps depend on the directories that this one creates.
    fn ends_question(&self, _: &Ctx, _: &Node) -> bool {
        true
    }

    fn probe(&self, cx: &Ctx, _: &Node, Inputs { files, blockers }: &Inputs) -> Probe {
        let lacking = join(files.stale().map(|file| file.path.display()));
        if !blockers.is_empty() {
            Probe::Blocked(blockers.clone())
        } else if lacking.is_empty() {
            Probe::Done(tr!("{wanted} files match {name}", wanted = files.count(), name = cx.source().name))
        } else {
            Probe::Todo(tr!("missing or different: {lacking}", lacking))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, Inputs { files, .. }: Inputs, plan: &mut Plan) -> Result<()> {
        let dirs = Carried::make_dirs(cx, &[&files], plan).await?;
        files.write(cx, &ABOUT, plan, |_| None);
        for path in dirs.into_iter().rev() {
            plan.undo_run(&node.name, Do::RemoveEmptyDir { path });
        }
        Ok(())
    }
}

/// Blocks unless the new master has every file that the control plane reads.
pub async fn check_all(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    Ok(find_missing(cx, node).await?.iter().map(|input| blocker(cx, node, input)).collect())
}

/// Like [`check_all`], for an etcd unit. It joins before Kubernetes is installed, so the files of the installation are
/// checked before the control plane starts.
pub async fn check_before_installation(cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
    let mut missing = find_missing(cx, node).await?;
    missing.retain(|input| !comes_with_installation(cx.layout(cx.source()), &input.path));
    if !missing.is_empty() {
        let later = made_by_installation(cx, node).await?;
        missing.retain(|input| !later.contains(&input.path));
    }
    Ok(missing.iter().map(|input| blocker(cx, node, input)).collect())
}

async fn find_missing(cx: &Ctx, node: &Node) -> Result<Vec<MissingInput>> {
    let source = cx.source();
    // The hosts of an external etcd have no control plane.
    let is_master = !cx.cluster.is_etcd_host(node);
    let Some(seen) = cx.observed.host(&source.name).filter(|_| is_master) else { return Ok(Vec::new()) };
    Ok(Box::pin(missing_inputs(&cx.cluster, &cx.remote, source, seen, node)).await?)
}

fn blocker(cx: &Ctx, node: &Node, MissingInput { path, readers, flag }: &MissingInput) -> Finding {
    Finding::block(
        Some(&node.name),
        tr!("{path} is missing or empty", path = path.display()),
        tr!("{readers} reads it because of --{flag}, and would fail to start", readers, flag = clean::line(flag)),
        tr!("copy it from {source} with its mode and owner, then run again", source = cx.source().name),
    )
}
