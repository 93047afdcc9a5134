//! A cluster is found from one of its hosts.

use std::path::PathBuf;

use banister::{
    cluster::{Cluster, EtcdPair, HostName, SshSettings},
    inspect::{Code, Discovered, NotDiscovered, Ready, Severity, check, discover, provisional},
    practice::Scenario,
    remote::script::processes::Program,
};

use crate::support::harness::TestCluster;

async fn discover_from(desk: &TestCluster, host: &str) -> Result<Discovered, NotDiscovered> {
    let node = desk.cluster().node(&HostName::new(host)).unwrap().clone();
    Box::pin(discover(&provisional(&desk.cluster().name, node, SshSettings::default()), &desk.reader())).await
}

#[tokio::test(start_paused = true)]
async fn each_master_leads_to_the_cluster_of_the_scenario_file() {
    for scenario in Scenario::names().filter(|name| name.starts_with("etcd-")) {
        let desk = TestCluster::new(scenario);
        let mut expected = Cluster { path: PathBuf::new(), notices: Vec::new(), ..Cluster::clone(desk.cluster()) };
        expected.masters.add.clear();
        expected.unconfirmed = expected.workers.iter().map(|node| node.name.clone()).collect();
        for master in &expected.masters.keep {
            let found = discover_from(&desk, master.name.as_str()).await.unwrap();
            assert!(found.findings.is_empty(), "{scenario}: {:#?}", found.findings);
            assert_eq!(found.cluster, expected, "{scenario} from {}", master.name);
        }
    }
}

/// Layouts of other tools: where etcd and Kubernetes have their files, and how they are started.
#[tokio::test(start_paused = true)]
async fn each_layout_is_read_and_has_nothing_to_warn_of() {
    for (scenario, config, client, runs) in [
        (
            "kubeadm",
            "/etc/kubernetes/manifests/etcd.yaml",
            "/etc/kubernetes/pki/apiserver-etcd-client.crt",
            "/etc/kubernetes/manifests/kube-apiserver.yaml",
        ),
        (
            "kubespray",
            "/etc/etcd.env",
            "/etc/ssl/etcd/ssl/node-master01.pem",
            "/etc/kubernetes/manifests/kube-apiserver.yaml",
        ),
        ("kubeasz", "/etc/systemd/system/etcd.service", "/etc/kubernetes/ssl/kubernetes.pem", "kube-apiserver.service"),
    ] {
        let desk = TestCluster::unchanged(scenario);
        let found = discover_from(&desk, "master01").await.unwrap();
        assert!(found.findings.is_empty(), "{scenario}: {:#?}", found.findings);
        let hosts =
            |cluster: &Cluster| cluster.hosts().map(|n| (n.name.clone(), n.address, n.role)).collect::<Vec<_>>();
        assert_eq!(hosts(&found.cluster), hosts(&desk.cluster().as_it_is()), "{scenario}");
        assert_eq!(found.cluster.usual_layout().etcd.config, PathBuf::from(config), "{scenario}");
        assert_eq!(found.cluster.usual_layout().etcd.cert(EtcdPair::Client), PathBuf::from(client), "{scenario}");

        let checked = check(&found.cluster, &desk.reader()).await;
        // The installers leave these.
        let is_true = |code| match code {
            Code::KeysReadable | Code::EtcdPlainClients => scenario == "kubeasz",
            Code::ApiClientsOneMaster => scenario != "kubeadm",
            _ => false,
        };
        let loud: Vec<_> =
            checked.observed.findings.iter().filter(|f| f.severity > Severity::Info && !is_true(f.code)).collect();
        assert!(loud.is_empty(), "{scenario}: {loud:#?}");
        assert!(checked.observed.nodes.as_ref().unwrap().nodes.iter().all(|node| node.ready == Ready::Yes));
        let components = &checked.observed.host(&HostName::new("master01")).unwrap().components;
        let apiserver = components.get(Program::Apiserver).unwrap();
        assert_eq!(apiserver.runs.to_string(), runs, "{scenario}");
    }
}

#[tokio::test(start_paused = true)]
async fn other_hosts_say_what_they_are() {
    let desk = TestCluster::new("etcd-3.4");
    let worker = discover_from(&desk, "node01").await.unwrap_err();
    assert!(matches!(&worker, NotDiscovered::Worker { api, .. } if api.starts_with("https://")), "{worker}");
    let empty = discover_from(&desk, "master04").await.unwrap_err();
    assert!(matches!(empty, NotDiscovered::NoKubernetes { .. }), "{empty}");
}
