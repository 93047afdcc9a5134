//! Sample files, and ways to read them.

use std::path::Path;

use crate::cluster::{
    Cluster,
    file::{FileErrors, parse},
};

pub(super) const SAMPLE: &str = "\
cluster: prod
domain: example.com                       # a node's Kubernetes name is NAME.DOMAIN
ssh: { user: root, port: 22, identity_file: ~/.ssh/id_ed25519, known_hosts: ~/.ssh/known_hosts }
masters:
  - { name: master01, address: 10.10.33.37 }
  - { name: master02, address: 10.10.33.38 }
  - { name: master03, address: 10.10.33.39 }
  # New ones.
  - { name: master04, address: 10.10.33.40 }
  - { name: master05, address: 10.10.33.41 }
workers:
  - { name: node01, address: 10.10.33.51 }
";

/// The required keys. Tests append other keys.
pub(super) const SMALL: &str = "\
cluster: prod
masters:
  - { name: a1, address: 10.0.0.1 }
  - { name: a2, address: 10.0.0.2 }
  - { name: a3, address: 10.0.0.3 }
  # New ones.
  - { name: a4, address: 10.0.0.4 }
  - { name: a5, address: 10.0.0.5 }
";

pub(super) fn read(text: &str) -> Result<Cluster, FileErrors> {
    parse(text, Path::new("cluster.yaml"), Some(Path::new("/home/ops")))
}

pub(super) fn errors(text: &str) -> String {
    read(text).expect_err("the file should have been refused").to_string()
}

/// Problems of `SMALL` with `more` appended. `more` starts on line 9.
pub(super) fn refusal(more: &str) -> String {
    errors(&format!("{SMALL}{more}"))
}

pub(super) fn with(more: &str) -> Cluster {
    read(&format!("{SMALL}{more}")).unwrap()
}

/// One line per item.
pub(super) fn lines<T>(items: impl IntoIterator<Item = T>, line: impl Fn(T) -> String) -> String {
    items.into_iter().map(|item| line(item) + "\n").collect::<Vec<_>>().concat()
}
