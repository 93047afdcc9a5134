//! The manifest of a static pod in a different version. It is the host's own manifest with the changes that kubeadm has made to
//! its defaults between the two versions, so manual edits and patches survive.

use serde_json::Value;

use super::{Aim, Route};
use crate::{
    formats::{merge::merged, yaml},
    inspect::{Component, Runs, StaticPod},
    remote::{Program, etcd::Version},
    steps::prelude::*,
};

pub(super) struct NewManifest {
    pub path: PathBuf,
    pub text: String,
    /// Whether it lacks the changes of the new kubeadm, because that has not been downloaded yet.
    pub is_provisional: bool,
}

pub(super) fn component<'c>(cx: &'c Ctx, host: &Node, program: Program) -> Result<&'c Component> {
    let found =
        cx.observed.host(&host.name).and_then(|seen| seen.components.get(program)).filter(|one| one.is_managed());
    found.map_or_else(
        || fail(tr!("{host} has no unit or manifest for {name}", host = host.name, name = program.name())),
        Ok,
    )
}

async fn read(cx: &Ctx, host: &Node, program: Program) -> Result<(PathBuf, String, StaticPod)> {
    let Runs::StaticPod(path) = &component(cx, host, program)?.runs else {
        return fail(tr!("{host} has no unit or manifest for {name}", host = host.name, name = program.name()));
    };
    let text = String::from_utf8_lossy(cx.on(&host.name).need_secret(path).await?.expose()).into_owned();
    let pod = StaticPod::parse(&text).or_else(|why| fail(format!("{}: {}: {why}", host.name, path.display())))?;
    Ok((path.clone(), text, pod))
}

pub(super) async fn image(cx: &Ctx, host: &Node, program: Program) -> Result<String> {
    Ok(read(cx, host, program).await?.2.image)
}

/// Whether kubeadm's defaults for a program fit the version that it gets. Since 1.34, they have flags that etcd 3.5 lacks.
fn follows_kubeadm(route: &Route, program: Program, aim: Aim, version: Version) -> bool {
    let fits =
        program != Program::Etcd || (route.etcd == Some(aim) && (version >= Version(3, 6, 0) || route.to.1 < 34));
    fits && route.kubeadm.as_ref().is_some_and(|settings| settings.generates(program))
}

pub(super) async fn upgraded(
    cx: &Ctx,
    route: &Route,
    host: &Node,
    program: Program,
    aim: Aim,
    version: Version,
) -> Result<NewManifest> {
    let (path, text, pod) = read(cx, host, program).await?;
    let image = route.pod_image(cx, &pod.image, aim).await?.unwrap_or_else(|| pod.image.clone());
    let mut new = NewManifest { path, text: text.replace(&pod.image, &image), is_provisional: false };
    if image == pod.image || !follows_kubeadm(route, program, aim, version) {
        return Ok(new);
    }
    let old = if program == Program::Etcd { route.from } else { Version::parse(&pod.version).unwrap_or(route.from) };
    let ask = |version| route.ask_kubeadm(cx, host, version, Some(program));
    let (Some(before), Some(after)) = tokio::try_join!(ask(old), ask(route.to))? else {
        return Ok(NewManifest { is_provisional: true, ..new });
    };
    let parse = |text: &str| {
        let mut pod =
            yaml::parse::<Value>(text).or_else(|why| fail(format!("{}: {}: {why}", host.name, new.path.display())))?;
        // kubeadm's own image would hide that the operator has chosen a different registry.
        pod.pointer_mut("/spec/containers/0/image").into_iter().for_each(|own| *own = image.as_str().into());
        Ok::<_, ActionError>(pod)
    };
    let own = parse(&new.text)?;
    let changed = merged(&own, &parse(&before)?, &parse(&after)?);
    // Otherwise, the file also keeps its comments and its layout.
    if changed != own {
        new.text = serde_yaml::to_string(&changed).or_else(|why| fail(why.to_string()))?;
    }
    Ok(new)
}
