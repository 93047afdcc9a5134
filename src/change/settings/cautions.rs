//! Warnings about settings that are valid, but that have a cost which is easy to miss.

use serde_json::Value;

use super::Setting;
use crate::{formats::yaml, inspect::settings::Key, lang::listed, remote::Program};

/// The default ports of SSH, etcd, the apiserver, kubelet, the controller-manager and the scheduler.
const OWN_PORTS: [u16; 7] = [22, 2379, 2380, 6443, 10250, 10257, 10259];

pub fn caution(setting: &Setting) -> Option<String> {
    let value = setting.value().filter(|_| setting.key == Key::new(Program::Apiserver, "service-node-port-range"))?;
    let (first, last) = value.split_once('-')?;
    let range = first.parse().ok()?..=last.parse().ok()?;
    let ports: Vec<_> = OWN_PORTS.iter().filter(|port| range.contains(*port)).collect();
    (!ports.is_empty()).then(|| {
        tr!(
            "this range includes the ports {ports}; a Service that gets one of them takes it away from every node",
            ports = listed(ports)
        )
    })
}

/// The warning for a file that the operator uploads.
pub fn caution_about_file(key: &Key, content: &[u8]) -> Option<String> {
    let is_policy = *key == Key::new(Program::Apiserver, "audit-policy-file");
    let policy = yaml::parse(str::from_utf8(content).ok().filter(|_| is_policy)?).ok()?;
    logs_secrets(&policy).then(|| {
        tr!("this audit policy writes the contents of Secrets to the log; put a rule with `level: Metadata` for them first")
    })
}

/// The first matching rule of a policy decides, so a rule protects Secrets only if it covers all requests for them.
fn logs_secrets(policy: &Value) -> bool {
    let items = |list: &Value| list.as_array().cloned().unwrap_or_default();
    let includes =
        |list: &Value, name: &str| items(list).is_empty() || items(list).iter().any(|one| one == name || one == "*");
    for rule in items(&policy["rules"]).iter().filter(|rule| items(&rule["nonResourceURLs"]).is_empty()) {
        let groups = items(&rule["resources"]);
        let is_core = |group: &&Value| ["", "*"].contains(&group["group"].as_str().unwrap_or_default());
        let matching: Vec<_> =
            groups.iter().filter(is_core).filter(|group| includes(&group["resources"], "secrets")).collect();
        if !groups.is_empty() && matching.is_empty() {
            continue;
        }
        if rule["level"].as_str().is_some_and(|level| level.starts_with("Request")) {
            return true;
        }
        let has_all_names = groups.is_empty() || matching.iter().any(|group| items(&group["resourceNames"]).is_empty());
        if has_all_names
            && ["users", "userGroups", "verbs", "namespaces"].iter().all(|key| items(&rule[key]).is_empty())
        {
            return false;
        }
    }
    false
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_node_port_range_names_the_ports_that_it_covers() {
        let of = |range: &str| caution(&format!("apiserver.service-node-port-range={range}").parse().unwrap());
        assert!(of("6000-10250").unwrap().contains("6443"));
        assert_eq!(of("20000-32767"), None);
    }

    #[test]
    fn only_a_policy_that_logs_the_contents_of_secrets_gets_a_warning() {
        let warns = |policy: &str| {
            caution_about_file(&Key::new(Program::Apiserver, "audit-policy-file"), policy.as_bytes()).is_some()
        };
        let secrets = "resources: [{ group: '', resources: [secrets] }]";
        assert!(warns("rules: [{ level: RequestResponse }]"));
        assert!(warns(&format!("rules: [{{ level: Metadata, verbs: [get], {secrets} }}, {{ level: Request }}]")));
        assert!(!warns(&format!("rules: [{{ level: Metadata, {secrets} }}, {{ level: Request }}]")));
        assert!(!warns("rules: [{ level: Request, resources: [{ group: apps }] }]"));
        assert!(!warns(super::super::AUDIT_POLICY.1));
    }
}
