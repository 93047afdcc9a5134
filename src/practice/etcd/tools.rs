//! etcd's programs on a host: versions, snapshots, and the temporary etcd of a TLS test.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    time::Duration,
};

use bytes::Bytes;

use super::{
    config::Config,
    database,
    links::resolved,
    start::{self, Launch},
};
use crate::{
    cluster::HostName,
    practice::{
        host::{Host, Power},
        ops::{Done, sh},
        world::{Shared, World},
    },
    remote::{
        Do, SecretBytes, Target,
        etcd::Version,
        op::{EtcdctlAccess, Owner},
        tls::{ClientIdentity, Roots, TlsClient},
    },
};

/// Name of the temporary etcd among the processes of a host.
const LONE: &str = "banister-tls-test";

/// Polling interval for the temporary etcd, in simulated time.
const LOOK: Duration = Duration::from_millis(200);

/// Exit status of etcdctl for a file that it cannot read.
const BAD_ARGUMENTS: u32 = 128;

/// Size of the checksum at the end of a snapshot, in bytes.
const SUM: usize = 32;

/// Output of `etcd --version` for a simulated program.
pub fn version_of(binary: &[u8]) -> Option<String> {
    let text = String::from_utf8_lossy(&binary[..binary.len().min(400)]).into_owned();
    let at = text.find("etcd Version:")?;
    let lines: Vec<_> = text[at..].lines().take_while(|l| l.contains(": ")).collect();
    Some(lines.join("\n") + "\n")
}

/// Creates a simulated program of this version, at least `size` bytes long.
pub fn binary(program: &str, version: &str, size: usize) -> Bytes {
    // Go versions of Debian's builds.
    let go = match Version::parse(version) {
        Some(v) if !v.has_learners() => "1.15.9",
        Some(v) if v >= Version(3, 5, 0) => "1.24.0",
        _ => "1.19.8",
    };
    let mut bytes = format!(
        "\u{7f}ELF, for practice: {program}\netcd Version: {version}\nGit SHA: Not provided (use ./build instead of go build)\nGo Version: go{go}\nGo OS/Arch: linux/amd64\n\n"
    )
    .into_bytes();
    bytes.resize(bytes.len().max(size), 0);
    bytes.into()
}

/// `etcdctl snapshot save`.
pub async fn snapshot_save(
    shared: &Shared,
    name: &HostName,
    access: &EtcdctlAccess,
    path: &Path,
) -> Result<Done, Done> {
    let bytes = read_database(shared, name, access).await?;
    let mut world = shared.lock();
    let Some(files) = world.hosts.get_mut(name).map(|h| &mut h.files) else { return Ok(Done::default()) };
    let made = path.parent().map_or(Ok(()), |dir| files.make_dirs(dir, 0o700));
    made.and_then(|()| files.put(path, bytes.into(), 0o600, Owner::root())).map_err(|e| {
        let why = e.words().to_lowercase();
        Done::failed(1, format!("Error: could not open {}.part ({why})\n", path.display()))
    })?;
    Ok(Done { stderr: format!("Snapshot saved at {}\n", path.display()), ..Done::default() })
}

/// Connects with the certificates and the network of the host, and returns a snapshot of the etcd on it.
async fn read_database(shared: &Shared, name: &HostName, access: &EtcdctlAccess) -> Result<Vec<u8>, Done> {
    let error = |why: &str| Done::failed(1, format!("Error: {why}\n"));
    let (tls, target) = {
        let world = shared.lock();
        let host = world.hosts.get(name).ok_or_else(Done::default)?;
        let ctl = access.bin.join("etcdctl");
        if !is_there(host, &ctl) {
            return Err(Done::failed(127, sh(5, &format!("{}: not found", ctl.display()))));
        }
        let read =
            |path: &Path| host.files.open(path).map_err(|why| Done::failed(BAD_ARGUMENTS, format!("Error: {why}\n")));
        let ca = read(&access.ca)?;
        let cert = read(&access.cert)?;
        let key = read(&access.key)?;
        let identity = ClientIdentity::from_pem(&cert, &SecretBytes::new(key.to_vec()));
        let tls = Roots::from_pem(&ca).and_then(|roots| Ok(TlsClient::new(roots).with_identity(identity?)));
        let target = resolved(&world, &access.endpoint).map(|(address, port)| Target { address, port });
        let target = target.ok_or_else(|| error(&format!("bad endpoint {}", access.endpoint)))?;
        (tls.map_err(|e| error(&e.to_string()))?, target)
    };
    let timeout = || error("context deadline exceeded");
    let stream = shared.connect(name, target).map_err(|_| timeout())?;
    tls.https_get(stream, target, "/version").await.map_err(|_| timeout())?;
    let world = shared.lock();
    let (process, _) = world.etcd.listener(name, target.port).ok_or_else(timeout)?;
    let cluster = world.etcd.clusters.get(&process.cluster).ok_or_else(timeout)?;
    Ok(cluster.database(process.member).snapshot())
}

/// Whether a tool exists. The image of an etcd in a container, which is below `/proc/PID/root`, has all of them.
fn is_there(host: &Host, tool: &Path) -> bool {
    host.files.is_program(tool) || tool.starts_with("/proc")
}

/// Checks that the host has a tool for `snapshot status`. If not, returns the error of the shell.
fn check_tool(host: &Host, bin: &Path) -> Result<(), Done> {
    if ["etcdutl", "etcdctl"].iter().any(|tool| is_there(host, &bin.join(tool))) {
        return Ok(());
    }
    Err(Done::failed(127, sh(5, &format!("{}: not found", bin.join("etcdctl").display()))))
}

/// `snapshot status -w json`.
pub fn snapshot_status(host: &Host, bin: &Path, path: &Path) -> Result<Done, Done> {
    check_tool(host, bin)?;
    status(&host.files, path, false).map(Done::out)
}

/// Status of a database. If `summed` is set, the errors are those of a restore, which also needs a correct SHA-256.
pub(in crate::practice) fn status(
    files: &crate::practice::files::Files,
    path: &Path,
    summed: bool,
) -> Result<String, Done> {
    let failed = |why: String| Done::failed(1, format!("Error: {why}\n"));
    let verb = if summed { "open" } else { "stat" };
    let missing = |_| failed(format!("{verb} {}: no such file or directory", path.display()));
    let bytes = files.read(path).map_err(missing)?;
    if summed && bytes.len() < SUM {
        return Err(failed(format!("seek {}: invalid argument", path.display())));
    }
    database::status(&bytes, summed).map_err(failed)
}

/// Tests a restore into a temporary directory, and returns the status of the restored database.
pub fn snapshot_trial(host: &Host, bin: &Path, path: &Path, scratch: &Path) -> Result<Done, Done> {
    check_tool(host, bin)?;
    if host.files.entry(scratch).is_some() {
        return Err(Done::failed(1, format!("{} exists\n", scratch.display())));
    }
    if let Err(e) = host.files.writable() {
        let why = e.words().to_lowercase();
        return Err(Done::failed(1, format!("Error: mkdir {}: {why}\n", scratch.display())));
    }
    if host.files.free < host.files.read(path).map_or(0, |b| b.len() as u64) {
        let db = scratch.join("member/snap/db");
        return Err(Done::failed(1, format!("Error: write {}: no space left on device\n", db.display())));
    }
    let json = status(&host.files, path, true).map_err(|failure| cannot_restore(path, &failure.stderr))?;
    let stderr = "etcd starts on the restored data\n".into();
    Ok(Done { stdout: json.into(), stderr, ..Done::default() })
}

/// How the scripts report the error of a tool that restores a snapshot.
pub(in crate::practice) fn cannot_restore(snapshot: &Path, error: &str) -> Done {
    let path = snapshot.display();
    if error.contains("expected sha256") {
        return Done::failed(1, format!("{path} is damaged: its checksum is wrong; use a different snapshot\n"));
    }
    Done::failed(1, format!("cannot restore {path}: {error}"))
}

/// Removes the temporary etcd, its directory and its cluster on drop.
struct Lone {
    shared: Shared,
    host: HostName,
    scratch: PathBuf,
}

impl Drop for Lone {
    fn drop(&mut self) {
        let mut world = self.shared.lock();
        if let Some(id) = world.etcd.of_unit(&self.host, LONE).map(|p| p.cluster) {
            world.etcd.clusters.remove(&id);
        }
        world.etcd.gone(&self.host, LONE);
        if let Some(host) = world.hosts.get_mut(&self.host) {
            let _ = host.files.remove(&self.scratch);
            host.journals.remove(LONE);
        }
    }
}

/// Runs the temporary etcd until the caller drops the future.
pub async fn run_tls_test(shared: &Shared, host: &HostName, op: &Do) -> Done {
    let Do::TlsTestEtcd { scratch, .. } = op else { return Done::default() };
    let _lone = Lone { shared: shared.clone(), host: host.clone(), scratch: scratch.clone() };
    let started = begin(&mut shared.lock(), host, op);
    if let Err(done) = started {
        return done;
    }
    let runs = || {
        let world = shared.lock();
        let is_on = world.hosts.get(host).is_some_and(|h| h.power != Power::Down);
        is_on && world.etcd.of_unit(host, LONE).is_some()
    };
    while runs() {
        shared.clock().sleep(LOOK).await;
    }
    Done::failed(143, "")
}

fn begin(world: &mut World, name: &HostName, op: &Do) -> Result<(), Done> {
    let Do::TlsTestEtcd { bin, user, scratch, peer_url, client_url, ca, peer, server } = op else { return Ok(()) };
    let Some(host) = world.hosts.get_mut(name) else { return Ok(()) };
    if !host.users.contains(user) {
        return Err(Done::failed(1, format!("chown: invalid user: '{user}'\n")));
    }
    let files = &mut host.files;
    let data = scratch.join("data");
    files
        .remove(scratch)
        .and_then(|()| files.make_dirs(&data, 0o700))
        .and_then(|()| files.set(scratch, 0o711, &Owner::root()))
        .and_then(|()| files.set(&data, 0o700, &Owner { user: user.clone(), group: "root".into() }))
        .map_err(|e| {
            let why = e.words();
            Done::failed(1, format!("mkdir: cannot create directory '{}': {why}\n", scratch.display()))
        })?;
    let program = bin.join("etcd");
    if !files.is_program(&program) {
        let why = format!("runuser: failed to execute {}: No such file or directory\n", program.display());
        return Err(Done::failed(1, why));
    }
    let pid = host.new_pid();
    let mut flags = vec![
        format!("--name={LONE}"),
        format!("--data-dir={}", data.display()),
        format!("--listen-peer-urls={peer_url}"),
        format!("--initial-advertise-peer-urls={peer_url}"),
        format!("--listen-client-urls={client_url}"),
        format!("--advertise-client-urls={client_url}"),
        format!("--initial-cluster={LONE}={peer_url}"),
        format!("--initial-cluster-token={LONE}-{pid}"),
    ];
    for (prefix, (cert, key)) in [("", server), ("peer-", peer)] {
        flags.extend([
            format!("--{prefix}client-cert-auth"),
            format!("--{prefix}trusted-ca-file={}", ca.display()),
            format!("--{prefix}cert-file={}", cert.display()),
            format!("--{prefix}key-file={}", key.display()),
        ]);
    }
    let config = Config::of_flags(&flags, &BTreeMap::new());
    let config = config.map_err(|(status, why)| Done::failed(status, why + "\n"))?;
    let launch = Launch { host: name.clone(), unit: LONE.into(), user: user.clone(), program, image: None, pid };
    start::process(world, launch, config).map_err(|exit| {
        let journal = world.hosts.get(name).and_then(|h| h.journals.get(LONE)).into_iter().flat_map(|j| &j.lines);
        let lines: Vec<_> = journal.map(|(_, line)| line).chain(&exit.lines).map(String::as_str).collect();
        Done::failed(exit.status, lines.join("\n") + "\n")
    })
}
