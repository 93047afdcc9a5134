//! Finds the cluster that `banister check` names: a file, a saved cluster, or the address of one of its hosts.

use std::{
    collections::VecDeque,
    fs::OpenOptions,
    io::{ErrorKind, Write as _},
    net::{IpAddr, Ipv4Addr, SocketAddr},
    os::unix::fs::OpenOptionsExt as _,
    path::{Path, PathBuf},
    sync::Arc,
};

use tokio::net::lookup_host;

use super::{
    commands::no_tui::{Console, asker},
    output::print_messages,
    paths,
    session::{Hosts, Session},
    target,
    tui::{Visit, welcome::yaml_files},
};
use crate::{
    cluster::{Cluster, HostName, Node, Role, SshSettings, file},
    inspect::{Code, Discovered, Finding, NotDiscovered, Severity, discover, discover::Login, provisional},
    remote::{Asker, NoOperator, RemoteError},
    ui::{Place, plain},
};

/// Any port: only the addresses count.
const HTTPS: u16 = 443;

/// Path of a saved cluster with this name, unless there is a file with this name.
pub(super) fn saved(name: &Path) -> Option<PathBuf> {
    let text = name.to_str().filter(|text| !name.exists() && !text.contains('/'))?;
    Some(paths::config().join(format!("{text}.yaml"))).filter(|path| path.is_file())
}

/// Writes a new cluster file. A name without a slash or a dot is for `banister check NAME`.
pub(super) fn save(cluster: &Cluster, to: &Path, console: &Console) -> Result<(), String> {
    let is_name = to.to_str().is_some_and(|text| !text.contains(['/', '.']));
    let path = if is_name { paths::config().join(to).with_extension("yaml") } else { to.to_owned() };
    let fail = |why: String| tr!("cannot save the cluster as {path}: {why}", path = path.display(), why);
    let name = path.file_stem().map(|stem| stem.to_string_lossy().into_owned()).unwrap_or_default();
    let text = file::write(&Cluster { name, ..cluster.clone() });
    file::parse(&text, &path, None).map_err(|e| fail(e.to_string()))?;
    if is_name {
        std::fs::create_dir_all(paths::config()).map_err(|e| fail(e.to_string()))?;
    }
    let new = OpenOptions::new().write(true).create_new(true).mode(0o600).open(&path);
    new.and_then(|mut file| file.write_all(text.as_bytes())).map_err(|e| match e.kind() {
        ErrorKind::AlreadyExists => fail(trs!("it already exists; choose another name, or remove it first").into()),
        _ => fail(e.to_string()),
    })?;
    console.mention(tr!("[check] saved as {path}", path = path.display()));
    if let Some(hosts) = unconfirmed_masters(cluster) {
        print_messages([tr!(
            "[check] these masters could not be confirmed through etcd: {hosts}; delete any incorrect \
                 entries from the file",
            hosts
        )]);
    }
    Ok(())
}

/// Reads the cluster from a host if the argument is an address or an SSH host name. `None` if it is a file. Messages go
/// to standard error.
pub(super) async fn find(argument: &Path, console: &Console) -> Result<Option<Arc<Cluster>>, u8> {
    if argument.exists() {
        return Ok(None);
    }
    let Some((first, ssh)) = argument.to_str().and_then(parse) else { return Ok(None) };
    let found = read(first, ssh, asker(), |line| console.mention(line)).await.map_err(|e| console.bad_input(e))?;
    for finding in &found.findings {
        if finding.severity > Severity::Info || !console.printing.is_quiet {
            print_messages(plain::finding("[check]", finding));
        }
    }
    Ok(Some(Arc::new(found.cluster)))
}

/// An argument is `practice:NAME`, a file, the name of a saved cluster, or an address, in this order.
pub(super) fn place(argument: PathBuf) -> Place {
    if let Some(name) = target::explicit_name(&argument) {
        return Place::Practice(name.into());
    }
    match (saved(&argument), argument.to_str().filter(|text| !argument.exists() && parse(text).is_some())) {
        (None, Some(address)) => Place::Address(address.into()),
        (saved, _) => Place::File(saved.unwrap_or(argument), None),
    }
}

/// Reads the cluster for its view. The first visit saves a cluster file, and later ones use it.
pub(super) async fn visit(address: &str, asker: Arc<dyn Asker>) -> Result<Visit, String> {
    let (first, ssh) =
        parse(address).ok_or_else(|| tr!("{address} is not an address; use the format root@10.0.0.11", address))?;
    let Discovered { cluster, findings, .. } = read(first, ssh, asker, drop).await?;
    let mut notes: Vec<_> = findings.iter().map(|finding| format!("{}. {}", finding.headline(), finding.fix)).collect();
    let saved = find_saved(&cluster, &[]).map_or_else(|| save_new(&cluster), Ok);
    notes.push(
        saved.as_ref().map_or_else(Clone::clone, |saved| tr!("Cluster file: {file}", file = saved.path.display())),
    );
    Ok(Visit { notes, ..Visit::of(Hosts::Real(Arc::new(saved.unwrap_or(cluster))), None) })
}

/// The saved cluster that has all hosts of a discovered one. The masters that are `joining` may not have their names yet.
pub(super) fn find_saved(cluster: &Cluster, joining: &[IpAddr]) -> Option<Cluster> {
    let has = |saved: &Cluster, node: &Node| {
        let mut entries = [node.name.clone(), node.name.old()].into_iter().filter_map(|name| saved.node(&name));
        joining.contains(&node.address) || entries.any(|own| own.address == node.address)
    };
    // Clusters behind different bastions can have the same names and addresses.
    let is_it = |saved: &Cluster| {
        saved.ssh == cluster.ssh
            && cluster.hosts().all(|node| has(saved, node))
            && cluster.hosts().any(|node| !joining.contains(&node.address))
    };
    yaml_files(&paths::config()).iter().filter_map(|path| file::load(path).ok()).find(is_it)
}

pub(super) fn save_new(cluster: &Cluster) -> Result<Cluster, String> {
    let saved = draft(cluster)?;
    paths::write_private(&saved.path, &file::write(&saved))
        .map_err(|why| tr!("cannot save the cluster as {path}: {why}", path = saved.path.display(), why))?;
    Ok(saved)
}

/// The cluster as [`save_new`] would save it.
///
/// The file is not named like the address, so that `banister check ADDRESS` still reads the cluster from its hosts.
pub(super) fn draft(cluster: &Cluster) -> Result<Cluster, String> {
    // Each host in a cluster file counts as confirmed, so a master must not get into one unnoticed.
    if let Some(hosts) = unconfirmed_masters(cluster) {
        return Err(tr!(
            "the cluster was not saved, because these masters could not be confirmed through etcd: {hosts}",
            hosts
        ));
    }
    let name = cluster.name.replace(':', "-");
    let path = |end: &str| paths::config().join(format!("cluster-{name}{end}.yaml"));
    let path =
        if path("").exists() { path(&jiff::Timestamp::now().strftime("-%Y%m%d-%H%M%S").to_string()) } else { path("") };
    let text = file::write(&Cluster { name: name.clone(), ..cluster.clone() });
    let fail = |why: String| tr!("cannot save the cluster as {path}: {why}", path = path.display(), why);
    let saved = file::parse(&text, &path, None).map_err(|e| fail(e.to_string()))?;
    Ok(Cluster { unconfirmed: cluster.unconfirmed.clone(), ..saved })
}

fn unconfirmed_masters(cluster: &Cluster) -> Option<String> {
    let unconfirmed = cluster.masters.keep.iter().filter(|node| cluster.unconfirmed.contains(&node.name));
    let hosts: Vec<_> = unconfirmed.map(|node| format!("{} ({})", node.name, node.address)).collect();
    (!hosts.is_empty()).then(|| hosts.join(", "))
}

/// Reads the cluster from this host, or from a master that it leads to.
async fn read(
    first: Node,
    ssh: SshSettings,
    asker: Arc<dyn Asker>,
    progress: impl Fn(String),
) -> Result<Discovered, String> {
    let name = first.name.clone();
    let mut hosts = VecDeque::from([first]);
    let mut seen_worker = false;
    let mut errors = Vec::new();
    while let Some(host) = hosts.pop_front() {
        progress(tr!("[check] reading the cluster from host {host}", host = host.name));
        let start = Arc::new(provisional(name.as_str(), host, ssh.clone()));
        let session = Session::new(&Hosts::Real(start.clone()), asker.clone(), None);
        match Box::pin(discover(&start, &session.reader())).await {
            Ok(mut found) => {
                if start.masters.keep.iter().any(|given| given.ssh.host.is_some()) {
                    found.findings.extend(follow_alias(&session, &mut found.cluster, &start).await);
                }
                follow_network(&session, &mut found, &start).await;
                return Ok(found);
            }
            Err(NotDiscovered::Worker { host, masters, .. }) if !seen_worker && !masters.is_empty() => {
                progress(tr!("[check] {host} is a worker; found a master through its API endpoint", host));
                seen_worker = true;
                hosts.extend(masters.into_iter().map(|address| node(&address.to_string())));
            }
            Err(why) => errors.push(why.to_string()),
        }
    }
    Err(errors.join("\n"))
}

/// The other hosts are only known by their addresses, for which the user's SSH settings may have no rule. So they get those
/// of the name that was given. Returns a finding if this name also leads to a host outside of the cluster.
async fn follow_alias(session: &Session, cluster: &mut Cluster, start: &Cluster) -> Option<Finding> {
    let (like, host) = session.way_to(&start.masters.keep.first()?.name).await?;
    let is_direct = like.jump.is_none() && like.like.is_none();
    cluster.ssh = SshSettings { sudo: start.ssh.sudo, ..like };
    if !is_direct || host.parse::<IpAddr>().is_ok() {
        return None;
    }
    let resolved = lookup_host((host.as_str(), HTTPS)).await.ok()?;
    let (known, strange): (Vec<_>, Vec<_>) =
        resolved.map(|at| at.ip()).partition(|ip| cluster.hosts().any(|node| node.address == *ip));
    (!known.is_empty() && !strange.is_empty()).then(|| {
        let strange = strange.iter().map(ToString::to_string).collect::<Vec<_>>().join(", ");
        let what = tr!("{host} also points to hosts outside this cluster: {strange}", host, strange);
        let why = trs!("They may belong to a different cluster, so the next login could reach the wrong cluster.");
        Finding {
            severity: Severity::Warn,
            code: Code::ClusterLayout,
            ..Finding::block(None, what, why, trs!("Specify the address of a single master instead."))
        }
    })
}

/// SSH can use another network than etcd. The first master tells: it answers at the address that was given, but not at its
/// address in the cluster.
async fn follow_network(session: &Session, found: &mut Discovered, start: &Cluster) {
    let (Some(given), Some(first)) = (start.masters.keep.first(), found.cluster.node(&found.first)) else { return };
    let Some((like, host)) = session.way_to(&given.name).await else { return };
    if host.parse() == Ok(first.address) {
        return;
    }
    let inside = Node { ssh: SshSettings::default(), ..first.clone() };
    let test = Hosts::Real(Arc::new(provisional(&start.name, inside, found.cluster.ssh.clone())));
    // A host key that is not known yet is an answer, too.
    let answer = Session::new(&test, Arc::new(NoOperator), None).reader().on(&found.first).hostname().await;
    if !matches!(answer, Err(RemoteError::Unreachable { .. })) {
        return;
    }
    let host = given.ssh.host.clone().unwrap_or(host);
    let place = if host.contains(':') { format!("[{host}]") } else { host.clone() };
    let is_direct = like.jump.is_none() && like.like.is_none();
    let user = like.user.map(|user| user + "@").unwrap_or_default();
    let port = like.port.map(|port| format!(":{port}")).unwrap_or_default();
    found.use_other_network(&Login { host, as_jump: is_direct.then(|| format!("{user}{place}{port}")) });
}

/// Parses `[user@]host[:port]`. The user and the port are for all hosts of the cluster. `None` for the path of a file.
fn parse(text: &str) -> Option<(Node, SshSettings)> {
    let is_file = Path::new(text).extension().is_some_and(|e| e.eq_ignore_ascii_case("yaml") || e == "yml");
    let (user, place) = text.rsplit_once('@').map_or((None, text), |(user, place)| (Some(user), place));
    let (host, port) = match (place.parse::<SocketAddr>(), place.split_once(':')) {
        (Ok(socket), _) => (socket.ip().to_string(), Some(socket.port())),
        (Err(_), Some((host, port))) if !port.contains(':') => (host.to_owned(), Some(port.parse().ok()?)),
        _ => (place.trim_matches(['[', ']']).to_owned(), None),
    };
    let is_name = host.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c)) && !host.starts_with(['-', '.']);
    let is_host = !host.is_empty() && (is_name || host.parse::<IpAddr>().is_ok());
    if is_file || !is_host || port == Some(0) || user.is_some_and(|user| user.is_empty() || user.starts_with('-')) {
        return None;
    }
    // For root, sudo is ignored.
    let ssh = SshSettings { user: user.map(str::to_owned), port, sudo: Some(true), ..SshSettings::default() };
    Some((node(&host), ssh))
}

/// A master with this address or SSH host name.
fn node(host: &str) -> Node {
    let address = host.parse::<IpAddr>();
    let ssh = SshSettings { host: address.is_err().then(|| host.to_owned()), ..SshSettings::default() };
    let address = address.unwrap_or(Ipv4Addr::UNSPECIFIED.into());
    Node { name: HostName::new(host), address, role: Role::Existing, comment: None, ssh }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::app::options::Printing;

    #[test]
    fn a_saved_cluster_replaces_no_file_and_has_its_name() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("prod.yaml");
        let (node, ssh) = parse("ops@10.0.0.1:2222").unwrap();
        let cluster = provisional("10.0.0.1", Node { name: HostName::new("m1"), ..node }, ssh);
        let console = Console::new(Printing::default());
        save(&cluster, &path, &console).unwrap();
        let saved = file::load(&path).unwrap();
        assert_eq!((saved.name.as_str(), saved.ssh.port), ("prod", Some(2222)));
        assert!(save(&cluster, &path, &console).unwrap_err().contains("already exists"));
        assert!(save(&cluster, &dir.path().join("生产.yaml"), &console).unwrap_err().contains("`cluster`"));
    }

    #[test]
    fn addresses_and_host_names_are_told_from_files() {
        for (text, expected) in [
            ("10.0.0.1", "10.0.0.1 None None None"),
            ("ann@10.0.0.1:2222", "10.0.0.1 None Some(\"ann\") Some(2222)"),
            ("fd00::1", "fd00::1 None None None"),
            ("[fd00::1]:22", "fd00::1 None None Some(22)"),
            ("prod-m1", "0.0.0.0 Some(\"prod-m1\") None None"),
            ("m1.example.com:22", "0.0.0.0 Some(\"m1.example.com\") None Some(22)"),
        ] {
            let (node, ssh) = parse(text).unwrap();
            assert_eq!(format!("{} {:?} {:?} {:?}", node.address, node.ssh.host, ssh.user, ssh.port), expected);
        }
        for file in ["", "prod.yaml", "prod.yml", "./prod", "a b", "-oProxyCommand=x", "@m1", "m1:ssh", "m1:0", "生产"]
        {
            assert!(parse(file).is_none(), "{file}");
        }
    }
}
