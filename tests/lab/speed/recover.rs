//! A namespace with 100 and with 10,000 ConfigMaps returns from a backup: through the API, and with all of etcd.

use super::ratio::report;
use crate::{hosts::Lab, identity::story::Story};

pub fn a_namespace_beside_a_restore() {
    let layout = ["--kubeadm", "--kubernetes", "1.34", "--bare", "0", "--workers", "1"];
    let story = Story::on(Lab::without_applications(&layout));
    for count in [100, 10_000] {
        let name = format!("many-{count}");
        story.kubectl(&format!("k create namespace {name}"));
        let create = format!(
            r#"seq {count} | xargs -n 500 -P 4 sh -c 'printf "{{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{{\"name\":\"map-%s\"}},\"data\":{{\"text\":\"{}\"}}}}\n" "$@" |
                kubectl --kubeconfig /etc/kubernetes/admin.conf -n {name} create --validate=false -f - >/dev/null' sh"#,
            "x".repeat(1000)
        );
        story.lab.on("master01", &create);
        story.run(&["backup"]).with_code(0);
        let backups = banister::backups::list(&story.path("first/data/banister/lab"));
        let backup = backups[0].path.to_str().expect("UTF-8");
        let delete = format!("kubectl --kubeconfig /etc/kubernetes/admin.conf delete namespace {name} --timeout 10m");
        story.lab.on("master01", &delete);
        let ours = story.run_with(&["recover"], &["--namespace", &name, "--snapshot", backup]).with_code(0).took;
        story.kubectl(&format!("k -n {name} get configmaps -o name | grep -c map- | grep -x {count}"));
        let restore = story.run_with(&["restore"], &["--snapshot", backup, "--overwrite-etcd"]).with_code(0).took;
        report(&format!("{count} objects"), ours, restore, 1.0);
    }
}
