//! Completes what kubeadm has written on a new master: kubelet's configuration and the apiserver's SANs. Then waits for the
//! pods that the apiserver needs.

use super::{
    carried::{Carried, blueprint},
    join::has_joined,
    sans::ExtraSans,
};
use crate::{actions::static_pods::PathsExist, inspect::parity::changed_settings, steps::prelude::*};

pub const ABOUT: About = About::new("kubeadm.settings", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Time for a pod to start, with the download of its image.
pub(super) const STARTS: Duration = Duration::from_mins(5);

/// Policies of kubelet, and the files in which it remembers them. It does not start with another policy than it finds there.
const POLICIES: [(&str, &str); 2] =
    [("cpuManagerPolicy", "cpu_manager_state"), ("memoryManagerPolicy", "memory_manager_state")];

pub struct Complete;

impl Complete {
    /// Whether a new master needs more than kubeadm gives it.
    pub fn is_needed(cx: &Ctx, node: &Node) -> bool {
        let outlook = cx.observed.parity.new.get(&node.name);
        outlook.is_none_or(|outlook| outlook.completes_kubelet)
            || ExtraSans::are_expected(cx, node)
            || ExtraSans::are_outdated(cx, node)
    }
}

#[derive(Default)]
pub struct Lacking {
    sans: Option<ExtraSans>,
    config: Option<Config>,
    /// All sockets that pods serve, if one of them is missing.
    sockets: Option<PathsExist>,
}

struct Config {
    file: Carried,
    path: PathBuf,
    /// Text of the current file, or of the one that kubeadm will write.
    plain: String,
    changed: Vec<String>,
}

impl StepOn<Node> for Complete {
    const ABOUT: &'static About = &ABOUT;
    type State = Lacking;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Lacking> {
        let host = &node.name;
        let mut lacking = Lacking { sans: ExtraSans::read(cx, node).await?, ..Lacking::default() };
        if has_joined(cx, node).await? {
            return Ok(lacking);
        }
        let blueprint = blueprint(cx, node).await?;
        if let Some(wanted) = blueprint.kubelet_config {
            let now = cx.on(host).lossy_text(&wanted.path).await?;
            let changed = |text: &String| changed_settings(text, wanted.text());
            let plain = cx.observed.parity.plain_kubelet.clone();
            // The same text before and after kubeadm's phase, so that one approval holds.
            let plain = plain.filter(|plain| now.as_ref().is_none_or(|now| changed(now) == changed(plain)));
            let plain = plain.or(now).unwrap_or_default();
            let changed = changed(&plain);
            if !changed.is_empty() {
                let path = wanted.path.clone();
                let file = Carried::read(cx, &cx.source().name, host, vec![wanted]).await?;
                lacking.config = Some(Config { file, path, plain, changed });
            }
        }
        let sockets = PathsExist { host: host.clone(), paths: blueprint.sockets };
        if !sockets.paths.is_empty() && !cx.missing(&sockets).await?.is_empty() {
            lacking.sockets = Some(sockets);
        }
        Ok(lacking)
    }

    fn probe(&self, cx: &Ctx, _: &Node, Lacking { sans, config, sockets }: &Lacking) -> Probe {
        if let Some(sans) = sans {
            return Probe::Todo(sans.words());
        }
        match (config, sockets) {
            (Some(config), _) => Probe::Todo(tr!("missing: {words}", words = join(&config.changed))),
            (None, Some(sockets)) => {
                Probe::Todo(tr!("missing: {words}", words = join(sockets.paths.iter().map(|path| path.display()))))
            }
            (None, None) => {
                Probe::Done(tr!("kubelet has the same configuration as on {host}", host = cx.source().name))
            }
        }
    }

    async fn preview(
        &self,
        cx: &Ctx,
        node: &Node,
        Lacking { sans, config, sockets }: Lacking,
        plan: &mut Plan,
    ) -> Result<()> {
        let host = &node.name;
        if let Some(sans) = sans {
            sans.add(cx, node, plan).await?;
        }
        if let Some(Config { file, path, plain, changed }) = config {
            file.write(cx, &ABOUT, plan, |text| Some((Some(plain.clone()), text.to_owned())));
            let states = POLICIES.iter().filter(|(policy, _)| changed.iter().any(|name| name == policy));
            let paths: Vec<_> = states.map(|(_, state)| path.with_file_name(state)).collect();
            if !paths.is_empty() {
                plan.run(host, Do::RemoveFiles { paths });
            }
            let kubelet = cx.kubelet(host);
            plan.restart(&kubelet);
            plan.undo_run(host, kubelet.restart_op());
        }
        if let Some(sockets) = sockets {
            plan.wait(sockets, STARTS);
        }
        Ok(())
    }
}
