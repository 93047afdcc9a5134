//! Tests the [`Proof`]s of a change, and says in words what each one shows.

use std::time::Duration;

use serde_json::Value;
use tokio::time::Instant;

use super::{ActionError, Observer, Shown, crashes::Watched, wait::Condition};
use crate::{
    change::{ApiTest, Claim, Proof},
    formats::{secrets::masked, yaml_edit::field},
    inspect::{
        leases::OF_LEADERS,
        read_running,
        settings::{agrees, kubelet_reports},
        transition::ProcessId,
        upgrade::HostVersions,
    },
    lang::{bytes, listed},
    remote::{
        Program, clean,
        kube::{KubeLook, Node, Review},
    },
};

/// The component is running by the time its proofs begin, so a proof that takes longer has failed.
pub const PROVES_WITHIN: Duration = Duration::from_secs(45);

/// Controllers start only on the leader, so that is where a bad setting fails. It does so within this many seconds.
const LEADS_FOR: i64 = 4;

/// What the checks of one wait have seen.
#[derive(Default)]
pub struct Memory {
    process: Option<(ProcessId, Instant)>,
    /// The first state of the Lease with its current holder.
    lease: Option<Value>,
    /// The name in the test requests for the audit log.
    mark: Option<String>,
}

type Tested = Result<(), String>;

fn need(holds: bool, otherwise: impl FnOnce() -> String) -> Tested {
    if holds { Ok(()) } else { Err(otherwise()) }
}

fn text(error: impl Into<Box<dyn std::error::Error>>) -> String {
    error.into().to_string()
}

impl Claim {
    /// What it says about a component, without the host.
    pub fn sentence(&self) -> String {
        match self {
            Self::Runs { program, flags, .. } => {
                let name = program.name();
                let flag = |(flag, value): (&String, &Option<String>)| match value {
                    Some(value) => masked(&format!("--{flag}={value}")),
                    None => tr!("no --{flag}", flag),
                };
                if flags.is_empty() {
                    tr!("{name} keeps running", name)
                } else {
                    tr!("{name} runs with {flags}", name, flags = listed(flags.iter().map(flag)))
                }
            }
            Self::KubeletReports { fields, .. } if fields.is_empty() => tr!("the Node is Ready"),
            Self::KubeletReports { fields, .. } => {
                let fields = listed(fields.iter().map(|(path, value)| masked(&format!("{}={value}", path.join(".")))));
                tr!("the Node is Ready, and kubelet reports {fields}", fields)
            }
            Self::HasVersion(program, version) => {
                tr!("{name} runs version {version}", name = program.name(), version)
            }
            Self::Leads(program) => tr!("a {name} with the new settings is the leader", name = program.name()),
            Self::ShutsDownGracefully => tr!("the apiserver still serves requests after it has reported its shutdown"),
            Self::Quota(quota) => tr!("etcd reports a quota of {size}", size = bytes(*quota)),
            Self::Api(ApiTest::Probe(_)) => tr!("the apiserver answers kubelet's probes"),
            Self::Api(ApiTest::Admits) => tr!("the apiserver admits a ConfigMap and a pod"),
            Self::Api(ApiTest::ReadsSecrets) => tr!("the apiserver reads a Secret"),
            Self::Api(ApiTest::ReachesKubelet(_)) => tr!("the apiserver reaches kubelet"),
            Self::Api(ApiTest::AcceptsTokens) => tr!("the apiserver accepts service account tokens"),
            Self::Api(ApiTest::Audits(_)) => tr!("a test request appears in the audit log"),
            Self::Api(ApiTest::KnowsIssuer { issuer, .. }) => {
                tr!("the apiserver has loaded the keys of {issuer}", issuer)
            }
            Self::Api(ApiTest::Authenticates(_)) => tr!("the apiserver accepts your OIDC token"),
        }
    }
}

impl Proof {
    async fn test(&self, observer: &Observer, memory: &mut Memory) -> Tested {
        let open = || async { KubeLook::open(&observer.remote, &self.api).await.map_err(text) };
        match &self.claim {
            Claim::Runs { program, flags, ports, seconds } => {
                let name = program.name();
                let running = read_running(&observer.remote, &self.host).await.map_err(text)?;
                let own = running.iter().filter(|one| one.program == *program && one.is_managed());
                let newest = own.filter_map(|one| Some((one, ProcessId::of(one)?))).max_by_key(|(_, id)| id.start);
                let (process, id) = newest.ok_or_else(|| tr!("{name} is not running", name))?;
                if let Some((flag, _)) = flags.iter().find(|(flag, value)| process.flag(flag) != value.as_deref()) {
                    return Err(tr!("{name} runs with a different --{flag}", name, flag));
                }
                if let Some(port) = ports.iter().find(|port| !process.listens_on(**port)) {
                    return Err(tr!("{name} does not listen on port {port}, which its probes use", name, port));
                }
                let (_, since) = *memory
                    .process
                    .insert(memory.process.filter(|(known, _)| *known == id).unwrap_or((id, Instant::now())));
                need(since.elapsed().as_secs() >= *seconds, || tr!("{name} has not been running for long yet", name))
            }
            Claim::KubeletReports { node, fields } => {
                let api = open().await?;
                let is_ready = api.node(node).await.map_err(text)?.is_some_and(|node| node.ready.is_ok());
                need(is_ready, || tr!("node {name} is not Ready", name = node))?;
                if fields.is_empty() {
                    return Ok(());
                }
                let reported = kubelet_reports(&api, node).await.map_err(text)?;
                let differs = |(path, value): &&(Vec<String>, Value)| !agrees(value, field(&reported, path));
                fields.iter().find(differs).map_or(Ok(()), |(path, _)| {
                    let value = masked(&field(&reported, path).to_string());
                    Err(tr!(
                        "kubelet reports {value} for {name}, which a flag or a drop-in may override",
                        value,
                        name = path.join(".")
                    ))
                })
            }
            Claim::Leads(program) => {
                let name = program.name();
                let path = format!("/apis/coordination.k8s.io/v1/namespaces/{OF_LEADERS}/leases/{name}");
                let lease = open().await?.get(&path).await.map_err(text)?["spec"].clone();
                let renewed = |lease: &Value| lease["renewTime"].as_str()?.parse::<jiff::Timestamp>().ok();
                let first = memory.lease.take().filter(|first| first["holderIdentity"] == lease["holderIdentity"]);
                let first = memory.lease.insert(first.unwrap_or_else(|| lease.clone()));
                let held =
                    renewed(first).zip(renewed(&lease)).map(|(first, last)| last.as_second() - first.as_second());
                need(held >= Some(LEADS_FOR), || {
                    tr!("no {name} has held its Lease for {seconds} s yet", name, seconds = LEADS_FOR)
                })
            }
            Claim::HasVersion(program, wanted) => {
                let running = HostVersions::read(&observer.remote, &self.host, &[*program]).await.map_err(text)?;
                need(running.version(*program) == Some(*wanted), || {
                    tr!("{name} does not run in version {wanted}", name = program.name(), wanted)
                })
            }
            Claim::Api(test) => self.test_api(test, &open().await?, observer, memory).await,
            Claim::Quota(wanted) => {
                let quota = observer.etcd.quota(&self.host).await.map_err(text)?;
                need(quota == *wanted, || Claim::Quota(quota).sentence())
            }
            Claim::ShutsDownGracefully => Ok(()),
        }
    }

    async fn test_api(&self, test: &ApiTest, api: &KubeLook, observer: &Observer, memory: &mut Memory) -> Tested {
        match test {
            ApiTest::Probe(path) => {
                let status = api.anonymous_status(path).await.map_err(text)?;
                need(status < 400, || tr!("kubelet's probe of {path} gets HTTP {status}", path, status))
            }
            ApiTest::Admits => tokio::try_join!(api.dry_run_write(), api.dry_run_pod()).map(drop).map_err(text),
            ApiTest::ReadsSecrets => api.raw("/api/v1/secrets?limit=1").await.map(drop).map_err(text),
            ApiTest::ReachesKubelet(node) => {
                api.raw(&format!("{}/proxy/healthz", Node::path(node))).await.map(drop).map_err(text)
            }
            ApiTest::AcceptsTokens => match api.fresh_token("kube-system", "default").await.map_err(text)? {
                Some(token) => api.takes_token(token).await.map_err(text),
                None => Err(tr!("the apiserver issues no tokens")),
            },
            ApiTest::Audits(dir) => {
                let mark = memory
                    .mark
                    .get_or_insert_with(|| format!("banister-audit-{}", jiff::Timestamp::now().as_microsecond()));
                api.raw(&format!("/api/v1/namespaces/kube-system/secrets/{mark}")).await.map_err(text)?;
                let search =
                    || observer.remote.on(&self.host).mentions(vec![dir.clone()], Vec::new(), vec![mark.clone()]);
                // The apiserver writes the event after it has sent the response.
                let mut found = search().await.map_err(text)?;
                if found.is_empty() {
                    found = search().await.map_err(text)?;
                }
                need(!found.is_empty(), || {
                    tr!("a test request is missing from the audit log in {dir}", dir = dir.display())
                })
            }
            ApiTest::KnowsIssuer { issuer, client_id } => {
                match api.review_unsigned_token(issuer, client_id).await.map_err(text)? {
                    Review::Refused(why) if why.contains("failed to verify") && !why.contains("fetching keys") => {
                        Ok(())
                    }
                    Review::Refused(why) => {
                        Err(tr!("the apiserver cannot use the issuer {issuer}: {why}", issuer, why = clean::line(&why)))
                    }
                    Review::User(_) => Err(tr!("the apiserver accepts a token without a valid signature")),
                }
            }
            ApiTest::Authenticates(token) => match api.review_token(token).await.map_err(text)? {
                Review::User(user) => {
                    observer.say(tr!("your token belongs to the user {user}", user = clean::line(&user)));
                    Ok(())
                }
                Review::Refused(why) => Err(tr!("the apiserver rejects your token: {why}", why = clean::line(&why))),
            },
        }
    }
}

impl Condition for Proof {
    type Memory = Memory;

    fn shown(&self, _: Duration) -> Shown {
        let title = tr!("verify that {claim}", claim = self.claim.sentence());
        Shown { host: Some(self.host.clone()), title, commands: String::new(), short: Vec::new() }
    }

    fn watched(&self) -> Vec<Watched> {
        let program = match &self.claim {
            Claim::Runs { program, .. } | Claim::Leads(program) | Claim::HasVersion(program, _) => *program,
            Claim::KubeletReports { .. } => Program::Kubelet,
            Claim::Api(_) | Claim::ShutsDownGracefully => Program::Apiserver,
            Claim::Quota(_) => Program::Etcd,
        };
        vec![Watched::program(&self.host, program)]
    }

    async fn check(&self, observer: &Observer, memory: &mut Memory) -> Result<Vec<String>, ActionError> {
        Ok(Vec::from_iter(Box::pin(self.test(observer, memory)).await.err().map(|why| format!("{}: {why}", self.host))))
    }
}
