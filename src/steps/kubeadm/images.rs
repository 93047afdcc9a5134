//! Pulls the images of the static pods, of kube-proxy and of the sandbox on a new master.

use crate::{remote::op::Runtime, steps::prelude::*};

pub const ABOUT: About = About::new("kubeadm.images", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct PullImages {
    pub runtime: Runtime,
    pub images: Vec<String>,
}

impl PullImages {
    /// `None` if the preflight check has found all images.
    pub fn of(cx: &Ctx, node: &Node) -> Option<Self> {
        let host = cx.observed.joining.hosts.get(&node.name)?.as_ref().ok()?;
        let setup = &host.kubeadm.as_ref()?.setup;
        // Without crictl, it is unknown which are missing. An earlier step copies it.
        let is_known = setup.own.has("crictl") || setup.kubelet.runtime == Runtime::Dockershim;
        let images = if is_known { &setup.own.missing_images } else { &setup.images }.clone();
        (!images.is_empty()).then(|| Self { runtime: setup.kubelet.runtime.clone(), images })
    }
}

impl StepOn<Node> for PullImages {
    const ABOUT: &'static About = &ABOUT;
    /// The images that are missing.
    type State = Vec<String>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Vec<String>> {
        let setup = cx.on(&node.name).node_setup(&self.runtime, &self.images).await?;
        match setup.runtime_error {
            Some(why) => fail(tr!("{host}: the container runtime does not respond: {why}", host = node.name, why)),
            None => Ok(setup.missing_images),
        }
    }

    fn probe(&self, _: &Ctx, _: &Node, missing: &Vec<String>) -> Probe {
        if missing.is_empty() {
            return Probe::Done(trs!("the container runtime has all images").into());
        }
        Probe::Todo(tr!("images are missing: {images}", images = join(missing)))
    }

    async fn preview(&self, _: &Ctx, node: &Node, missing: Vec<String>, plan: &mut Plan) -> Result<()> {
        for image in missing {
            plan.run(&node.name, Do::PullImage { runtime: self.runtime.clone(), image: image.clone() });
            plan.undo_run(&node.name, Do::RemoveImage { runtime: self.runtime.clone(), image });
        }
        Ok(())
    }
}
