//! Updates one apiserver at a time. The certificate and the list of etcd members change together, so that it restarts
//! only once.

use super::{
    apiserver::{Certs, find_down, lacking},
    cert::signed_sans,
    flag_file::{FlagFile, SERVERS},
};
use crate::{
    actions::{
        apiserver::{ApiserverUpdated, Unhealthy, WaitUntilUsed, own, processes},
        copy::CopyFile,
        restart::Daemon,
        wait::Wait,
    },
    engine::Rollback,
    formats::EditError,
    inspect::FlagSource,
    remote::script::{container::parked, processes::Program},
    steps::{
        certs::copy::{Expected, copy_cert},
        context::cannot_edit,
        copy::{copied::holds_etcd, pki::can_plan_ahead},
        etcd::members::{required_sans, with_all_members},
        prelude::*,
        safety::check_voter,
    },
};

pub const ABOUT: About = About::new("apiserver.rollout", Risk::Disruptive, EtcdNeed::TouchesMember);

/// Time limit for a new process to become healthy. Old kubelets read the manifests only every 20 s.
const NEW_PROCESS: Duration = Duration::from_mins(5);

/// Time for an apiserver with the right files to reach the expected state by itself, before it is restarted.
const PATIENCE: Duration = Duration::from_secs(45);

pub struct Rollout(pub MasterList);

/// Current and expected state of a master.
pub struct ApiserverState {
    file: FlagFile,
    /// New text of that file.
    after: String,
    /// Flags that the process must have. The first one is `--etcd-servers`.
    flags: Vec<Flag>,
    /// `None` without new masters, and with kubeadm: then the certificate stays.
    certs: Option<Certs>,
    /// Required state of the process, and the current one: the first part that is missing, if any.
    goal: ApiserverUpdated,
    running: Result<String, String>,
}

/// A flag with its current and its expected value.
pub(in crate::steps) struct Flag {
    name: &'static str,
    old: String,
    new: String,
}

/// Whether the certificate on the master must be replaced: it lacks SANs, or a new one was issued for its key.
fn is_stale(cx: &Ctx, certs: &Certs) -> bool {
    let newer = certs.issued.as_ref().filter(|i| certs.same_key() && i.fingerprint != certs.in_use.fingerprint);
    newer.is_some_and(|i| lacking(cx, &i.sans).is_empty()) || !lacking(cx, &certs.in_use.sans).is_empty()
}

/// Adds the new certificate to the plan: a copy of the issued one if both are for the same key, or else one that is
/// signed for this master's own key.
async fn replace_cert(cx: &Ctx, node: &Node, certs: &Certs, plan: &mut Plan) -> Result<()> {
    let host = &node.name;
    let path = &certs.in_use_path;
    // Without an issuing directory, an earlier step signs this very file.
    if *host == certs.ca.host && *path == certs.issued_path {
        return Ok(());
    }
    let state = cx.on(host).stat(path).await?;
    let of_source = Certs::read(cx, &cx.source().name).await?;
    let issued = certs.issued.as_ref().unwrap_or(&of_source.in_use);
    let previous = Previous::Cert(&certs.in_use);
    if issued.key_fingerprint == certs.in_use.key_fingerprint {
        let from = &certs.ca.host;
        let theirs = cx.on(from).stat(&certs.issued_path).await?;
        let file = CopyFile { mode: state.mode, owner: state.owner(), ..cx.copy_as(&ABOUT, from, &theirs, host, path) };
        let sans = signed_sans(cx, &of_source);
        let expected = Expected { like: &certs.in_use, sans: &sans, ca: certs.ca.cert.clone() };
        let note = tr!("copy of the new certificate, {host}:{cert}", host = from, cert = certs.issued_path.display());
        copy_cert(cx, file, expected, previous, vec![note], plan).await?;
    } else {
        let edit = cx.edit_cert(&ABOUT, host, &state, previous, certs.ca.clone());
        plan.issue(
            edit.with_sans(required_sans(&cx.cluster, &certs.in_use.sans))
                .note(trs!("signed for this master's own key")),
        );
    }
    Ok(())
}

impl ApiserverState {
    async fn edit(&self, cx: &Ctx, host: &HostName) -> Result<Edit> {
        let path = self.file.path().to_owned();
        let state = cx.on(host).stat(&if self.file.parked { parked(&path) } else { path.clone() }).await?;
        let edit = cx.write_like(&ABOUT, host, FileState { path, ..state }, Content::Text(self.after.clone()));
        Ok(edit.with_diff(self.file.text.clone(), self.after.clone()))
    }

    fn rollback(&self, cx: &Ctx, node: &Node, process: (u32, u64)) -> Rollback {
        let kube = &cx.layout(node).kube;
        let of_pod = UndoAction::RestoreManifest {
            host: node.name.to_string(),
            path: self.file.path().to_owned(),
            backup: cx.backup_path(ABOUT.kind, self.file.path()),
            flags: self.flags.iter().map(|flag| (flag.name.to_owned(), flag.old.clone())).collect(),
            address: node.address,
            port: cx.cluster.api_port(node),
            ca: kube.ca(),
            admin_conf: kube.admin_conf.clone(),
        };
        Rollback { process, of_pod }
    }
}

fn unavailable(cx: &Ctx, list: &MasterList, node: &Node) -> String {
    let others = join(list.answering(cx).map(|n| &n.name).filter(|name| **name != node.name));
    if others.is_empty() {
        return tr!(
            "the Kubernetes API: {name} is the only master. Pods keep running, but you cannot schedule or change anything until the apiserver is back",
            name = node.name
        );
    }
    tr!("the apiserver on {name}; the API stays available through {others}", name = node.name, others)
}

/// The text of a file with all etcd members and the right number of apiservers, and these flags.
pub(in crate::steps) fn edit_flags(
    cluster: &Cluster,
    list: &MasterList,
    file: &FlagSource,
    text: &str,
) -> Result<(String, Vec<Flag>), EditError> {
    let old = file.flag(text, SERVERS)?.ok_or_else(|| EditError::Missing(format!("--{SERVERS}")))?;
    let mut flags = vec![Flag { name: SERVERS, new: with_all_members(cluster, list, &old), old }];
    if let Some(old) = file.flag(text, "apiserver-count")?.filter(|count| !count.contains('$')) {
        flags.push(Flag { name: "apiserver-count", old, new: list.listed().count().to_string() });
    }
    let mut out = text.to_owned();
    for flag in flags.iter().filter(|f| f.old != f.new) {
        out = file.with_flag(&out, flag.name, &flag.new)?;
    }
    Ok((out, flags))
}

impl StepOn<Node> for Rollout {
    const ABOUT: &'static About = &ABOUT;
    type State = ApiserverState;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<ApiserverState> {
        let host = &node.name;
        let file = FlagFile::read(cx, host).await?;
        let (after, flags) =
            edit_flags(&cx.cluster, &self.0, &file.source, &file.text).map_err(cannot_edit(host, file.path()))?;
        let certs = if self.0.new.is_empty() || cx.cluster.installed() == Installed::Kubeadm {
            None
        } else {
            Some(Certs::read(cx, host).await?)
        };
        let goal = ApiserverUpdated {
            host: host.clone(),
            port: own(&cx.cluster, node),
            client: cx.client().await?,
            flags: flags.iter().map(|f| (f.name.to_owned(), f.new.clone())).collect(),
            cert: certs.as_ref().map(|certs| certs.in_use_path.clone()),
            not: None,
        };
        let running = goal.verify(&cx.remote).await;
        Ok(ApiserverState { file, after, flags, certs, goal, running })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        if cx.added.contains(&node.name) {
            return Ok(Vec::new());
        }
        let file = FlagFile::read(cx, &node.name).await?;
        edit_flags(&cx.cluster, &self.0, &file.source, &file.text).map_err(cannot_edit(&node.name, file.path()))?;
        Ok(file.stray)
    }

    /// Ends the question after the last apiserver, if the copies that a new master gets next cannot be shown yet.
    fn ends_question(&self, cx: &Ctx, node: &Node) -> bool {
        let copies_early = cx.cluster.installed() == Installed::Kubeadm || holds_etcd(cx);
        let is_unknown = if self.0.new.is_empty() {
            copies_early && !cx.cluster.masters.add.is_empty()
        } else {
            !can_plan_ahead(cx)
        };
        is_unknown && self.0.answering(cx).last() == Some(node)
    }

    fn probe(&self, cx: &Ctx, _: &Node, seen: &ApiserverState) -> Probe {
        let file = &seen.file;
        if !file.stray.is_empty() {
            return Probe::Blocked(file.stray.clone());
        }
        if seen.certs.iter().any(|certs| is_stale(cx, certs)) || file.parked || seen.after != file.text {
            let missing = join(seen.certs.iter().flat_map(|certs| lacking(cx, &certs.in_use.sans)));
            let names =
                if missing.is_empty() { trs!("SANs complete").into() } else { tr!("missing {missing}", missing) };
            return Probe::Todo(tr!(
                "certificate: {names}; flags: {members} etcd servers",
                names,
                members = seen.flags[0].old.split(',').count()
            ));
        }
        match &seen.running {
            Ok(result) => Probe::Done(result.clone()),
            Err(missing) => {
                Probe::Todo(tr!("its files are up to date, but the running apiserver is not: {missing}", missing))
            }
        }
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: ApiserverState, plan: &mut Plan) -> Result<()> {
        let host = &node.name;
        let file = &seen.file;
        let unit = cx.layout(node).kube.units.apiserver.as_ref();
        let apiserver = match unit {
            Some(unit) => cx.serving(node, Daemon::unit(host, Program::Apiserver, unit)),
            None => Daemon::static_pod(host, Program::Apiserver, file.path().to_owned(), NEW_PROCESS),
        };
        if file.parked {
            plan.start(&apiserver);
        }
        if let Some(certs) = seen.certs.as_ref().filter(|certs| is_stale(cx, certs)) {
            replace_cert(cx, node, certs, plan).await?;
        }
        // After an unfinished change, two processes can run. The one that listens on the port will be replaced.
        let running = processes(&cx.remote, host).await?;
        let old = running.iter().find(|p| p.ports.contains(&seen.goal.port.port)).map(|p| (p.pid, p.start));
        let changed = seen.after != file.text;
        if changed && self.0.answering(cx).skip(1).eq([node]) {
            plan.add(WaitUntilUsed);
        }
        if changed {
            let until = Wait { condition: ApiserverUpdated { not: old, ..seen.goal.clone() }, limit: NEW_PROCESS };
            let rollback = seen.rollback(cx, node, old.unwrap_or_default());
            plan.reconfigure(&apiserver, seen.edit(cx, host).await?, until, Some(rollback));
        } else {
            // An interrupted run can have written the file of a unit, and nothing more.
            if apiserver.is_unit() {
                plan.run(host, Do::DaemonReload);
            }
            if !file.parked {
                plan.restart_unless(&apiserver, seen.goal.clone(), PATIENCE);
            }
            plan.wait(seen.goal, NEW_PROCESS);
        }
        cx.add_detours(node, plan).await?;
        plan.view.unavailable = Some(unavailable(cx, &self.0, node));
        plan.view.stops_api = self.0.answering(cx).all(|other| other.name == node.name);
        plan.note(if unit.is_some() {
            trs!("systemd starts the new apiserver when the old one has finished its open requests, which can take a minute")
        } else {
            trs!("kubelet starts the new apiserver; the old one finishes open requests but accepts no new ones")
        });
        plan.note(trs!(
            "a client that connects while the new apiserver is starting has to wait, often for a few seconds"
        ));
        let servers = &seen.flags[0];
        if servers.new == servers.old && !servers.old.contains(',') {
            plan.note(tr!(
                "--etcd-servers stays {flags}: this apiserver uses only the etcd on its own host",
                flags = servers.new
            ));
        }
        Ok(())
    }

    async fn safety_check(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        let seen = cx.membership().await?;
        let mut findings: Vec<_> = self.0.members().new.iter().filter_map(|n| check_voter(cx, n, &seen)).collect();
        findings.extend(find_second_failure(node, &find_down(cx, self.0.answering(cx)).await?));
        Ok(findings)
    }

    async fn verify(&self, _: &Ctx, node: &Node, seen: ApiserverState, found: String) -> Result<Vec<String>> {
        let running = tr!(
            "{name}: the apiserver runs with {members} etcd servers, /readyz is ok",
            name = node.name,
            members = seen.flags[0].new.split(',').count()
        );
        Ok(vec![found, running])
    }
}

/// Findings for the masters whose apiserver is `down`, with the reasons. If that of `node` is one of them, the others do
/// not block its replacement: what is down already can't be taken down, and one must be the first to be fixed. An
/// apiserver that only refuses our certificate is not down.
fn find_second_failure(node: &Node, down: &[(&Node, Unhealthy)]) -> Vec<Finding> {
    if down.iter().any(|(other, seen)| other.name == node.name && !seen.refused) {
        return Vec::new();
    }
    down.iter().map(|(other, seen)| second_failure(other, seen)).collect()
}

pub(in crate::steps) fn second_failure(other: &Node, seen: &Unhealthy) -> Finding {
    Finding::block(
        Some(&other.name),
        tr!("the apiserver on {name} is not healthy: {why}", name = other.name, why = seen.why),
        trs!("two apiservers would be down at the same time"),
        tr!(
            "fix the apiserver on {name} (check kubelet's journal and the container log), then run again",
            name = other.name
        ),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    fn cluster() -> Cluster {
        let text = "cluster: c\ndomain: x.y\nmasters: [{name: m1, address: 10.0.0.1}, {name: m2, address: 10.0.0.2}, {name: m3, address: 10.0.0.3}]\n";
        crate::cluster::file::parse(text, Path::new("c.yaml"), None).unwrap()
    }

    fn edit_manifest(text: &str) -> Result<(String, Vec<Flag>), EditError> {
        edit_flags(&cluster(), &MasterList::of(&cluster()), &FlagSource::Manifest("/m".into()), text)
    }

    #[test]
    fn the_count_of_apiservers_follows_where_it_is_used() {
        let text = r#"{"spec":{"containers":[{"command":["kube-apiserver","--apiserver-count=2","--etcd-servers=https://10.0.0.1:2379,https://10.0.0.2:2379"]}]}}"#;
        let (out, flags) = edit_manifest(text).unwrap();
        assert!(out.contains("--apiserver-count=3") && out.contains("https://10.0.0.3:2379\""));
        assert_eq!((flags[1].name, flags[1].old.as_str()), ("apiserver-count", "2"));
        assert_eq!(edit_manifest(&out).unwrap().0, out);
        let without = text.replace("--etcd-servers", "--x");
        assert!(matches!(edit_manifest(&without), Err(EditError::Missing(_))));
    }

    #[test]
    fn others_that_are_down_block_only_an_apiserver_that_serves() {
        let masters = cluster().masters.keep;
        for (down, refused, blocked) in [
            (vec![], false, 0),
            (vec![1, 2], false, 2),
            (vec![0], false, 0),
            (vec![0, 1, 2], false, 0),
            (vec![0, 1, 2], true, 3),
        ] {
            let unhealthy = Unhealthy { why: "HTTP 401".into(), refused };
            let down: Vec<_> = down.into_iter().map(|n: usize| (&masters[n], unhealthy.clone())).collect();
            assert_eq!(find_second_failure(&masters[0], &down).len(), blocked, "{down:?}");
        }
    }
}
