//! Tests service-account tokens on every apiserver. This fails at once if the masters have different keys or CAs.

use std::{net::IpAddr, time::Duration};

use futures::{StreamExt as _, stream};

use crate::{
    actions::{ActionError, Observer, Shown, wait::Condition},
    cluster::HostName,
    remote::{
        Reader, SecretBytes,
        kube::{ApiAt, KubeError, KubeLook, Route},
    },
};

/// Maximum number of parallel requests.
const AT_ONCE: usize = 8;

/// Namespace of the tested tokens. It exists in every cluster.
const NAMESPACE: &str = "kube-system";
const ACCOUNT: &str = "default";

/// Result of testing every token on every apiserver.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Tokens {
    /// Description of each tested token.
    pub shown: Vec<String>,
    /// Number of apiservers that were asked.
    pub masters: usize,
    pub refusals: Vec<Refusal>,
    /// Apiservers that could not be asked, with the reason.
    pub silent: Vec<(HostName, String)>,
}

/// Token that an apiserver rejected.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Refusal {
    pub token: String,
    pub by: HostName,
    pub why: String,
}

impl Tokens {
    /// Whether every apiserver accepted every token, and there was at least one token.
    pub fn all_taken(&self) -> bool {
        !self.shown.is_empty() && self.refusals.is_empty() && self.silent.is_empty()
    }

    /// Problems as text; empty if there are none.
    pub fn why_not(&self) -> String {
        let refused =
            self.refusals.iter().map(|r| tr!("{by} rejected {token}: {why}", by = r.by, token = r.token, why = r.why));
        let silent = self.silent.iter().map(|(host, why)| format!("{host}: {why}"));
        let none = self.shown.is_empty().then(|| {
            tr!(
                "could not get a service account token in {namespace}; check that the controller-manager is running",
                namespace = NAMESPACE
            )
        });
        refused.chain(silent).chain(none).collect::<Vec<_>>().join("; ")
    }
}

/// Tests each token on every master, without any other credentials. Uses up to two tokens from Secrets, and a new one
/// from each master that can sign tokens. Connections are verified with the cluster's CA.
pub async fn ask_tokens(remote: &Reader, at: &ApiAt, masters: &[(HostName, IpAddr)]) -> Result<Tokens, KubeError> {
    let api = KubeLook::open(remote, at).await?;
    let routes: Vec<_> = masters.iter().map(|(name, address)| Route::master(name, *address, at.port)).collect();
    let stored = api.stored_tokens(NAMESPACE, 2).await?.into_iter();
    let mut tokens: Vec<(String, SecretBytes)> =
        stored.map(|(name, token)| (tr!("the token in Secret {name}", name), token)).collect();
    let mut result = Tokens { masters: masters.len(), ..Tokens::default() };
    let fresh = futures::future::join_all(routes.iter().map(|route| {
        let api = api.at(route.clone());
        async move { (route, api.fresh_token(NAMESPACE, ACCOUNT).await) }
    }));
    for (route, fresh) in fresh.await {
        match fresh {
            Ok(Some(token)) => tokens.push((tr!("a token signed by {via}", via = route.via), token)),
            Ok(None) => {}
            Err(e) => result.silent.push((route.via.clone(), e.to_string())),
        }
    }
    result.shown = tokens.iter().map(|(whose, _)| whose.clone()).collect();
    let pairs: Vec<_> = routes
        .iter()
        .flat_map(|route| tokens.iter().cloned().map(|(whose, token)| (route.clone(), whose, token)))
        .collect();
    let answers = stream::iter(pairs).map(|(route, whose, token)| {
        let api = api.at(route.clone());
        async move { (route, whose, api.takes_token(token).await) }
    });
    let answers: Vec<_> = answers.buffered(AT_ONCE).collect().await;
    for (route, whose, answer) in answers {
        match answer {
            Ok(()) => {}
            Err(e @ KubeError::Refused { .. }) => {
                result.refusals.push(Refusal { token: whose, by: route.via, why: e.to_string() });
            }
            Err(e) if result.silent.iter().any(|(host, _)| *host == route.via) => drop(e),
            Err(e) => result.silent.push((route.via, e.to_string())),
        }
    }
    Ok(result)
}

/// Every apiserver accepts every token. A new apiserver needs a moment to load the accounts.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TokensAccepted {
    pub at: ApiAt,
    pub masters: Vec<(HostName, IpAddr)>,
}

impl Condition for TokensAccepted {
    type Memory = ();

    fn shown(&self, _: Duration) -> Shown {
        let Some((name, address)) = self.masters.last() else { return Shown::without_hosts() };
        let at = std::net::SocketAddr::new(*address, self.at.port);
        let config = crate::remote::script::shell::qp(&self.at.kubeconfig);
        Shown {
            host: None,
            title: tr!("test service account tokens on {masters} apiservers", masters = self.masters.len()),
            commands: format!(
                "TOKEN=$(kubectl --kubeconfig={config} -n {NAMESPACE} get secrets --field-selector type=kubernetes.io/service-account-token -o jsonpath='{{.items[0].data.token}}' | base64 -d)   # on {}\ncurl --cacert CA-OF-THE-CLUSTER -H @- https://{at}/api/v1/ <<< \"Authorization: Bearer $TOKEN\"   # {name}, then the same on each other master; through the API",
                self.at.host
            ),
            short: Vec::new(),
        }
    }

    async fn check(&self, observer: &Observer, (): &mut ()) -> Result<Vec<String>, ActionError> {
        let tokens = ask_tokens(&observer.remote, &self.at, &self.masters).await?;
        if !tokens.all_taken() {
            return Ok(vec![tokens.why_not()]);
        }
        observer.say(tr!(
            "{shown} tokens, each accepted by all {masters} apiservers",
            shown = tokens.shown.len(),
            masters = tokens.masters
        ));
        Ok(Vec::new())
    }
}
