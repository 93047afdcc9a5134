//! Installs etcd on a new master: user, directories, binaries and unit file, as on the existing masters.

use std::io::Read;

use bytes::Bytes;

use crate::{
    actions::copy::{CopyFile, SendFile},
    cluster::{BinarySource, EtcdLayout},
    formats::{EditError, etcd_conf::leftover, roster::Listed},
    remote::{
        Put,
        etcd::Version,
        op::{Owner, sha256_hex},
    },
    steps::{
        context::cannot_edit,
        copy::{copied::unit_files, directories::Missing},
        prelude::*,
    },
};

pub const ABOUT: About = About::new("etcd.install", Risk::Reversible, EtcdNeed::CanLoseOne);

/// Maximum size of a release tarball, in bytes.
const MAX_TARBALL: u64 = 512 << 20;

pub struct Install;

/// A binary that the new master must have.
struct Binary {
    path: PathBuf,
    sha256: String,
    install: Transfer,
}

/// From the source master, or from a tarball on this machine.
enum Transfer {
    Copy(CopyFile),
    Send(SendFile),
}

/// The unit, a drop-in or an environment file. It is the same on all members.
struct UnitFile {
    /// Path on the new master, with the mode and owner that it needs.
    state: FileState,
    text: String,
    now: Option<String>,
    /// Its path on the source master, if it is an exact copy.
    copy_of: Option<PathBuf>,
}

/// Leaves out the file with the flags, which the new master gets when it joins.
async fn read_unit(cx: &Ctx, node: &Node) -> Result<Vec<UnitFile>> {
    let source = cx.etcd_source();
    let theirs = &cx.layout(source).etcd;
    let mut files = Vec::new();
    for file in unit_files(cx, &source.name, &theirs.unit_file).await? {
        if file.path == theirs.flags_file() {
            continue;
        }
        for needle in [source.address.to_string(), source.name.to_string()] {
            if let Some(line) = leftover(file.text(), &needle) {
                return Err(cannot_edit(&source.name, &file.path)(EditError::Leftover { line, needle }));
            }
        }
        let path = if file.path == theirs.unit_file { &cx.layout(node).etcd.unit_file } else { &file.path };
        let now = cx.on(&node.name).text(path).await?;
        if now.as_deref() != Some(file.text()) {
            let like = cx.on(&source.name).stat(&file.path).await?;
            let state = FileState { path: path.clone(), user: "root".into(), group: "root".into(), ..like };
            files.push(UnitFile { state, text: file.text().to_owned(), now, copy_of: Some(file.path.clone()) });
        }
    }
    if cx.has_own_certs() {
        files.extend(read_wrapper(cx, node).await?);
    }
    Ok(files)
}

/// A script beside etcdctl that calls it with the certificate of its host.
async fn read_wrapper(cx: &Ctx, node: &Node) -> Result<Option<UnitFile>> {
    let source = cx.etcd_source();
    let path = cx.layout(source).etcd.bin.join("etcdctl.sh");
    let Some(text) = cx.on(&source.name).text(&path).await? else { return Ok(None) };
    let convert = |line: &str| {
        if line.contains(",https://") {
            line.to_owned()
        } else {
            Listed::from(&cx.source_in_files()).rewritten_for(&node.into(), line)
        }
    };
    let text: String = text.split_inclusive('\n').map(convert).collect();
    let (like, now) = tokio::try_join!(cx.on(&source.name).stat(&path), cx.on(&node.name).text(&path))?;
    let state = FileState { user: "root".into(), group: "root".into(), ..like };
    Ok((now.as_ref() != Some(&text)).then_some(UnitFile { state, text, now, copy_of: None }))
}

/// Current and expected state of the new master.
pub struct Installation {
    /// Binaries that are missing or different, each with the current file.
    binaries: Vec<(Binary, FileState)>,
    /// Files of the unit that are missing or different.
    files: Vec<UnitFile>,
    /// etcd's directories, each as a pair: on the source master and on the new master.
    dirs: Vec<(FileState, FileState)>,
}

async fn read_binaries(cx: &Ctx, node: &Node) -> Result<Vec<Binary>> {
    let bin = &cx.layout(node).etcd.bin;
    let mode = 0o755;
    let source = &cx.etcd_source().name;
    let source_bin = &cx.layout(source).etcd.bin;
    let binaries: Vec<_> = match &cx.cluster.binaries {
        BinarySource::Existing => {
            let paths = ["etcd", "etcdctl", "etcdutl"].map(|b| source_bin.join(b)).to_vec();
            let files = cx.on(source).stat_all(paths).await?.into_iter();
            let binary = |file: FileState| {
                let path = bin.join(file.path.file_name()?);
                let copy =
                    CopyFile { mode, owner: Owner::root(), ..cx.copy_as(&ABOUT, source, &file, &node.name, &path) };
                Some(Binary { path, sha256: file.sha256?, install: Transfer::Copy(copy) })
            };
            files.filter_map(binary).collect()
        }
        BinarySource::Tarball { path: tarball, sha256 } => {
            let file = tarball.clone();
            let sum = sha256.clone();
            let read = tokio::task::spawn_blocking(move || unpack(&file, &sum)).await;
            let files = read.unwrap_or_else(|e| Err(e.to_string()));
            let files = files.map_err(|why| ActionError::Local { path: tarball.clone(), why })?;
            let binary = |(name, bytes): (String, Bytes)| {
                let path = bin.join(name);
                let owner = Owner::root();
                let sha256 = sha256_hex(&bytes);
                let backup = Some(cx.backup_path(ABOUT.kind, &path));
                let op = Put::ReceiveFile { path: path.clone(), mode, owner, sha256: sha256.clone(), backup };
                let source = tarball.display().to_string();
                let to = node.name.clone();
                Binary { path, sha256, install: Transfer::Send(SendFile { source, bytes, to, op }) }
            };
            files.into_iter().map(binary).collect()
        }
    };
    if binaries.iter().any(|b| b.path.ends_with("etcd")) {
        return Ok(binaries);
    }
    fail(tr!(
        "{name}: no etcd binary in {bin}; set `layout: {{ etcd: {{ bin: … }} }}` in the cluster file",
        name = source,
        bin = source_bin.display()
    ))
}

impl StepOn<Node> for Install {
    const ABOUT: &'static About = &ABOUT;
    type State = Installation;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Installation> {
        let host = &node.name;
        let source = cx.etcd_source();
        let etcd = &cx.layout(node).etcd;
        let on_source = &cx.layout(source).etcd;
        let binaries = read_binaries(cx, node).await?;
        let there = cx.on(host).stat_all(binaries.iter().map(|b| b.path.clone()).collect()).await?;
        let differs = |(binary, there): &(Binary, FileState)| there.sha256.as_ref() != Some(&binary.sha256);
        let dirs = |etcd: &EtcdLayout| vec![etcd.dir.clone(), etcd.pki.clone(), etcd.data.clone()];
        let theirs = cx.on(&source.name).stat_all(dirs(on_source)).await?;
        let mine = cx.on(host).stat_all(dirs(etcd)).await?;
        Ok(Installation {
            binaries: binaries.into_iter().zip(there).filter(differs).collect(),
            files: read_unit(cx, node).await?,
            dirs: theirs.into_iter().zip(mine).filter(|(theirs, _)| theirs.kind == FileKind::Dir).collect(),
        })
    }

    async fn blockers_at_start(&self, cx: &Ctx, node: &Node) -> Result<Vec<Finding>> {
        read_unit(cx, node).await.map(|_| Vec::new())
    }

    fn probe(&self, _: &Ctx, _: &Node, seen: &Installation) -> Probe {
        let binaries = seen.binaries.iter().map(|(b, _)| b.path.display().to_string());
        let unit = seen.files.iter().map(|file| file.state.path.display().to_string());
        // Compare the owner's name, because the UID can differ on the new master.
        let dirs = seen.dirs.iter().filter(|(s, m)| (s.kind, s.mode, &s.user) != (m.kind, m.mode, &m.user));
        let lacking = join(binaries.chain(unit).chain(dirs.map(|(_, mine)| mine.path.display().to_string())));
        if lacking.is_empty() {
            return Probe::Done(trs!("user, directories, binaries and unit file match the existing masters").into());
        }
        Probe::Todo(tr!("missing or different: {lacking}", lacking))
    }

    async fn preview(&self, cx: &Ctx, node: &Node, seen: Installation, plan: &mut Plan) -> Result<()> {
        let etcd = &cx.layout(node).etcd;
        let host = &node.name;
        plan.run(host, Do::AddUser { name: etcd.user.clone(), home: etcd.data.clone() });
        // The directory above can be what keeps other users from the keys.
        let above = if cx.has_own_certs() && etcd.dir == etcd.pki { etcd.pki.parent() } else { None };
        let above = Missing::among(cx, node, Vec::from_iter(above.map(Path::to_owned))).await?;
        above.make(plan, host);
        for (theirs, mine) in &seen.dirs {
            plan.run(host, Do::MakeDir { path: mine.path.clone(), mode: theirs.mode, owner: theirs.owner() });
        }
        let files =
            seen.binaries.iter().map(|(binary, _)| &binary.path).chain(seen.files.iter().map(|file| &file.state.path));
        let parents = files.map(PathBuf::as_path).chain([etcd.flags_file()]).filter_map(Path::parent);
        let parents =
            parents.filter(|dir| seen.dirs.iter().all(|(_, own)| own.path != *dir)).map(Path::to_owned).collect();
        let missing = Missing::among(cx, node, parents).await?;
        missing.make(plan, host);
        for (_, mine) in seen.dirs.iter().rev().filter(|(_, mine)| mine.kind == FileKind::Absent) {
            plan.undo_run(host, Do::RemoveEmptyDir { path: mine.path.clone() });
        }
        let mut made = Vec::new();
        for (binary, there) in seen.binaries {
            match binary.install {
                Transfer::Copy(copy) => plan.add(copy),
                Transfer::Send(send) => plan.add(send),
            }
            if there.kind == FileKind::Absent {
                made.push(binary.path);
            } else {
                plan.undo_run(host, cx.restore(&ABOUT, &binary.path));
            }
        }
        let has_files = !seen.files.is_empty();
        for UnitFile { state, text, now, copy_of } in seen.files {
            let edit = cx.write_like(&ABOUT, host, state, Content::Text(text.clone()));
            let edit = match copy_of {
                Some(path) => edit.derived_from(&cx.etcd_source().name, &path, &text),
                None => edit.adapted_from(&cx.etcd_source().name),
            };
            plan.write(edit.with_whole_diff(now, text));
        }
        if has_files {
            plan.run(host, Do::DaemonReload);
            plan.undo_run(host, Do::DaemonReload);
        }
        if !made.is_empty() {
            plan.undo_run(host, Do::RemoveFiles { paths: made });
        }
        missing.remove(plan, host);
        above.remove(plan, host);
        if !cx.on(host).has_user(&etcd.user).await? {
            plan.undo_run(host, Do::RemoveUser { name: etcd.user.clone() });
        }
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, _: Installation, _: String) -> Result<Vec<String>> {
        let mine = cx.on(&node.name).etcd_version(&cx.layout(node).etcd.bin).await?;
        let theirs = super::members::version(cx);
        let shown = |v: Option<Version>| v.map_or_else(|| trs!("an unknown version").into(), |v| v.to_string());
        if mine.is_none() || mine != theirs {
            return fail(tr!(
                "{name}: etcd is {mine}, but the cluster runs {theirs}; set `etcd_binaries` to that version",
                name = node.name,
                mine = shown(mine),
                theirs = shown(theirs)
            ));
        }
        Ok(vec![tr!(
            "{name}: etcd {version} is installed, as on the existing masters",
            name = node.name,
            version = shown(mine)
        )])
    }
}

/// Extracts etcd's binaries from a release tarball after checking its sha256.
fn unpack(path: &Path, sha256: &str) -> Result<Vec<(String, Bytes)>, String> {
    let unreadable = |e: std::io::Error| tr!("{e}; check `etcd_binaries` in the cluster file", e);
    let length = std::fs::metadata(path).map_err(unreadable)?.len();
    if length > MAX_TARBALL {
        return Err(tr!(
            "{length} bytes is too large for an etcd release; check `etcd_binaries` in the cluster file",
            length
        ));
    }
    let packed = std::fs::read(path).map_err(unreadable)?;
    let found = sha256_hex(&packed);
    if found != sha256 {
        return Err(tr!(
            "sha256 is {found}, the cluster file says {sha256}; download the release again, or fix the cluster file",
            found,
            sha256
        ));
    }
    let mut archive = tar::Archive::new(flate2::read::GzDecoder::new(&packed[..]));
    let broken = |e: std::io::Error| tr!("not a readable release tarball: {e}; download it again", e);
    let mut files = Vec::new();
    for entry in archive.entries().map_err(broken)? {
        let entry = entry.map_err(broken)?;
        let name = entry.path().map_err(broken)?.file_name().map(|n| n.to_string_lossy().into_owned());
        let name = name.filter(|n| ["etcd", "etcdctl", "etcdutl"].contains(&n.as_str()));
        if let (Some(name), true) = (name, entry.header().entry_type().is_file()) {
            let mut bytes = Vec::new();
            entry.take(MAX_TARBALL).read_to_end(&mut bytes).map_err(broken)?;
            files.push((name, bytes.into()));
        }
    }
    if files.iter().any(|(name, _)| name == "etcd") {
        Ok(files)
    } else {
        Err(trs!("contains no etcd binary; use an etcd release tarball").into())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn tarball(names: &[&str]) -> Vec<u8> {
        let mut tar = tar::Builder::new(flate2::write::GzEncoder::new(Vec::new(), flate2::Compression::fast()));
        for name in names {
            let mut header = tar::Header::new_gnu();
            header.set_size(4);
            header.set_mode(0o755);
            header.set_cksum();
            tar.append_data(&mut header, format!("etcd-v3.4.23-linux-amd64/{name}"), &b"\x7fELF"[..]).unwrap();
        }
        tar.into_inner().unwrap().finish().unwrap()
    }

    #[test]
    fn a_release_is_taken_only_with_its_own_checksum() {
        let dir = tempfile::tempdir().unwrap();
        let path = dir.path().join("etcd.tar.gz");
        let bytes = tarball(&["etcd", "etcdctl", "README.md"]);
        std::fs::write(&path, &bytes).unwrap();
        let files = unpack(&path, &sha256_hex(&bytes)).unwrap();
        assert_eq!(files.iter().map(|(n, _)| n.as_str()).collect::<Vec<_>>(), ["etcd", "etcdctl"]);
        assert!(unpack(&path, &"0".repeat(64)).unwrap_err().contains("sha256 is"));
        let empty = tarball(&["README.md"]);
        std::fs::write(&path, &empty).unwrap();
        assert!(unpack(&path, &sha256_hex(&empty)).unwrap_err().contains("no etcd binary"));
        assert!(unpack(&dir.path().join("nothing"), "x").is_err());
    }
}
