//! Reads and changes values in manifests (JSON or YAML): flags of containers, and entries of a `ConfigMap`.

use std::ops::Range;

use super::{
    EditError, Result,
    structured::{self, Key, Text},
};

/// Returns the value of a flag (`flag` without dashes), written as `--flag=value`, or as `--flag` with the value in the
/// next item. A flag without a value returns an empty string. `None` if no container has the flag.
///
/// # Errors
/// The text can't be parsed, or the flag appears more than once.
pub fn flag(text: &str, flag: &str) -> Result<Option<String>> {
    Ok(find(text, flag)?.map(|(item, part)| item.value[part].to_owned()))
}

/// Sets the value of a flag. If the flag is missing, it is added to the container that has flags.
///
/// # Errors
/// As [`flag`]. Also if the position in the text is not certain, or if the flag is missing and not exactly one
/// container has flags.
pub fn set_flag(text: &str, flag: &str, value: &str) -> Result<String> {
    let what = format!("--{flag}");
    if let Some((item, part)) = find(text, flag)? {
        if item.value == what {
            return structured::replace(text, &item.path, &(0..what.len()), &format!("{what}={value}"), &what);
        }
        return structured::replace(text, &item.path, &part, value, &what);
    }
    let items = items(text)?;
    let flags: Vec<_> = items.iter().filter(|item| item.value.starts_with("--")).collect();
    // Without its last two parts (`command` or `args`, and the index), the path identifies the container.
    let container = |item: &Text| item.path[..item.path.len() - 2].to_vec();
    match flags.last() {
        Some(last) if flags.iter().all(|item| container(item) == container(last)) => {
            structured::insert_before(text, &last.path, &format!("{what}={value}"), &what)
        }
        _ => Err(EditError::Missing(what)),
    }
}

/// Removes a flag with its value. The errors are those of [`set_flag`].
pub fn without_flag(text: &str, flag: &str) -> Result<String> {
    let what = format!("--{flag}");
    let Some((item, part)) = find(text, flag)? else { return Ok(text.to_owned()) };
    if item.value.starts_with(&what) {
        structured::remove(text, &item.path, &what)
    } else if part.start == 0 {
        // The value has an item of its own, and the name remains.
        without_flag(&structured::remove(text, &item.path, &what)?, flag)
    } else {
        Err(EditError::Elusive(what))
    }
}

/// Returns an entry in the `data` of a `ConfigMap`, such as `etcd_endpoints`. The file can have several documents.
pub fn config_entry(text: &str, entry: &str) -> Result<Option<String>> {
    Ok(find_entry(text, entry)?.map(|found| found.value))
}

/// Changes an entry of a `ConfigMap`. Fails if it does not exist.
pub fn set_config_entry(text: &str, entry: &str, value: &str) -> Result<String> {
    let found = find_entry(text, entry)?.ok_or_else(|| EditError::Missing(entry.to_owned()))?;
    structured::replace(text, &found.path, &(0..found.value.len()), value, entry)
}

/// Returns the items of `command` and `args` of every container.
fn items(text: &str) -> Result<Vec<Text>> {
    let mut items = structured::texts(&structured::parse(text)?);
    items.retain(|item| match item.path.as_slice() {
        [.., Key::Name(list), Key::Index(_), Key::Name(what), Key::Index(_)] => {
            matches!(list.as_str(), "containers" | "initContainers") && matches!(what.as_str(), "command" | "args")
        }
        _ => false,
    });
    Ok(items)
}

/// Returns the item that contains the value of a flag, and the place of the value in it.
fn find(text: &str, flag: &str) -> Result<Option<(Text, Range<usize>)>> {
    let items = items(text)?;
    let list = |item: &Text| item.path[..item.path.len() - 1].to_vec();
    let mut found = Vec::new();
    for (number, item) in items.iter().enumerate() {
        for part in words(&item.value, flag) {
            let is_alone = part.is_empty() && item.value.len() == flag.len() + 2;
            let has_value = |next: &&Text| is_alone && list(next) == list(item) && !next.value.starts_with('-');
            let next = items.get(number + 1).filter(has_value);
            found.push(next.map_or((item.clone(), part), |next| (next.clone(), 0..next.value.len())));
        }
    }
    only(found, text, &format!("--{flag}"), flag)
}

/// Finds the values of a flag in an item, which may be a whole shell command.
fn words(item: &str, flag: &str) -> Vec<Range<usize>> {
    let dashed = format!("--{flag}");
    let space = |c: char| c.is_whitespace() || c == '"' || c == '\'';
    let value = |at: usize| {
        let begins = item[..at].chars().next_back().is_none_or(space);
        let rest = &item[at + dashed.len()..];
        let from = at + dashed.len() + usize::from(rest.starts_with('='));
        if !begins || !(rest.is_empty() || rest.starts_with('=') || rest.starts_with(space)) {
            return None;
        }
        if at == 0 {
            // The item is only this flag, so its value can contain spaces.
            return (rest.is_empty() || rest.starts_with('=')).then_some(from..item.len());
        }
        let to = item[from..].find(space).map_or(item.len(), |n| from + n);
        Some(from..to)
    };
    item.match_indices(&dashed).filter_map(|(at, _)| value(at)).collect()
}

fn find_entry(text: &str, entry: &str) -> Result<Option<Text>> {
    let docs = structured::parse(text)?;
    let mut found = structured::texts(&docs);
    found.retain(|item| {
        matches!(item.path.as_slice(), [_, Key::Name(data), Key::Name(key)] if data == "data" && key == entry)
            && structured::kind(&docs, &item.path) == Some("ConfigMap")
    });
    only(found, text, entry, entry)
}

/// Returns the only match, if there is one. The error for several names the lines with `needle`.
fn only<T>(mut found: Vec<T>, text: &str, needle: &str, flag: &str) -> Result<Option<T>> {
    if found.len() > 1 {
        let lines = text.lines().enumerate().filter(|(_, l)| l.contains(needle)).map(|(n, _)| (n + 1).to_string());
        return Err(EditError::Twice { flag: flag.to_owned(), lines: lines.collect::<Vec<_>>().join(", ") });
    }
    Ok(found.pop())
}

#[cfg(test)]
mod tests {
    use super::*;

    const JSON: &str = "{\n  \"kind\": \"Pod\",\n  \"metadata\": { \"annotations\": { \"was\": \"--advertise-address=10.10.33.37\" } },\n  \"spec\": {\n    \"containers\": [\n      {\n        \"command\": [\n          \"kube-apiserver\",\n\t  \"--advertise-address=10.10.33.37\",\n          \"--insecure-port=0\",\n          \"--etcd-servers=https:\\/\\/10.10.33.37:2379,https://10.10.33.38:2379\"\n        ]\n      }\n    ]\n  }\n}\n";

    const YAML: &str = "# --master=https://10.10.33.37:6443 is what it was\napiVersion: v1\nkind: Pod\nspec:\n  containers:\n  - name: kube-scheduler\n    command:\n    - kube-scheduler   # the program\n    - --master=https://10.10.33.37:6443 # its apiserver\n    - '--v=2'\n";

    #[test]
    fn a_flag_is_replaced_in_place_and_nothing_else() {
        assert_eq!(flag(JSON, "advertise-address").unwrap().unwrap(), "10.10.33.37");
        let out = set_flag(JSON, "advertise-address", "10.10.33.40").unwrap();
        assert_eq!(out, JSON.replace("\t  \"--advertise-address=10.10.33.37", "\t  \"--advertise-address=10.10.33.40"));
        let out = set_flag(YAML, "master", "https://10.10.33.40:6443").unwrap();
        assert_eq!(out, YAML.replace("- --master=https://10.10.33.37", "- --master=https://10.10.33.40"));
        assert_eq!(set_flag(YAML, "v", "4").unwrap(), YAML.replace("--v=2", "--v=4"));
    }

    #[test]
    fn an_escaped_literal_means_what_it_means() {
        let servers = flag(JSON, "etcd-servers").unwrap().unwrap();
        assert_eq!(servers, "https://10.10.33.37:2379,https://10.10.33.38:2379");
        let out = set_flag(JSON, "etcd-servers", "https://10.10.33.40:2379").unwrap();
        assert_eq!(flag(&out, "etcd-servers").unwrap().unwrap(), "https://10.10.33.40:2379");
        assert!(out.contains("\n          \"--etcd-servers=https://10.10.33.40:2379\"\n        ]"), "{out}");
    }

    #[test]
    fn a_flag_that_is_absent_is_added_in_the_lists_own_form() {
        assert_eq!(flag(JSON, "apiserver-count").unwrap(), None);
        let out = set_flag(JSON, "apiserver-count", "5").unwrap();
        assert_eq!(
            out,
            JSON.replace(
                "          \"--etcd-servers",
                "          \"--apiserver-count=5\",\n          \"--etcd-servers"
            )
        );
        assert_eq!(
            set_flag(YAML, "leader-elect", "true").unwrap(),
            YAML.replace("    - '--v=2'\n", "    - '--leader-elect=true'\n    - '--v=2'\n")
        );
        let flow = "spec: {containers: [{command: [\"x\", \"--a=1\"]}]}\n";
        assert_eq!(set_flag(flow, "b", "2").unwrap(), flow.replace("\"--a=1\"", "\"--b=2\", \"--a=1\""));
    }

    #[test]
    fn the_value_may_be_an_item_of_its_own_or_part_of_a_shell_line() {
        let apart = "spec:\n  containers:\n  - args: [--master, 10.0.0.1, --v, 10.0.0.1]\n";
        assert_eq!(flag(apart, "master").unwrap().unwrap(), "10.0.0.1");
        assert_eq!(
            set_flag(apart, "master", "10.0.0.2").unwrap(),
            apart.replace("--master, 10.0.0.1", "--master, 10.0.0.2")
        );
        let shell = "spec:\n  containers:\n  - command:\n    - sh\n    - -c\n    - |\n      exec kube-apiserver --master=10.0.0.1 \\\n        --masters=10.0.0.1 >>log 2>&1\n";
        assert_eq!(
            set_flag(shell, "master", "10.0.0.2").unwrap(),
            shell.replace("--master=10.0.0.1", "--master=10.0.0.2")
        );
    }

    #[test]
    fn two_meanings_or_none_are_told() {
        let double = YAML.replace("    - '--v=2'\n", "    - --master=b\n");
        assert!(matches!(flag(&double, "master"), Err(EditError::Twice { .. })));
        assert!(matches!(set_flag("kind: Pod\n", "a", "b"), Err(EditError::Missing(_))));
        assert!(matches!(flag("just words", "a"), Err(EditError::Unreadable(_))));
        assert!(matches!(flag("{\"a\": 1,\n", "a"), Err(EditError::Unreadable(_))));
        let sidecar = "spec:\n  containers:\n  - args: [--a=1]\n  - args: [--b=1]\n";
        assert!(matches!(set_flag(sidecar, "c", "1"), Err(EditError::Missing(_))), "whose flag would it be?");
    }

    #[test]
    fn an_anchor_that_would_change_two_places_is_refused() {
        let text = "spec:\n  containers:\n  - args: [&m --master=a]\n  annotations: [*m]\n";
        assert!(matches!(set_flag(text, "master", "b"), Err(EditError::Elusive(_))));
    }

    #[test]
    fn entries_of_a_config_map_are_read_and_changed() {
        let calico = "# Calico\nkind: ConfigMap\ndata:\n  # all\n  etcd_endpoints: \"https://a:2379\"\n---\nkind: Secret\ndata:\n  etcd_endpoints: x\n";
        let out = set_config_entry(calico, "etcd_endpoints", "https://a:2379,https://b:2379").unwrap();
        assert_eq!(out, calico.replace("\"https://a:2379\"", "\"https://a:2379,https://b:2379\""));
        assert!(matches!(set_config_entry(calico, "none", "x"), Err(EditError::Missing(_))));
    }

    #[test]
    fn a_host_is_replaced_in_every_form_an_address_has() {
        let a = "10.10.33.37".parse().unwrap();
        let b = "10.10.33.40".parse().unwrap();
        for (value, want) in [
            ("10.10.33.37", "10.10.33.40"),
            ("https://10.10.33.37:6443", "https://10.10.33.40:6443"),
            ("10.10.33.37:6443/x", "10.10.33.40:6443/x"),
            (
                "https://10.10.33.37:2379, https://10.10.33.38:2379",
                "https://10.10.33.40:2379, https://10.10.33.38:2379",
            ),
            ("10.10.33.370", "10.10.33.370"),
            ("110.10.33.37", "110.10.33.37"),
        ] {
            assert_eq!(structured::with_host(value, a, b), want);
        }
        let a = "fd00::1".parse().unwrap();
        let b = "fd00::2".parse().unwrap();
        assert_eq!(structured::with_host("https://[fd00::1]:6443", a, b), "https://[fd00::2]:6443");
        assert_eq!(structured::with_host("fd00::1", a, b), "fd00::2");
        assert_eq!(structured::with_host("fd00::11", a, b), "fd00::11");
    }
}
