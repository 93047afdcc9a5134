//! What a change leaves alone, what it says, and when it stops.

use banister::{
    cluster::HostName,
    engine::Outcome,
    pki::{CertInfo, San},
    procedures::Masters,
};

use super::site::{Layout, Site};

fn text(site: &Site, host: &str, path: &str) -> String {
    site.with(|world| world.hosts[&HostName::new(host)].files.text(path)).unwrap_or_else(|| panic!("{host}:{path}"))
}

#[tokio::test(start_paused = true)]
async fn a_new_member_is_named_like_the_others_and_they_keep_their_certificates() {
    let mut site = Site::new(Layout::Kubespray);
    let file = |site: &Site, host: &str, name: &str| text(site, host, &format!("/etc/ssl/etcd/ssl/{name}.pem"));
    let before = file(&site, "master02", "member-master02");
    site.list("master04");
    site.apply().await;

    assert_eq!(file(&site, "master02", "member-master02"), before);
    for kind in ["member", "admin", "node"] {
        let name = format!("{kind}-master04");
        let own = file(&site, "master04", &name);
        assert_eq!(file(&site, "master01", &name), own);
        let cert = CertInfo::from_pem(own.as_bytes()).unwrap();
        assert_eq!(cert.subject_values("CN"), [format!("etcd-{name}")]);
        assert!(!cert.sans.contains(&San::Ip([10, 10, 33, 37].into())), "{:?}", cert.sans);
    }
    let settings = text(&site, "master04", "/etc/etcd.env");
    assert!(settings.contains("ETCD_NAME=etcd4\n") && !settings.contains("master01"), "{settings}");
    assert!(text(&site, "master04", "/usr/local/bin/etcdctl.sh").contains("admin-master04.pem"));
    assert!(text(&site, "master04", "/etc/kubernetes/admin.conf").contains("//10.10.33.40:6443"));
}

#[tokio::test(start_paused = true)]
async fn a_file_of_unknown_purpose_is_named_and_stays() {
    let mut site = Site::new(Layout::Kubeasz);
    site.create("node01", "/etc/chrony.conf", "server 10.10.33.39\n");
    site.create("node01", "/etc/longer.conf", "server 110.10.33.39\n");
    site.lose("master03").await;
    site.mark_removed("master03");
    let told = site.run(Masters).await;
    told.ends(Outcome::Done).says("/etc/chrony.conf on node01 has the old address");
    assert_eq!(told.text.matches("not changed: ").count(), 1, "{}", told.text);
    assert_eq!(text(&site, "node01", "/etc/chrony.conf"), "server 10.10.33.39\n");
}

#[tokio::test(start_paused = true)]
async fn a_new_endpoint_leaves_kube_proxy_with_the_proxy_of_its_node() {
    let mut site = Site::new(Layout::Kubespray);
    site.move_endpoint();
    site.apply().await;
    let places = site.naming("master02");
    assert!(places.iter().any(|place| place.ends_with("cluster-info")), "{places:?}");
    assert!(!places.iter().any(|place| place.ends_with("kube-proxy")), "{places:?}");
}

#[tokio::test(start_paused = true)]
async fn a_dead_etcd_host_with_the_only_key_of_the_ca_stays_a_member() {
    let mut site = Site::new(Layout::EtcdPods);
    site.lose("etcd01").await;
    site.mark_removed("etcd01");
    site.list("etcd04");
    site.run(Masters).await.says("the only copy may be on etcd01");
    assert_eq!(site.outage.voters(), 3);
}
