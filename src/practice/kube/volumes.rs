//! The controller that binds claims to their volumes, and reclaims the volume of a deleted claim.

use serde_json::{Value, json};

use super::objects::Store;
use crate::practice::clock::epoch_ms;

const VOLUMES: &str = "/api/v1/persistentvolumes/";

pub(super) fn reconcile(store: &mut Store) {
    let all = store.objects.range(VOLUMES.to_owned()..).take_while(|(path, _)| path.starts_with(VOLUMES));
    for (path, mut volume) in all.map(|(path, one)| (path.clone(), one.value.clone())).collect::<Vec<_>>() {
        let wanted = volume["spec"]["claimRef"].clone();
        let Some((namespace, name)) = wanted["namespace"].as_str().zip(wanted["name"].as_str()) else { continue };
        let claim_path = format!("/api/v1/namespaces/{namespace}/persistentvolumeclaims/{name}");
        let claim = store.objects.get(&claim_path).map(|claim| claim.value.clone());
        let fits = |claim: &Value| wanted["uid"].is_null() || wanted["uid"] == claim["metadata"]["uid"];
        match claim.filter(fits) {
            Some(mut claim) if wanted["uid"].is_null() && claim["spec"]["volumeName"] == volume["metadata"]["name"] => {
                volume["spec"]["claimRef"]["uid"] = claim["metadata"]["uid"].clone();
                claim["status"] = json!({ "phase": "Bound" });
                store.put(&path, volume, epoch_ms() / 1000, "");
                store.put(&claim_path, claim, epoch_ms() / 1000, "");
            }
            None if wanted["uid"].is_string() && volume["spec"]["persistentVolumeReclaimPolicy"] == "Delete" => {
                store.remove(&path);
            }
            _ => {}
        }
    }
}
