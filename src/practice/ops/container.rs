//! Operations on docker, on nginx in a container, and on the apiserver's pod.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
    time::Duration,
};

use super::{Done, complain, components, files, sh};
use crate::{
    cluster::HostName,
    practice::{
        files::{Errno, Files},
        host::{Host, Power},
        kube::{
            docker::{self, Container},
            process,
        },
        world::{Shared, World},
    },
    remote::{
        op::sha256_hex,
        script::{container::parked, processes::Program},
    },
};

/// Fails if docker does not answer on a host.
fn check_docker(world: &World, host: &Host) -> Result<(), Done> {
    if host.program("docker").is_none() {
        return Err(Done::failed(1, sh(1, "docker: not found")));
    }
    if docker::active(world, &host.name) {
        return Ok(());
    }
    let why = "Cannot connect to the Docker daemon at unix:///var/run/docker.sock. Is the docker daemon running?\n";
    Err(Done::failed(1, why))
}

fn find<'a>(world: &'a World, host: &HostName, container: &str) -> Option<&'a Container> {
    world.kube.containers.get(host).filter(|c| c.name == container)
}

/// Whether a container sees this file of the host.
fn sees(host: &Host, container: &Container, file: &Path) -> bool {
    let real = |p: &Path| host.files.real(p).unwrap_or_else(|| p.to_owned());
    real(file) == real(&container.conf)
}

pub fn state(world: &World, host: &Host, container: &str, file: &Path) -> Result<Done, Done> {
    // `docker inspect` prints an empty line if it finds nothing.
    check_docker(world, host).map_err(|failure| Done { stdout: b"\n".to_vec(), ..failure })?;
    let Some(found) = find(world, &host.name, container) else { return Ok(Done::out("\nstate absent\n")) };
    let started = jiff::Timestamp::from_millisecond(found.started).unwrap_or_default();
    let mut out = format!("state {}\nstarted {started}\n", found.word());
    if sees(host, found, file) {
        let sum = if found.runs() { sha256_hex(&found.seen) } else { "-".into() };
        let _ = writeln!(out, "sees {sum} {}", docker::CONF);
    }
    Ok(Done::out(out))
}

pub fn nginx_test(world: &World, name: &HostName, container: &str, file: &Path, content: &str) -> Result<Done, Done> {
    let Some(host) = world.hosts.get(name) else { return Ok(Done::default()) };
    let file = files::target_file(&host.files, file)?;
    host.files.writable().map_err(|e| files::no_temporary(&file, e))?;
    if host.files.entry(&file).is_none() {
        return Err(complain(format!("cp: cannot stat '{}'", file.display()))(Errno::NotThere));
    }
    if host.files.free == 0 {
        return Err(complain("cat: write error")(Errno::NoSpace));
    }
    check_docker(world, host)?;
    let unseen = format!("container {container} does not see {}\n", file.display());
    let Some(found) = find(world, name, container) else {
        return Err(Done::failed(1, format!("Error: No such object: {container}\n{unseen}")));
    };
    if !sees(host, found, &file) {
        return Err(Done::failed(1, unseen));
    }
    let conf = docker::CONF;
    let failed = |why: String| Done::failed(1, format!("{why}\nnginx: configuration file {conf} test failed\n"));
    found.read_conf(content).map_err(failed)?;
    let stderr = format!(
        "nginx: the configuration file {conf} syntax is ok\nnginx: configuration file {conf} test is successful\n"
    );
    Ok(Done { stderr, ..Done::default() })
}

pub fn restart(world: &mut World, name: &HostName, container: &str) -> Result<(), Done> {
    let Some(host) = world.hosts.get(name) else { return Ok(()) };
    check_docker(world, host)?;
    if find(world, name, container).is_none() {
        return Err(Done::failed(1, format!("Error response from daemon: No such container: {container}\n")));
    }
    docker::restart(world, name);
    Ok(())
}

/// Errors of docker are on standard output, too.
pub fn log(world: &World, host: &Host, container: &str, lines: u32) -> Result<Done, Done> {
    let failed = |why: String| Done { status: 1, ..Done::out(why) };
    check_docker(world, host).map_err(|failure| failed(failure.stderr))?;
    let found = find(world, &host.name, container);
    let found = found.ok_or_else(|| failed(format!("Error: No such container: {container}\n")))?;
    let skipped = found.log.len().saturating_sub(lines as usize);
    Ok(Done::out(found.log[skipped..].iter().flat_map(|l| [l.as_str(), "\n"]).collect::<String>()))
}

pub fn unpark(host: &mut Host, manifest: &Path) -> Result<(), Done> {
    let parked = parked(manifest);
    if host.files.followed(&parked).is_some() {
        return rename(&mut host.files, &parked, manifest);
    }
    if host.files.read(manifest).is_ok() { Ok(()) } else { Err(Done::failed(1, "")) }
}

fn rename(files: &mut Files, from: &Path, to: &Path) -> Result<(), Done> {
    files.rename(from, to).map_err(|e| match e {
        Errno::NotThere => complain(format!("mv: cannot stat '{}'", from.display()))(e),
        e => complain(format!("mv: cannot move '{}' to '{}'", from.display(), to.display()))(e),
    })
}

/// Simulates the script of [`Do::RestartPod`](crate::remote::Do::RestartPod). It continues if the
/// connection breaks, and ends early only if the host goes down.
pub async fn restart_pod(shared: Shared, name: HostName, manifest: PathBuf, program: Program, seconds: u64) -> Done {
    let parked = parked(&manifest);
    let moved = shared.lock().hosts.get_mut(&name).map_or(Ok(()), |h| rename(&mut h.files, &manifest, &parked));
    if let Err(failure) = moved {
        return failure;
    }
    let clock = shared.clock();
    let until = clock.now() + Duration::from_secs(seconds);
    let signals_at = clock.now() + Duration::from_secs(if program == Program::Apiserver { 50 } else { 5 });
    loop {
        shared.awake(&name).await;
        {
            let mut world = shared.lock();
            if clock.now() >= signals_at && world.kube.kubelets.contains_key(&name) {
                process::restart(&mut world, &name, |one| !one.is_unit && one.program() == program.name());
            }
            let runs = !components::list(&world, &name, &[program]).stdout.is_empty();
            let host = world.hosts.get_mut(&name).filter(|h| h.power != Power::Down);
            let Some(host) = host else { return Done::default() };
            if !runs || clock.now() >= until {
                let restored = rename(&mut host.files, &parked, &manifest);
                let why = format!("{} still runs after {seconds} s; check the journal of kubelet\n", program.name());
                return if runs { Done::failed(1, why) } else { restored.err().unwrap_or_default() };
            }
        }
        clock.sleep(Duration::from_secs(1)).await;
    }
}
