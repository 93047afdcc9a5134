//! Makes the apiservers store objects again, so that they get the current encryption key. Their content stays the same.

use std::{collections::BTreeMap, fmt, time::Duration};

use futures::StreamExt as _;

use super::{Action, ActionContext, ActionError, ActionProgress, ShortCommand, Shown, defrag::Compact, fail};
use crate::{
    formats::encryption::EncryptionKey,
    guard::Impact,
    inspect::encryption::{Scope, Stored},
    lang::listed,
    remote::{
        SecretBytes, clean,
        etcd::EtcdLook,
        kube::{ApiAt, KubeApi, KubeError, KubeLook, encoded},
    },
};

/// The number of requests that run at once. It also limits the load on etcd.
const AT_ONCE: usize = 16;
/// The pauses before a request is repeated.
const AGAIN: [Duration; 3] = [Duration::from_secs(1), Duration::from_secs(3), Duration::from_secs(10)];
/// After this number of failures, the rest is not tried.
const MOST_FAILURES: usize = 5;

pub struct Rewrite {
    /// They take turns.
    pub apis: Vec<ApiAt>,
    pub scope: Scope,
    pub key: EncryptionKey,
}

impl fmt::Debug for Rewrite {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Rewrite").field("scope", &self.scope).finish_non_exhaustive()
    }
}

/// The path of the API group of a resource, and its plural. `None` if the cluster does not have that group.
pub async fn api_path<'r>(api: &KubeLook, resource: &'r str) -> Result<Option<(String, &'r str)>, KubeError> {
    let Some((name, group)) = resource.split_once('.') else { return Ok(Some(("/api/v1".into(), resource))) };
    let found = api.find(&format!("/apis/{}", encoded(group))).await?.unwrap_or_default();
    Ok(found["preferredVersion"]["groupVersion"].as_str().map(|version| (format!("/apis/{version}"), name)))
}

/// An empty patch cannot overwrite another client's change. The apiserver still stores the object if its key is outdated.
async fn store_again(api: &KubeApi, path: &str) -> Result<(), KubeError> {
    let patch = SecretBytes::new(b"{}".into());
    let mut pauses = AGAIN.into_iter();
    loop {
        let error = match api.merge(path, &patch).await {
            Ok(_) | Err(KubeError::Refused { status: 404, .. }) => return Ok(()),
            Err(error) => error,
        };
        let is_final = matches!(error, KubeError::Refused { status: 400..=403 | 422, .. });
        tokio::time::sleep(pauses.next().filter(|_| !is_final).ok_or(error)?).await;
    }
}

impl Action for Rewrite {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let resources = &self.scope.resources;
        Shown {
            host: None,
            title: tr!(
                "store all {resources} again that do not have the key {name}",
                resources = listed(resources),
                name = self.key.name()
            ),
            commands: format!(
                "kubectl patch {} NAME --type merge -p '{{}}'   # {}",
                resources.join(","),
                trs!("for each of them")
            ),
            short: vec![ShortCommand::anywhere(format!(
                "kubectl get {} -A -o json | kubectl replace -f -",
                resources.join(",")
            ))],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let apis = futures::future::try_join_all(self.apis.iter().map(|at| cx.api(at))).await?;
        let mut paths = BTreeMap::new();
        for resource in &self.scope.resources {
            paths.insert(resource.as_str(), api_path(&apis[0], resource).await?);
        }
        let path_of = |Stored { resource, name, .. }: &Stored| {
            let (base, plural) = paths.get(resource.as_str())?.as_ref()?;
            Some(match name.split_once('/') {
                Some((namespace, name)) => {
                    format!("{base}/namespaces/{}/{plural}/{}", encoded(namespace), encoded(name))
                }
                None => format!("{base}/{plural}/{}", encoded(name)),
            })
        };
        let mut scan = self.scope.scan(&EtcdLook::from(cx.etcd.clone()), false).await?;
        let mut failures = Vec::new();
        let mut count = 0;
        while failures.len() < MOST_FAILURES
            && let Some(page) = scan.next().await?
        {
            cx.lock.still().await?;
            let outdated: Vec<_> = page.iter().filter(|one| !self.key.reads(&one.sample)).filter_map(path_of).collect();
            let requests: Vec<_> =
                outdated.iter().zip(apis.iter().cycle()).map(|(path, api)| store_again(api, path)).collect();
            let mut results = futures::stream::iter(requests).buffer_unordered(AT_ONCE);
            while failures.len() < MOST_FAILURES
                && let Some(result) = results.next().await
            {
                count += usize::from(result.is_ok());
                failures.extend(result.err());
            }
            let what = tr!("{count} objects have the new key so far", count);
            let _ = cx.progress.send(ActionProgress::Line(what));
        }
        for failure in failures.iter().skip(1) {
            cx.say(clean::line(&failure.to_string()));
        }
        failures.first().map_or(Ok(()), |first| {
            fail(tr!("some objects were not stored again, and the old key stays until they are: {why}", why = first))
        })
    }
}

/// Drops the history of all keys, which still has the objects under their old key or in plain text.
#[derive(Debug)]
pub struct CompactAll;

impl Action for CompactAll {
    fn impacts(&self) -> Vec<Impact> {
        Vec::new()
    }

    fn shown(&self) -> Shown {
        let command = r#"etcdctl compact --physical "$(etcdctl endpoint status -w fields | sed -n 's/"Revision" : //p' | head -n 1)""#;
        Shown {
            host: None,
            title: tr!("etcd: compact the history before the current revision"),
            commands: command.into(),
            short: vec![ShortCommand::anywhere(command)],
        }
    }

    async fn run(&self, cx: &ActionContext) -> Result<(), ActionError> {
        let seen = cx.etcd.look().await?;
        let revision =
            seen.members.iter().flat_map(|member| &member.status).map(|status| status.revision).min().unwrap_or(1);
        Compact { revision, absent: Vec::new() }.run(cx).await
    }
}
