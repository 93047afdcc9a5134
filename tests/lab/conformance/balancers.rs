//! The operations on haproxy and keepalived, for a program that does not run. The story of kubeadm has running ones.

use std::path::PathBuf;

use banister::{
    cluster::HostName,
    remote::{
        Content, Do, Look, Put,
        op::{Balancer, ConfPath, Owner, Starter},
        script::processes::Program,
    },
};

use super::twin::{DIR, Twin};

const HOST: &str = "master01";

pub async fn all(twin: &mut Twin) {
    twin.tried(Look::Addresses);
    twin.both("its own address", |side| async move {
        let host = HostName::new(HOST);
        let reader = side.reader();
        let known = reader.on(&host).facts(&[], Vec::new()).await.unwrap().addresses;
        let announced = reader.on(&host).addresses().await.unwrap();
        format!("{}", announced.iter().any(|one| one.interface == "eth0" && known.contains(&one.address)))
    })
    .await;

    let dir = PathBuf::from("/etc/keepalived");
    let path = dir.join("keepalived.conf");
    let backup = PathBuf::from(DIR).join("keepalived.conf");
    let files = vec![ConfPath { on_host: path.clone(), seen_as: path.clone() }];
    let starter = Starter::Unit("none".into());
    let absent =
        Balancer { program: Program::Keepalived, executable: "true".into(), arguments: Vec::new(), starter, files };
    let balancer = || absent.clone();
    twin.op("a directory", HOST, Do::MakeDir { path: dir, mode: 0o755, owner: Owner::root() }).await;
    let write = Put::ReloadBalancer {
        balancer: balancer(),
        path: path.clone(),
        content: Content::Text("global_defs {\n}\n".into()),
        mode: 0o640,
        owner: Owner::root(),
        backup: backup.clone(),
        tolerated: None,
    };
    twin.op("a new file", HOST, write).await;
    twin.op("no complaint", HOST, Look::BalancerComplaints { balancer: balancer() }).await;
    let pause = Do::PauseServer { balancer: balancer(), path: path.clone(), server: "10.0.0.1:6443".into() };
    twin.op("no process", HOST, pause).await;
    twin.op("no pause", HOST, Do::ResumeServer { balancer: balancer() }).await;
    twin.op("no unit", HOST, Do::StartBalancer { balancer: balancer() }).await;
    twin.op("no unit", HOST, Do::StopBalancer { balancer: balancer(), addresses: Vec::new(), is_pause: false }).await;
    for case in ["there was no file", "no backup"] {
        twin.op(case, HOST, Look::ReadFile { path: path.clone() }).await;
        let restore =
            Do::RestoreBalancerFile { path: path.clone(), backup: backup.clone(), balancer: Some(balancer()) };
        twin.op(case, HOST, restore).await;
    }
    twin.op("as it is", HOST, Do::SetNonlocalBind { is_ipv6: false, is_on: false }).await;
}
