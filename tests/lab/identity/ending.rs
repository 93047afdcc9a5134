//! What must still work after all changes: an earlier backup, a reboot of all hosts, and a join.

use std::time::Duration;

use banister::backups;
use jiff::Timestamp;

use super::{cas, sans, story::Story};
use crate::{
    applications::Loss,
    hosts::{Lab, wait_for},
    masters::APPLY,
    restore::assert_a_pod_starts,
};

/// The file with the path of the first backup.
pub const BACKUP: &str = "backup-path";

const JOIN_COMMAND: &str = "kubeadm token create --print-join-command \
    --certificate-key $(kubeadm init phase upload-certs --upload-certs | tail -n 1)";

/// Succeeds if the apiserver reaches each kubelet, and each has renewed its Lease after `$since`. The Ready condition proves
/// nothing, because it outlasts a reboot.
const KUBELETS_WORK: &str = r#"nodes=$(k get nodes -o 'jsonpath={.items[*].metadata.name}')
for node in $nodes; do
  renewed=$(k -n kube-node-lease get lease $node -o 'jsonpath={.spec.renewTime}')
  [ $(date +%s --date "$renewed") -gt $since ] || { echo "the Lease of $node is from $renewed" >&2; false; }
  # An apiserver does not proxy to its own node if /etc/hosts maps that name to a loopback address.
  health=/api/v1/nodes/$node/proxy/healthz
  k get --raw $health || k --server https://$last:6443 get --raw $health
done"#;

pub fn a_backup_is_taken(story: &Story) {
    story.kubectl("k annotate --overwrite namespace default written=before");
    story.operator.desk.run(&["backup", "--quiet"], &story.file()).with_code(0);
    let all = backups::list(&story.path("first/data/banister/lab"));
    story.save(BACKUP, all[0].path.to_str().expect("UTF-8"));
    story.kubectl("k annotate --overwrite namespace default written=after");
}

/// The old data returns, but the old CAs and the old address do not.
pub fn the_first_backup_is_restored(story: &Story) {
    let before = cas::on_nodes(&story.lab);
    story.lab.allow(Loss::LaterPods);
    story.run(&["restore", "--snapshot", &story.load(BACKUP), "--overwrite-etcd"]).with_code(0);
    assert_eq!(story.kubectl("k get namespace default -o 'jsonpath={.metadata.annotations.written}'"), "before");
    cas::assert_changed(story, &before, |old, new| old == new);
    story.kubectl(cas::ONE_FOR_AGGREGATED_APIS);
    story.assert_healthy();
}

pub fn all_hosts_reboot(story: &Story) {
    reboot_and_verify(story);
    for master in &story.lab.masters {
        sans::assert_added_on(&story.lab, master);
    }
}

pub fn reboot_and_verify(story: &Story) {
    let lab = &story.lab;
    lab.lab(["reboot", "--all"]);
    let since = Timestamp::now().as_second();
    story.kubectl("k get --raw /readyz");
    let last = lab.masters.last().expect("a master").address;
    story.kubectl(&format!("since={since} last={last}\n{KUBELETS_WORK}"));
    story.assert_healthy();
    assert_a_pod_starts(lab, &lab.masters[0]);
    if !lab.has_runbook_layout() {
        // The reboot has cleared these rules, and kube-proxy needs the API to write them again.
        wait_for("the rules of kube-proxy", Duration::from_mins(2), || {
            let rules = lab.on("node01", "iptables-legacy-save; iptables-nft-save; nft list ruleset; true");
            if rules.contains("default/kubernetes") { Ok(()) } else { Err(rules) }
        });
    }
    story.operator.desk.run(&["check"], &story.file()).with_code(0);
}

fn assert_joined(lab: &Lab) {
    lab.check(lab.masters.len() + 1);
    sans::assert_added_on(lab, &lab.new_masters[0]);
}

/// kubeadm relies on `cluster-info`, `kubeadm-config`, the annotations of etcd's pods, and the controller-manager's signer.
pub fn kubeadm_adds_a_master(story: &Story) {
    let lab = &story.lab;
    let name = &lab.new_masters[0].name;
    let join = lab.on("master01", JOIN_COMMAND);
    lab.on(name, &format!("hostnamectl set-hostname {name} && {} --skip-phases preflight", join.trim()));
    assert_joined(lab);
}

/// kubeadm alone would not copy the settings of the production cluster.
pub fn banister_adds_a_master(story: &Story) {
    story.operator.desk.run(&APPLY, &story.lab.cluster_file()).with_code(0);
    assert_joined(&story.lab);
}
