//! Re-issues an existing master's etcd certificates with the new masters' addresses. The keys stay the same. etcd
//! restarts only if its version reads certificates only at start.

use std::sync::Mutex;

use super::members::{pair_sans, verify_served, version};
use crate::{
    actions::{
        copy::CopyFile,
        etcd::{MemberInSync, MoveLeaderAway},
        restart::Daemon,
    },
    cluster::EtcdPair,
    pki::{CertInfo, San},
    remote::{etcd::Version, locked, script::processes::Program},
    steps::{
        certs::{
            copy::{Expected, copy_cert},
            reissue::key_note,
        },
        copy::copied::holds_etcd,
        prelude::*,
    },
};

pub const ABOUT: About = About::new("etcd.certs", Risk::Reversible, EtcdNeed::TouchesMember);

#[derive(Default)]
pub struct Reissue {
    /// etcd's process ID when the plan was made, which must not change. `None` if the step restarts etcd.
    pid: Mutex<Option<u32>>,
}

/// A certificate that lacks SANs.
pub struct Lacking {
    pair: EtcdPair,
    now: CertInfo,
    /// SANs that it must have.
    sans: Vec<San>,
}

/// Keeps one of the certificates that are the same file: at one path, or through a link.
async fn without_repeats(cx: &Ctx, node: &Node, lacking: Vec<Lacking>) -> Result<Vec<Lacking>> {
    let path = |one: &Lacking| cx.layout(node).etcd.cert(one.pair);
    let mut kept: Vec<Lacking> = Vec::new();
    for one in lacking {
        let mut is_repeat = false;
        for other in kept.iter().filter(|other| other.now.fingerprint == one.now.fingerprint).collect::<Vec<_>>() {
            let paths = vec![path(&one), path(other)];
            is_repeat |= paths[0] == paths[1] || cx.on(&node.name).stat_all(paths).await?.iter().any(|file| file.link);
        }
        if !is_repeat {
            kept.push(one);
        }
    }
    Ok(kept)
}

/// An existing master whose certificate for the same key has all SANs, or gets them in an earlier step, and its SANs then.
/// This host gets a copy of it.
async fn find_twin<'a>(cx: &'a Ctx, node: &Node, lacking: &Lacking) -> Result<Option<(&'a Node, Vec<San>)>> {
    let earlier: Vec<_> = cx.answering().take_while(|m| m.name != node.name).collect();
    for other in cx.answering().filter(|m| m.name != node.name) {
        let theirs = cx.on(&other.name).need_cert(&cx.layout(other).etcd.cert(lacking.pair)).await?;
        let sans = if earlier.contains(&other) {
            pair_sans(&cx.cluster, lacking.pair, &theirs.sans)
        } else {
            theirs.sans.clone()
        };
        let fits = theirs.key_fingerprint == lacking.now.key_fingerprint
            && theirs.issuer == lacking.now.issuer
            && lacking.sans.iter().all(|s| sans.contains(s))
            && theirs.valid_at(jiff::Timestamp::now().as_second());
        if fits {
            return Ok(Some((other, sans)));
        }
    }
    Ok(None)
}

/// Adds a certificate with all SANs to the plan.
async fn replace(cx: &Ctx, node: &Node, lacking: Lacking, plan: &mut Plan) -> Result<()> {
    let host = &node.name;
    let path = cx.layout(node).etcd.cert(lacking.pair);
    let state = cx.on(host).stat(&path).await?;
    let previous = Previous::Cert(&lacking.now);
    if let Some((twin, twin_sans)) = find_twin(cx, node, &lacking).await? {
        let theirs = cx.on(&twin.name).stat(&cx.layout(twin).etcd.cert(lacking.pair)).await?;
        let notes = vec![key_note(&lacking.now), tr!("same certificate as on {name}", name = twin.name)];
        let file =
            CopyFile { mode: state.mode, owner: state.owner(), ..cx.copy_as(&ABOUT, &twin.name, &theirs, host, &path) };
        let expected = Expected { like: &lacking.now, sans: &twin_sans, ca: cx.layout(twin).etcd.ca() };
        copy_cert(cx, file, expected, previous, notes, plan).await?;
    } else {
        let edit = cx.edit_cert(&ABOUT, host, &state, previous, cx.signer_of(&lacking.now, &cx.source().name)?);
        plan.issue(edit.with_sans(lacking.sans).note(key_note(&lacking.now)));
    }
    Ok(())
}

/// Whether this etcd version reads its certificates again at each handshake: since 3.2.0, and for certificates with
/// only IP SANs since 3.2.19 and 3.3.4 (etcd CHANGELOG).
fn rereads(version: Option<Version>, addresses_only: bool) -> bool {
    let Some(version) = version else { return false };
    let since = match (addresses_only, version) {
        (true, Version(3, 3, _)) => Version(3, 3, 4),
        (true, _) => Version(3, 2, 19),
        (false, _) => Version(3, 2, 0),
    };
    version >= since
}

impl StepOn<Node> for Reissue {
    const ABOUT: &'static About = &ABOUT;
    type State = Vec<Lacking>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Self::State> {
        let mut lacking = Vec::new();
        for pair in EtcdPair::ALL {
            let now = cx.on(&node.name).need_cert(&cx.layout(node).etcd.cert(pair)).await?;
            let sans = pair_sans(&cx.cluster, pair, &now.sans);
            if sans.iter().any(|s| !now.sans.contains(s)) {
                lacking.push(Lacking { pair, now, sans });
            }
        }
        without_repeats(cx, node, lacking).await
    }

    /// The next step creates the directories that a new master still lacks for certificates in other places.
    fn ends_question(&self, cx: &Ctx, node: &Node) -> bool {
        let etcd = &cx.layout(cx.source()).etcd;
        let is_spread = etcd.files.all().any(|file| file.parent() != Some(etcd.pki.as_path()));
        (is_spread || holds_etcd(cx)) && cx.answering().last() == Some(node)
    }

    fn probe(&self, _: &Ctx, _: &Node, lacking: &Self::State) -> Probe {
        if lacking.is_empty() {
            return Probe::Done(trs!("its certificates have all masters' addresses").into());
        }
        let which = join(lacking.iter().map(|l| l.pair));
        Probe::Todo(tr!("{which}: the new masters' addresses are missing", which))
    }

    async fn preview(&self, cx: &Ctx, node: &Node, lacking: Self::State, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let unit = &cx.layout(node).etcd.unit;
        let addresses_only = lacking.iter().all(|l| l.now.sans.iter().all(|s| matches!(s, San::Ip(_))));
        let restart = !rereads(version(cx), addresses_only);
        for one in lacking {
            replace(cx, node, one, plan).await?;
        }
        let pid = cx.on(host).unit(unit).await?.main_pid;
        *locked(&self.pid) = (!restart).then_some(pid);
        if restart {
            let seen = cx.membership().await?;
            let peer_url = cx.peer_url(&seen, node);
            plan.view.risk = Risk::Disruptive;
            plan.view.unavailable = Some(tr!(
                "etcd on {name}, while it restarts (this version reads certificates only at start)",
                name = host
            ));
            plan.call_etcd(&cx.etcdctl_on(node), MoveLeaderAway { host: host.clone() });
            plan.restart_without_wait(&Daemon::unit(host, Program::Etcd, unit));
            let in_sync = MemberInSync { host: host.clone(), peer_url, voter: true };
            plan.wait(in_sync, Duration::from_mins(2));
        } else {
            plan.note(tr!(
                "etcd on {name} keeps running (process {pid}): it reads certificates again at each TLS handshake",
                name = host,
                pid
            ));
        }
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, _: Self::State, _: String) -> Result<Vec<String>> {
        let mut results = verify_served(cx, node).await?;
        let pid = *locked(&self.pid);
        if let Some(before) = pid {
            let now = cx.on(&node.name).unit(&cx.layout(node).etcd.unit).await?.main_pid;
            if now != before {
                return fail(tr!(
                    "{name}: etcd restarted during this step (process {before}, now {now}); check its journal",
                    name = node.name,
                    before,
                    now
                ));
            }
            results.push(tr!("etcd was not restarted (process {now})", now));
        }
        Ok(results)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_versions_that_reread_are_left_running() {
        for (version, addresses_only, expected) in [
            (Version(3, 4, 23), true, true),
            (Version(3, 3, 25), true, true),
            (Version(3, 3, 3), true, false),
            (Version(3, 3, 3), false, true),
            (Version(3, 2, 18), true, false),
            (Version(3, 2, 20), true, true),
            (Version(3, 1, 9), false, false),
        ] {
            assert_eq!(rereads(Some(version), addresses_only), expected, "{version}");
        }
        assert!(!rereads(None, false), "a version that is not known is restarted with care");
    }
}
