//! Who has rights in the API.

use std::collections::BTreeSet;

use serde_json::Value;

use crate::remote::kube::{KubeError, KubeLook, Object, list};

const OF_CLUSTER: &str = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings";
const OF_NAMESPACES: &str = "/apis/rbac.authorization.k8s.io/v1/rolebindings";

fn subjects(binding: &Value) -> Vec<Object> {
    let subject = |one: &Value| {
        let [kind, name] = ["kind", "name"].map(|field| one[field].as_str().unwrap_or_default());
        let namespace = one["namespace"].as_str().or(binding["metadata"]["namespace"].as_str());
        Object::new(kind, namespace.filter(|_| kind == "ServiceAccount").unwrap_or_default(), name)
    };
    list(&binding["subjects"]).map(subject).collect()
}

/// The users, groups and service accounts that are bound to `cluster-admin` in the whole cluster.
pub async fn cluster_admins(api: &KubeLook) -> Result<BTreeSet<Object>, KubeError> {
    let read = |binding: &Value| (binding["roleRef"]["name"] == "cluster-admin").then(|| subjects(binding));
    Ok(api.list_any(OF_CLUSTER, read).await?.into_iter().flatten().collect())
}

/// The namespaces whose `default` service account has been given a role.
pub(super) async fn with_bound_default(api: &KubeLook) -> Result<BTreeSet<String>, KubeError> {
    let [of_cluster, of_namespaces] =
        [OF_CLUSTER, OF_NAMESPACES].map(|path| Box::pin(api.list_any(path, |binding| Some(subjects(binding)))));
    let lists = tokio::try_join!(of_cluster, of_namespaces)?;
    let namespace = |subject: Object| match subject.name.split(':').collect::<Vec<_>>()[..] {
        ["default"] if subject.kind == "serviceaccount" => Some(subject.namespace.clone()),
        ["system", "serviceaccount", namespace, "default"] | ["system", "serviceaccounts", namespace] => {
            Some(namespace.to_owned())
        }
        _ => None,
    };
    Ok(<[_; 2]>::from(lists).into_iter().flatten().flatten().filter_map(namespace).collect())
}
