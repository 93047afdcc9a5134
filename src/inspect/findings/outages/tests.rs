use super::*;
use crate::{
    cluster::HostName,
    inspect::{
        Ready, Runs,
        findings::fixture::Base,
        outage::{LogLine, State},
    },
};

const MASTERS: [&str; 3] = ["master01", "master02", "master03"];
const SWAP: &str = "running with swap on is not supported";
const TIMEOUT: &str = "context deadline exceeded";

fn pod_fails(base: &mut Base, host: &str, program: Program, line: &str) {
    let runs = Runs::StaticPod(format!("/m/{}.yaml", program.name()).into());
    let line = Some(LogLine::new(line, true));
    base.seen(host).outages.push(Outage { part: Part::Program(program), runs, state: State::Crashing, line });
}

/// Each warning and blocker, with the codes that it explains.
fn lines(base: &Base) -> Vec<String> {
    let line = |f: &Finding| {
        let codes: Vec<_> = f.with_causes().map(|f| f.code.word()).collect();
        format!("{:?} {} {}", f.severity, f.host.as_ref().map_or("-", HostName::as_str), codes.join(" "))
    };
    base.findings().iter().filter(|f| f.severity > Severity::Info).map(line).collect()
}

#[test]
fn the_runtime_explains_kubelet_and_kubelet_its_pods() {
    let base = Base::with(|b| {
        pod_fails(b, "master02", Program::Scheduler, "an old error");
        pod_fails(b, "master02", Program::Etcd, "an old error");
        b.unit_fails("master02", Program::Kubelet, "dial unix /run/containerd/containerd.sock: no such file");
        b.unit_fails("master02", Program::Containerd, "failed to load TOML");
        b.member("master02").status = Err("connection refused".into());
        b.nodes()[1].ready = Ready::Unknown("Kubelet stopped posting node status.".into());
    });
    let effects = "node.not-ready kubelet.down etcd.pod-down etcd.member-down scheduler.down";
    assert_eq!(lines(&base), [format!("Block master02 runtime.down {effects}")]);
}

#[test]
fn two_causes_are_two_findings() {
    let base = Base::with(|b| {
        b.unit_fails("node01", Program::Kubelet, SWAP);
        b.unit_fails("node01", Program::Containerd, "failed to load TOML");
    });
    assert_eq!(lines(&base), ["Warn node01 runtime.down", "Warn node01 kubelet.down"]);
    base.assert_found(Severity::Warn, "kubelet keeps failing: running with swap", "swapoff -a");
}

#[test]
fn the_same_cause_on_all_masters_is_one_blocker() {
    let base = Base::with(|b| {
        for (index, host) in MASTERS.into_iter().enumerate() {
            pod_fails(b, host, Program::Apiserver, &format!("listen tcp 10.0.0.{index}:6443: address already in use"));
            pod_fails(b, host, Program::ControllerManager, TIMEOUT);
        }
        pod_fails(b, "master01", Program::Scheduler, "unknown flag: --x");
        b.seen("master01").kubelet = Some("master01.example.com".into());
        b.nodes = Err(Vec::new());
    });
    let found = base.only(Severity::Block, "master01, master02, master03: kube-apiserver keeps failing: listen tcp");
    assert!(found.fix.contains("ss -ltnp"), "{found:#?}");
    assert_eq!(
        found.consequences(),
        "the Kubernetes API does not respond; master01, master02, master03: kube-controller-manager keeps failing"
    );
    assert_eq!(lines(&base).len(), 2, "the scheduler has its own cause: {:#?}", lines(&base));
}

#[test]
fn a_finding_about_the_same_file_is_the_cause() {
    let base = Base::with(|b| {
        b.on("master02").certs.remove(&crate::cluster::EtcdPair::Peer);
        b.unit_fails("master02", Program::Etcd, "open /etc/etcd/ssl/peer.crt: no such file or directory");
    });
    assert_eq!(lines(&base), ["Block master02 cert.missing etcd.unit-down"]);
}
