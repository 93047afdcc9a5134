//! The configuration that a running kubelet or kube-proxy reports at `/configz`, with its defaults, flags and drop-ins applied.

use futures::future::join_all;
use jiff::SignedDuration;
use serde_json::Value;

use crate::{
    cluster::HostName,
    inspect::endpoint::ask_proxy,
    remote::{
        Reader,
        kube::{ApiAt, KubeError, KubeLook, Node},
    },
};

pub async fn kubelet_reports(api: &KubeLook, node: &str) -> Result<Value, KubeError> {
    Ok(api.get(&format!("{}/proxy/configz", Node::path(node))).await?["kubeletconfig"].clone())
}

/// The apiservers through which a kubelet is asked. One is not enough: an apiserver refuses a Node whose name resolves to a
/// loopback address, as that of its own host often does.
pub struct Relays(Vec<(ApiAt, KubeLook)>);

impl Relays {
    /// Leaves out a master whose kubeconfig cannot be read.
    pub async fn open(remote: &Reader, apiservers: Vec<ApiAt>) -> Self {
        let open = |at| async move { KubeLook::open(remote, &at).await.ok().map(|api| (at, api)) };
        let all: Vec<_> = apiservers.into_iter().map(open).collect();
        Self(join_all(all).await.into_iter().flatten().collect())
    }

    /// The report with the first apiserver that relays it, or else the first error. `None` without an apiserver.
    pub async fn ask(&self, node: &str) -> Option<Result<(&ApiAt, Value), KubeError>> {
        let mut first = None;
        for (at, api) in &self.0 {
            match kubelet_reports(api, node).await {
                Ok(reported) => return Some(Ok((at, reported))),
                Err(error) => first = first.or(Some(error)),
            }
        }
        first.map(Err)
    }
}

/// `None` if kube-proxy does not answer on its usual port. It reports its internal form, whose names can differ from the file's.
pub async fn proxy_reports(remote: &Reader, host: &HostName) -> Option<Value> {
    let response = ask_proxy(remote, host, "/configz").await?;
    let body = &response[memchr::memmem::find(&response, b"\r\n\r\n")?..];
    Some(serde_json::from_slice::<Value>(body).ok()?.as_object()?.values().next()?.clone())
}

/// Whether a component reports the value that a file has. It replaces an empty one with its default.
pub fn agrees(wanted: &Value, reported: &Value) -> bool {
    let duration = |value: &Value| value.as_str()?.parse::<SignedDuration>().ok();
    match (wanted, reported) {
        (Value::Object(fields), _) => fields.iter().all(|(name, value)| agrees(value, &reported[name])),
        (Value::Array(wanted), Value::Array(reported)) => {
            wanted.len() == reported.len() && wanted.iter().zip(reported).all(|(one, other)| agrees(one, other))
        }
        (Value::Number(one), Value::Number(other)) if one.as_f64() == other.as_f64() => true,
        (Value::Bool(false), Value::Null) => true,
        (Value::Array(items), Value::Null) => items.is_empty(),
        _ if *wanted == 0 || *wanted == "" || duration(wanted) == Some(SignedDuration::ZERO) => true,
        _ => wanted == reported || duration(wanted).is_some_and(|wanted| duration(reported) == Some(wanted)),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn another_spelling_agrees_and_another_value_does_not() {
        assert!(agrees(&json!({ "a": "90m", "b": false }), &json!({ "a": "1h30m0s", "c": 1 })));
        for (wanted, reported) in
            [(json!("2h"), json!("1h0m0s")), (json!(200), json!(110)), (json!(false), json!(true))]
        {
            assert!(!agrees(&wanted, &reported), "{wanted}");
        }
    }
}
