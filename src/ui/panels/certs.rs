//! Certificates of every master: SANs, issuer, expiry, key, and whether the port serves the certificate on disk.
//!
//! ```text
//!  master01
//!  ✓ server     3650 days left · by etcd-ca · key matches · port 2379 serves it
//!      kept         10.10.33.37  10.10.33.38 …
//!    + added        10.10.33.40
//!    - missing      10.10.33.41
//!  ✗ apiserver  …
//! ```

use std::collections::{BTreeMap, BTreeSet};

use ratatui::text::{Line, Span};

use super::panel::{add_sans, old};
use crate::{
    cluster::{EtcdPair, HostName, Installed, Node},
    inspect::{CertOnDisk, HostSeen, show},
    pki::{CertInfo, San},
    remote::clean,
    ui::{
        brief::grouped,
        draw::{Lines, Tone, span},
        hosts::ranges,
        model::{CertKind, Model, SLOW_STALE, Stage},
        text,
    },
    watch::{Port, PortSeen, ServedCert},
};

/// Width of the label column.
const LABEL: usize = 17;

/// Width of the column with the certificate's name.
const NAME: usize = 13;

/// Days before expiry below which a certificate is marked.
const SOON: i64 = 30;

pub fn lines(model: &Model, lines: &mut Lines) {
    let mut judged = Vec::new();
    for node in model.cluster.masters.target() {
        let Some((host, at)) = model.masters.host(&node.name) else { continue };
        lines.separate();
        let mut head =
            Line::from(vec![span(" ", Tone::Plain), span(node.name.as_str(), Tone::Heading), span("  ", Tone::Plain)]);
        head.extend(old(model, *at, SLOW_STALE));
        lines.push(head);
        match &host.seen {
            Err(why) => lines.labelled(" ✗", 3, &clean::line(&why.to_string()), Tone::Bad),
            Ok(seen) => {
                let before = judged.len();
                for (kind, disk) in all_of(seen) {
                    judged.push((&node.name, describe(kind).0, add_certificate(model, node, kind, disk, lines)));
                }
                if judged.len() == before {
                    lines.line(trs!(" · no certificates yet"), Tone::Dim);
                }
            }
        }
    }
    let mut verdict = Lines::new(lines.width.saturating_sub(1));
    add_verdict(&judged, &mut verdict);
    if let Some((observed, _)) = &model.observed {
        for row in show::days_left(&model.cluster, observed, model.now.epoch, lines.width) {
            verdict.line(row, Tone::Plain);
        }
        verdict.blank();
    }
    lines.all.splice(0..0, verdict.all);
}

fn all_of(seen: &HostSeen) -> impl Iterator<Item = (CertKind, &CertOnDisk)> {
    let etcd = seen.etcd.iter().flat_map(|e| &e.certs).map(|(pair, disk)| (CertKind::Etcd(*pair), disk));
    etcd.chain(seen.kube.iter().flat_map(|kube| &kube.apiserver).map(|disk| (CertKind::Apiserver, disk)))
}

/// Days until the first certificate needs a renewal. In a run, only the masters are read again.
pub fn summary(model: &Model) -> Span<'static> {
    let checked = model.observed.iter().flat_map(|(observed, _)| &observed.hosts);
    let others = checked.filter(|host| model.stage != Stage::Run && model.masters.host(&host.name).is_none());
    let all = model.masters.hosts.iter().map(|(host, _)| host).chain(others);
    match all.filter_map(|host| host.seen.as_ref().ok()?.days_until_renewal(model.now.epoch)).min() {
        None => Span::default(),
        Some(..0) => span(trs!("EXPIRED"), Tone::Bad),
        Some(days) => span(tr!("{days} days left", days), if days < SOON { Tone::Warn } else { Tone::Dim }),
    }
}

/// Adds only the SANs that have changed since the start, or still must change. Certificates with the same ones share a line.
pub fn brief(model: &Model, lines: &mut Lines) {
    let mut groups: BTreeMap<String, BTreeMap<SanChange, Vec<_>>> = BTreeMap::new();
    for (host, _) in &model.masters.hosts {
        for (kind, disk) in host.seen.iter().flat_map(all_of) {
            let Ok(cert) = &disk.cert else { continue };
            let names = Names::new(model, &host.name, kind, &cert.sans);
            let (dropped, needed) = names.missing.into_iter().partition(|san| had(model, &host.name, kind, san));
            let added = [names.added, names.unexpected].concat();
            for (change, sans) in
                [(SanChange::Dropped, dropped), (SanChange::Added, added), (SanChange::Needed, needed)]
            {
                if !sans.is_empty() {
                    let sans = clean::line(&sans.iter().map(San::to_string).collect::<Vec<_>>().join(" "));
                    groups.entry(sans).or_default().entry(change).or_default().push((&host.name, describe(kind).0));
                }
            }
        }
    }
    if groups.is_empty() && !model.masters.hosts.is_empty() {
        lines.line(trs!("no SAN has changed"), Tone::Dim);
        add_days(model, lines);
    }
    for (sans, changes) in groups {
        lines.labelled("SAN", 4, &sans, Tone::Strong);
        for (change, certs) in changes {
            add_holders(change, &certs, lines);
        }
    }
}

/// Adds the first expiry of each master, if there is room.
fn add_days(model: &Model, lines: &mut Lines) {
    if model.masters.hosts.len() >= lines.height {
        return;
    }
    for (host, _) in &model.masters.hosts {
        if let Some(days) = host.seen.as_ref().ok().and_then(|seen| seen.days_until_renewal(model.now.epoch)) {
            let tone = if days < SOON { Tone::Warn } else { Tone::Dim };
            lines.spread(host.name.as_str(), Tone::Plain, span(text::days(days), tone));
        }
    }
}

/// What has happened to a SAN since the start.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SanChange {
    Dropped,
    Added,
    /// For a new master.
    Needed,
}

fn had(model: &Model, host: &HostName, kind: CertKind, san: &San) -> bool {
    model.names_at_start.get(&(host.clone(), kind)).is_some_and(|sans| sans.contains(san))
}

/// Hosts with the same certificates share a line.
fn add_holders(change: SanChange, certs: &[(&HostName, &str)], lines: &mut Lines) {
    let label = match change {
        SanChange::Dropped => span(format!("- {}", trs!("removed")), Tone::Warn),
        SanChange::Added => span(format!("+ {}", trs!("added")), Tone::Good),
        SanChange::Needed => span(format!("· {}", trs!("not yet")), Tone::Dim),
    };
    let names = |own: &&[(&HostName, &str)]| own.iter().map(|(_, name)| *name).collect::<Vec<_>>().join(" ");
    for (names, hosts) in grouped(certs.chunk_by(|a, b| a.0 == b.0), names) {
        let hosts = ranges(hosts.iter().map(|own| own[0].0.as_str()));
        lines.marked(label.clone(), 10, &format!("{hosts} {names}"), Tone::Plain);
    }
}

/// Adds the number and names of the bad certificates. They come first, because the details may need scrolling.
fn add_verdict(judged: &[(&HostName, &str, Bad)], lines: &mut Lines) {
    let find = |wanted: Bad| {
        let bad: Vec<_> = judged.iter().filter(|(.., bad)| *bad == wanted).collect();
        let of_host = bad.chunk_by(|a, b| a.0 == b.0).map(|certs| {
            let names: Vec<&str> = certs.iter().map(|(_, name, _)| *name).collect();
            format!("{} {}", certs[0].0, names.join(", "))
        });
        (bad.len(), of_host.collect::<Vec<_>>().join(" · "))
    };
    let (errors, wrong) = find(Bad::Yes);
    let (warnings, doubtful) = find(Bad::Look);
    if errors > 0 {
        let words = tr!("one error: {which}" | "{n} errors: {which}" % errors, which = wrong);
        lines.labelled(" ✗", 3, &words, Tone::Bad);
    }
    if warnings > 0 {
        let words = tr!("one warning: {which}" | "{n} warnings: {which}" % warnings, which = doubtful);
        lines.labelled(" !", 3, &words, Tone::Warn);
    }
    if errors + warnings == 0 && !judged.is_empty() {
        lines.line(trs!(" ✓ no problems"), Tone::Good);
    }
}

/// Name of a certificate, and the port that serves it.
fn describe(kind: CertKind) -> (&'static str, Option<Port>) {
    match kind {
        CertKind::Etcd(EtcdPair::Server) => ("server", Some(Port::EtcdClient)),
        CertKind::Etcd(EtcdPair::Peer) => ("peer", Some(Port::EtcdPeer)),
        CertKind::Etcd(EtcdPair::Client) => ("client", None),
        CertKind::Apiserver => ("apiserver", Some(Port::Apiserver)),
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Default)]
enum Bad {
    #[default]
    No,
    Look,
    Yes,
}

/// Adds the lines of a certificate, and returns its state.
fn add_certificate(model: &Model, node: &Node, kind: CertKind, disk: &CertOnDisk, lines: &mut Lines) -> Bad {
    let (name, port) = describe(kind);
    let info = match &disk.cert {
        Ok(info) => info,
        Err(why) => {
            let words = tr!("cannot be read: {why}", why = clean::line(why));
            lines.labelled(&format!(" ✗ {name}"), NAME, &words, Tone::Bad);
            return Bad::Yes;
        }
    };
    let port = port.and_then(|p| model.masters.port(&node.name, p));
    let names = Names::new(model, &node.name, kind, &info.sans);
    let mut facts = vec![expiry(model, info), signed(disk, info), key(disk)];
    facts.extend(port.map(|p| served(p, info)));
    let worst = facts.iter().map(|(_, bad)| *bad).chain([names.bad()]).max().unwrap_or_default();
    let (sign, tone) = match worst {
        Bad::No => ('✓', Tone::Good),
        Bad::Look => ('!', Tone::Warn),
        Bad::Yes => ('✗', Tone::Bad),
    };
    let words: Vec<String> = facts.into_iter().map(|(words, _)| words).collect();
    lines.marked(span(format!(" {sign} {name}"), tone), NAME, &words.join(" · "), Tone::Plain);
    let groups = [
        (trs!("     kept"), &names.kept, Tone::Plain),
        (trs!("   + added"), &names.added, Tone::Good),
        (trs!("   - missing"), &names.missing, Tone::Bad),
        (trs!("   ! unexpected"), &names.unexpected, Tone::Warn),
    ];
    add_sans(lines, LABEL, groups);
    if let Some(port) = port {
        let (Ok(ServedCert { problem: why, .. }) | Err(why)) = &port.served;
        lines.labelled(trs!("     port"), LABEL, &clean::line(why), Tone::Warn);
    }
    worst
}

/// Property of a certificate in words, and whether it is bad.
type Fact = (String, Bad);

fn expiry(model: &Model, info: &CertInfo) -> Fact {
    let now = model.now.epoch;
    match info.days_left(now) {
        days if days < 0 => (tr!("EXPIRED {days} days ago", days = info.days_past(now)), Bad::Yes),
        days if info.not_before > now => (tr!("NOT YET VALID, expires in {days} days", days), Bad::Yes),
        days if days < SOON => (tr!("expires in {days} days", days), Bad::Look),
        days => (tr!("{days} days left", days), Bad::No),
    }
}

fn key(disk: &CertOnDisk) -> Fact {
    match disk.key_matches {
        Some(true) => (tr!("key matches"), Bad::No),
        Some(false) => (tr!("KEY DOES NOT MATCH"), Bad::Yes),
        None => (tr!("key missing or unreadable"), Bad::Look),
    }
}

fn signed(disk: &CertOnDisk, info: &CertInfo) -> Fact {
    let issuer = common_name(&info.issuer);
    match disk.issued_by_ca {
        Some(true) => (tr!("by {issuer}", issuer), Bad::No),
        Some(false) => (tr!("SIGNED BY ANOTHER CA, named {issuer}", issuer), Bad::Yes),
        None => (tr!("by {issuer}, CA missing or unreadable", issuer), Bad::Look),
    }
}

/// Common name of a subject, or the whole subject if it has none.
fn common_name(subject: &str) -> String {
    let name = subject.split(", ").find_map(|part| part.strip_prefix("CN="));
    clean::line(name.unwrap_or(subject))
}

fn served(port: &PortSeen, disk: &CertInfo) -> Fact {
    let number = port.number;
    match &port.served {
        Err(_) => (tr!("port {number} does not answer", number), Bad::Look),
        Ok(ServedCert { cert, .. }) if cert.fingerprint != disk.fingerprint => {
            (tr!("port {number} SERVES ANOTHER CERTIFICATE", number), Bad::Yes)
        }
        Ok(ServedCert { problem, .. }) if !problem.is_empty() => {
            (tr!("port {number} serves it, with a warning", number), Bad::Look)
        }
        Ok(_) => (tr!("port {number} serves it", number), Bad::No),
    }
}

/// SANs of a certificate, compared with the SANs at the start and with those that the new masters need.
struct Names {
    kept: Vec<San>,
    added: Vec<San>,
    missing: Vec<San>,
    unexpected: Vec<San>,
}

impl Names {
    fn new(model: &Model, host: &HostName, kind: CertKind, now: &[San]) -> Self {
        let start = model.names_at_start.get(&(host.clone(), kind)).map_or(now, Vec::as_slice);
        let planned: Vec<San> = model.cluster.masters.target().map(|n| San::Ip(n.address)).collect();
        let mut names = Self::between(start, now, &planned);
        let gets_all = model.cluster.installed() == Installed::Copies && !model.cluster.masters.add.is_empty();
        if kind == CertKind::Etcd(EtcdPair::Client) || !gets_all {
            // It needs no SANs of other masters. Only one that it had before can be missing.
            names.missing.retain(|n| start.contains(n));
        }
        names
    }

    fn between(start: &[San], now: &[San], wanted: &[San]) -> Self {
        let (kept, new): (Vec<&San>, _) = now.iter().partition(|san| start.contains(san));
        let (added, unexpected): (Vec<&San>, _) = new.into_iter().partition(|san| wanted.contains(san));
        let missing = wanted.iter().chain(start).filter(|san| !now.contains(san)).collect();
        let [kept, added, missing, unexpected] = [kept, added, missing, unexpected].map(without_duplicates);
        Self { kept, added, missing, unexpected }
    }

    fn bad(&self) -> Bad {
        if self.missing.is_empty() && self.unexpected.is_empty() { Bad::No } else { Bad::Look }
    }
}

fn without_duplicates(sans: Vec<&San>) -> Vec<San> {
    let mut seen = BTreeSet::new();
    sans.into_iter().filter(|san| seen.insert(*san)).cloned().collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_issuer_is_called_by_its_common_name() {
        assert_eq!(common_name("C=CN, O=k8s, CN=etcd-ca"), "etcd-ca");
        assert_eq!(common_name("O=k8s"), "O=k8s");
    }

    #[test]
    fn names_are_kept_added_missing_or_unexpected() {
        let ip = |last: u8| San::Ip([10, 0, 0, last].into());
        let start = [ip(1), ip(2), San::Dns("localhost".into())];
        let now = [ip(1), ip(1), San::Dns("localhost".into()), ip(4), ip(99)];
        let names = Names::between(&start, &now, &[ip(1), ip(2), ip(4), ip(5)]);
        assert_eq!(names.kept, [ip(1), San::Dns("localhost".into())]);
        assert_eq!(names.added, [ip(4)]);
        assert_eq!(names.missing, [ip(2), ip(5)], "what was dropped is missing too");
        assert_eq!(names.unexpected, [ip(99)]);
    }
}
