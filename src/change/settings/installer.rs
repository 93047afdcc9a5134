//! The lines that give an installer the same settings, so that its next run keeps them.

use serde_json::{Value, json};

use crate::{
    formats::{manifest_mount::Mount, secrets::masked},
    inspect::{installer::Installer, settings::Key},
    remote::Program,
};

/// One task for the operator for each setting, and for each mount of a static pod. A setting without a value was removed.
pub fn installer_lines(
    installer: Installer,
    settings: &[(Key, Option<Value>)],
    mounts: &[(Program, Mount)],
) -> Vec<String> {
    let name = installer.name();
    let setting = |(key, value): &(Key, Option<Value>)| {
        let place = place_of(installer, key.program);
        match value {
            Some(value) => {
                tr!("For {name}, add `{line}` to {place}.", name, line = masked(&line_of(installer, key, value)), place)
            }
            None => tr!("For {name}, remove {setting} from {place}.", name, setting = key.name, place),
        }
    };
    let mount = |(program, mount): &(Program, Mount)| {
        let place = match (installer, program) {
            (Installer::Kubespray, Program::Apiserver) => "apiserver_extra_volumes",
            (Installer::Kubespray, Program::ControllerManager) => "controller_manager_extra_volumes",
            (Installer::Kubespray, Program::Scheduler) => "scheduler_extra_volumes",
            _ => {
                return tr!(
                    "{name} has no setting for the mount of {path}, so repeat this command after each upgrade.",
                    name,
                    path = mount.path
                );
            }
        };
        let volume = mount
            .path
            .rsplit('/')
            .next()
            .unwrap_or_default()
            .replace(|c: char| !c.is_ascii_alphanumeric(), "-")
            .to_lowercase();
        let line =
            json!({ "name": volume, "hostPath": mount.path, "mountPath": mount.path, "readOnly": !mount.is_writable });
        tr!("For {name}, add `{line}` to {place}.", name, line = format!("- {line}"), place)
    };
    settings.iter().map(setting).chain(mounts.iter().map(mount)).collect()
}

fn place_of(installer: Installer, program: Program) -> String {
    let name = program.name();
    match (installer, program) {
        (Installer::Kubespray, Program::Apiserver) => "kube_kubeadm_apiserver_extra_args".into(),
        (Installer::Kubespray, Program::ControllerManager) => "kube_kubeadm_controller_extra_args".into(),
        (Installer::Kubespray, Program::Scheduler) => "kube_kubeadm_scheduler_extra_args".into(),
        (Installer::Kubespray, Program::Etcd) => "etcd_extra_vars".into(),
        (Installer::Kubespray, Program::Kubelet) => "kubelet_config_extra_args".into(),
        (Installer::Kubespray, _) => "group_vars/k8s_cluster".into(),
        (Installer::Kubeasz, Program::Etcd) => "roles/etcd/templates/etcd.service.j2".into(),
        (Installer::Kubeasz, Program::Kubelet | Program::Proxy) => {
            format!("roles/kube-node/templates/{name}-config.yaml.j2")
        }
        (Installer::Kubeasz, _) => format!("roles/kube-master/templates/{name}.service.j2"),
        (Installer::KubeKey, Program::Apiserver) => "spec.kubernetes.apiserverArgs".into(),
        (Installer::KubeKey, Program::ControllerManager) => "spec.kubernetes.controllerManagerArgs".into(),
        (Installer::KubeKey, Program::Scheduler) => "spec.kubernetes.schedulerArgs".into(),
        (Installer::KubeKey, Program::Etcd) => "spec.etcd".into(),
        (Installer::KubeKey, Program::Kubelet) => "spec.kubernetes.kubeletConfiguration".into(),
        (Installer::KubeKey, _) => "spec.kubernetes.kubeProxyConfiguration".into(),
    }
}

/// `metricsBindAddress` becomes `metrics_bind_address`.
fn snake_case(name: &str) -> String {
    let starts_word = |at: usize, own: char| {
        own.is_ascii_uppercase() && name[..at].ends_with(|before: char| before.is_ascii_lowercase())
    };
    let all: String = name
        .char_indices()
        .flat_map(|(at, own)| starts_word(at, own).then_some('_').into_iter().chain([own]))
        .collect();
    all.replace(['.', '-'], "_").to_ascii_lowercase()
}

fn line_of(installer: Installer, key: &Key, value: &Value) -> String {
    let (name, text) = (&key.name, value.as_str().unwrap_or_default());
    match (installer, key.program) {
        (Installer::Kubespray, Program::Etcd) => format!("ETCD_{}: {value}", snake_case(name).to_ascii_uppercase()),
        // kubespray leaves out the section of the rules in the names of its variables.
        (Installer::Kubespray, Program::Proxy) => {
            let short =
                ["iptables.", "ipvs.", "clientConnection."].iter().find_map(|section| name.strip_prefix(section));
            let prefix = if name.starts_with("clientConnection.") { "client_" } else { "" };
            format!("kube_proxy_{prefix}{}: {value}", snake_case(short.unwrap_or(name)))
        }
        (_, Program::Kubelet | Program::Proxy) => {
            let path = key.path();
            let nested = path[1..].iter().rev().fold(value.clone(), |inner, key| json!({ key: inner }));
            format!("{}: {nested}", path[0])
        }
        (Installer::Kubespray, _) => format!("{name}: {value}"),
        (Installer::Kubeasz, _) => format!("--{name}={text} \\"),
        (Installer::KubeKey, Program::Etcd) => {
            let capital = |word: &str| word[..1].to_uppercase() + &word[1..];
            let words = name.split('-').filter(|word| !word.is_empty()).enumerate();
            format!(
                "{}: {text}",
                words.map(|(at, word)| if at == 0 { word.to_owned() } else { capital(word) }).collect::<String>()
            )
        }
        (Installer::KubeKey, _) => format!("- {name}={text}"),
    }
}
