//! The result of the preflight check as JSON, for scripts. Keys, codes and severities never change within a version.

use serde::Serialize;
use serde_json::{Value, json};

use crate::{
    backups::Listed,
    cluster::{Cluster, HostName, Role, Voters, quorum},
    inspect::{
        CertOnDisk, Component, Database, Finding, HostObserved, NodeSeen, Observed, Ready, Severity,
        acknowledged::{self, Acknowledged},
        function::{Proof, Test},
    },
    remote::{clean, etcd::Membership},
};

/// Increase it when a key is removed or changes its meaning. A new key needs no new version.
pub(super) const VERSION: u32 = 1;

/// The findings are the same as on the screen, in the same order. Texts have the current language, so choose English
/// before the check. `actions` tell which procedures are possible.
pub fn as_json(cluster: &Cluster, observed: &Observed, actions: &[Value]) -> Value {
    cleaned(json!({
        "version": VERSION,
        "cluster": cluster.name,
        // `null` if it is unknown: a finding has the reason.
        "etcd": observed.etcd.as_ref().ok().map(EtcdJson::of),
        "databases": observed.databases().iter().map(database).collect::<Vec<_>>(),
        "hosts": observed.hosts.iter().map(|seen| host(cluster, observed, seen)).collect::<Vec<_>>(),
        "findings": observed.findings.iter().map(|one| finding(cluster, one)).collect::<Vec<_>>(),
        "proof": proof(&observed.proof),
        "actions": actions,
        "backup": observed.backup.as_ref().map(backup),
    }))
}

/// Cleans every text, because `jq -r` would pass escape sequences from a host on to the terminal.
pub fn cleaned(value: Value) -> Value {
    match value {
        Value::String(text) => clean::text(&text).into(),
        Value::Array(items) => items.into_iter().map(cleaned).collect(),
        Value::Object(entries) => entries.into_iter().map(|(key, value)| (key, cleaned(value))).collect(),
        other => other,
    }
}

pub(super) fn finding(cluster: &Cluster, finding: &Finding) -> Value {
    let mut value = json!(FindingJson::of(finding));
    if let Some(entry) = acknowledged::entry_of(cluster, finding) {
        let is_expired = finding.acknowledged == Some(Acknowledged::Expired);
        value["acknowledged"] =
            json!({ "reason": entry.reason, "until": entry.until.to_string(), "expired": is_expired });
    }
    value
}

fn proof(proof: &Proof) -> Value {
    json!({
        "verified": proof.verified().map(Test::word).collect::<Vec<_>>(),
        "failed": proof.failed.iter().map(|test| test.word()).collect::<Vec<_>>(),
        "not_tested": proof.gaps.iter().map(|(gap, test)| json!({ "test": test.word(), "reason": gap.word() })).collect::<Vec<_>>(),
    })
}

pub(super) fn backup(Listed { path, summary, upload, taken_by, .. }: &Listed) -> Value {
    let taken = format!("{:.0}", summary.taken);
    let mut value = json!({ "file": path.to_string_lossy(), "taken": taken, "revision": summary.revision });
    if let Some(upload) = upload {
        value["uploaded"] = upload.succeeded.into();
    }
    if let Some(operator) = taken_by {
        value["taken_by"] = operator.as_str().into();
    }
    value
}

fn host(cluster: &Cluster, observed: &Observed, host: &HostObserved) -> Value {
    let node = cluster.node(&host.name);
    let is_it =
        |n: &&NodeSeen| node.is_some_and(|node| n.address == Some(node.address) || n.name == cluster.node_name(node));
    let in_kubernetes = observed.nodes.iter().flat_map(|seen| &seen.nodes).find(is_it);
    let seen = host.seen.as_ref().ok();
    let component = |c: &Component| json!({ "name": c.program.name(), "started_by": clean::line(&c.runs.to_string()) });
    json!({
        "name": host.name.as_str(),
        "address": node.map(|node| node.address),
        "role": role_word(host.role),
        "answers": seen.is_some(),
        "survives_reboot": observed.survives_reboot(&host.name),
        // `null` if the API did not tell.
        "ready": in_kubernetes.map(|node| node.ready == Ready::Yes),
        "kubelet": in_kubernetes.map(|node| &node.version),
        "api": seen.and_then(|seen| seen.api.as_ref()).map(|api| json!({ "url": api.url, "addresses": api.addresses })),
        "components": seen.iter().flat_map(|seen| seen.components.running()).map(component).collect::<Vec<_>>(),
        "ca_keys": seen.iter().flat_map(|seen| &seen.ca_keys).collect::<Vec<_>>(),
        "certificates": seen.iter().flat_map(|seen| seen.certificates.iter().chain(&seen.other_certificates).chain(&seen.user_certificates)).filter_map(certificate).collect::<Vec<_>>(),
    })
}

fn database(db: &Database) -> Value {
    json!({ "member": db.name, "size_bytes": db.size, "in_use_bytes": db.in_use, "quota_bytes": db.quota })
}

/// `None` if it cannot be read: then there is a finding.
fn certificate(on_disk: &CertOnDisk) -> Option<Value> {
    let cert = on_disk.cert.as_ref().ok()?;
    Some(json!({
        "file": on_disk.path,
        "subject": clean::line(&cert.subject),
        "sans": cert.sans.iter().map(|san| clean::line(&san.to_string())).collect::<Vec<_>>(),
        "ca": cert.is_ca,
        "expires": jiff::Timestamp::from_second(cert.not_after).ok().map(|at| at.to_string()),
    }))
}

pub(super) fn role_word(role: Role) -> &'static str {
    match role {
        Role::Existing => "master",
        Role::New => "new master",
        Role::Removed => "removed master",
        Role::Etcd => "etcd",
        Role::Worker => "worker",
    }
}

pub(super) fn severity_word(severity: Severity) -> &'static str {
    match severity {
        Severity::Block => "blocker",
        Severity::Warn => "warning",
        Severity::Info => "info",
    }
}

#[derive(Debug, Serialize)]
pub struct EtcdJson {
    /// Only the voters.
    members: usize,
    healthy: usize,
    learners: usize,
    quorum: usize,
    can_lose: usize,
}

impl EtcdJson {
    pub fn of(membership: &Membership) -> Self {
        membership.voters().into()
    }
}

impl From<Voters> for EtcdJson {
    fn from(voters: Voters) -> Self {
        Self {
            members: voters.total,
            healthy: voters.healthy,
            learners: voters.learners,
            quorum: quorum(voters.total),
            can_lose: voters.margin().try_into().unwrap_or(0),
        }
    }
}

#[derive(Debug, Serialize)]
pub struct FindingJson<'a> {
    code: &'static str,
    severity: &'static str,
    host: Option<&'a str>,
    what: &'a str,
    why: &'a str,
    causes: Vec<&'static str>,
    fix: &'a str,
    repairable: bool,
}

impl<'a> FindingJson<'a> {
    pub fn all(findings: &'a [Finding]) -> Vec<Self> {
        findings.iter().map(Self::of).collect()
    }

    fn of(finding: &'a Finding) -> Self {
        let mut causes: Vec<_> = finding.causes.iter().map(|f| f.code.word()).collect();
        // One that concerns the whole cluster can cause the same on several hosts.
        causes.dedup();
        Self {
            code: finding.code.word(),
            severity: severity_word(finding.severity),
            host: finding.host.as_ref().map(HostName::as_str),
            what: &finding.what,
            why: &finding.why,
            causes,
            fix: &finding.fix,
            repairable: finding.is_repairable(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::inspect::findings::fixture::Base;

    fn of(change: impl FnOnce(&mut Base)) -> Value {
        let base = Base::with(change);
        as_json(&base.cluster, &base.observed(), &[])
    }

    fn dead(base: &mut Base) {
        base.down("master03");
        base.member("master03").status = Err("no route to host".into());
    }

    #[test]
    fn the_state_of_etcd_and_the_first_finding_as_json() {
        type Case = (fn(&mut Base), Value, Value);
        let cases: [Case; 3] = [
            (
                |_| {},
                json!({ "members": 3, "healthy": 3, "learners": 0, "quorum": 2, "can_lose": 1 }),
                json!(["keys.shared", "info", null, []]),
            ),
            (
                dead,
                json!({ "members": 3, "healthy": 2, "learners": 0, "quorum": 2, "can_lose": 0 }),
                json!(["host.no-answer", "blocker", "master03", ["etcd.member-down"]]),
            ),
            (
                |b| b.etcd = Err("connection refused".into()),
                Value::Null,
                json!(["etcd.no-answer", "blocker", null, []]),
            ),
        ];
        for (change, etcd, first) in cases {
            let json = of(change);
            assert_eq!((&json["version"], &json["cluster"]), (&json!(1), &json!("prod")));
            assert_eq!(json["etcd"], etcd);
            let found = &json["findings"][0];
            assert_eq!(json!([found["code"], found["severity"], found["host"], found["causes"]]), first, "{json:#}");
            assert!(["what", "why", "fix"].iter().all(|key| found[key].is_string()), "{found:#}");
            let host = &json["hosts"][2];
            assert_eq!((&host["name"], &host["ready"]), (&json!("master03"), &json!(true)));
            assert_eq!(host["answers"], json!(first[2] != "master03"));
        }
    }
}
