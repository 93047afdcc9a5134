//! `config adopt`. kubeadm itself shows whether it would keep the edits.

use super::changes::has_flag;
use crate::{
    hosts::{say, wait_for},
    identity::story::Story,
};

const ADOPT: [&str; 2] = ["config", "adopt"];
const SCHEDULER: &str = "/etc/kubernetes/manifests/kube-scheduler.yaml";

/// Prints the manifests that kubeadm generates on a master, from its ConfigMap and the patches.
const GENERATED: &str = "export KUBEADM_INIT_DRYRUN_DIR=$(mktemp -d)
    kubectl --kubeconfig /etc/kubernetes/admin.conf -n kube-system get configmap kubeadm-config \\
      -o 'jsonpath={.data.ClusterConfiguration}' >/root/generated.yaml
    printf -- '---\\napiVersion: kubeadm.k8s.io/v1beta4\\nkind: InitConfiguration\\nlocalAPIEndpoint: {advertiseAddress: 10.0.0.1}\\npatches: {directory: /etc/kubernetes/patches}\\n' >>/root/generated.yaml
    kubeadm init phase control-plane all --dry-run --config /root/generated.yaml >&2
    find $KUBEADM_INIT_DRYRUN_DIR -name 'kube-*.yaml' -exec cat {} +";

/// The production cluster has its encryption only in the manifests.
pub fn manual_edits_survive_kubeadm(story: &Story) {
    let lab = &story.lab;
    story.on_masters(&format!("sed -i 's/cpu: 100m/cpu: 150m/' {SCHEDULER}"));
    lab.on("master02", &format!("sed -i '/- --leader-elect=/{{p; s/--.*/--v=3/}}' {SCHEDULER}"));
    wait_for("the edited scheduler", std::time::Duration::from_mins(2), || {
        let has_it = lab.try_on("master02", &has_flag("kube-scheduler", "--v=3")).status.success();
        if has_it { Ok(()) } else { Err("the old one still runs".into()) }
    });
    story.assert_healthy();
    let warning = story.finding("kubeadm.manifest-differs", &story.file());
    assert!(
        ["--encryption-provider-config", "resources", "--v"]
            .iter()
            .all(|name| warning["what"].to_string().contains(name)),
        "{warning}"
    );

    let processes = || story.on_masters("pidof kube-apiserver etcd kubelet");
    let before = processes();
    story.run(&ADOPT).with_code(4).saying("the hosts disagree about --v of kube-scheduler (edited on master02)");
    say(story.run_with(&ADOPT, &["--per-host"]).with_code(0).saying("--patches /etc/kubernetes/patches").last());
    assert_eq!(processes(), before);
    assert!(story.finding("kubeadm.manifest-differs", &story.file()).is_null());
    for (master, generated) in lab.masters.iter().zip(story.on_masters(GENERATED)) {
        for words in
            ["--encryption-provider-config=/etc/kubernetes/enc/enc.yaml", "mountPath: /etc/kubernetes/enc", "cpu: 150m"]
        {
            assert!(generated.contains(words), "{words}: {generated}");
        }
        assert_eq!(generated.contains("--v=3"), master.name == "master02");
    }
}
