//! The credentials that someone outside the cluster has from before a rotation.

use std::process::Command;

use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_yaml::Value;

use super::story::Story;
use crate::hosts::text;

/// Prints the token of a Secret, which does not expire.
const SECRET_TOKEN: &str = "k -n lab-apps get secret outside -o 'jsonpath={.data.token}' | base64 -d | grep .";

const BOOTSTRAP_TOKENS: &str =
    "k -n kube-system get secrets --field-selector type=bootstrap.kubernetes.io/token -o name";

/// Prints a token that no Secret contains, so only the removal of the old key can revoke it.
const REQUESTED_TOKEN: &str = r#"k create --raw /api/v1/namespaces/default/serviceaccounts/default/token -f - <<END | jq -er .status.token
{"apiVersion": "authentication.k8s.io/v1", "kind": "TokenRequest", "spec": {"expirationSeconds": 2592000}}
END"#;

/// The PEM data that a flattened kubeconfig embeds.
pub struct Kubeconfig {
    pub cas: Vec<u8>,
    /// The client certificate, then its key.
    pub pair: Vec<u8>,
}

impl Kubeconfig {
    pub fn parse(yaml: &str) -> Self {
        let config: Value = serde_yaml::from_str(yaml).expect("a kubeconfig");
        let decode = |entry: &Value, key: &str| STANDARD.decode(entry[key].as_str().expect(key)).expect(key);
        let user = &config["users"][0]["user"];
        Self {
            cas: decode(&config["clusters"][0]["cluster"], "certificate-authority-data"),
            pair: [decode(user, "client-certificate-data"), decode(user, "client-key-data")].join(&b'\n'),
        }
    }
}

/// The name of a file of the story, by what it contains.
#[derive(Clone, Copy, Debug)]
pub enum Credential {
    ApiPair(&'static str),
    EtcdPair(&'static str),
    /// The file has the whole HTTP header.
    Token(&'static str),
}

pub const OLD_ADMIN: Credential = Credential::ApiPair("old-admin.pem");
pub const OLD_REQUESTED_TOKEN: Credential = Credential::Token("old-requested-token");
pub const OLD_SECRET_TOKEN: Credential = Credential::Token("old-secret-token");
const OLD_ETCD_CLIENT: Credential = Credential::EtcdPair("old-etcd-client.pem");

impl Credential {
    /// Saves the credential, and checks that it works.
    fn save(self, story: &Story, content: &[u8]) {
        match self {
            Self::ApiPair(file) | Self::EtcdPair(file) => story.save(file, content),
            Self::Token(file) => story.save(file, format!("Authorization: Bearer {}", text(content))),
        }
        self.assert_status(story, "200");
    }

    /// Each master responds with this HTTP status. Unlike kubectl, curl presents a certificate even if its CA is not accepted.
    pub fn assert_status(self, story: &Story, status: &str) {
        let path = |file: &str| story.path(file).display().to_string();
        let (flag, value) = match self {
            Self::ApiPair(file) | Self::EtcdPair(file) => ("--cert", path(file)),
            Self::Token(file) => ("--header", format!("@{}", path(file))),
        };
        let (ca, resource) = if matches!(self, Self::EtcdPair(_)) {
            ("etcd/ca.crt", "2379/version")
        } else {
            ("kube/ca.pem", "6443/api")
        };
        for master in &story.lab.masters {
            let mut curl = Command::new("curl");
            curl.args(["--silent", "--show-error", "--http1.1", "--noproxy", "*", "--max-time", "30"]);
            curl.args(["--output", "/dev/null", "--write-out", "%{http_code}", flag, value.as_str()]);
            curl.arg("--cacert").arg(story.lab.state().join(ca));
            let out = curl.arg(format!("https://{}:{resource}", master.address)).output().expect("curl");
            assert_eq!(text(&out.stdout), status, "{self:?} on {}: {}", master.name, text(&out.stderr));
        }
    }
}

fn etcd_pair(story: &Story) -> Vec<u8> {
    [story.lab.read("etcd/client.crt"), story.lab.read("etcd/client.key")].join(&b'\n')
}

pub fn save_old(story: &Story, admin: &Kubeconfig) {
    assert!(story.kubectl(BOOTSTRAP_TOKENS).contains("bootstrap-token-labapp"));
    OLD_ADMIN.save(story, &admin.pair);
    OLD_ETCD_CLIENT.save(story, &etcd_pair(story));
    OLD_SECRET_TOKEN.save(story, story.kubectl(SECRET_TOKEN).as_bytes());
    OLD_REQUESTED_TOKEN.save(story, story.kubectl(REQUESTED_TOKEN).as_bytes());
}

/// Every master accepts the new credentials, and rejects the old ones.
pub fn assert_replaced(story: &Story, admin: &Kubeconfig) {
    Credential::ApiPair("new-admin.pem").save(story, &admin.pair);
    Credential::EtcdPair("new-etcd-client.pem").save(story, &etcd_pair(story));
    Credential::Token("new-secret-token").save(story, story.kubectl(SECRET_TOKEN).as_bytes());
    for old in [OLD_ADMIN, OLD_SECRET_TOKEN, OLD_REQUESTED_TOKEN] {
        old.assert_status(story, "401");
    }
    assert_eq!(story.kubectl(BOOTSTRAP_TOKENS), "", "an old bootstrap token can obtain certificates from the new CA");
    // etcd aborts the TLS handshake, so there is no status.
    OLD_ETCD_CLIENT.assert_status(story, "000");
}
