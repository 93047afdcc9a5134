use std::{path::Path, sync::Arc};

use async_trait::async_trait;

use super::*;
use crate::remote::{
    BoxStream, Io, Op, Output, Remote, Target,
    script::{processes::parse_processes, shell::NOT_THERE},
};

/// UIDs of pods, as kubelet makes them for a manifest and as the API makes them, and the ID of a container.
const STATIC: &str = "0123456789abcdef0123456789abcdef";
const UUID: &str = "0a1b2c3d-0000-4000-a000-0123456789ab";
const ID: &str = "5e0c3e2f5e0c3e2f5e0c3e2f5e0c3e2f5e0c3e2f5e0c3e2f5e0c3e2f5e0c3e2f";

/// Host with these processes and files.
struct Host {
    processes: String,
    files: &'static [(&'static str, &'static str)],
}

#[async_trait]
impl Remote for Host {
    async fn run(&self, _: &HostName, op: &Op, _: Io) -> Result<Output, RemoteError> {
        let found = match op {
            Op::Look(Look::Components { .. }) => Some(self.processes.clone()),
            Op::Look(Look::ListDir { dir }) => {
                let below = self.files.iter().filter_map(|(path, _)| Path::new(path).strip_prefix(dir).ok());
                Some(below.map(|name| format!("{}\n", name.display())).collect::<Vec<_>>().concat())
            }
            Op::Look(Look::ReadFile { path }) => {
                self.files.iter().find(|(known, _)| Path::new(known) == path).map(|(_, text)| (*text).to_owned())
            }
            other => panic!("{other:?}"),
        };
        let status = if found.is_some() { 0 } else { NOT_THERE };
        Ok(Output { status, stdout: found.unwrap_or_default().into(), stderr: String::new() })
    }

    async fn dial(&self, _: &HostName, _: Target) -> Result<BoxStream, RemoteError> {
        panic!("no connection is needed")
    }
}

/// Output for a process: its cgroup, its command line, and etcd's variables.
fn process(cgroup: &str, command: &str, env: &[&str]) -> String {
    let program = command.split(' ').next().and_then(|path| path.rsplit('/').next()).unwrap();
    let args = command.split(' ').map(|arg| format!("arg {arg}\n")).collect::<Vec<_>>().concat();
    let env = env.iter().map(|line| format!("env {line}\n")).collect::<Vec<_>>().concat();
    format!("process 7 70 {program}\ncgroup {cgroup}\nport 1\n{args}{env}")
}

/// Each component on one line: its program, how it runs, and the file that a flag names.
async fn read(processes: &[String], files: &'static [(&'static str, &'static str)]) -> Vec<String> {
    let host = Host { processes: processes.concat(), files };
    let found = read_running(&Reader::new(Arc::new(host)), &HostName::new("m1")).await.unwrap();
    let line = |component: &Component| {
        let flag = match component.program {
            Program::Etcd => "cert-file",
            Program::Apiserver => "etcd-certfile",
            Program::Kubelet => "kubeconfig",
            _ => "config",
        };
        let file = component.file(flag).map_or_else(|| "-".into(), |path| path.display().to_string());
        format!("{} {:?} {file}", component.program.name(), component.runs)
    };
    found.iter().map(line).collect()
}

#[tokio::test]
async fn kubeadm_with_containerd() {
    let pod = |uid: &str| {
        let slice = "/kubepods.slice/kubepods-burstable.slice/kubepods-burstable";
        format!("{slice}-pod{}.slice/cri-containerd-{ID}.scope", uid.replace('-', "_"))
    };
    let processes = [
        process(
            "/system.slice/kubelet.service",
            "/usr/bin/kubelet --bootstrap-kubeconfig=/etc/kubernetes/bootstrap-kubelet.conf --kubeconfig=/etc/kubernetes/kubelet.conf --config=/var/lib/kubelet/config.yaml",
            &[],
        ),
        process("/system.slice/containerd.service", "/usr/bin/containerd", &[]),
        process(
            &pod(STATIC),
            "etcd --cert-file=/etc/kubernetes/pki/etcd/server.crt --client-cert-auth=true --data-dir=/var/lib/etcd",
            &[],
        ),
        process(
            &pod(STATIC),
            "kube-apiserver --etcd-certfile=/etc/kubernetes/pki/apiserver-etcd-client.crt --etcd-servers=https://127.0.0.1:2379",
            &[],
        ),
        // Another etcd, which an application uses.
        process(&pod(UUID), "etcd --cert-file=/certs/server.crt", &[]),
    ];
    let files = &[
        ("/var/lib/kubelet/config.yaml", "kind: KubeletConfiguration\nstaticPodPath: /etc/kubernetes/manifests\n"),
        (
            "/etc/kubernetes/manifests/etcd.yaml",
            "spec:\n  containers:\n  - command:\n    - etcd\n    - --cert-file=/etc/kubernetes/pki/etcd/server.crt\n    name: etcd\n    volumeMounts:\n    - {mountPath: /etc/kubernetes/pki/etcd, name: etcd-certs}\n  volumes:\n  - hostPath: {path: /etc/kubernetes/pki/etcd}\n    name: etcd-certs\n",
        ),
        (
            "/etc/kubernetes/manifests/kube-apiserver.yaml",
            "spec:\n  containers:\n  - command:\n    - kube-apiserver\n    - --etcd-servers=https://127.0.0.1:2379\n    name: kube-apiserver\n    volumeMounts:\n    - {mountPath: /etc/kubernetes/pki, name: certs}\n  volumes:\n  - {name: certs, hostPath: {path: /etc/kubernetes/pki}}\n",
        ),
    ];
    assert_eq!(
        read(&processes, files).await,
        [
            "kubelet Unit(\"kubelet\") /etc/kubernetes/kubelet.conf".to_owned(),
            "containerd Unit(\"containerd\") -".into(),
            "etcd StaticPod(\"/etc/kubernetes/manifests/etcd.yaml\") /etc/kubernetes/pki/etcd/server.crt".into(),
            "kube-apiserver StaticPod(\"/etc/kubernetes/manifests/kube-apiserver.yaml\") /etc/kubernetes/pki/apiserver-etcd-client.crt".into(),
            format!("etcd Pod(\"{UUID}\") -"),
        ]
    );
}

#[tokio::test]
async fn kubespray_with_variables_for_etcd() {
    let etcd = process(
        "/system.slice/etcd.service",
        "/usr/local/bin/etcd",
        &["ETCD_CERT_FILE=/etc/ssl/etcd/ssl/member-node1.pem", "ETCD_CLIENT_CERT_AUTH=true", "ETCD_NAME=etcd1"],
    );
    assert_eq!(read(&[etcd], &[]).await, ["etcd Unit(\"etcd\") /etc/ssl/etcd/ssl/member-node1.pem"]);
}

#[tokio::test]
async fn kubeasz_with_the_control_plane_as_units() {
    let processes = [
        process(
            "/system.slice/kube-apiserver.service",
            "/opt/kube/bin/kube-apiserver --etcd-certfile=/etc/kubernetes/ssl/kubernetes.pem",
            &[],
        ),
        process("/system.slice/kube-scheduler.service", "/opt/kube/bin/kube-scheduler --config=/etc/s.yaml", &[]),
        process(
            "/system.slice/kubelet.service",
            "/opt/kube/bin/kubelet --config=/var/lib/kubelet/config.yaml --kubeconfig=/etc/kubernetes/kubelet.kubeconfig",
            &[],
        ),
    ];
    let expected = [
        "kube-apiserver Unit(\"kube-apiserver\") /etc/kubernetes/ssl/kubernetes.pem",
        "kube-scheduler Unit(\"kube-scheduler\") /etc/s.yaml",
        "kubelet Unit(\"kubelet\") /etc/kubernetes/kubelet.kubeconfig",
    ];
    assert_eq!(read(&processes, &[("/var/lib/kubelet/config.yaml", "kind: KubeletConfiguration\n")]).await, expected);
}

#[tokio::test]
async fn a_hand_built_cluster_with_docker() {
    let processes = [
        process(
            "/system.slice/etcd.service",
            "/usr/local/bin/etcd --name master01 --client-cert-auth --cert-file /etc/etcd/ssl/server.crt --data-dir=/var/lib/etcd",
            &[
                "ETCD_IMAGE_TAG=v3.4.23",
                "ETCD_OPTS=--name master01   --client-cert-auth",
                "ETCD_SSL_DIR=/etc/etcd/ssl/",
            ],
        ),
        process("/system.slice/docker.service", "/usr/sbin/dockerd -H fd://", &[]),
        process(
            "/system.slice/kubelet.service",
            "/usr/bin/kubelet --kubeconfig=/etc/kubernetes/kubeconfig --pod-manifest-path=/etc/kubernetes/manifests",
            &[],
        ),
        // With `--cgroups-per-qos=false`, a pod has no cgroup.
        process(&format!("/{ID}"), "kube-apiserver --etcd-certfile=/ssl/client.crt --v=2", &[]),
    ];
    let files = &[
        (
            "/etc/kubernetes/manifests/kube-apiserver.json",
            r#"{"spec": {"volumes": [{"name": "s", "hostPath": {"path": "/etc/etcd/ssl"}}], "containers": [{"name": "a", "command": ["kube-apiserver", "--v=2"], "volumeMounts": [{"name": "s", "mountPath": "/ssl"}]}]}}"#,
        ),
        (
            "/etc/kubernetes/manifests/kube-apiserver.json.bak",
            r#"{"spec": {"containers": [{"name": "a", "command": ["kube-apiserver", "--v=1"]}]}}"#,
        ),
    ];
    let expected = [
        "etcd Unit(\"etcd\") /etc/etcd/ssl/server.crt",
        "dockerd Unit(\"docker\") -",
        "kubelet Unit(\"kubelet\") /etc/kubernetes/kubeconfig",
        "kube-apiserver StaticPod(\"/etc/kubernetes/manifests/kube-apiserver.json\") /etc/etcd/ssl/client.crt",
    ];
    assert_eq!(read(&processes, files).await, expected);
}

#[test]
fn a_cgroup_tells_how_a_process_was_started() {
    for (cgroup, expected) in [
        (format!("/kubepods/burstable/pod{UUID}/{ID}"), Runs::Pod(UUID.into())),
        (format!("/kubelet/kubepods/pod{STATIC}/{ID}"), Runs::Pod(STATIC.into())),
        (format!("/kubepods.slice/kubepods-pod{STATIC}.slice/crio-{ID}.scope/container"), Runs::Pod(STATIC.into())),
        (
            format!("/system.slice/containerd.service/kubepods-besteffort-pod{STATIC}.slice:cri-containerd:{ID}"),
            Runs::Pod(STATIC.into()),
        ),
        (format!("/system.slice/docker-{ID}.scope"), Runs::Container(ID.into())),
        (format!("/docker/{ID}"), Runs::Container(ID.into())),
        (format!("/docker/{ID}/system.slice/etcd.service"), Runs::Unit("etcd".into())),
        ("/system.slice/system-etcd.slice/etcd@a.service".into(), Runs::Unit("etcd@a".into())),
    ] {
        assert_eq!(Runs::of(&cgroup), expected, "{cgroup}");
    }
    for cgroup in [
        "/",
        "/user.slice/user-0.slice/session-3.scope",
        "/user.slice/user@1.service/etcd.service",
        "/user.slice/user@1.service/kubepods-pod0123456789abcdef0123456789abcdef.slice/a",
    ] {
        assert_eq!(Runs::of(cgroup), Runs::Other(cgroup.into()));
    }
}

#[test]
fn etcd_uses_a_variable_only_without_the_flag_and_without_a_configuration_file() {
    for (args, expected) in
        [("--name a", r#"{"data-dir": "/d", "name": "a"}"#), ("--config-file=/c", r#"{"config-file": "/c"}"#)]
    {
        let text = process("/", &format!("etcd {args}"), &["ETCD_NAME=b", "ETCD_DATA_DIR=/d", "ETCD_WAL_DIR="]);
        let component = Component::from(parse_processes(&text).remove(0));
        assert_eq!(format!("{:?}", component.flags), expected);
    }
}

#[test]
fn the_process_of_a_user_names_no_file() {
    let text = process("/user.slice/user-1000.slice/session-3.scope", "kubelet --kubeconfig=/home/a/old.conf", &[]);
    assert_eq!(Component::from(parse_processes(&text).remove(0)).file("kubeconfig"), None);
}
