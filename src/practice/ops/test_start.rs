//! The test start of a component, which judges its settings and changes nothing.

use std::{collections::BTreeMap, fmt::Write as _};

use bytes::Bytes;

use super::{Done, components};
use crate::{
    formats::flags::{flag, flags},
    practice::{
        etcd::config::Config,
        host::Host,
        kube::{
            kube_proxy,
            options::{Options, validate},
        },
        world::World,
    },
    remote::{Program, op::TestStart},
};

/// The flags that banister adds to a test start. Every real component has those that it gets.
const ADDED: &str = "advertise-address authentication-skip-lookup cert-dir config container-runtime-endpoint etcd-cafile \
                     etcd-servers tls-min-version version write-config-to";

/// The exit status and the log.
type Exit = (u32, String);

struct Trial<'a> {
    world: &'a World,
    host: &'a Host,
    test: &'a TestStart,
    options: &'a Options,
    /// The command line of the running process.
    running: Vec<String>,
}

pub fn run(world: &World, host: &Host, test: &TestStart) -> Done {
    let process = components::find(world, &host.name, &[test.program]).into_iter().find(|one| one.pid == test.pid);
    let Some((process, options)) = process.zip(Options::of(test.program.name())) else { return Done::not_there() };
    Done::out(match (Trial { world, host, test, options, running: process.args }).start() {
        Ok(log) => format!("started\n{log}\n"),
        Err((status, log)) => format!("exit {status}\n{log}\n"),
    })
}

impl Trial<'_> {
    fn read(&self, path: &str) -> Result<Bytes, String> {
        match self.test.files.iter().enumerate().find(|(at, _)| TestStart::path_of(*at) == path) {
            Some((_, content)) => Ok(content.expose().to_vec().into()),
            None => self.host.files.open(path.as_ref()),
        }
    }

    /// Returns the log of a process that keeps running.
    fn start(&self) -> Result<String, Exit> {
        let TestStart { program, arguments, without, .. } = self.test;
        if arguments.iter().any(|word| word == "--help") {
            return Err((0, self.options.help(&self.running)));
        }
        if *program == Program::Etcd {
            return self.start_etcd();
        }
        let running = flags(&self.running);
        let is_known = |name: &str| {
            self.options.has_flag(name) || running.contains_key(name) || ADDED.split(' ').any(|one| one == name)
        };
        if let Some(name) = flags(arguments).keys().find(|name| !is_known(name)) {
            return Err((1, format!("Error: unknown flag: --{name}")));
        }
        let kept = running.iter().filter(|(name, _)| !without.is_empty() && !without.contains(name));
        let args: Vec<_> = kept.map(|(name, value)| format!("--{name}={value}")).chain(arguments.clone()).collect();
        validate(program.name(), &args, |path| self.read(path)).map_err(|why| (1, format!("Error: {why}")))?;
        match (program, flag(&args, "config")) {
            (Program::Kubelet | Program::Proxy, Some(path)) => Err(self.load_config(path).unwrap_or_else(|exit| exit)),
            (Program::Kubelet | Program::Proxy, None) => Err((0, "Kubernetes".into())),
            (Program::Apiserver, _) if self.test.etcd_pid.is_none() => {
                let ca = flag(&args, "etcd-cafile").unwrap_or_default();
                Err((1, format!("Error: open {ca}: no such file or directory")))
            }
            _ => Ok("secure_serving.go:211] Serving securely on [::]".into()),
        }
    }

    fn start_etcd(&self) -> Result<String, Exit> {
        let arguments = &self.test.arguments;
        Config::of_flags(arguments, &BTreeMap::new())?;
        for (name, value) in flags(arguments) {
            if self.options.wrong_value(&name, &value).is_some() {
                return Err((2, format!("invalid value {value:?} for flag -{name}: parse error")));
            }
        }
        let millis = |name, default: u64| flag(arguments, name).and_then(|value| value.parse().ok()).unwrap_or(default);
        let (heartbeat, election) = (millis("heartbeat-interval", 100), millis("election-timeout", 1000));
        if election / 5 < heartbeat {
            let why = format!(
                "--election-timeout[{election}ms] should be at least as 5 times as --heartbeat-interval[{heartbeat}ms]"
            );
            return Err((1, format!("error verifying flags, {why}. See 'etcd --help'.")));
        }
        Ok("ready to serve client requests".into())
    }

    /// Both programs end after they have read their file: kubelet at its invalid TLS version, and kube-proxy after it has written
    /// its configuration.
    fn load_config(&self, path: &str) -> Result<Exit, Exit> {
        let failed = |why: String| (1, format!("Error: failed to load config file, path: {path}, error: {why}"));
        let is_kubelet = self.test.program == Program::Kubelet;
        let running = if is_kubelet {
            self.world.kube.kubelets.get(&self.host.name).map(|kubelet| kubelet.config.clone())
        } else {
            kube_proxy::on(self.world, &self.host.name).map(|proxy| proxy.config)
        };
        let file = self.read(path).map_err(failed)?;
        let mut log = String::new();
        for name in self.options.decode(&file, &running.unwrap_or_default()).map_err(failed)? {
            let _ = writeln!(
                log,
                r#""Using lenient decoding as strict decoding failed" err="strict decoding error: unknown field \"{name}\"""#
            );
        }
        Ok(if is_kubelet { (1, log + "Error: unknown tls version \"stop\"") } else { (0, log + "Wrote configuration") })
    }
}
