//! Applies the differences between two generated manifests to one that people have edited.

use serde_json::{Map, Value};

/// The key by which an item of a list is recognized: the name of an object, or of a flag.
fn key(item: &Value) -> Option<&str> {
    item["name"].as_str().or_else(|| item.as_str()?.split('=').next())
}

/// The items of a list by their keys. `None` if one has no key.
fn keyed(list: &Value) -> Option<Vec<(&str, &Value)>> {
    list.as_array()?.iter().map(|item| Some((key(item)?, item))).collect()
}

fn find<'v>(items: &[(&str, &'v Value)], name: &str) -> &'v Value {
    items.iter().find(|(own, _)| *own == name).map_or(&Value::Null, |(_, item)| item)
}

/// `own` with the changes from `old` to `new`. Where both have changed a value, `own` wins. `Null` stands for an absent value.
pub fn merged(own: &Value, old: &Value, new: &Value) -> Value {
    if old == new {
        return own.clone();
    }
    if own == old {
        return new.clone();
    }
    if let (Some(fields), Some(theirs)) = (own.as_object(), new.as_object()) {
        let names = fields.keys().chain(theirs.keys().filter(|name| !fields.contains_key(*name)));
        let all = names.map(|name| (name.clone(), merged(&own[name], &old[name], &new[name])));
        return all.filter(|(_, value)| !value.is_null()).collect::<Map<_, _>>().into();
    }
    let (Some(ours), Some(theirs)) = (keyed(own), keyed(new)) else { return own.clone() };
    let before = keyed(old).unwrap_or_default();
    let kept = ours.iter().map(|(name, item)| merged(item, find(&before, name), find(&theirs, name)));
    let added = theirs.iter().filter(|(name, _)| find(&ours, name).is_null() && find(&before, name).is_null());
    kept.chain(added.map(|(_, item)| (*item).clone())).filter(|item| !item.is_null()).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn edits_survive_and_all_other_changes_arrive() {
        let pod = |command: &[&str], probe: Value| json!({ "containers": [{ "name": "a", "command": command, "probe": probe }] });
        let old =
            pod(&["a", "--dropped=0", "--both=1", "--removed=1", "--changed=1"], json!({ "port": 1, "period": 10 }));
        let new =
            pod(&["a", "--both=2", "--removed=1", "--changed=2", "--added=1"], json!({ "port": "p", "period": 10 }));
        let own = pod(
            &["a", "--mine=1", "--mine=2", "--dropped=0", "--both=3", "--changed=1"],
            json!({ "port": 1, "period": 5 }),
        );
        let expected = pod(
            &["a", "--mine=1", "--mine=2", "--both=3", "--changed=2", "--added=1"],
            json!({ "port": "p", "period": 5 }),
        );
        assert_eq!(merged(&own, &old, &new), expected);
        assert_eq!(merged(&expected, &old, &new), expected);
        assert_eq!(merged(&expected, &new, &old)["containers"][0]["probe"], own["containers"][0]["probe"]);
    }
}
