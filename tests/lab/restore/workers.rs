//! A restore in which the kubelets of workers run, but cannot report their status.

use super::judge::RESTORE;
use crate::{
    hosts::{Lab, say},
    masters::{self, APPROVED},
    renew::{KUBECTL, succeeds},
};

/// kubelet does not start with an expired certificate, so this one expires shortly after its restart.
const ISSUE: &str = r#"set -e; mkdir /root/issued; cd /root/issued; touch index
printf '[short]\ndatabase=index\nserial=serial\npolicy=policy\n[policy]\nO=supplied\nCN=supplied\n' >config
echo extendedKeyUsage=clientAuth >extensions
openssl req -newkey rsa:2048 -nodes -keyout key -subj /O=system:nodes/CN=system:node:node01 -out request
openssl ca -batch -notext -config config -name short -md sha256 -create_serial -outdir . -extfile extensions \
  -cert /etc/kubernetes/pki/ca.crt -keyfile /etc/kubernetes/pki/ca.key -in request -out cert \
  -startdate "$(date -u -d '-1 year' +%y%m%d%H%M%SZ)" -enddate "$(date -u -d '+30 seconds' +%y%m%d%H%M%SZ)""#;

const INSTALL: &str = "set -e; cd /var/lib/kubelet
sed -i 's/rotateCertificates: true/rotateCertificates: false/' config.yaml
cat /root/issued/cert /root/issued/key >pki/kubelet-client-current.pem
systemctl restart kubelet";

fn expire_certificate_of_first_worker(lab: &Lab) {
    lab.on("master01", ISSUE);
    lab.copy("/root/issued", "master01", "node01");
    lab.on("node01", INSTALL);
    succeeds(lab, "openssl x509 -in /root/issued/cert -checkend 0 | grep 'will expire'");
    lab.on("node01", "pidof kubelet");
}

#[test]
#[ignore = "on request"]
fn an_expired_and_a_frozen_kubelet_each_have_a_way_forward() {
    let lab = Lab::fresh(&["--kubeadm", "--endpoint-address", "--masters", "1", "--bare", "0", "--workers", "2"]);
    let operator = masters::operator(&lab);
    operator.desk.run(&["backup", "--quiet"], "prod".as_ref()).with_code(0);
    expire_certificate_of_first_worker(&lab);
    lab.on("node02", "kill -STOP $(pidof kubelet)");
    super::destroy_data(&lab, &lab.masters);

    say("=== the restore waits only for the frozen kubelet");
    let stopped = operator.desk.run(&[&RESTORE[..], &["--overwrite-etcd"]].concat(), "prod".as_ref());
    stopped
        .with_code(1)
        .saying("client certificate has expired on node01")
        .saying("node02 has not renewed its Lease")
        .saying("stop its kubelet and repeat the command");

    say("=== the operator follows the advice");
    lab.on("node02", "systemctl stop kubelet");
    operator
        .desk
        .run(&[&RESTORE[..], &["--overwrite-etcd"]].concat(), "prod".as_ref())
        .with_code(0)
        .saying("continues the restore")
        .saying("run `banister renew` now");
    lab.on("node02", "systemctl start kubelet");
    let renewal_time = format!("{KUBECTL} -n kube-node-lease get lease node01 -o jsonpath={{.spec.renewTime}}");
    let restored = succeeds(&lab, &renewal_time);
    operator.desk.run(&[&["renew"][..], &APPROVED].concat(), "prod".as_ref()).with_code(0);
    succeeds(&lab, &format!("{renewal_time} | grep -vF '{}'", restored.trim()));
    succeeds(&lab, &format!("{KUBECTL} wait --for condition=Ready nodes --all --timeout 3s"));
}
