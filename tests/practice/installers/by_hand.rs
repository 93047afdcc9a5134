//! The simulation itself: it accepts the steps that work on real hosts, and fails where they fail.

use std::path::Path;

use banister::{
    cluster::HostName,
    practice::{
        files::Kind,
        kube::{
            api::{Asked, answer},
            kubeadm, kubelet,
        },
        units,
    },
    remote::op::{JoinPhase, UnitVerb},
};
use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::site::{Layout, Site};

const NEW: &str = "master04";

impl Site {
    /// From master02 to the new master, with its name and, outside of lists, its address.
    fn copy(&self, paths: &[&str]) {
        let files = self.outage.desk.host("master02", |host| host.files.clone());
        for (path, entry) in files.below(Path::new("/")) {
            if !paths.iter().any(|start| path.to_string_lossy().starts_with(start)) {
                continue;
            }
            let mut entry = entry.clone();
            if let Kind::File(bytes) = &mut entry.kind {
                let text = String::from_utf8_lossy(bytes).replace("master02", NEW);
                *bytes = text.replace("=10.10.33.38", "=10.10.33.40").replace("33.38\"", "33.40\"").into();
            }
            self.outage.desk.host(NEW, |host| host.files.lay(path, entry));
        }
    }

    fn read(&self, place: &str) -> String {
        self.outage.desk.practice.read_text(place).unwrap()
    }

    fn write(&self, place: &str, text: &str) {
        self.outage.desk.practice.write_text(place, text).unwrap();
    }

    fn edit_objects(&self, old: &str, new: &str) {
        self.outage.objects(|store| {
            for object in store.objects.values_mut() {
                object.value = object.value.to_string().replace(old, new).parse().unwrap();
            }
        });
    }

    fn join(&self, phase: JoinPhase) -> Result<(), String> {
        let done = self.with(|world| kubeadm::join(world, &HostName::new(NEW), phase, "/root/join.yaml".as_ref()));
        done.map(drop).map_err(|failure| failure.stderr)
    }

    fn is_ready(&self, name: &str) -> bool {
        let node = self.outage.objects(|store| store.nodes.get(name).cloned());
        node.is_some_and(|node| self.with(|world| node.json(world))["status"]["conditions"][0]["status"] == "True")
    }

    /// Number of components of the control plane that listen on the new master.
    fn serving(&self) -> usize {
        self.with(|world| {
            world.kube.processes.iter().filter(|p| p.host.as_str() == NEW && p.serves(world.clock.now())).count()
        })
    }
}

#[tokio::test(start_paused = true)]
async fn kubeadm_needs_a_living_endpoint_and_the_files_that_it_does_not_create() {
    let mut site = Site::new(Layout::Kubespray);
    site.lose("master01").await;
    site.copy(&[
        "/usr/local/bin",
        "/etc/systemd/system/kubelet",
        "/etc/kubernetes/kubelet.env",
        "/etc/kubernetes/kubelet-",
    ]);
    site.copy(&["/etc/kubernetes/ssl/ca.", "/etc/kubernetes/ssl/sa.", "/etc/kubernetes/ssl/front-proxy-ca."]);
    site.write("master04:/root/join.yaml", "caCertPath: /etc/kubernetes/ssl/ca.crt");
    assert!(site.join(JoinPhase::Certificates).unwrap_err().contains("dial tcp 10.10.33.37"));
    site.edit_objects("33.37:6443", "33.38:6443");
    site.edit_objects("33.37:2379", "33.40:2379");
    assert!(site.join(JoinPhase::Certificates).unwrap_err().contains("/etc/ssl/etcd/ssl/ca.pem: no such file"));
    site.copy(&["/etc/ssl/etcd"]);
    for phase in [JoinPhase::Certificates, JoinPhase::Kubeconfigs, JoinPhase::Manifests, JoinPhase::StartKubelet] {
        site.join(phase).unwrap();
    }
    site.outage.desk.rest().await;
    assert!(site.is_ready(NEW));
    assert_eq!(site.serving(), 2, "the scheduler lacks its file");
    assert_eq!(site.naming("master01").iter().find(|place| place.contains(NEW)), None);
    assert!(site.read("master04:/etc/kubernetes/manifests/kube-apiserver.yaml").contains("node-master01.pem"));
    site.copy(&["/etc/kubernetes/kubescheduler-config.yaml"]);
    site.outage.desk.rest().await;
    assert_eq!(site.serving(), 3);
}

#[tokio::test(start_paused = true)]
async fn copied_units_start_but_kubelet_needs_other_credentials_and_its_proxy() {
    let site = Site::new(Layout::Kubeasz);
    let systemctl = |verb, unit| site.with(|world| units::systemctl(world, &HostName::new(NEW), verb, unit));
    site.copy(&["/opt", "/etc/kube", "/etc/calico", "/var/lib/kube", "/etc/systemd/system/kube"]);
    for unit in ["kube-lb", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet", "kube-proxy"] {
        systemctl(UnitVerb::Start, unit);
        assert!(site.outage.desk.host(NEW, |host| host.units[unit].is_active()), "{unit}");
    }
    site.outage.desk.rest().await;
    assert_eq!(site.serving(), 3);
    assert!(!site.is_ready(NEW), "it has the certificate of master02");
    site.write(
        "master04:/etc/kubernetes/kubelet.kubeconfig",
        &site.read("master02:/root/.kube/config").replace("10.10.33.37", "127.0.0.1"),
    );
    systemctl(UnitVerb::Restart, "kubelet");
    site.outage.desk.rest().await;
    assert!(site.is_ready(NEW));
    systemctl(UnitVerb::Stop, "kube-lb");
    assert_eq!(site.with(|world| kubelet::reached_by(world, &HostName::new(NEW))), None);
}

#[tokio::test(start_paused = true)]
async fn the_pod_of_a_proxy_reads_its_file_when_its_annotation_changes() {
    let site = Site::new(Layout::Kubespray);
    let edit = |place: &str, old, new| site.write(place, &site.read(place).replace(old, new));
    edit("node01:/etc/nginx/nginx.conf", "10.10.33.", "10.10.34.");
    site.outage.desk.rest().await;
    assert!(site.is_ready("node01"));
    for is_ready in [false, true] {
        edit("node01:/etc/kubernetes/manifests/nginx-proxy.yml", "checksum: \"", "checksum: \"0");
        site.outage.desk.rest().await;
        assert_eq!(site.is_ready("node01"), is_ready);
        edit("node01:/etc/nginx/nginx.conf", "10.10.34.", "10.10.33.");
    }
}

#[tokio::test(start_paused = true)]
async fn a_patch_of_the_daemon_set_replaces_calicos_pods_one_by_one() {
    let site = Site::new(Layout::Kubeasz);
    let path = "/apis/apps/v1/namespaces/kube-system/daemonsets/calico-node";
    let body = site.outage.objects(|store| store.objects[path].value.to_string()).replace("33.37", "33.38");
    site.edit_objects("https://10.10.33.37:2379,", "");
    let admin: serde_yaml::Value = serde_yaml::from_str(&site.read("master02:/root/.kube/config")).unwrap();
    let pem = STANDARD.decode(admin["users"][0]["user"]["client-certificate-data"].as_str().unwrap()).unwrap();
    let der = banister::pki::pem_to_der(&pem).unwrap().remove(0);
    site.with(|world| {
        let api = world.kube.processes.iter().find(|process| process.is_apiserver()).unwrap().clone();
        let asked = Asked { method: "PATCH", path, query: "", body: body.as_bytes(), cert: None, bearer: None };
        assert_eq!(answer(world, &api.host, api.pid, &asked).status, 401);
        assert_eq!(answer(world, &api.host, api.pid, &Asked { cert: Some(&der), ..asked }).status, 200);
    });
    assert_eq!(site.outage.objects(|store| store.agents.values().filter(|agent| agent.ends.is_some()).count()), 1);
    site.outage.desk.rest().await;
    site.outage.desk.rest().await;
    let is_calicos = |place: &&String| place.starts_with("Calico") || place.contains("/etc/cni");
    assert_eq!(site.naming("master01").iter().find(is_calicos), None);
}
