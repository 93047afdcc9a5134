//! A new master gets the files that its flags name, their owners, and the host names in them.

use std::path::Path;

use banister::{
    backups::{Backup, Kind},
    engine::{Outcome, Phase, confirm::Choice},
    inspect::{Code, Finding, Severity},
    practice::{Scenario, units},
    procedures::{BackUp, Masters},
    remote::op::{Owner, UnitVerb},
};

use super::{
    backup::save,
    joining::{MASTERS, add_flag, blocker, edit, lay},
    parity::{add, lay_on_all, mount, read},
};
use crate::support::harness::{SPEED, TestCluster, unchanged};
use crate::support::sample::sample;

const NEW: &str = "master04";
const AUDIT: &str = "/var/log/audit-k8s";
const POLICY: &str = "/var/log/audit-k8s/policy.yaml";
const WEBHOOK: &str = "/var/log/audit-k8s/webhook.conf";
/// Only the webhook's kubeconfig names this file.
const WEBHOOK_CA: &str = "/var/log/audit-k8s/ca.pem";
const LOG: &str = "/var/log/audit-k8s/audit.json";
const APISERVER: &str = "/etc/kubernetes/manifests/kube-apiserver.yaml";
/// Both ways to install a master, each with a different way to run etcd or the control plane.
const LAYOUTS: [&str; 4] = ["kubeadm", "kubespray", "kubeasz", "etcd-3.4"];

/// Three healthy masters, and an empty host in the cluster file.
fn adding(scenario: &str) -> TestCluster {
    let mut scenario = Scenario { new: vec![NEW.into()], ..unchanged(scenario) };
    let entry = serde_yaml::from_str("{ name: master04, address: 10.10.33.40 }").unwrap();
    scenario.cluster["masters"].as_sequence_mut().unwrap().push(entry);
    TestCluster::of(&scenario, SPEED)
}

/// The audit log shares its directory with the files that configure it.
async fn with_audit(scenario: &str) -> TestCluster {
    let desk = adding(scenario);
    lay_on_all(&desk, POLICY, "kind: Policy\n");
    lay_on_all(
        &desk,
        WEBHOOK,
        "clusters: [{ cluster: { server: 'https://audit.corp', certificate-authority: ca.pem } }]",
    );
    lay_on_all(&desk, WEBHOOK_CA, "CA");
    lay_on_all(&desk, LOG, "events of NAME");
    let flags = [
        format!("--audit-policy-file={POLICY}"),
        format!("--audit-webhook-config-file={WEBHOOK}"),
        format!("--audit-log-path={LOG}"),
    ];
    let insert = |path, after: &str, text: String| edit(&desk, &MASTERS, path, after, &format!("{after}{text}"));
    match scenario {
        "kubeasz" => {
            insert("/etc/systemd/system/kube-apiserver.service", "--allow-privileged=true ", flags.join(" ") + " ");
            for host in MASTERS.map(banister::cluster::HostName::new) {
                desk.host(host.as_str(), units::daemon_reload);
                desk.practice.with(|world| units::systemctl(world, &host, UnitVerb::Restart, "kube-apiserver"));
            }
        }
        "etcd-3.4" => {
            let path = "/etc/kubernetes/manifests/kube-apiserver.json";
            insert(path, "\"--allow-privileged=true\",", format!("\"{}\",", flags.join("\",\"")));
            insert(path, "\"volumes\": [", format!(r#"{{ "name": "audit", "hostPath": {{ "path": "{AUDIT}" }} }},"#));
            insert(path, "\"volumeMounts\": [", format!(r#"{{ "name": "audit", "mountPath": "{AUDIT}" }},"#));
        }
        _ => {
            mount(&desk, AUDIT);
            for flag in flags {
                add_flag(&desk, "kube-apiserver", &flag);
            }
        }
    }
    desk.rest().await;
    desk
}

/// Changes the owner of a file on the existing masters, and creates the accounts that have names.
pub fn chown(desk: &TestCluster, path: &str, user: &str, group: &str) {
    for master in MASTERS {
        desk.host(master, |host| {
            let named = |name: &str| name.parse::<u32>().is_err().then(|| name.to_owned());
            host.users.extend(named(user));
            host.groups.extend(named(group));
            let mode = host.files.entry(Path::new(path)).unwrap().mode;
            host.files.set(path.as_ref(), mode, &Owner { user: user.into(), group: group.into() }).unwrap();
        });
    }
}

pub fn owner_on_new(desk: &TestCluster, path: &str) -> String {
    desk.host(NEW, |host| host.files.entry(Path::new(path)).unwrap().owner.to_string())
}

pub fn add_user(desk: &TestCluster, host: &str, name: &str, id: u32) {
    append(desk, &[host], "/etc/passwd", &format!("{name}:x:{id}:{id}::/:/bin/sh\n"));
    desk.host(host, |host| host.users.insert(name.into()));
}

fn append(desk: &TestCluster, hosts: &[&str], path: &str, text: &str) {
    for host in hosts {
        lay(desk, host, path, &(read(desk, host, path).unwrap_or_default() + text));
    }
}

async fn finding(desk: &TestCluster, code: Code) -> Option<Finding> {
    desk.look().await.observed.findings.iter().find(|finding| finding.code == code).cloned()
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn inputs_beside_a_log_arrive_with_their_owners_and_names_and_leave_with_the_undo() {
    for layout in sample(LAYOUTS) {
        let desk = with_audit(layout).await;
        chown(&desk, POLICY, "auditor", "security");
        chown(&desk, AUDIT, "root", "logs");
        lay_on_all(&desk, "/etc/containerd/certs.d/registry.corp:5000/hosts.toml", "");
        append(&desk, &MASTERS, "/etc/hosts", "10.9.0.1 audit.corp\n10.9.0.2 registry.corp\n10.9.0.3 printer.corp\n");
        let state =
            || (read(&desk, NEW, "/etc/hosts"), desk.host(NEW, |host| (host.users.clone(), host.groups.clone())));
        let before = state();

        add(&desk).await;
        for path in [POLICY, WEBHOOK, WEBHOOK_CA] {
            assert_eq!(read(&desk, NEW, path), read(&desk, "master01", path), "{layout}: {path}");
        }
        assert_eq!(read(&desk, NEW, LOG), None, "{layout}");
        assert_eq!([POLICY, AUDIT].map(|path| owner_on_new(&desk, path)), ["auditor:security", "root:logs"]);
        let hosts = read(&desk, NEW, "/etc/hosts").unwrap();
        assert!(
            hosts.contains("10.9.0.1 audit.corp\n10.9.0.2 registry.corp\n") && !hosts.contains("printer"),
            "{hosts}"
        );

        let undone = desk.undo_step().await;
        assert_eq!(undone.outcome, Outcome::Done, "{layout}: {}", undone.why);
        assert_eq!((state(), read(&desk, NEW, POLICY)), (before, None), "{layout}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_backup_has_the_inputs_beside_a_log() {
    for layout in LAYOUTS {
        let desk = with_audit(layout).await;
        let backup = Backup::open(&save(&desk, BackUp::default()).await.path, None).unwrap();
        let files = backup.masters[0].entries.iter().filter(|entry| matches!(entry.kind, Kind::File(_)));
        let saved: Vec<_> = files.map(|entry| entry.path.as_path()).filter(|path| path.starts_with(AUDIT)).collect();
        assert_eq!(saved, [WEBHOOK_CA, POLICY, WEBHOOK].map(Path::new), "{layout}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_input_is_copied_if_it_is_mounted_by_itself_or_lies_among_the_manifests() {
    for path in [POLICY, "/tmp/policy", "/etc/kubernetes/manifests/policy.yaml"] {
        let desk = adding("kubeadm");
        lay_on_all(&desk, path, "kind: Policy\n");
        mount(&desk, path);
        add_flag(&desk, "kube-apiserver", &format!("--audit-policy-file={path}"));
        add(&desk).await;
        assert_eq!(read(&desk, NEW, path).as_deref(), Some("kind: Policy\n"), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_missing_input_stops_the_run_before_the_quorum_changes_or_the_control_plane_starts() {
    for (layout, step, voters) in sample([
        ("kubeadm", "kubeadm.etcd", 3),
        ("kubespray", "etcd.promote", 3),
        ("etcd-3.4", "etcd.join", 3),
        ("kubespray", "kubeadm.kubelet", 4),
        ("kubeasz", "kube.start", 4),
    ]) {
        let desk = with_audit(layout).await;
        let prepared = desk.prepare(Masters, desk.look().await).await;
        let at = prepared.steps.iter().position(|next| next.about().kind == step).unwrap();
        let ran = desk.run_through(&prepared, &prepared.steps[..at], Choice::Stop, Phase::WORKERS).await;
        assert_eq!(ran.done().last(), Some(&prepared.steps[at - 1].id().to_string()), "{}", ran.why);
        desk.practice.remove_file(&format!("{NEW}:{WEBHOOK_CA}")).unwrap();

        let ran = desk.run_through(&prepared, &prepared.steps[at..=at], Choice::Stop, Phase::WORKERS).await;
        assert!(ran.why.contains(&format!("{WEBHOOK_CA} is missing")), "{step}: {:?} {}", ran.outcome, ran.why);
        assert_eq!(desk.members().await.voters().total, voters, "{step}");
    }
}

#[tokio::test(start_paused = true)]
async fn an_id_without_a_name_is_copied_only_if_it_is_free() {
    let desk = with_audit("kubeadm").await;
    add_user(&desk, NEW, "ann", 1001);
    for id in ["1001", "999"] {
        chown(&desk, POLICY, id, "root");
        let said = blocker(&desk, Code::HostOwner).await;
        assert!(said.contains(&format!("chown -hR --from={id} root {POLICY}")), "{said}");
    }
    chown(&desk, POLICY, "65532", "root");
    add(&desk).await;
    assert_eq!(owner_on_new(&desk, POLICY), "65532:root");
}

#[tokio::test(start_paused = true)]
async fn the_account_that_a_pod_runs_as_needs_the_same_id() {
    let desk = with_audit("kubeadm").await;
    for master in MASTERS {
        add_user(&desk, master, "api", 2000);
    }
    chown(&desk, POLICY, "api", "root");
    edit(
        &desk,
        &MASTERS,
        APISERVER,
        "    volumeMounts:\n",
        "    securityContext: { runAsUser: 2000 }\n    volumeMounts:\n",
    );
    desk.rest().await;
    assert!(blocker(&desk, Code::HostOwner).await.contains("--uid 2000 -- api"));
    add_user(&desk, NEW, "api", 2000);
    assert_eq!(desk.blocking().await, []);
}

#[tokio::test(start_paused = true)]
async fn a_name_that_cannot_be_copied_is_a_finding() {
    let desk = TestCluster::new("dead-master");
    let dead = desk.cluster().masters.remove[0].address;
    add_flag(&desk, "kube-apiserver", "--oidc-issuer-url=https://login.corp");
    append(&desk, &MASTERS, "/etc/hosts", &format!("{dead} login.corp\n"));
    desk.rest().await;
    assert!(blocker(&desk, Code::HostNameUnresolved).await.contains("login.corp does not resolve"));

    edit(&desk, &MASTERS, "/etc/hosts", &format!("{dead} login"), "10.9.0.1 login");
    append(&desk, &[NEW], "/etc/hosts", "10.9.0.2 login.corp\n");
    let found = finding(&desk, Code::HostNameUnresolved).await.unwrap();
    assert!(found.severity == Severity::Warn && found.what.contains("different address"), "{found:?}");
}

#[tokio::test(start_paused = true)]
async fn kernel_settings_are_listed_until_they_are_configured_and_in_effect() {
    let desk = adding("kubeasz");
    lay_on_all(&desk, "/etc/sysctl.d/10-old.conf", "net/core/somaxconn = 128\n# vm.swappiness = 0\n");
    lay_on_all(&desk, "/etc/sysctl.d/95-k8s.conf", "net.core.somaxconn = 32768\n");
    lay_on_all(&desk, "/proc/sys/net/core/somaxconn", "32768\n");
    lay_on_all(&desk, "/etc/modules-load.d/10-k8s.conf", "# for kube-proxy\nip_vs\n");
    let found = finding(&desk, Code::HostKernel).await.unwrap();
    assert_eq!(found.what, "lacks kernel settings that master01 has: net.core.somaxconn=32768, module ip_vs");
    assert!(found.severity == Severity::Warn && found.fix.contains("modprobe -a ip_vs"), "{found:?}");

    lay(&desk, NEW, "/etc/sysctl.conf", "net.core.somaxconn=32768\n");
    lay(&desk, NEW, "/etc/modules", "ip_vs\n");
    lay(&desk, NEW, "/proc/sys/net/core/somaxconn", "4096\n");
    assert!(finding(&desk, Code::HostKernel).await.unwrap().what.ends_with(": net.core.somaxconn=32768"));
    lay(&desk, NEW, "/proc/sys/net/core/somaxconn", "32768\n");
    assert_eq!(finding(&desk, Code::HostKernel).await, None);

    append(&desk, &MASTERS, "/var/lib/kubelet/config.yaml", "protectKernelDefaults: true\n");
    lay_on_all(&desk, "/proc/sys/kernel/panic", "10\n");
    lay(&desk, NEW, "/proc/sys/kernel/panic", "0\n");
    assert!(blocker(&desk, Code::HostKernel).await.contains("kernel.panic=10"));
}
