//! Encryption at rest in the stories that rotate its key.

use banister::{cluster::HostName, practice::world::World, remote::op::Owner};
use serde_json::json;

use crate::practice::{others, restore::referee::current};

/// The apiserver of a kubeadm cluster already mounts this directory.
const PATH: &str = "/etc/kubernetes/pki/encryption.yaml";

/// Secrets stay unencrypted until the first rotation.
const FIRST_CONFIG: &str = "\
apiVersion: apiserver.config.k8s.io/v1
kind: EncryptionConfiguration
resources:
- resources: [secrets]
  providers:
  - identity: {}
";

/// Gives the masters of a kubeadm cluster an encryption config, and the cluster a Secret.
pub fn enable(world: &mut World) {
    for name in super::judge::members(world) {
        configure(world, &name, FIRST_CONFIG.to_owned());
    }
    let id = current(world).id;
    let secret = json!({ "metadata": { "name": "password" } });
    world.kube.stores.get_mut(&id).unwrap().put("/api/v1/namespaces/default/secrets/password", secret, 0, "");
}

/// Gives a master that has joined by hand the config of the others, if they have one.
pub fn share_with(world: &mut World, name: &HostName) {
    let config = super::judge::members(world).iter().find_map(|member| world.hosts[member].files.text(PATH));
    if let Some(config) = config {
        configure(world, name, config);
    }
}

fn configure(world: &mut World, name: &HostName, config: String) {
    world.hosts.get_mut(name).unwrap().files.put(PATH.as_ref(), config.into(), 0o600, Owner::root()).unwrap();
    others::edit_manifest(world, name, "kube-apiserver", &format!("--encryption-provider-config={PATH}"));
}

/// Whether every apiserver can decrypt every Secret.
pub fn secrets_are_readable(world: &World) -> bool {
    let objects = &world.kube.stores[&current(world).id];
    world.kube.processes.iter().filter_map(|process| process.api.as_ref()).all(|api| api.providers.reads_all(objects))
}
