//! Adds the new masters to openssl.conf, so that certificates that are issued from it later contain them too.

use super::apiserver::{first_with, lacking, port_taken};
use crate::{formats::openssl_conf, pki::San, steps::prelude::*};

pub const ABOUT: About = About::new("apiserver.openssl", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct OpensslConf;

/// The openssl.conf of one master.
pub struct Conf {
    host: HostName,
    /// SANs that are missing in the file.
    missing: Vec<San>,
    edit: Option<Edit>,
}

/// Where the file is, or where it would be on the source master.
fn path_of(cx: &Ctx, conf: Option<&Conf>) -> PathBuf {
    cx.layout(conf.map_or(&cx.source().name, |conf| &conf.host)).kube.openssl_conf()
}

impl StepOn<Cluster> for OpensslConf {
    const ABOUT: &'static About = &ABOUT;
    /// `None` if no existing master has one.
    type State = Option<Conf>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let Some(node) = first_with(cx, |kube| vec![kube.openssl_conf()]).await? else { return Ok(None) };
        let path = cx.layout(node).kube.openssl_conf();
        let mut missing = Vec::new();
        let add_missing = |text: &str| {
            missing = lacking(cx, &openssl_conf::names(text)?);
            openssl_conf::with_names(text, &missing)
        };
        let edit = cx.edit(&ABOUT, &node.name, &path, add_missing).await?;
        Ok(Some(Conf { host: node.name.clone(), missing, edit }))
    }

    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        match self.probe(cx, cluster, &self.read(cx, cluster).await?) {
            Probe::Done(_) => Ok(Vec::new()),
            _ => self.safety_check(cx, cluster).await,
        }
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, conf: &Self::State) -> Probe {
        let file = path_of(cx, conf.as_ref());
        let path = file.display();
        match conf {
            None => Probe::Done(tr!("no existing master has {path}: nothing to update", path)),
            Some(conf) if conf.missing.is_empty() => {
                Probe::Done(tr!("{host}:{path} has all masters' addresses", host = conf.host, path))
            }
            Some(conf) => Probe::Todo(tr!(
                "{host}:{path} is missing SANs: {added}",
                host = conf.host,
                path,
                added = join(&conf.missing)
            )),
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, conf: Self::State, plan: &mut Plan) -> Result<()> {
        let path = path_of(cx, conf.as_ref());
        let Some(conf) = conf else {
            return fail(tr!("no existing master has {path} any more; run again", path = path.display()));
        };
        if let Some(edit) = conf.edit {
            plan.write(edit);
        }
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        // This step does not need the port. An early finding leaves time to fix it.
        port_taken(cx, &MasterList::of(&cx.cluster)).await
    }
}
