//! Lists every file that the flags of the control plane lead to, and finds those that a new master lacks. It ignores the
//! rules that decide what is copied, so it also finds a file that these rules have missed.

use std::{collections::BTreeSet, path::PathBuf};

use super::{
    inputs::{Scope, Search},
    pod::read_pods,
    setup::names_of,
};
use crate::{
    cluster::{Cluster, Node},
    inspect::{CONTROL_PLANE, HostSeen, Runs},
    remote::{FileKind, Reader, RemoteError},
};

/// A file of the source master that is missing on the new one.
pub struct MissingInput {
    pub path: PathBuf,
    pub readers: String,
    /// The flag that names the file, directly or through other files.
    pub flag: String,
}

/// `seen` belongs to `source`.
pub async fn missing_inputs(
    cluster: &Cluster,
    remote: &Reader,
    source: &Node,
    seen: &HostSeen,
    node: &Node,
) -> Result<Vec<MissingInput>, RemoteError> {
    let remote = &remote.cached();
    let layout = cluster.layout(source);
    let mut search = Search::new(layout, Scope::Named);
    let pods = read_pods(remote, &source.name, &layout.kube.manifests, &seen.components).await?;
    for pod in pods.values().filter(|pod| pod.program().is_some()) {
        pod.containers.iter().for_each(|container| search.add_container(&pod.name, container));
    }
    for component in CONTROL_PLANE.into_iter().filter_map(|program| seen.components.get(program)) {
        if matches!(component.runs, Runs::Unit(_)) {
            search.add_unit(component.program.name(), &component.flags, None);
        }
    }
    let mut inputs = search.read(remote, &source.name).await?;
    inputs.retain(|_, input| input.state.kind == FileKind::File && input.origin.is_some());

    // A file can be named after its host.
    let counterparts = |path: &PathBuf| {
        let text = path.to_string_lossy();
        let mut all = vec![path.clone(), text.replace(&source.address.to_string(), &node.address.to_string()).into()];
        for old in names_of(cluster, source, seen).iter().filter(|old| !old.is_empty()) {
            all.push(text.replace(old, node.name.as_str()).into());
            all.push(text.replace(old, &cluster.node_name(node)).into());
        }
        all
    };
    let paths: BTreeSet<_> = inputs.keys().flat_map(counterparts).collect();
    let states = remote.on(&node.name).stat_small(paths.into_iter().collect(), Vec::new()).await?;
    inputs.retain(|path, input| {
        // kubelet creates a missing mount as an empty file or as a directory.
        let mut own = counterparts(path).into_iter().filter_map(|path| states.get(&path));
        !own.any(|file| file.kind == FileKind::File && (file.size > 0 || input.state.size == 0))
    });
    let missing = inputs.into_iter().map(|(path, input)| MissingInput {
        path,
        readers: input.reader_names(),
        flag: input.origin.unwrap_or_default(),
    });
    Ok(missing.collect())
}
