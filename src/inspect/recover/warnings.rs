//! What a recovery leaves out or changes, and what can get in its way.

use std::collections::BTreeMap;

use serde_json::Value;

use super::{
    Id, Item, Live, Request, Search, all_at_once,
    archive::Archive,
    choice::Chosen,
    item::{is_token, list, owners, uid},
    texts::{loss, note},
    versions::modernize,
};
use crate::{
    inspect::Finding,
    lang::some_of,
    remote::{
        kube::{KubeError, StoredObject},
        script::shell::q,
    },
};

/// The cluster-scoped resources that the objects of a namespace refer to, or that refer to the namespace.
const RELATED: [&str; 9] = [
    "apiservices.apiregistration.k8s.io",
    "clusterrolebindings",
    "clusterroles",
    "ingressclasses",
    "mutatingwebhookconfigurations",
    "priorityclasses",
    "runtimeclasses",
    "storageclasses",
    "validatingwebhookconfigurations",
];

pub(super) struct Review<'a> {
    pub search: &'a Search<'a>,
    pub request: &'a Request,
    pub archive: &'a Archive,
    pub chosen: &'a Chosen,
    /// The old versions of the items.
    pub objects: &'a BTreeMap<Id, StoredObject>,
    pub live: &'a Live,
    pub missing: Vec<&'a Item>,
    /// The minor version of the API.
    pub minor: u16,
}

fn about(ids: &[impl ToString], finding: impl FnOnce(String) -> Finding) -> Option<Finding> {
    (!ids.is_empty()).then(|| finding(some_of(ids)))
}

fn is_of_gitops(object: &StoredObject) -> bool {
    let keys = ["labels", "annotations"].into_iter().filter_map(|field| object.json["metadata"][field].as_object());
    keys.flatten().any(|(key, _)| key.contains("argocd.argoproj.io/") || key.contains(".fluxcd.io/"))
}

impl Review<'_> {
    /// The missing objects whose old version passes a test.
    fn those(&self, test: impl Fn(&Item, &StoredObject) -> bool) -> Vec<&Id> {
        let passes = |item: &&&Item| self.objects.get(&item.id).is_some_and(|old| test(item, old));
        self.missing.iter().filter(passes).map(|item| &item.id).collect()
    }

    /// The command that recovers these objects.
    fn command(&self, ids: &[&Id]) -> String {
        let mut words = vec![format!("banister recover {}", self.search.cluster.argument())];
        words.extend(ids.iter().take(20).map(|id| q(&id.to_string())));
        words.extend(self.request.namespace.iter().map(|name| format!("-n {}", q(name))));
        let files = [("--snapshot", &self.request.snapshot), ("--identity", &self.request.identity)];
        words.extend(files.iter().filter_map(|(flag, file)| Some(format!("{flag} {}", q(file.as_ref()?.to_str()?)))));
        words.join(" ")
    }

    pub async fn findings(&self) -> Result<Vec<Finding>, KubeError> {
        let (left_out, webhooks, refusals, stranger) =
            tokio::try_join!(self.left_out(), self.webhooks(), self.refusals(), self.stranger())?;
        Ok([vec![stranger], left_out, self.changes(), vec![webhooks, refusals]]
            .into_iter()
            .flatten()
            .flatten()
            .collect())
    }

    async fn stranger(&self) -> Result<Option<Finding>, KubeError> {
        let id = Id::of_cluster("namespaces", "kube-system");
        let Some(Ok(old)) = self.archive.life(&id).last() else { return Ok(None) };
        let now = self.search.api.get(&id.place("v1").path()).await?;
        Ok((now["metadata"]["uid"] != uid(&old)).then(|| {
            note(
                trs!("the source is from a different cluster, or from before etcd started empty"),
                trs!("Its volumes and Secrets may be in use elsewhere."),
                trs!("Make sure that this is the backup that you want."),
            )
        }))
    }

    /// The objects that are missing too, but do not return.
    async fn left_out(&self) -> Result<Vec<Option<Finding>>, KubeError> {
        let Chosen { earlier, jobs, neighbors, .. } = self.chosen;
        let related = self.archive.ids().filter(|id| RELATED.contains(&&*id.resource) && !self.missing.is_empty());
        let read = |id: &Id| {
            let mut object = self.archive.life(id).last()?.ok().filter(|_| !self.objects.contains_key(id))?;
            modernize(&mut object, self.minor);
            Some(Item::new(id.clone(), &object))
        };
        let mut others: Vec<_> = related.chain(neighbors.keys()).chain(jobs).filter_map(read).collect();
        let live = Live::of(&self.search.api, &others).await?;
        others.retain(|other| live.serves(other) && live.lacks(other));
        let is_needed = |other: &&Item| {
            let names_namespace = |name: &str| other.id.namespace.is_empty() && other.object.mentions(name);
            // The claim of a StatefulSet has its name in the middle.
            let is_used_by = |item: &&Item| {
                item.object.mentions(&other.id.name) || other.id.name.contains(&format!("-{}-", item.id.name))
            };
            self.request.whole_namespace().is_some_and(names_namespace) || self.missing.iter().any(is_used_by)
        };
        let (jobs, others): (Vec<_>, Vec<_>) = others.iter().partition(|other| jobs.contains(&other.id));
        let needed: Vec<_> = others.into_iter().filter(is_needed).map(|other| &other.id).collect();
        let jobs: Vec<_> = jobs.into_iter().map(|job| &job.id).collect();
        let recover = |ids: &[&Id]| tr!("To recover them, run `{command}`.", command = self.command(ids));
        Ok(vec![
            about(earlier, |objects| {
                loss(
                    &tr!(
                        "these objects were deleted shortly before their namespace, and stay deleted: {objects}",
                        objects
                    ),
                    trs!("The namespace returns as it was when its deletion began."),
                    trs!("To recover them too, add --include-earlier."),
                )
            }),
            about(&needed, |objects| {
                let what = tr!("these related objects are missing too, and stay deleted: {objects}", objects);
                loss(&what, trs!("The recovered objects may not work without them."), &recover(&needed))
            }),
            about(&jobs, |objects| {
                let what = tr!("these Jobs had not finished, and stay deleted: {objects}", objects);
                loss(&what, trs!("A recovered Job starts from the beginning."), &recover(&jobs))
            }),
        ])
    }

    /// The objects that return in a different state.
    fn changes(&self) -> Vec<Option<Finding>> {
        let returning: std::collections::BTreeSet<_> = self.missing.iter().map(|item| &item.place).collect();
        let is_orphan = |item: &Item, old: &StoredObject| {
            let found =
                item.owners.iter().filter(|(_, place)| self.live.at(place).is_some() || returning.contains(place));
            found.count() < owners(old).len()
        };
        let has_status = |item: &Item, old: &StoredObject| {
            item.id.is_custom()
                && item.status.is_none()
                && old.json["status"].as_object().is_some_and(|all| !all.is_empty())
        };
        let is_scheduled =
            |_: &Item, old: &StoredObject| old.kind() == "CronJob" && old.json["spec"]["suspend"] != true;
        vec![
            about(&self.those(|item, _| item.id.is_namespace() && self.live.is_ending(item)), |objects| {
                note(
                    &tr!("still terminating: {objects}", objects),
                    trs!("A deletion cannot be stopped, so the objects return after it has ended."),
                    trs!("Do not wait to start the recovery: its first step protects the volumes that still exist."),
                )
            }),
            about(&self.those(|_, old| is_token(old)), |objects| {
                loss(
                    &tr!("these Secrets get new ServiceAccount tokens: {objects}", objects),
                    trs!("A token is invalid once its ServiceAccount or its Secret has been deleted."),
                    trs!("Give the new tokens to the clients outside the cluster."),
                )
            }),
            about(&self.those(has_status), |objects| {
                loss(
                    &tr!("these custom resources return without their status: {objects}", objects),
                    trs!("An operator that finds no status may provision its resources again."),
                    trs!("To recover the status too, add --include-status, and stop the operator meanwhile."),
                )
            }),
            about(&self.those(is_orphan), |objects| {
                loss(
                    &tr!("an owner of these objects stays deleted: {objects}", objects),
                    trs!("They return without the reference to it, because the garbage collector would delete them."),
                    trs!("To keep the reference, recover the owner in the same command."),
                )
            }),
            about(&self.those(is_scheduled), |objects| {
                loss(
                    &tr!("these CronJobs return suspended: {objects}", objects),
                    trs!("They would otherwise start before you have checked the data."),
                    trs!("Set `spec.suspend` to false afterward."),
                )
            }),
            about(
                &self.those(|_, old| old.kind() == "Service" && old.json["spec"]["type"] == "LoadBalancer"),
                |objects| {
                    note(
                        &tr!("the external addresses of these Services can change: {objects}", objects),
                        trs!("The load balancer's controller assigns them."),
                        trs!("Compare them with your DNS records afterward."),
                    )
                },
            ),
            about(&self.those(|_, old| is_of_gitops(old)), |objects| {
                note(
                    &tr!("Argo CD or Flux manages: {objects}", objects),
                    trs!("If it has deleted them, it will do so again."),
                    trs!("Revert that change in Git, or suspend the synchronization first."),
                )
            }),
        ]
    }

    /// The admission webhooks that fail closed, and whose Service is among the missing objects.
    async fn webhooks(&self) -> Result<Option<Finding>, KubeError> {
        let services = self.those(|item, _| item.id.resource == "services");
        let read = |config: &Value| Some(list(&config["webhooks"]).to_vec());
        let mut names = Vec::new();
        for kind in ["mutating", "validating"].into_iter().filter(|_| !services.is_empty()) {
            let path = format!("/apis/admissionregistration.k8s.io/v1/{kind}webhookconfigurations");
            for webhook in self.search.api.list_any(&path, read).await?.into_iter().flatten() {
                let service = &webhook["clientConfig"]["service"];
                let is_lost =
                    services.iter().any(|id| service["namespace"] == *id.namespace && service["name"] == *id.name);
                names.extend(
                    webhook["name"]
                        .as_str()
                        .filter(|_| is_lost && webhook["failurePolicy"] != "Ignore")
                        .map(String::from),
                );
            }
        }
        Ok(about(&names, |webhooks| {
            note(
                &tr!("the Services of these admission webhooks are among the missing objects: {webhooks}", webhooks),
                trs!(
                    "The API refuses the objects that such a webhook checks, which can include the webhook's own pods."
                ),
                trs!("If the recovery fails because of one, set its `failurePolicy` to Ignore, and run again."),
            )
        }))
    }

    /// Tests one object of each list in a dry run, as far as that does not depend on the others.
    async fn refusals(&self) -> Result<Option<Finding>, KubeError> {
        let can_test = |item: &&Item| {
            self.live.serves(item)
                && self.live.has_namespace(item)
                && self.live.at(&item.place).is_none()
                && item.id.resource != "pods"
        };
        let samples: BTreeMap<_, _> =
            self.missing.iter().copied().filter(can_test).map(|item| (&item.place.list, item)).collect();
        let refused = all_at_once(samples.into_values().map(|item| self.refusal(item)).collect()).await?;
        Ok(about(&refused.into_iter().flatten().collect::<Vec<_>>(), |objects| {
            note(
                &tr!("the API refuses a dry run of: {objects}", objects),
                trs!("The recovery stops there, unless an object that returns earlier removes the cause."),
                trs!("Fix the cause, or leave the object out with --except."),
            )
        }))
    }

    async fn refusal(&self, item: &Item) -> Result<Option<String>, KubeError> {
        match self.search.api.dry_run_create(&item.place.list, &item.object).await {
            Err(KubeError::Refused { message, .. }) => Ok(Some(format!("{} ({message})", item.id))),
            result => result.map(|_| None),
        }
    }
}
