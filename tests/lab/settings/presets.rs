//! The ready-made changes.

use super::changes::{SET, has_flag, wait_until_checked};
use crate::{hosts::say, identity::story::Story};

pub fn requests_are_audited(story: &Story) {
    story.run_with(&SET, &["--preset=audit"]).with_code(0);
    story.run(&["undo"]).with_code(0);
    story.on_masters("! grep -r audit /etc/kubernetes/manifests");
    wait_until_checked(story);
    story.run_with(&SET, &["--preset=audit"]).with_code(0).saying("a test request appears in the audit log");
    for master in &story.lab.masters {
        let server = format!("--server https://{}:6443", master.address);
        story.kubectl(&format!(
            "k {server} create secret generic audited --from-literal password=not-for-the-log --dry-run=server"
        ));
        let log = "/var/log/kubernetes/audit/audit.log";
        let encoded = "bm90LWZvci10aGUtbG9n";
        story.lab.on(&master.name, &format!("grep -q '\"name\":\"audited\"' {log} && ! grep -q {encoded} {log}"));
    }
}

pub fn an_oidc_token_logs_in(story: &Story) {
    let lab = &story.lab;
    let address = lab.masters[0].address;
    let issuer = format!("https://{address}:9443");
    let token = lab.on("master01", &format!("address={address} issuer={issuer}\n{}", include_str!("issuer.sh")));
    let token = token.trim().to_owned();
    story.save("token", &token);
    story.save("issuer.pem", lab.on("master01", "cat /root/issuer/ca.pem") + "\n");
    let url = format!("apiserver.oidc-issuer-url={issuer}");
    let untrusted = ["--preset=oidc", "apiserver.oidc-client-id=kubernetes", &url];
    say(story.run_with(&SET, &untrusted).with_code(1).saying("cannot use the issuer").saying("was rolled back").last());
    wait_until_checked(story);

    let ca = format!("apiserver.oidc-ca-file=@{}", story.path("issuer.pem").display());
    let file = format!("--token-file={}", story.path("token").display());
    let ran =
        story.run_with(&SET, &[&untrusted[..], &[&ca, &file]].concat()).with_code(0).saying("accepts your OIDC token");
    assert!(!ran.said.contains(&token));
    for master in &lab.masters {
        let kubectl =
            format!("k --kubeconfig /dev/null --insecure-skip-tls-verify --server https://{}:6443", master.address);
        story.kubectl(&format!(
            "{{ {kubectl} --token {token} get nodes 2>&1 || true; }} | grep -q '#alice. cannot list'"
        ));
    }
}

pub fn etcd_gets_a_larger_quota(story: &Story) {
    story.run_with(&SET, &["etcd.quota-backend-bytes=100000"]).with_code(4).saying("leaves no room");
    story.run_with(&SET, &["--preset=etcd-quota"]).with_code(0).saying("etcd reports a quota of 8");
    story.on_masters("cat /proc/$(pidof -s etcd)/{cmdline,environ} | grep -qaiE 'quota.backend.bytes=8589934592'");
    story.assert_healthy();
}

pub fn apiservers_shut_down_gracefully(story: &Story) {
    let ran = story.run_with(&SET, &["--preset=graceful-shutdown"]).with_code(0);
    ran.saying("still serves requests after it has reported its shutdown");
    story.on_masters(&has_flag("kube-apiserver", "--shutdown-delay-duration=15s"));
}
