//! Starts the kubelet that runs the static pod on a new host of an external etcd. It belongs to no cluster.

use crate::{
    formats::roster::Listed,
    inspect::{
        kubeadm::KubeletSettings,
        parity::{Made, Wanted},
    },
    remote::{SecretBytes, op::UnitVerb, script::processes::Program},
    steps::{copy::copied, kubeadm::carried::Carried, prelude::*},
};

pub const ABOUT: About = About::new("etcd.kubelet", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct Kubelet;

pub struct Standalone {
    files: Carried,
    is_up: bool,
}

/// The settings of the source's kubelet, and the directory for its manifest.
async fn read_files(cx: &Ctx, node: &Node) -> Result<Carried> {
    let source = &cx.etcd_source().name;
    let kube = &cx.layout(source).kube;
    let mut files = copied::unit_files(cx, source, &kube.kubelet_unit_file).await?;
    files.retain(|file| file.path.starts_with("/etc"));
    if let Some(config) =
        cx.observed.host(source).and_then(|seen| seen.components.get(Program::Kubelet)?.file("config"))
        && files.iter().all(|file| file.path != config)
    {
        files.extend(copied::read(cx, source, &config).await?);
    }
    let mut wanted = vec![Wanted {
        path: kube.manifests.clone(),
        like: cx.on(source).stat(&kube.manifests).await?,
        made: Made::Empty,
    }];
    for file in files {
        let text = Listed::from(cx.etcd_source()).rewritten_for(&node.into(), file.text());
        let like = cx.on(source).stat(&file.path).await?;
        wanted.push(Wanted { path: file.path, like, made: Made::Text(SecretBytes::new(text.into())) });
    }
    Carried::read(cx, source, &node.name, wanted).await
}

/// Why this host cannot run the pod as the source does.
async fn find_obstacle(cx: &Ctx, node: &Node) -> Result<Option<String>> {
    let source = &cx.etcd_source().name;
    let seen = cx.observed.host(source);
    let host = cx.on(&node.name);
    let kubelet = KubeletSettings::read(&cx.remote, source, seen).await?;
    let setup = host.node_setup(&kubelet.runtime, &[]).await?;
    let kubeconfig = cx.layout(node).kube.dir.join("kubelet.conf");
    Ok(if seen.is_some_and(|seen| seen.api.is_some()) {
        Some(tr!("kubelet on {source} is registered with a cluster", source))
    } else if host.stat(&kubeconfig).await?.kind != FileKind::Absent {
        Some(tr!("kubelet on {source} is registered with a cluster", source = node.name))
    } else if host.programs(&["kubelet"]).await?.get("kubelet").is_none() {
        Some(tr!("{program} is not installed", program = "kubelet"))
    } else if !setup.has("crictl") {
        Some(tr!("{program} is not installed", program = "crictl"))
    } else if setup.has_swap() && !kubelet.allows_swap {
        Some(tr!("swap is on, which prevents kubelet from starting"))
    } else {
        setup.runtime_error.map(|why| tr!("{runtime} does not respond: {why}", runtime = kubelet.socket, why))
    })
}

impl StepOn<Node> for Kubelet {
    const ABOUT: &'static About = &ABOUT;
    type State = Standalone;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Standalone> {
        let unit = cx.on(&node.name).unit(&cx.layout(node).kube.kubelet_unit()).await?;
        Ok(Standalone { files: read_files(cx, node).await?, is_up: unit.active == "active" && unit.boots() })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let why = trs!("the etcd static pod needs a container runtime and a standalone kubelet");
        let fix = tr!("install it the same way as on {source}, then run again", source = cx.etcd_source().name);
        Ok(Vec::from_iter(find_obstacle(cx, node).await?.map(|what| Finding::block(Some(&node.name), what, why, fix))))
    }

    /// The step for the certificates creates some of the same directories.
    fn ends_question(&self, _: &Ctx, _: &Node) -> bool {
        true
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &Standalone) -> Probe {
        let lacking = join(seen.files.stale().map(|file| file.path.display()));
        if !lacking.is_empty() {
            Probe::Todo(tr!("missing or different: {lacking}", lacking))
        } else if seen.is_up {
            Probe::Done(tr!("kubelet is running"))
        } else {
            Probe::Todo(tr!("kubelet is not running, or is not enabled at boot"))
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Standalone, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let kubelet = cx.kubelet(host);
        plan.undo_run(host, kubelet.stop_op());
        plan.undo_run(host, Do::StopPods);
        // Again, because kubelet can have restarted etcd during the undo of the member.
        plan.undo_run(host, cx.move_etcd_data(node));
        let dirs = Carried::make_dirs(cx, &[&seen.files], plan).await?;
        seen.files.write(cx, &ABOUT, plan, |text| Some((None, text.to_owned())));
        plan.run(host, Do::DaemonReload);
        plan.run(host, Do::Systemctl { verb: UnitVerb::Enable, unit: cx.layout(node).kube.kubelet_unit() });
        plan.restart(&kubelet);
        // Without a configuration, it has ended again and again. These restarts must not count as failures of the member.
        plan.run(host, Do::Systemctl { verb: UnitVerb::ResetFailed, unit: cx.layout(node).kube.kubelet_unit() });
        for path in dirs.into_iter().rev() {
            plan.undo_run(host, Do::RemoveEmptyDir { path });
        }
        plan.undo_run(host, Do::DaemonReload);
        Ok(())
    }
}
