//! Adds the new masters to openssl.conf, so that certificates that are issued from it later contain them too.

use super::apiserver::{first_with, lacking, port_taken};
use crate::{
    formats::openssl_conf,
    steps::{context::cannot_edit, prelude::*},
};

pub const ABOUT: About = About::new("apiserver.openssl", Risk::Reversible, EtcdNeed::CanLoseOne);

pub struct OpensslConf;

pub struct Seen {
    host: HostName,
    before: String,
    after: String,
    /// SANs that are missing in the file.
    missing: String,
}

impl StepOn<Cluster> for OpensslConf {
    const ABOUT: &'static About = &ABOUT;
    /// The file before and after the change; `None` if no existing master has one.
    type State = Option<Seen>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let path = cx.cluster.kube.openssl_conf();
        let Some(node) = first_with(cx, std::slice::from_ref(&path)).await? else { return Ok(None) };
        let before = cx.on(&node.name).need_text(&path).await?;
        let cannot_edit = cannot_edit(&node.name, &path);
        let missing = lacking(cx, &openssl_conf::names(&before).map_err(&cannot_edit)?);
        let after = openssl_conf::with_names(&before, &missing).map_err(&cannot_edit)?;
        Ok(Some(Seen { host: node.name.clone(), before, after, missing: join(missing) }))
    }

    fn probe(&self, cx: &Ctx, _: &Cluster, seen: &Self::State) -> Probe {
        let file = cx.cluster.kube.openssl_conf();
        let path = file.display();
        match seen {
            None => Probe::Done(tr!("no existing master has {path}: nothing to update", path)),
            Some(seen) if seen.missing.is_empty() => {
                Probe::Done(tr!("{host}:{path} has all masters' addresses", host = seen.host, path))
            }
            Some(seen) => {
                Probe::Todo(tr!("{host}:{path} lacks SANs: {added}", host = seen.host, path, added = seen.missing))
            }
        }
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, seen: Self::State, plan: &mut Plan) -> Result<()> {
        let path = cx.cluster.kube.openssl_conf();
        let Some(seen) = seen else {
            return fail(tr!("no existing master has {path} any more; run again", path = path.display()));
        };
        let state = cx.on(&seen.host).stat(&path).await?;
        plan.edit_file(&seen.host, &state, seen.before, seen.after, cx.kept(ABOUT.kind, &path));
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, _: &Cluster) -> Result<Vec<Finding>> {
        // This step does not need the port. An early finding leaves time to fix it.
        port_taken(cx).await
    }
}
