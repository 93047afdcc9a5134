//! The preflight check and its findings as lines.

use super::lines::prefixed;
use crate::{
    inspect::{EtcdOnHost, Finding, HostObserved, Observed, Severity, show::Detail},
    remote::etcd::Member,
    ui::text,
};

/// Formats a finding with its code, consequences, reason and fix.
pub fn finding(prefix: &str, finding: &Finding) -> Vec<String> {
    let word = match finding.severity {
        Severity::Block => trs!("BLOCKER"),
        Severity::Warn => trs!("warning"),
        Severity::Info => trs!("info"),
    };
    let host = finding.host.as_ref().map(|h| format!(" {h}")).unwrap_or_default();
    let mut lines = prefixed(prefix, &format!("{word} {}{host}: {}", finding.code.word(), finding.what));
    let causes = finding.consequences();
    for (label, content) in [(trs!("effects"), &causes), (trs!("impact"), &finding.why), (trs!("fix"), &finding.fix)] {
        if !content.trim().is_empty() {
            lines.extend(prefixed(prefix, &format!("  {label}: {content}")));
        }
    }
    lines
}

/// Formats the result of the preflight check: etcd, findings and verdict. In full, each host and member has a line, too.
pub fn preflight(cluster: &crate::cluster::Cluster, observed: &Observed, detail: Detail) -> Vec<String> {
    let mut lines = Vec::new();
    if detail == Detail::Full {
        let members = observed.etcd.iter().flat_map(|membership| &membership.members);
        lines.extend(observed.hosts.iter().flat_map(|host| prefixed("[host]", &describe_host(host))));
        lines.extend(members.flat_map(|member| prefixed("[etcd]", &describe_member(member))));
    }
    match &observed.etcd {
        Err(why) => lines.extend(prefixed("[etcd]", why)),
        Ok(membership) => {
            let voters = membership.voters();
            let now = voters.sentence();
            let then = voters.if_one_dies();
            lines.push(tr!("[etcd] {now}; if 1 more fails: {then}", now, then));
        }
    }
    let all = if detail == Detail::Full {
        observed.findings.clone()
    } else {
        crate::inspect::condensed(cluster, &observed.findings)
    };
    let (shown, hidden): (Vec<_>, Vec<_>) = all.iter().partition(|f| detail == Detail::Full || concerns_a_run(f));
    lines.extend(shown.into_iter().flat_map(|f| finding("[finding]", f)));
    if !hidden.is_empty() {
        lines
            .push(tr!("[check] {n} note is hidden; -v prints it"
                | "[check] {n} notes are hidden; -v prints them" % hidden.len()));
    }
    lines.push(match observed.blocking().len() {
        0 => trs!("[check] no blockers").to_owned(),
        n => tr!("[check] {blocking}", blocking = tr!("{n} blocker" | "{n} blockers" % n)),
    });
    lines
}

/// Notes describe the cluster in general, except those that say which data a restore or a recovery uses.
fn concerns_a_run(finding: &Finding) -> bool {
    finding.is_prominent() || ["restore.", "recover."].iter().any(|kind| finding.code.word().starts_with(kind))
}

fn describe_host(host: &HostObserved) -> String {
    let seen = match &host.seen {
        Ok(seen) => seen,
        // The error contains the host name already.
        Err(why) => return why.to_string(),
    };
    let facts = tr!(
        "{os}, clock {clock} ms{etcd}",
        os = seen.facts.os,
        clock = format_args!("{:+}", seen.facts.clock_offset_ms),
        etcd = seen.etcd.as_deref().and_then(describe_etcd).unwrap_or_default()
    );
    format!("{}: {facts}", host.name)
}

/// `None` if the host has no program of etcd. The line of its member then has the version.
fn describe_etcd(etcd: &EtcdOnHost) -> Option<String> {
    let version = etcd.version.as_deref()?;
    let active = if etcd.layout.is_pod() { trs!("static pod") } else { &etcd.unit.active };
    Some(tr!(", etcd {version} {active}", version, active))
}

fn describe_member(member: &Member) -> String {
    let name = if member.started() { member.name.as_str() } else { trs!("(not started)") };
    let role = if member.learner { trs!("learner") } else { trs!("voter") };
    let words = match &member.status {
        Err(why) => tr!("no response: {why}", why),
        Ok(s) => tr!(
            "{version}, revision {revision}, {size}",
            version = s.version,
            revision = s.revision,
            size = text::bytes(u64::try_from(s.db_size).unwrap_or(0))
        ),
    };
    format!("{name}: {role}, {words}")
}
