//! The copies of the CAs, on the nodes and in the API.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use super::story::Story;
use crate::hosts::Lab;

/// Compares the CA that pods and joining nodes get with the master's file.
const PUBLISHED: &str = r#"for file in /etc/kubernetes/{pki/ca.crt,pki/ca.pem,ssl/ca.pem}; do [ ! -e $file ] || break; done
same() { [ "$(cat)" = "$(cat $file)" ] || { echo "$1 differs from $file" >&2; false; }; }
k get configmap kube-root-ca.crt -o json | jq -r '.data["ca.crt"]' | same kube-root-ca.crt
info=$(k -n kube-public get configmap cluster-info --ignore-not-found -o 'jsonpath={.data.kubeconfig}')
[ -z "$info" ] || sed -n 's/.*certificate-authority-data: //p' <<<"$info" | base64 -d | same cluster-info"#;

/// Succeeds if aggregated APIs trust exactly one client CA and one front-proxy CA.
pub const ONE_FOR_AGGREGATED_APIS: &str = "k -n kube-system get configmap extension-apiserver-authentication -o json |
jq -r '.data[]' | grep -c 'BEGIN CERTIFICATE' | grep -x 2";

/// A CA file, or the CA data of a kubeconfig. The key and the expiry are those of its first certificate.
#[derive(Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bundle {
    pub certificates: usize,
    pub key: String,
    /// In seconds since 1970.
    pub expiry: i64,
}

/// The keys have the form `HOST:PATH`.
pub type Bundles = BTreeMap<String, Bundle>;

pub fn on_nodes(lab: &Lab) -> Bundles {
    let mut all = Bundles::new();
    for node in lab.nodes() {
        let output = lab.on(&node.name, include_str!("cas.sh"));
        assert!(!output.is_empty(), "{} has no CA", node.name);
        for line in output.lines() {
            let words: Vec<_> = line.split(' ').collect();
            let [path, count, key, expiry] = words[..] else { panic!("unexpected line: {line}") };
            let bundle = Bundle {
                certificates: count.parse().expect(line),
                key: key.to_owned(),
                expiry: expiry.parse().expect(line),
            };
            all.insert(format!("{}:{path}", node.name), bundle);
        }
    }
    all
}

/// Each earlier copy still exists, and `is_right` accepts its old and its new content. The API has the current CA, too.
#[track_caller]
pub fn assert_changed(story: &Story, before: &Bundles, is_right: impl Fn(&Bundle, &Bundle) -> bool) {
    let now = on_nodes(&story.lab);
    let mut wrong = Vec::new();
    for (place, old) in before {
        match now.get(place) {
            Some(new) if is_right(old, new) => (),
            new => wrong.push(format!("{place} was {old:?}, and is {new:?}")),
        }
    }
    assert!(wrong.is_empty(), "{wrong:#?}");
    story.kubectl(PUBLISHED);
}
