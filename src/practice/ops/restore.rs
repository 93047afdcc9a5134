//! The operations of a restore.

use std::path::Path;

use super::{
    Done,
    done::{check_depth, complain},
};
use crate::{
    cluster::HostName,
    practice::{
        etcd::{
            database::{self, Database},
            disk,
            model::Member,
            tools,
        },
        files::{Entry, Errno, Files, Kind},
        kube::process,
        units,
        world::World,
    },
    remote::{
        etcd::{Version, ids::cluster_id, wal::StoredMember},
        op::{FirstMember, Owner, RestoreOp, UnitVerb, staged},
        script::etcd_version,
    },
};

/// etcd's number for the alarm about members whose data differs.
const CORRUPT: i32 = 2;

pub fn run(world: &mut World, name: &HostName, op: &RestoreOp) -> Result<(), Done> {
    let Some(files) = world.hosts.get_mut(name).map(|host| &mut host.files) else { return Ok(()) };
    match op {
        RestoreOp::CopyTools { image, bin, .. } => copy_tools(files, image, bin).map_err(cannot_write(bin))?,
        RestoreOp::SnapshotOfData { member, path, .. } => snapshot_of_data(world, name, member, path)?,
        RestoreOp::Stage { bin, snapshot, data, member, count, clears_corrupt, .. } => {
            check_depth(&[&staged(data)])?;
            files.remove(&staged(data)).map_err(cannot_write(data))?;
            files.remove(count).map_err(cannot_write(count))?;
            let mut database = restored(files, bin, snapshot, member)?;
            if std::mem::take(&mut database.alarms).iter().any(|(_, kind)| *kind == CORRUPT) && !clears_corrupt {
                return Err(Done::failed(1, "this data has a CORRUPT alarm\n"));
            }
            if let Err(why) = stage(files, data, &database, &member.owner) {
                // The trap in the shell script does this.
                let _ = files.remove(&staged(data));
                return Err(cannot_write(&staged(data))(why));
            }
        }
        RestoreOp::TestStaged { data, count, .. } => {
            let database = Database::parse(&files.read(&staged(data).join(disk::DATABASE)).unwrap_or_default());
            let database = database.ok_or_else(|| Done::failed(1, "etcd does not start on this data\n"))?;
            write(files, count, format!("{}\n", database.store.all().count()).into(), 0o600)
                .map_err(cannot_write(count))?;
        }
        RestoreOp::WriteRevision { data, offset, revision } => {
            write_revision(files, &staged(data).join(disk::DATABASE), *offset, *revision)
                .ok_or_else(|| Done::failed(1, ""))?;
        }
        RestoreOp::DropStaged { data } => {
            check_depth(&[&staged(data)])?;
            files.remove(&staged(data)).map_err(cannot_write(data))?;
        }
        RestoreOp::Place { data, kept, .. } => {
            let new = staged(data).join("member");
            if !files.is_dir(&new) {
                return Err(Done::failed(1, ""));
            }
            swap(files, data, &new, kept)?;
            files.remove(&staged(data)).map_err(cannot_write(data))?;
        }
        RestoreOp::Unplace { data, kept, .. } => {
            files.make_dirs(&staged(data), 0o700).map_err(cannot_write(data))?;
            swap(files, data, kept, &staged(data).join("member"))?;
        }
        RestoreOp::EndProcess { pid, start, .. } => process::kill(world, name, |p| p.pid == *pid && p.start == *start),
        RestoreOp::KillUnit { unit } => {
            for verb in [UnitVerb::Disable, UnitVerb::Stop, UnitVerb::ResetFailed] {
                units::systemctl(world, name, verb, unit);
            }
        }
        RestoreOp::LaunchUnit { unit } => launch(world, name, unit)?,
    }
    Ok(())
}

fn cannot_write(path: &Path) -> impl Fn(Errno) -> Done + use<> {
    complain(format!("cannot write '{}'", path.display()))
}

fn write(files: &mut Files, path: &Path, bytes: Vec<u8>, mode: u32) -> Result<(), Errno> {
    files.make_dirs(path.parent().unwrap_or(path), 0o700)?;
    files.put(path, bytes.into(), mode, Owner::root())
}

fn copy_tools(files: &mut Files, image: &str, bin: &Path) -> Result<(), Errno> {
    let version = image.rsplit(':').next().and_then(Version::parse).unwrap_or(Version(3, 6, 0));
    for program in ["etcdutl", "etcdctl", "etcd"].into_iter().skip((version < Version(3, 5, 0)).into()) {
        write(files, &bin.join(program), tools::binary(program, &version.to_string(), 0).into(), 0o700)?;
    }
    Ok(())
}

fn snapshot_of_data(world: &mut World, name: &HostName, member: &Path, path: &Path) -> Result<(), Done> {
    let file = world.hosts.get(name).and_then(|host| disk::read(world, host, &member.join("snap/db")));
    let Some((file, host)) = file.zip(world.hosts.get_mut(name)) else {
        return Err(complain(format!("cp: cannot stat '{}'", member.display()))(Errno::NotThere));
    };
    write(&mut host.files, path, database::with_sum(file.into()), 0o600).map_err(cannot_write(path))
}

/// The data of a snapshot, with one member, and compacted.
fn restored(files: &Files, bin: &Path, snapshot: &Path, first: &FirstMember) -> Result<Database, Done> {
    let failed = |tool: Done| tools::cannot_restore(snapshot, &tool.stderr);
    let bytes = files.read(snapshot).unwrap_or_default();
    let version = files.text(bin.join("etcd")).and_then(|text| etcd_version::parse(&text));
    let version = version.ok_or_else(|| Done::failed(1, format!("cannot run {}\n", bin.join("etcd").display())))?;
    let can_raise = version >= Version(3, 5, 10) || (Version(3, 4, 27)..Version(3, 5, 0)).contains(&version);
    if can_raise {
        tools::status(files, snapshot, false).map_err(failed)?;
    }
    tools::status(files, snapshot, true).map_err(failed)?;
    let mut database = Database::parse(&bytes).unwrap_or_default();
    database.store.compacted = if can_raise { first.revision } else { database.store.revision };
    database.members = vec![Member::new(first.peer_urls.clone(), &first.token, None)];
    Ok(database)
}

fn stage(files: &mut Files, data: &Path, database: &Database, owner: &Owner) -> Result<(), Errno> {
    if !files.is_dir(data) {
        files.make_dirs(data, 0o700)?;
        files.set(data, 0o700, owner)?;
    }
    let member = database.members[0].id;
    disk::create(files, &staged(data), StoredMember { cluster: cluster_id([member]), member }, Some(database), owner)
}

fn write_revision(files: &mut Files, path: &Path, offset: u64, revision: i64) -> Option<()> {
    files.writable().ok()?;
    let mut bytes = files.read(path).ok()?.to_vec();
    *bytes.get_mut(usize::try_from(offset).ok()?..)?.first_chunk_mut()? = revision.to_be_bytes();
    let entry = Entry { kind: Kind::File(bytes.into()), ..files.entry(path)?.clone() };
    files.lay(&files.real(path)?, entry);
    Some(())
}

/// Moves the directory `member` to `old`, and `new` into its place, as far as they exist.
fn swap(files: &mut Files, data: &Path, new: &Path, old: &Path) -> Result<(), Done> {
    let member = &*data.join("member");
    for (from, to) in [(member, old), (new, member)] {
        if files.followed(from).is_none() {
            continue;
        }
        let what = format!("mv: cannot move '{}' to '{}'", from.display(), to.display());
        if !files.children(to).is_empty() {
            return Err(Done::failed(1, format!("{what}: Directory not empty\n")));
        }
        files.rename(from, to).map_err(complain(what))?;
    }
    Ok(())
}

fn launch(world: &mut World, name: &HostName, unit: &str) -> Result<(), Done> {
    // A new kubelet knows no earlier failures of its pods.
    if !world.kube.kubelets.contains_key(name) {
        process::kill(world, name, |pod| !pod.exists());
    }
    units::systemctl(world, name, UnitVerb::ResetFailed, unit);
    match units::systemctl(world, name, UnitVerb::Start, unit) {
        (0, _) => Ok(()),
        (status, stderr) => Err(Done::failed(status, stderr)),
    }
}
