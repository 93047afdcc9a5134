//! Recent versions of kubeadm give the apiserver a kubelet client certificate that has rights only through a binding.

use banister::{
    cluster::HostName,
    engine::{Outcome, Phase},
    inspect::api_at,
    pki::{NewClient, PrivateKey, issue_client},
    practice::files::Kind,
    remote::kube::KubeLook,
};

use super::restore::outage::{Outage, newest};
use crate::support::harness::TestCluster;

const CERT: &str = "/etc/kubernetes/pki/apiserver-kubelet-client.crt";
const KEY: &str = "/etc/kubernetes/pki/apiserver-kubelet-client.key";

/// The paths and contents of a certificate without a group and of its key.
fn without_group(desk: &TestCluster) -> [(&'static str, String); 2] {
    let [ca, key] =
        ["crt", "key"].map(|end| desk.practice.read_text(&format!("master01:/etc/kubernetes/pki/ca.{end}")).unwrap());
    let client = issue_client(&NewClient {
        user: "kube-apiserver-kubelet-client",
        group: "",
        sans: &[],
        ca: ca.as_bytes(),
        ca_key: &PrivateKey::from_pem(key.as_bytes()).unwrap(),
        lifetime_days: 365,
        now: jiff::Timestamp::now().as_second(),
    })
    .unwrap();
    [(CERT, client.cert), (KEY, client.key.to_string())]
}

async fn assert_shows_logs(desk: &TestCluster, master: &str) {
    let at = api_at(desk.cluster(), desk.cluster().node(&HostName::new(master)).unwrap());
    let api = KubeLook::open(&desk.reader(), &at).await.unwrap();
    api.pod_log("kube-system", "etcd-master01", 1).await.unwrap();
}

#[tokio::test(start_paused = true)]
async fn logs_work_through_a_master_that_a_newer_kubeadm_has_added() {
    let desk = TestCluster::new("kubeadm");
    for (path, text) in without_group(&desk) {
        desk.practice.with(|world| {
            let files = world.kube.joined.get_mut(&HostName::new("master04")).unwrap();
            files.iter_mut().find(|(own, _)| own.as_os_str() == path).unwrap().1.kind = Kind::File(text.into());
        });
    }
    let ran = desk.add_through(Phase::WORKERS).await;
    assert_eq!(ran.outcome, Outcome::Done, "{}", ran.why);
    assert_shows_logs(&desk, "master04").await;
}

#[tokio::test(start_paused = true)]
async fn logs_work_after_restoring_data_that_predates_the_binding() {
    let mut outage = Outage::new("kubeadm");
    for (path, text) in without_group(&outage.desk) {
        outage.desk.practice.write_text(&format!("master01:{path}"), &text).unwrap();
    }
    outage.lose_two();
    outage.finish(newest()).await;
    assert_shows_logs(&outage.desk, "master01").await;
}
