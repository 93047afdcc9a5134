//! Edits the flags and mounts of one component in kubeadm's `ClusterConfiguration`.

use serde_json::{Value, json};

use super::{
    EditError, Result,
    manifest_mount::volume_name,
    yaml,
    yaml_edit::{field, with_field},
};

/// The volumes of kubeadm itself. One in `extraVolumes` with such a name would replace it.
const OWN_VOLUMES: [&str; 4] = ["k8s-certs", "ca-certs", "kubeconfig", "flexvolume-dir"];

fn parse(text: &str) -> Result<Value> {
    yaml::parse(text).map_err(|error| EditError::Unreadable(error.to_string()))
}

/// The text with these values for a flag in the `extraArgs` of a section, such as `["apiServer"]`. No value removes the flag.
pub fn with_extra_arg(text: &str, section: &[&str], name: &str, values: &[&str]) -> Result<String> {
    let all = parse(text)?;
    let path = [section, &["extraArgs"]].concat();
    let version = all["apiVersion"].as_str().unwrap_or_default();
    // They are a list since v1beta4, and a map before.
    if ["v1beta1", "v1beta2", "v1beta3"].iter().any(|old| version.ends_with(old)) {
        let value = match values {
            [] => None,
            [value] => Some(json!(value)),
            _ => return Err(EditError::Elusive(format!("--{name}"))),
        };
        return with_field(text, &[&path[..], &[name]].concat(), value.as_ref());
    }
    let mut list = field(&all, &path).as_array().cloned().unwrap_or_default();
    let at = list.iter().position(|arg| arg["name"] == name).unwrap_or(list.len());
    list.retain(|arg| arg["name"] != name);
    list.splice(at..at, values.iter().map(|value| json!({ "name": name, "value": value })));
    with_field(text, &path, (!list.is_empty()).then(|| list.into()).as_ref())
}

/// The text with a volume for the path `inside` the pod in the `extraVolumes` of a section. `volume` has all fields but the name,
/// and `None` removes it.
pub fn with_extra_volume(text: &str, section: &[&str], inside: &str, volume: Option<Value>) -> Result<String> {
    let path = [section, &["extraVolumes"]].concat();
    let mut list = field(&parse(text)?, &path).as_array().cloned().unwrap_or_default();
    let is_same = |own: &Value| volume.as_ref().is_some_and(|new| new["hostPath"] == own["hostPath"]);
    if list.iter().any(|own| own["mountPath"] == inside && is_same(own)) {
        return Ok(text.to_owned());
    }
    list.retain(|own| own["mountPath"] != inside);
    if let Some(mut volume) = volume {
        let taken = [&list[..], &OWN_VOLUMES.map(|name| json!({ "name": name }))].concat();
        volume["name"] = volume_name(inside, &taken).into();
        list.push(volume);
    }
    with_field(text, &path, (!list.is_empty()).then(|| list.into()).as_ref())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_version_gets_its_own_form_and_loses_it_again() {
        for (version, form) in
            [("v1beta3", "    event-ttl: \"2h\"\n"), ("v1beta4", "  - name: event-ttl\n    value: \"2h\"\n")]
        {
            let text = format!("apiServer: {{}}\napiVersion: kubeadm.k8s.io/{version}\n");
            let with = with_extra_arg(&text, &["apiServer"], "event-ttl", &["2h"]).unwrap();
            assert_eq!(with, text.replace(" {}\n", &format!("\n  extraArgs:\n{form}")));
            assert!(!with_extra_arg(&with, &["apiServer"], "event-ttl", &[]).unwrap().contains("event-ttl"));
        }
    }
}
