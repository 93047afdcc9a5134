//! The units of the source master, and the files that they need outside of the copied directories.

use std::collections::BTreeSet;

use serde_json::Value;

use super::copied;
use crate::{
    formats::yaml,
    inspect::{CONTROL_PLANE, Component, Runs, parity::copied::CRICTL, read_unit, unit_of},
    remote::script::processes::Program,
    steps::prelude::*,
};

/// Ends of flags whose path is no file to copy.
const NO_INPUTS: [&str; 9] =
    ["-dir", "-path", "log-file", "lock-file", "cgroup", "cgroups", "-root", "-prefix", "resolv-conf"];

/// Settings in the configuration files of components that name further files.
const NESTED: [&str; 2] = ["/clientConnection/kubeconfig", "/authentication/x509/clientCAFile"];

/// A component of the source master, as the preflight check has seen it.
pub(super) fn on_source(cx: &Ctx, program: Program) -> Option<&Component> {
    cx.observed.host(&cx.source().name)?.components.get(program)
}

/// The units of the source master's control plane and kube-proxy, with the flags of their next start.
pub(super) async fn units(cx: &Ctx) -> Result<Vec<Component>> {
    let source = &cx.source().name;
    let mut units = Vec::new();
    for program in CONTROL_PLANE.into_iter().chain([Program::Proxy]) {
        let Some(name) = unit_of(&cx.layout(source).kube, program) else { continue };
        let Some(unit) = read_unit(&cx.remote, source, program, name).await? else {
            return fail(tr!(
                "{source}: the files of {name}.service cannot be read; restore them, then run again",
                source,
                name
            ));
        };
        units.push(unit);
    }
    Ok(units)
}

/// The content of the file that `--config` of a component names on the source master; null if there is none.
pub(super) async fn config_of(cx: &Ctx, component: Option<&Component>) -> Result<Value> {
    let Some(path) = component.and_then(|component| component.file("config")) else { return Ok(Value::Null) };
    let text = cx.on(&cx.source().name).lossy_text(&path).await?;
    Ok(text.and_then(|text| yaml::parse(&text).ok()).unwrap_or_default())
}

/// Files that the units read, and that no directory of [`copied::roots`] brings. Those in the directory of the
/// certificates count only if they are settings, because these can mention the source master.
pub(super) async fn files(cx: &Ctx, units: &[Component], kubelet_config: &Value) -> Result<BTreeSet<PathBuf>> {
    let kube = &cx.layout(cx.source()).kube;
    let kubelet = on_source(cx, Program::Kubelet).filter(|kubelet| matches!(kubelet.runs, Runs::Unit(_)));
    let mut paths = BTreeSet::from([kube.admin_conf.clone()]);
    let mut configs = vec![kubelet_config.clone()];
    for component in units.iter().chain(kubelet) {
        let flags = component.flags.iter().filter(|(flag, _)| !NO_INPUTS.iter().any(|end| flag.ends_with(end)));
        paths.extend(flags.flat_map(|(_, value)| value.split([',', ':'])).map(PathBuf::from));
    }
    for unit in units {
        configs.push(config_of(cx, Some(unit)).await?);
    }
    paths.extend(
        configs.iter().flat_map(|config| NESTED.map(|key| config.pointer(key)?.as_str())).flatten().map(PathBuf::from),
    );
    if [Program::Containerd, Program::Crio].into_iter().any(|runtime| on_source(cx, runtime).is_some()) {
        paths.insert(CRICTL.into());
    }
    let is_pem =
        |path: &Path| path.extension().is_some_and(|end| ["pem", "crt", "key", "pub"].iter().any(|pem| end == *pem));
    // `//HOST` is what is left of a URL.
    paths.retain(|path| path.is_absolute() && !path.to_string_lossy().starts_with("//"));
    paths.retain(|path| if path.starts_with(&kube.pki) { !is_pem(path) } else { !copied::is_in_trees(cx, path) });
    if paths.is_empty() {
        return Ok(paths);
    }
    let states = cx.on(&cx.source().name).stat_any_mode(paths.into_iter().collect()).await?;
    Ok(states.into_iter().filter(|state| state.kind == FileKind::File).map(|state| state.path).collect())
}

/// Directories that a unit needs at its start, and does not create.
pub(super) fn directories(unit: &Component) -> impl Iterator<Item = PathBuf> {
    let logs = ["log-file", "audit-log-path"].map(|flag| Some(unit.file(flag)?.parent()?.to_owned()));
    logs.into_iter().chain([unit.file("log-dir"), unit.unit.as_ref().map(|unit| unit.directory.clone())]).flatten()
}
