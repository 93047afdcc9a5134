//! The files that a master reads outside of the directories of Kubernetes and etcd, such as an audit policy in `/var/log`.

use super::{
    Need, Setup, Wanted, copied,
    inputs::{Input, Use},
    wanted::{Model, Way},
};
use crate::{
    cluster::{Cluster, HostName, Layout, Node},
    inspect::Observed,
    remote::{FileKind, Reader, RemoteError},
};

#[derive(Default)]
pub struct Extras {
    pub wanted: Vec<Wanted>,
    /// What the control plane names, but the new master cannot get as a copy. It may already have these.
    pub needs: Vec<Need>,
}

fn is_extra(layout: &Layout, input: &Input) -> bool {
    let is_relevant = !matches!(input.usage, Use::OfHost | Use::Socket) || is_required(input);
    is_relevant && input.state.kind != FileKind::Absent && !copied::comes_with_installation(layout, &input.state.path)
}

fn is_required(input: &Input) -> bool {
    input.origin.is_some() && input.is_of_control_plane()
}

pub fn has_extras(layout: &Layout, setup: &Setup) -> bool {
    setup.inputs.values().any(|input| is_extra(layout, input))
}

impl Extras {
    /// Reads the masters as they are now.
    pub async fn read(
        cluster: &Cluster,
        remote: &Reader,
        observed: &Observed,
        source: &HostName,
        node: &Node,
    ) -> Result<Self, RemoteError> {
        let setups = Setup::read_all(cluster, &remote.cached(), observed, false).await;
        let setups = setups.into_iter().map(|(_, setup)| setup).collect::<Result<Vec<_>, _>>()?;
        let mut extras = Self::default();
        let Some(model) = Model::new(cluster, observed, &setups, source, node) else { return Ok(extras) };
        let inputs = model.setup.inputs.values().filter(|input| is_extra(cluster.layout(source), input));
        for input in inputs.filter(|input| model.is_used(input)) {
            match model.way(input) {
                Way::Gets(wanted) => extras.wanted.push(wanted),
                Way::Needs(path, why) if is_required(input) => {
                    extras.needs.push(Need::new(path, input.reader_names(), why));
                }
                Way::Needs(..) | Way::Served | Way::LeftOut | Way::Nothing => {}
            }
        }
        Ok(extras)
    }
}
