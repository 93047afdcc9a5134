//! Changes `certSANs` in kubeadm's settings, from which the next master gets its certificate.

use super::SanChange;
use crate::{
    formats::kubeadm_config::with_cert_sans,
    inspect::endpoint::{ApiMap, MapSeen},
    steps::{kubeadm::endpoint::maps::Maps, prelude::*},
};

pub const ABOUT: About = About::new("san.settings", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct Settings(pub SanChange);

impl StepOn<Cluster> for Settings {
    const ABOUT: &'static About = &ABOUT;
    /// The ConfigMap with its new text, if that differs.
    type State = Option<(MapSeen, String)>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let Some(seen) = ApiMap::SETTINGS.read(&cx.kube().await?.1).await? else { return Ok(None) };
        let Some(text) = with_cert_sans(&seen.text, &self.0.add, &self.0.remove) else {
            return fail(trs!(
                "banister cannot edit `apiServer.certSANs` in ConfigMap kubeadm-config; make the same change there with `kubectl edit`"
            ));
        };
        Ok((text != seen.text).then_some((seen, text)))
    }

    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        self.blockers_now(cx, cluster).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, change: &Self::State) -> Probe {
        match change {
            Some(_) => Probe::Todo(tr!("kubeadm-config does not have the change yet")),
            None => Probe::Done(tr!("new masters will get the same names")),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, change: Self::State, plan: &mut Plan) -> Result<()> {
        let Some((seen, text)) = change else { return Ok(()) };
        let maps = Maps::open(cx, &ABOUT).await?;
        maps.write(&seen, &text, plan);
        plan.undo(maps.restore(seen.map));
        Ok(())
    }
}
