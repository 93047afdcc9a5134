//! The alerting rules of the manual. After an edit, also run `promtool check rules docs/alerts.yml`.

use serde_yaml::Value;

use super::docs::{captures, read};

#[test]
fn the_alerting_rules_use_only_metrics_that_exist() {
    let metrics = captures(r#"gauge\(\s*"(\w+)""#, &read("src/inspect/output/prometheus.rs"));
    let file: Value = serde_yaml::from_str(&read("docs/alerts.yml")).unwrap();
    let groups = file["groups"].as_sequence().unwrap();
    let rules: Vec<_> = groups.iter().flat_map(|group| group["rules"].as_sequence().unwrap()).collect();
    assert!(!rules.is_empty());
    for rule in rules {
        let expression = rule["expr"].as_str().unwrap();
        let used = captures(r"banister_(\w+)", expression);
        assert!(!used.is_empty() && used.iter().all(|name| metrics.contains(name)), "{expression}");
        for severity in captures(r#"severity="(\w+)""#, expression) {
            assert!(["blocker", "warning", "info"].contains(&severity.as_str()), "{expression}");
        }
    }
}
