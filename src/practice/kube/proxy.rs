//! nginx as a unit or a static pod, on the loopback interface of its host.

use std::{
    path::{Path, PathBuf},
    time::Duration,
};

use super::docker::{self, CONF, Container, State};
use crate::{
    cluster::HostName,
    practice::{host::Host, ops::Done, world::World},
    remote::op::sha256_hex,
};

/// Main process of such an nginx.
#[derive(Debug, Clone)]
pub struct Main {
    pub pid: u32,
    /// `None` in a static pod.
    pub unit: Option<String>,
    pub executable: String,
    pub args: Vec<String>,
}

/// Whether a program is nginx, under any name.
pub(super) fn is_nginx(host: &Host, program: &str) -> bool {
    let version = super::layout::says(&host.files.read(program.as_ref()).unwrap_or_default());
    version.is_some_and(|version| version.starts_with("nginx version"))
}

fn start(world: &mut World, host: &HostName, conf: PathBuf, main: Main) -> Result<(), String> {
    let name = main.executable.rsplit('/').next().unwrap_or_default().to_owned();
    let mut proxy = Container::new(name, conf);
    proxy.main = Some(main);
    world.kube.containers.insert(host.clone(), proxy);
    check(world, host)?;
    docker::restart(world, host);
    Ok(())
}

pub(super) fn start_unit(world: &mut World, host: &HostName, unit: &str, program: &str) -> Result<(), String> {
    let Some(state) = world.hosts.get(host).and_then(|host| host.units.get(unit)) else { return Ok(()) };
    let conf = state.args.split_whitespace().skip_while(|word| *word != "-c").nth(1).unwrap_or(CONF).into();
    let main = Main { pid: state.pid, unit: Some(unit.into()), executable: program.into(), args: state.words() };
    start(world, host, conf, main)
}

/// The pod mounts the directory of its file at the same path.
pub(super) fn start_pod(world: &mut World, host: &HostName, pid: u32) -> Result<(), String> {
    let args = vec!["-g".into(), "daemon off;".into()];
    start(world, host, CONF.into(), Main { pid, unit: None, executable: "/usr/sbin/nginx".into(), args })
}

/// Stops the nginx of a host if its process has ended.
pub(super) fn stop_if(world: &mut World, host: &HostName, has_ended: impl Fn(&Main) -> bool) {
    if let Some(proxy) = world.kube.containers.get_mut(host).filter(|c| c.main.as_ref().is_some_and(&has_ended)) {
        proxy.state = State::Exited;
    }
}

/// `nginx -t`.
pub fn check(world: &World, name: &HostName) -> Result<(), String> {
    let Some((host, proxy)) = world.hosts.get(name).zip(world.kube.containers.get(name)) else { return Ok(()) };
    let missing =
        |path: &Path| format!("nginx: [emerg] open() \"{}\" failed (2: No such file or directory)", path.display());
    let text = host.files.text(&proxy.conf).ok_or_else(|| missing(&proxy.conf))?;
    let log = text.split_whitespace().skip_while(|word| *word != "error_log").nth(1).map(Path::new);
    if let Some(log) = log.filter(|log| log.is_absolute() && !log.parent().is_some_and(|dir| host.files.is_dir(dir))) {
        return Err(missing(log));
    }
    proxy.read_conf(&text).map(drop)
}

/// Makes a running nginx read its file.
pub fn reload(world: &mut World, name: &HostName) {
    if let Some((host, proxy)) = world.hosts.get(name).zip(world.kube.containers.get_mut(name)) {
        proxy.seen = host.files.read(&proxy.conf).unwrap_or_default();
        proxy.started = host.epoch_ms();
    }
    docker::reload(world, name);
}

/// Output of [`Look::Proxies`](crate::remote::Look::Proxies). banister finds the runbook's container by its name.
pub fn list(world: &World, host: &Host) -> Done {
    let Some(proxy) = world.kube.containers.get(&host.name).filter(|proxy| proxy.runs()) else {
        return Done::default();
    };
    let Some(Main { pid, unit, executable, args }) = &proxy.main else { return Done::default() };
    let id = sha256_hex(format!("{} {pid}", host.name).as_bytes());
    let place = match unit {
        Some(unit) => format!("cgroup /system.slice/{unit}.service"),
        None => format!("cgroup /kubepods/burstable/pod{}/{id}\nmount 8:1 /etc/nginx /etc/nginx", &id[..32]),
    };
    let age = u64::try_from(host.epoch_ms() / 1000 - proxy.started / 1000).unwrap_or(0);
    let start = host.start_ticks(Duration::MAX).saturating_sub(age * 100);
    let title = format!("nginx: master process {executable} {}", args.join(" "));
    Done::out(format!(
        "proxy nginx {pid}\nuid 0\n{place}\nexe {executable}\ncwd /\narg {title}\nstart {start}\nhost 8:1 / /\n"
    ))
}
