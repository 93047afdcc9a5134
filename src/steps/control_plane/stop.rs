//! Stops the control plane of a master before its member leaves: an apiserver without etcd accepts requests and fails them.

use crate::{
    actions::conditions::{ApiserverEnded, SETTLES},
    inspect::{CONTROL_PLANE, Runs, read_running},
    remote::{op::UnitVerb, script::processes::Program},
    steps::{
        etcd::remove::{aside, is_ours},
        host::retire::Retire,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("master.stop", Risk::Disruptive, EtcdNeed::CanLoseOne);

pub struct Stop;

pub struct ControlPlane {
    manifests: Vec<PathBuf>,
    /// Those that run, or start at boot.
    units: Vec<String>,
    /// Whether its apiserver runs.
    runs: bool,
    /// Whether its apiserver runs in a container that no kubelet would stop.
    is_orphaned: bool,
}

impl StepOn<Node> for Stop {
    const ABOUT: &'static About = &ABOUT;
    type State = ControlPlane;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let components = read_running(&cx.remote, &node.name).await?;
        let runs = |program| components.iter().any(|component| component.program == program);
        if !is_ours(cx, node).await? {
            return Ok(ControlPlane { manifests: Vec::new(), units: Vec::new(), runs: false, is_orphaned: false });
        }
        let mut units = Vec::new();
        for unit in cx.layout(node).kube.units.control_plane() {
            let state = cx.on(&node.name).unit(unit).await?;
            if state.enabled == "enabled" || state.runs() {
                units.push(unit.clone());
            }
        }
        // Without a kubelet, a manifest has no effect. Then the next step ends the containers.
        if !runs(Program::Kubelet) {
            return Ok(ControlPlane {
                manifests: Vec::new(),
                units,
                runs: false,
                is_orphaned: runs(Program::Apiserver),
            });
        }
        let is_used = |path: &PathBuf| {
            components.iter().any(|c| c.program != Program::Etcd && c.runs == Runs::StaticPod(path.clone()))
        };
        // One that starts or crashes has no process now.
        let manifests = super::shared_keys::read_control_plane(cx, &node.name).await?.manifests;
        let defining = CONTROL_PLANE.into_iter().flat_map(|program| manifests.defining(program));
        let defining: Vec<_> = defining.map(|(name, _)| manifests.dir.join(name)).collect();
        // A broken file only has its name to tell.
        let is_named = |path: &PathBuf| {
            ["apiserver", "controller-manager", "scheduler"].iter().any(|word| path.to_string_lossy().contains(word))
        };
        let files = cx
            .on(&node.name)
            .tree(&cx.layout(node).kube.manifests)
            .await?
            .into_iter()
            .filter(|file| file.kind == FileKind::File);
        let manifests = files
            .map(|file| file.path)
            .filter(|path| is_used(path) || defining.contains(path) || is_named(path))
            .collect();
        Ok(ControlPlane { manifests, units, runs: runs(Program::Apiserver), is_orphaned: false })
    }

    fn probe(&self, _: &Ctx, _: &Node, ControlPlane { manifests, units, runs, is_orphaned }: &Self::State) -> Probe {
        if *runs || !manifests.is_empty() || !units.is_empty() {
            Probe::Todo(tr!("its control plane is still running"))
        } else if *is_orphaned {
            Probe::Done(tr!("its kubelet is stopped, so the next step ends the containers of its control plane"))
        } else {
            Probe::Done(tr!("no control plane is running on this host"))
        }
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let mut findings = Retire.safety_check(cx, node).await?;
        for (other, seen) in super::apiserver::find_down(cx, cx.answering()).await? {
            findings.push(super::rollout::second_failure(other, &seen));
        }
        Ok(findings)
    }

    async fn preview(
        &self,
        cx: &Ctx,
        node: &Node,
        ControlPlane { manifests: paths, units, .. }: Self::State,
        plan: &mut Plan,
    ) -> Result<()> {
        let host = &node.name;
        let to = aside(cx).join("manifests");
        if !paths.is_empty() {
            for path in &paths {
                plan.undo_run(
                    host,
                    Do::RestoreFile { path: path.clone(), backup: to.join(path.strip_prefix("/").unwrap_or(path)) },
                );
            }
            // Otherwise, the next run would make no new backup.
            plan.undo_run(host, Do::RemoveTree { path: to.clone() });
            plan.run(host, Do::BackupTrees { from: paths.clone(), except: cx.layout(node).etcd.data.clone(), to });
            plan.run(host, Do::RemoveFiles { paths });
        }
        // The others need the apiserver, so they stop first and start last.
        for unit in units.iter().rev() {
            plan.run(host, Do::StopUnit { unit: unit.clone() });
        }
        for unit in units {
            for verb in [UnitVerb::Enable, UnitVerb::Start] {
                plan.undo_run(host, Do::Systemctl { verb, unit: unit.clone() });
            }
        }
        plan.wait(ApiserverEnded(host.clone()), SETTLES);
        plan.view.unavailable = Some(tr!("the API on {host}; its clients connect to the other masters", host));
        Ok(())
    }
}
