//! The static pods that kubeadm creates from its settings. kubeadm cannot show them without writing files, so this follows
//! `phases/controlplane` and `phases/etcd` in the source of 1.20 to 1.36.

use std::{
    collections::BTreeMap,
    ops::RangeInclusive,
    path::{Path, PathBuf},
};

use serde_json::Value;

use super::{
    is_trust_store,
    settings::{Settings, text},
};
use crate::{
    formats::{flags::flags, yaml_edit::field},
    inspect::StaticPod,
    remote::{clean, script::processes::Program},
};

const APISERVER: &str = "kube-apiserver";
const CONTROLLER_MANAGER: &str = "kube-controller-manager";
const SCHEDULER: &str = "kube-scheduler";
const ETCD: &str = "etcd";

/// Components whose manifests exist before kubelet starts. That of etcd comes with its member.
pub const CONTROL_PLANE: [Program; 3] = [Program::Apiserver, Program::ControllerManager, Program::Scheduler];

/// Minor versions whose defaults are known. Others can lack some.
const KNOWN: RangeInclusive<u32> = 20..=36;

/// Flags with the name or address of their host, or with the members of etcd at some time.
const OWN_FLAGS: [&str; 9] = [
    "advertise-address",
    "etcd-servers",
    "name",
    "advertise-client-urls",
    "listen-client-urls",
    "initial-advertise-peer-urls",
    "listen-peer-urls",
    "initial-cluster",
    "initial-cluster-state",
];

/// Defaults that only some versions of kubeadm and etcd have.
const VERSIONED_FLAGS: [(&str, &str); 12] = [
    ("insecure-port", "0"),
    ("port", "0"),
    ("feature-gates", "IPv6DualStack=true"),
    ("feature-gates", "IPv6DualStack=false"),
    ("node-cidr-mask-size", "24"),
    ("listen-metrics-urls", "http://127.0.0.1:2381"),
    ("listen-metrics-urls", "http://[::1]:2381"),
    ("snapshot-count", "10000"),
    ("feature-gates", "InitialCorruptCheck=true"),
    ("watch-progress-notify-interval", "5s"),
    ("experimental-initial-corrupt-check", "true"),
    ("experimental-watch-progress-notify-interval", "5s"),
];

/// kubeadm mounts this directory, unless a flag names another one.
const FLEX_VOLUMES: &str = "/usr/libexec/kubernetes/kubelet-plugins/volume/exec";

/// Default flags, separated by spaces. `{pki}` is the certificate directory.
const APISERVER_FLAGS: &str = "--allow-privileged=true --client-ca-file={pki}/ca.crt \
    --enable-admission-plugins=NodeRestriction --enable-bootstrap-token-auth=true --etcd-cafile={pki}/etcd/ca.crt \
    --etcd-certfile={pki}/apiserver-etcd-client.crt --etcd-keyfile={pki}/apiserver-etcd-client.key \
    --kubelet-client-certificate={pki}/apiserver-kubelet-client.crt \
    --kubelet-client-key={pki}/apiserver-kubelet-client.key \
    --kubelet-preferred-address-types=InternalIP,ExternalIP,Hostname \
    --proxy-client-cert-file={pki}/front-proxy-client.crt --proxy-client-key-file={pki}/front-proxy-client.key \
    --requestheader-allowed-names=front-proxy-client --requestheader-client-ca-file={pki}/front-proxy-ca.crt \
    --requestheader-extra-headers-prefix=X-Remote-Extra- --requestheader-group-headers=X-Remote-Group \
    --requestheader-username-headers=X-Remote-User --service-account-key-file={pki}/sa.pub \
    --service-account-signing-key-file={pki}/sa.key --tls-cert-file={pki}/apiserver.crt \
    --tls-private-key-file={pki}/apiserver.key";

const CONTROLLER_MANAGER_FLAGS: &str = "--client-ca-file={pki}/ca.crt --cluster-signing-cert-file={pki}/ca.crt \
    --cluster-signing-key-file={pki}/ca.key --controllers=*,bootstrapsigner,tokencleaner \
    --requestheader-client-ca-file={pki}/front-proxy-ca.crt --root-ca-file={pki}/ca.crt \
    --service-account-private-key-file={pki}/sa.key --use-service-account-credentials=true";

const ETCD_FLAGS: &str = "--cert-file={pki}/etcd/server.crt --client-cert-auth=true --key-file={pki}/etcd/server.key \
    --peer-cert-file={pki}/etcd/peer.crt --peer-client-cert-auth=true --peer-key-file={pki}/etcd/peer.key \
    --peer-trusted-ca-file={pki}/etcd/ca.crt --trusted-ca-file={pki}/etcd/ca.crt";

/// Flags and mounts of a component without `extraArgs` and `extraVolumes`.
#[derive(Default)]
struct Defaults {
    words: Vec<String>,
    /// Paths by the names of their volumes. Each is the same on the host and in the container.
    volumes: BTreeMap<&'static str, String>,
}

impl Defaults {
    fn with(list: &str, pki: &str) -> Self {
        Self { words: list.split_whitespace().map(|word| word.replace("{pki}", pki)).collect(), ..Self::default() }
    }

    fn flag(&mut self, name: &str, value: &str) {
        self.words.push(format!("--{name}={value}"));
    }

    /// Adds what the controller-manager and the scheduler have in common.
    fn client_of_api(&mut self, kubeconfig: &str) {
        for name in ["kubeconfig", "authentication-kubeconfig", "authorization-kubeconfig"] {
            self.flag(name, kubeconfig);
        }
        self.flag("bind-address", "127.0.0.1");
        self.flag("leader-elect", "true");
        self.volumes.insert("kubeconfig", kubeconfig.to_owned());
    }
}

/// The path of a component's section in the `ClusterConfiguration`.
pub fn section_of(component: &str) -> &'static [&'static str] {
    match component {
        APISERVER => &["apiServer"],
        CONTROLLER_MANAGER => &["controllerManager"],
        SCHEDULER => &["scheduler"],
        _ => &["etcd", "local"],
    }
}

impl Settings {
    /// The setting at a JSON pointer, or kubeadm's default.
    pub(super) fn or<'a>(&'a self, pointer: &str, default: &'a str) -> &'a str {
        self.all.pointer(pointer).and_then(text).unwrap_or(default)
    }

    pub(super) fn section(&self, component: &str) -> &Value {
        field(&self.all, section_of(component))
    }

    /// The value that kubeadm gives a flag unless `extraArgs` has one.
    pub fn default_flag(&self, program: Program, name: &str, api_port: u16) -> Option<String> {
        let versioned = VERSIONED_FLAGS
            .iter()
            .find(|(flag, _)| program == Program::Etcd && *flag == name && name == "listen-metrics-urls");
        flags(&self.defaults(program.name(), api_port).words)
            .remove(name)
            .or(versioned.map(|(_, value)| (*value).to_owned()))
    }

    /// Whether kubeadm mounts a path without an entry in `extraVolumes`.
    pub fn mounts_by_default(&self, program: Program, path: &str) -> bool {
        is_trust_store(path.as_ref()) || self.defaults(program.name(), 0).volumes.values().any(|own| own == path)
    }

    /// Whether kubeadm generates the manifest of a program. It does not for an external etcd.
    pub fn generates(&self, program: Program) -> bool {
        CONTROL_PLANE.contains(&program) || (program == Program::Etcd && self.all["etcd"]["external"].is_null())
    }

    /// Names and values. They are a list since v1beta4, and a map before.
    pub fn extra_args(&self, component: &str) -> Vec<(&str, &str)> {
        let args = &self.section(component)["extraArgs"];
        let list = args.as_array().into_iter().flatten().filter_map(|arg| Some((arg["name"].as_str()?, &arg["value"])));
        let map = args.as_object().into_iter().flatten().map(|(name, value)| (name.as_str(), value));
        list.chain(map).map(|(name, value)| (name, value.as_str().unwrap_or_default())).collect()
    }

    fn defaults(&self, component: &str, api_port: u16) -> Defaults {
        let pki = self.or("/certificatesDir", "/etc/kubernetes/pki").trim_end_matches('/');
        let services = self.or("/networking/serviceSubnet", "10.96.0.0/12");
        let mut pod;
        match component {
            APISERVER => {
                pod = Defaults::with(APISERVER_FLAGS, pki);
                let domain = self.or("/networking/dnsDomain", "cluster.local");
                pod.flag("service-account-issuer", &format!("https://kubernetes.default.svc.{domain}"));
                pod.flag("service-cluster-ip-range", services);
                pod.flag("secure-port", &api_port.to_string());
                for (flag, key) in
                    [("etcd-cafile", "caFile"), ("etcd-certfile", "certFile"), ("etcd-keyfile", "keyFile")]
                {
                    let Some(path) = text(&self.all["etcd"]["external"][key]).map(Path::new) else { continue };
                    pod.flag(flag, &path.to_string_lossy());
                    let dir = path.parent().filter(|dir| !dir.starts_with(pki));
                    pod.volumes.extend(dir.map(|dir| (flag, dir.display().to_string())));
                }
                if self.extra_args(component).iter().all(|(name, _)| *name != "authorization-config") {
                    pod.flag("authorization-mode", "Node,RBAC");
                }
                pod.volumes.insert("k8s-certs", pki.to_owned());
            }
            CONTROLLER_MANAGER => {
                pod = Defaults::with(CONTROLLER_MANAGER_FLAGS, pki);
                pod.client_of_api("/etc/kubernetes/controller-manager.conf");
                pod.flag("cluster-name", self.or("/clusterName", "kubernetes"));
                if let Some(pods) = text(&self.all["networking"]["podSubnet"]) {
                    pod.flag("allocate-node-cidrs", "true");
                    pod.flag("cluster-cidr", pods);
                    pod.flag("service-cluster-ip-range", services);
                }
                pod.volumes.insert("k8s-certs", pki.to_owned());
            }
            SCHEDULER => {
                pod = Defaults::default();
                pod.client_of_api("/etc/kubernetes/scheduler.conf");
            }
            _ => {
                pod = Defaults::with(ETCD_FLAGS, pki);
                let data = self.or("/etcd/local/dataDir", "/var/lib/etcd");
                pod.flag("data-dir", data);
                pod.volumes.extend([("etcd-data", data.to_owned()), ("etcd-certs", format!("{pki}/etcd"))]);
            }
        }
        pod
    }

    /// Without its tag.
    fn image(&self, component: &str) -> String {
        let usual = self.or("/imageRepository", "registry.k8s.io");
        let repository = if component == ETCD { self.or("/etcd/local/imageRepository", usual) } else { usual };
        clean::line(&format!("{repository}/{component}"))
    }

    /// The pod that kubeadm would create in place of this one, without the flags that are the host's own.
    pub(super) fn pod(&self, running: &StaticPod, api_port: u16) -> StaticPod {
        let component = running.component.as_str();
        let Defaults { words, mut volumes } = self.defaults(component, api_port);
        let extra = self.extra_args(component);
        let mut all = flags(&words);
        if self.minor().is_none_or(|minor| !KNOWN.contains(&minor)) {
            all.retain(|flag, _| running.flags.contains_key(flag));
        }
        // Without the key of the CA, kubeadm leaves them empty.
        for (flag, value) in
            running.flags.iter().filter(|(flag, value)| flag.starts_with("cluster-signing-") && value.is_empty())
        {
            all.insert(flag.clone(), value.clone());
        }
        all.extend(flags(&extra.iter().map(|(name, value)| format!("--{name}={value}")).collect::<Vec<_>>()));
        let mut mounts = BTreeMap::new();
        for volume in self.section(component)["extraVolumes"].as_array().into_iter().flatten() {
            let [name, inside, on_host] =
                ["name", "mountPath", "hostPath"].map(|key| volume[key].as_str().unwrap_or_default());
            volumes.retain(|default, _| *default != name);
            mounts.insert(PathBuf::from(inside), PathBuf::from(on_host));
        }
        mounts.extend(volumes.into_values().map(|path| (PathBuf::from(&path), PathBuf::from(path))));
        StaticPod {
            flags: all,
            mounts: mounts.into_iter().collect(),
            image: self.image(component),
            ..StaticPod::default()
        }
    }
}

/// Whether a flag with this value is the same on all masters, whichever version of kubeadm has written it.
pub fn is_compared_flag(name: &str, value: &str) -> bool {
    !OWN_FLAGS.contains(&name) && !VERSIONED_FLAGS.contains(&(name, value))
}

/// Whether kubeadm mounts this directory depending on its version and on the host's distribution.
pub fn is_system_mount(pod: &StaticPod, inside: &Path) -> bool {
    let flex = pod.flags.get("flex-volume-plugin-dir").map_or(FLEX_VOLUMES, String::as_str);
    is_trust_store(inside) || inside == Path::new(flex)
}

#[cfg(test)]
mod tests;
