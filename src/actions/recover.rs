//! Brings objects back through the API. No action writes to etcd itself, which would bypass validation and address allocation.

use std::{sync::Arc, time::Duration};

use futures::{StreamExt as _, stream};
use serde_json::{Value, json};

use super::{
    Action, ActionContext, ActionError, ActionProgress, Observer, ShortCommand, Shown, fail,
    kube::kubectl::shown,
    wait::{Condition, Timer},
};
use crate::{
    guard::Impact,
    inspect::recover::{AT_ONCE, Item, Live, Rebind, Replacement, Volume, essence},
    lang::some_of,
    remote::{
        clean,
        kube::{ApiAt, KubeApi, KubeError, KubeLook, bytes},
        short::word,
    },
};

/// How long refused requests are repeated. A definition, a token or the pod of a webhook can have returned only just before.
const PATIENCE: Duration = Duration::from_mins(2);
/// The number of requests between two checks of the cluster lock.
const PAGE: usize = 500;

fn names(items: &[Arc<Item>]) -> String {
    some_of(&items.iter().map(|item| &item.id).collect::<Vec<_>>())
}

fn in_namespace(namespace: &str) -> String {
    if namespace.is_empty() { String::new() } else { format!("-n {} ", word(&clean::line(namespace))) }
}

/// Sends a request for each of the `jobs`, and repeats those that can succeed later.
async fn send_all<J: Copy + Send, F: Future<Output = Result<(), KubeError>> + Send>(
    cx: &ActionContext,
    mut jobs: Vec<J>,
    send: impl Fn(J) -> F + Send,
) -> Result<(), ActionError> {
    let (total, mut done) = (jobs.len(), 0);
    let mut timer = None;
    loop {
        let (mut again, mut last) = (Vec::new(), None);
        while !jobs.is_empty() && again.len() < PAGE {
            cx.lock.still().await?;
            let page: Vec<_> = jobs.drain(..PAGE.min(jobs.len())).collect();
            let requests: Vec<_> = page.iter().map(|job| send(*job)).collect();
            let results: Vec<_> = stream::iter(requests).buffered(AT_ONCE).collect().await;
            for (job, result) in page.into_iter().zip(results) {
                match result {
                    Ok(()) => done += 1,
                    Err(error @ KubeError::Refused { status: 400 | 401 | 413 | 415 | 422, .. }) => {
                        return Err(refused(&error));
                    }
                    Err(error) => {
                        again.push(job);
                        last = Some(error);
                    }
                }
            }
            if total > PAGE {
                let _ = cx.progress.send(ActionProgress::Line(tr!("{done} of {total} objects", done, total)));
            }
        }
        let Some(error) = last else { return Ok(()) };
        let timer = timer.get_or_insert_with(|| Timer::start(PATIENCE, Duration::from_secs(2)));
        if timer.elapsed() >= PATIENCE {
            return Err(refused(&error));
        }
        timer.pause(cx, &error.to_string()).await?;
        jobs.append(&mut again);
    }
}

fn refused(error: &KubeError) -> ActionError {
    match error {
        KubeError::Refused { what, status, message, .. } => ActionError::NotVerified(tr!(
            "the API refused {what} with {status}: {message}; fix the cause, or leave the object out with --except",
            what,
            status,
            message
        )),
        other => other.clone().into(),
    }
}

/// Creates objects of one resource and namespace. One that exists by now stays as it is.
#[derive(Debug)]
pub struct CreateObjects {
    pub at: ApiAt,
    pub items: Vec<Arc<Item>>,
}

async fn create(api: &KubeApi, item: &Item) -> Result<(), KubeError> {
    match api.create_stored(&item.place.list, &item.object).await {
        Err(error) if error.is_conflict() && item.is_default_account() => {
            api.replace_stored(&item.place.path(), &item.object).await
        }
        // A quota reports a conflict too, and then nothing was created.
        Err(error) if error.is_conflict() => api.raw(&item.place.path()).await?.map(drop).ok_or(error),
        result => result,
    }
}

impl Action for CreateObjects {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let names = names(&self.items);
        let command = |item: &Arc<Item>| format!("create --raw {} -f -  # {}", word(&item.place.list), item.id);
        let namespace = self.items.first().map(|item| in_namespace(&item.id.namespace)).unwrap_or_default();
        let short = vec![ShortCommand::anywhere(format!("kubectl {namespace}create -f -  # {names}"))];
        Shown { short, ..shown(&self.at, tr!("create {what}", what = names), self.items.iter().map(command)) }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?.reusing_connections();
        send_all(cx, self.items.iter().map(|item| &**item).collect(), |item| create(&api, item)).await
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum VolumeChange {
    /// Keeps the data when the claim is gone.
    Retain,
    /// Lets a new claim of the same name bind to it.
    Reserve,
}

impl VolumeChange {
    fn spec(self) -> Value {
        match self {
            Self::Retain => json!({ "persistentVolumeReclaimPolicy": "Retain" }),
            Self::Reserve => json!({ "claimRef": { "uid": null, "resourceVersion": null } }),
        }
    }

    pub fn is_due(self, volume: &Volume) -> bool {
        if self == Self::Retain { !volume.is_retained } else { volume.has_claim_uid }
    }
}

#[derive(Debug)]
pub struct ChangeVolumes {
    pub at: ApiAt,
    pub change: VolumeChange,
    pub volumes: Vec<Rebind>,
}

impl ChangeVolumes {
    /// Leaves a volume alone that is gone or has another claim by now. The step then reports it.
    async fn patch(&self, api: &KubeApi, rebind: &Rebind) -> Result<(), KubeError> {
        let Some(volume) = api.find(&rebind.path()).await?.as_ref().map(Volume::of) else { return Ok(()) };
        if volume.awaits(&rebind.claim) && self.change.is_due(&volume) {
            let patch =
                json!({ "metadata": { "resourceVersion": volume.resource_version }, "spec": self.change.spec() });
            api.merge(&rebind.path(), &bytes(&patch)).await?;
        }
        Ok(())
    }
}

impl Action for ChangeVolumes {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let names: Vec<_> = self.volumes.iter().map(|rebind| word(&clean::line(&rebind.volume))).collect();
        let title = match self.change {
            VolumeChange::Retain => tr!("set the reclaim policy Retain for {volumes}", volumes = some_of(&names)),
            VolumeChange::Reserve => {
                tr!("remove the UID of the deleted claim from {volumes}", volumes = some_of(&names))
            }
        };
        let patch = word(&json!({ "spec": self.change.spec() }).to_string());
        shown(&self.at, title, [format!("patch pv {} --type merge -p {patch}", names.join(" "))])
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?.reusing_connections();
        send_all(cx, self.volumes.iter().collect(), |rebind| self.patch(&api, rebind)).await
    }
}

/// Gives recovered objects their owners, their field managers and their status.
#[derive(Debug)]
pub struct ConnectObjects {
    pub at: ApiAt,
    pub items: Vec<Arc<Item>>,
}

async fn connect(api: &KubeApi, live: &Live, item: &Item) -> Result<(), KubeError> {
    if let Some(status) = live.missing_status(item) {
        let patch = bytes(&json!({ "status": status }));
        // Without the subresource, the status is an ordinary field.
        match api.merge(&format!("{}/status", item.place.path()), &patch).await {
            Err(KubeError::Refused { status: 404, .. }) => api.merge(&item.place.path(), &patch).await?,
            result => result?,
        };
    }
    if let Some(patch) = live.connection(item) {
        api.merge(&item.place.path(), &bytes(&patch)).await?;
    }
    Ok(())
}

impl Action for ConnectObjects {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let command = |item: &Arc<Item>| {
            let fields = [
                ("metadata.ownerReferences", !item.owners.is_empty()),
                ("metadata.managedFields", item.managers.is_some()),
                ("status", item.status.is_some()),
            ];
            let fields: Vec<_> = fields.into_iter().filter_map(|(name, is_set)| is_set.then_some(name)).collect();
            format!("{}edit {}  # {}", in_namespace(&item.id.namespace), word(&item.id.to_string()), fields.join(", "))
        };
        let title = tr!("restore the owners and field managers of {objects}", objects = names(&self.items));
        let mut shown = shown(&self.at, title, self.items.iter().map(command));
        shown.short.truncate(20);
        shown
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let api = cx.api(&self.at).await?.reusing_connections();
        let items: Vec<_> = self.items.iter().map(|item| &**item).collect();
        let live = Live::of(&api, items.clone()).await?;
        send_all(cx, items, |item| connect(&api, &live, item)).await
    }
}

/// Gives an object its old content, unless it has changed since its diff was shown.
#[derive(Debug)]
pub struct ReplaceObject {
    pub at: ApiAt,
    pub replacement: Arc<Replacement>,
}

impl Action for ReplaceObject {
    fn impacts(&self) -> Vec<Impact> {
        vec![Impact::ChangesObject { at: self.at.clone(), object: self.replacement.place.path() }]
    }

    fn shown(&self) -> Shown {
        let what = &self.replacement.id;
        shown(
            &self.at,
            tr!("update {what}", what),
            [format!("{}replace -f -  # {what}", in_namespace(&what.namespace))],
        )
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let (api, wanted) = (cx.api(&self.at).await?, &self.replacement);
        let live = api.get(&wanted.place.path()).await?;
        match essence(&live) {
            now if now == wanted.after => Ok(()),
            now if now == wanted.before => Ok(api.replace_stored(&wanted.place.path(), &wanted.over(&live)).await?),
            _ => fail(tr!("{name} has changed since its diff was shown; run again", name = wanted.id)),
        }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Awaited {
    /// The old objects are no longer being deleted.
    Gone,
    /// The claims are bound, and the workloads have as many ready pods as before.
    Working,
}

#[derive(Debug, Clone)]
pub struct ObjectsAre {
    pub at: ApiAt,
    pub awaited: Awaited,
    pub items: Vec<Arc<Item>>,
}

impl ObjectsAre {
    /// What does not hold yet.
    pub async fn open(&self, api: &KubeLook) -> Result<Vec<String>, KubeError> {
        let items: Vec<_> = self.items.iter().map(|item| &**item).collect();
        let live = Live::of(api, items.clone()).await?;
        let open = |item: &Item| match self.awaited {
            Awaited::Gone => live
                .is_ending(item)
                .then(|| tr!("{name} is still being deleted; a finalizer can hold that up", name = item.id)),
            Awaited::Working if live.lacks(item) => Some(tr!("{name} is missing", name = item.id)),
            Awaited::Working => live.shortfall(item),
        };
        Ok(items.into_iter().filter_map(open).collect())
    }
}

impl Condition for ObjectsAre {
    type Memory = Option<KubeLook>;

    fn shown(&self, limit: Duration) -> Shown {
        let seconds = limit.as_secs();
        let title = match self.awaited {
            Awaited::Gone => tr!("wait up to {seconds} s until the deletion has ended", seconds),
            Awaited::Working => {
                tr!("wait up to {seconds} s until the claims are bound and the workloads are ready", seconds)
            }
        };
        Shown { title, ..Shown::without_hosts() }
    }

    async fn check(&self, observer: &Observer, memory: &mut Self::Memory) -> Result<Vec<String>, ActionError> {
        let api = match memory {
            Some(api) => api,
            None => memory.insert(KubeLook::open(&observer.remote, &self.at).await?.reusing_connections()),
        };
        Ok(self.open(api).await.unwrap_or_else(|error| vec![error.to_string()]))
    }
}
