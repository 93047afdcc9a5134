//! Brings the new images to all hosts.

use std::{collections::BTreeSet, sync::Arc};

use futures::TryStreamExt as _;

use super::{Aim, Route, fetch::on_all, manifests, route::finding};
use crate::{
    actions::upkeep::Upload,
    cluster::Role,
    inspect::{
        Code, Severity,
        kubeadm::{KubeletSettings, registry},
        side_by_side,
    },
    remote::op::{Owner, Runtime, UpgradeOp},
    steps::prelude::*,
};

pub const ABOUT: About = About::new("upgrade.images", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Images(pub Arc<Route>);

/// The images that a host lacks.
pub struct Lacking {
    host: HostName,
    runtime: Runtime,
    images: Vec<String>,
    /// Whether it pulls through a proxy or a mirror.
    has_relay: bool,
}

/// The new images of the add-ons, which can run on any node.
async fn of_addons(cx: &Ctx, route: &Route) -> Result<Vec<String>> {
    let mut all = Vec::new();
    for addon in &route.versions.addons {
        all.extend(route.addon_image(cx, addon).await?.filter(|image| *image != addon.image));
    }
    Ok(all)
}

async fn lacking_on(cx: &Ctx, route: &Route, host: &Node, addons: &[String]) -> Result<Vec<Lacking>> {
    let mut wanted: Vec<_> = addons.iter().filter(|_| host.role != Role::Etcd).cloned().collect();
    for (program, aim) in route.aims() {
        let Some(part) = route.versions.part(&host.name, program).filter(|part| part.binary.is_none()) else {
            continue;
        };
        if route.resolve(cx, aim).await?.is_some_and(|version| Route::is_outdated(program, part.version, version)) {
            let image = manifests::image(cx, host, program).await?;
            let new = route.pod_image(cx, &image, aim).await?;
            if new.is_none() && aim != Aim::EtcdOfKubeadm {
                return fail(tr!(
                    "{host}: the tag of {image} is not a version; give its manifest an image with a version as its tag",
                    host = host.name,
                    image
                ));
            }
            wanted.extend(new);
        }
    }
    if wanted.is_empty() {
        return Ok(Vec::new());
    }
    let runtime = KubeletSettings::read(&cx.remote, &host.name, cx.observed.host(&host.name)).await?.runtime;
    let setup = cx.on(&host.name).node_setup(&runtime, &wanted).await?;
    if let Some(why) = &setup.runtime_error {
        return fail(format!("{}: {why}", host.name));
    }
    let images: Vec<_> = setup.missing_images.into_iter().filter(|image| wanted.contains(image)).collect();
    Ok(Vec::from_iter((!images.is_empty()).then(|| Lacking {
        host: host.name.clone(),
        runtime,
        images,
        has_relay: setup.has_relay,
    })))
}

async fn lacking(cx: &Ctx, route: &Route, hosts: Vec<&Node>) -> Result<Vec<Lacking>> {
    let addons = of_addons(cx, route).await?;
    let reads: Vec<_> = hosts.into_iter().map(|host| lacking_on(cx, route, host, &addons)).collect();
    side_by_side(reads).try_concat().await
}

/// The blocker for images that can be neither imported nor pulled, on the masters and the first worker. The step finds the others.
pub(super) async fn obstacles(cx: &Ctx, route: &Route) -> Result<Option<Finding>> {
    let hosts = cx.vault_hosts().chain(&route.schedule.first_worker).collect();
    let (mut images, mut names) = (BTreeSet::new(), BTreeSet::new());
    for one in lacking(cx, route, hosts).await?.into_iter().filter(|one| !one.has_relay) {
        for image in one.images.into_iter().filter(|image| route.files.image(image).is_none()) {
            if cx.on(&one.host).resolve(&registry(&image)).await?.is_empty() {
                images.insert(image);
                names.insert(one.host.clone());
            }
        }
    }
    Ok((!images.is_empty()).then(|| {
        let what = tr!(
            "{hosts} cannot resolve the registry of these missing images: {images}",
            hosts = listed(&names),
            images = listed(&images)
        );
        let fix = trs!(
            "Import them on the hosts, or save them as .tar files in a directory on this machine, and add --from DIR."
        );
        finding(
            Code::UpgradeMissing,
            Severity::Block,
            what,
            trs!("All files must be on all hosts before the first restart."),
            fix,
        )
    }))
}

impl StepOn<Cluster> for Images {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<Lacking>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        lacking(cx, &self.0, cx.staying_hosts().collect()).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, lacking: &Self::State) -> Probe {
        let hosts: Vec<_> = lacking.iter().map(|one| &one.host).collect();
        if hosts.is_empty() {
            Probe::Done(tr!("all hosts have the new images"))
        } else {
            Probe::Todo(tr!("these hosts lack new images: {hosts}", hosts = some_of(&hosts)))
        }
    }

    async fn preview(&self, _: &Ctx, _: &Cluster, lacking: Self::State, plan: &mut Plan) -> Result<()> {
        let dir = self.0.stage().incoming();
        on_all(lacking.iter().map(|one| (one.host.clone(), one)).collect(), plan, |plan, host, one| {
            let mut sent = BTreeSet::new();
            for image in &one.images {
                let (runtime, image) = (one.runtime.clone(), image.clone());
                match self.0.files.image(&image) {
                    // An archive can have several images under the names that are needed.
                    Some((stored, file)) if !sent.insert(&file.path) && *stored == image => {}
                    Some((stored, file)) => {
                        plan.run(host, Do::MakeDir { path: dir.clone(), mode: 0o700, owner: Owner::root() });
                        plan.add(Upload::new(host, file, &dir)?);
                        plan.run(
                            host,
                            UpgradeOp::Import {
                                runtime,
                                archive: dir.join(file.name()),
                                stored: stored.clone(),
                                image,
                            },
                        );
                    }
                    None => plan.run(host, Do::PullImage { runtime, image }),
                }
            }
            Ok(())
        })
    }
}
