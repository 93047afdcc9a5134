//! Label selectors, as disruption budgets and affinities use them.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use super::objects::{list, strings};

pub type Labels = BTreeMap<String, String>;

#[derive(Debug, Clone, PartialEq, Eq, Deserialize)]
struct Requirement {
    key: String,
    operator: String,
    #[serde(default)]
    values: Vec<String>,
}

impl Requirement {
    fn holds(&self, labels: &Labels) -> bool {
        let value = labels.get(&self.key);
        let is_listed = value.is_some_and(|value| self.values.contains(value));
        let number = |text: Option<&String>| text?.parse::<i64>().ok();
        let numbers = number(value).zip(number(self.values.first()));
        match self.operator.as_str() {
            "In" => is_listed,
            "NotIn" => !is_listed,
            "Exists" => value.is_some(),
            "DoesNotExist" => value.is_none(),
            "Gt" => numbers.is_some_and(|(own, limit)| own > limit),
            "Lt" => numbers.is_some_and(|(own, limit)| own < limit),
            _ => false,
        }
    }
}

/// Requirements that must all hold. An empty selector matches everything.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct Selector(Vec<Requirement>);

impl Selector {
    /// Reads a `LabelSelector` or a `NodeSelectorTerm`. The fields of a term count as labels.
    pub fn read(value: &Value) -> Self {
        let expressions = list(&value["matchExpressions"]).chain(list(&value["matchFields"]));
        let mut selector = Self::of_labels(&value["matchLabels"]);
        selector.0.extend(expressions.filter_map(|one| Requirement::deserialize(one).ok()));
        selector
    }

    /// Reads a map of labels, such as a pod's `nodeSelector`.
    pub fn of_labels(labels: &Value) -> Self {
        let equal = |(key, value)| Requirement { key, operator: "In".into(), values: vec![value] };
        Self(strings(labels).into_iter().map(equal).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub fn matches(&self, labels: &Labels) -> bool {
        self.0.iter().all(|requirement| requirement.holds(labels))
    }

    /// Whether a label must have exactly this value.
    pub fn requires(&self, value: &str) -> bool {
        self.0.iter().any(|one| one.operator == "In" && one.values == [value])
    }
}
