//! Certificates are renewed while they are valid, which is then undone, and after they have expired and all hosts have rebooted.

use std::time::Duration;

use super::{
    banister::Ran,
    discover::Operator,
    hosts::{Lab, text, wait_for},
    reader::Reader,
    writer::Writer,
};

/// Takes the place of Calico's CNI plugin. Like that, it gives an address only if etcd accepts its certificate.
const PLUGIN: &str = r#"cat >/opt/cni/bin/calico <<'END'
#!/bin/sh -e
case $CNI_COMMAND in
VERSION) echo '{"cniVersion":"0.3.1","supportedVersions":["0.3.1"]}' ;;
ADD)
  cd /etc/cni/net.d/calico-tls
  curl -sSf --cacert etcd-ca --cert etcd-cert --key etcd-key "$(grep -o 'https://[0-9.:]*' | head -n 1)/version" >&2
  address=192.168.0.$(($$ % 250 + 2))/32
  nsenter --net="$CNI_NETNS" sh -c "ip link add eth0 type veth && ip address add $address dev eth0"
  echo '{"cniVersion":"0.3.1","ips":[{"version":"4","address":"'$address'"}]}' ;;
esac
END"#;

pub const KUBECTL: &str = "kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 5s";

pub const RENEW_ALL: [&str; 5] = ["renew", "--all", "--no-tui", "--auto-approve", "all"];

/// The only image without a special purpose.
pub const PAUSE: &str =
    "$(grep -ho '[a-z0-9.]*/pause:[0-9.]*' /etc/kubernetes/kubelet /etc/containerd/config.toml | head -n 1)";

/// Runs `banister renew`, and kills it at a line with the text `kill_at`.
fn renew(operator: &Operator, address: &str, due: &str, kill_at: Option<&str>) -> Ran {
    let arguments = ["renew", due, "--no-tui", "--auto-approve", "disruptive"];
    let ran = operator.desk.until(&arguments, address.as_ref(), |line| kill_at.is_some_and(|at| line.contains(at)));
    assert_eq!(ran.code, kill_at.is_none().then_some(0), "{}", ran.last());
    ran
}

/// Repeats a command on the first master until it succeeds, and returns its output.
pub fn succeeds(lab: &Lab, command: &str) -> String {
    wait_for(command, Duration::from_mins(3), || {
        let out = lab.try_on("master01", command);
        if out.status.success() { Ok(text(&out.stdout)) } else { Err(text(&out.stderr)) }
    })
}

/// Starts a pod, and waits until it has an address. That needs a controller-manager, a scheduler and a kubelet.
fn start_pod(lab: &Lab, name: &str) {
    lab.on("master01", &format!("{KUBECTL} create deployment {name} --image {PAUSE}"));
    succeeds(lab, &format!("{KUBECTL} get pods -l app={name} -o jsonpath='{{.items[0].status.podIP}}' | grep ."));
}

fn first_pod(lab: &Lab) -> String {
    succeeds(lab, &format!("{KUBECTL} get pods -l app=first -o jsonpath='{{..metadata.uid}} {{..deletionTimestamp}}'"))
}

fn assert_everything_runs(lab: &Lab, operator: &Operator, address: &str, agent: &str) {
    let (code, found) = operator.check(address, &[]);
    assert!(code == Some(0) && !found.iter().any(|f| f.contains(" cert.") || f.contains(" node.")), "{found:#?}");
    start_pod(lab, "second");
    // The apiserver shows its own new certificate to each kubelet.
    let pods = succeeds(lab, &format!("{KUBECTL} get pods -n kube-system -o name | grep {agent}"));
    assert_eq!(pods.lines().count(), lab.nodes().len());
    for pod in pods.lines() {
        succeeds(lab, &format!("{KUBECTL} logs -n kube-system {pod} --tail 1"));
    }
}

/// Checksums of the settings and certificates on each node.
fn files(lab: &Lab) -> Vec<String> {
    let sums = "find /etc/kubernetes /etc/etcd -type f -exec sha256sum {} + | sort";
    lab.nodes().iter().map(|host| lab.on(&host.name, sums)).collect()
}

fn scheduler(lab: &Lab) -> String {
    lab.on("master02", "pidof kube-scheduler")
}

/// Renews valid certificates, with a crash in the middle. No client notices it. `renewed` runs as soon as the renewal has ended.
pub fn while_clients_work(lab: &Lab, operator: &Operator, address: &str, renewed: impl FnOnce()) {
    let before = files(lab);
    let first = scheduler(lab);
    let writer = Writer::start(lab);
    let reader = Reader::start(lab, "node01");
    renew(operator, address, "--all", Some("1 of 4: "));
    renew(operator, address, "--all", None);
    renewed();
    assert_eq!(reader.end(), Vec::<String>::new(), "requests that failed");
    assert_eq!(writer.end().failed, 0, "writes that etcd did not acknowledge");
    assert!(files(lab) != before && scheduler(lab) != first);
    renew(operator, address, "--within=90d", None).saying("nothing to do: all");
}

fn while_valid_and_undone(lab: &Lab, address: &str) {
    let operator = Operator::of(lab);
    let before = files(lab);
    while_clients_work(lab, &operator, address, || ());
    let renewed = scheduler(lab);
    operator.desk.run(&["undo", "--no-tui", "--auto-approve", "disruptive"], address.as_ref()).with_code(0);
    assert_eq!(files(lab), before);
    assert_ne!(scheduler(lab), renewed, "it reads the restored files");
    assert_eq!(operator.check(address, &[]).0, Some(0));
}

/// Renews the certificates of a cluster of kubeadm after they have expired, and all hosts have rebooted.
pub fn after_expiry_and_a_reboot(lab: &Lab) {
    // No flag of the first master names another host.
    let operator = Operator::of(lab);
    let address = format!("ops@{}:2222", lab.masters[0].address);
    lab.on("master01", "install -D -o ops -m 600 /etc/kubernetes/admin.conf /home/ops/.kube/config");
    start_pod(lab, "first");
    let pod = first_pod(lab);
    lab.lab(["expire"]);
    // No kubelet starts any more, and so nothing else does.
    for host in lab.nodes() {
        lab.lab(["kill", &host.name]);
    }
    for host in lab.nodes() {
        lab.lab(["start", &host.name]);
    }
    for host in lab.nodes() {
        succeeds(lab, &format!(": </dev/tcp/{}/2222", host.address));
    }
    let (code, found) = operator.check(&address, &[]);
    assert_eq!((code, found.first().map(String::as_str)), (Some(4), Some("blocker cert.expired ")), "{found:#?}");
    renew(&operator, &address, "--within=30", None);
    assert_everything_runs(lab, &operator, &address, "kube-proxy");
    assert_eq!(first_pod(lab), pod, "it was not evicted");
    let days = lab.on("master01", "kubeadm certs check-expiration");
    assert!(
        days.matches("364d").count() >= 10 && !days.contains("<invalid>"),
        "kubeadm sees other certificates: {days}"
    );
    succeeds(lab, "runuser -u ops -- kubectl --kubeconfig /home/ops/.kube/config get nodes");
}

#[test]
#[ignore = "release tier"]
fn production_after_expiry_and_a_reboot() {
    let lab = Lab::production(0);
    after_expiry_and_a_reboot(&lab);
    lab.check(3);
}

#[test]
#[ignore = "on request"]
fn hand_built_after_expiry_and_a_crash_of_banister() {
    let lab = Lab::kubernetes(3, 0, 1);
    let operator = Operator::of(&lab);
    let address = format!("root@{}", lab.masters[0].address);
    lab.on("node01", PLUGIN);
    start_pod(&lab, "first");
    let pod = first_pod(&lab);
    lab.lab(["expire"]);
    // Members that restart cannot connect to each other again.
    for master in &lab.masters {
        lab.on(&master.name, "systemctl stop etcd; systemctl start --no-block etcd; pkill -9 -x kube-apiserver");
    }
    assert!(!lab.try_on("master01", &format!("{KUBECTL} get nodes")).status.success());
    renew(&operator, &address, "--within=30", Some("certs.renew: done"));
    renew(&operator, &address, "--within=30", None).saying("calico.pods: done");
    assert_everything_runs(&lab, &operator, &address, "calico-node");
    assert_eq!(first_pod(&lab), pod, "it was not evicted");
}

#[test]
#[ignore = "release tier"]
fn hand_built_while_valid() {
    let lab = Lab::kubernetes(3, 0, 1);
    while_valid_and_undone(&lab, &format!("root@{}", lab.masters[0].address));
}

#[test]
#[ignore = "on request"]
fn production_while_valid() {
    let lab = Lab::production(0);
    while_valid_and_undone(&lab, &format!("ops@{}:2222", lab.masters[0].address));
}
