//! Mounts a file or a directory of the host in a static pod, and keeps every other byte of its manifest.

use serde_json::{Value, json};

use super::yaml;

/// A file or a directory of the host that a pod sees at the same path.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Mount {
    pub path: String,
    pub is_dir: bool,
    pub is_writable: bool,
}

impl Mount {
    /// A read-only mount of one file.
    pub fn file(path: &str) -> Self {
        Self { path: path.to_owned(), is_dir: false, is_writable: false }
    }

    /// The type of its `hostPath`.
    pub fn kind(&self) -> &'static str {
        if self.is_dir { "DirectoryOrCreate" } else { "File" }
    }
}

/// A name for the volume of a path that none of the `volumes` has.
pub(super) fn volume_name(path: &str, volumes: &[Value]) -> Option<String> {
    let words = path.rsplit('/').next()?.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty());
    let stem = words.collect::<Vec<_>>().join("-").to_ascii_lowercase();
    let stem = if (1..50).contains(&stem.len()) { stem } else { "file".to_owned() };
    let mut names = std::iter::once(stem.clone()).chain((2..100).map(|number| format!("{stem}-{number}")));
    names.find(|name| volumes.iter().all(|volume| volume["name"] != *name))
}

/// The manifest with one more mount. `None` unless the pod has one container with flags, and both lists exist already.
pub fn with_mount(text: &str, mount: &Mount) -> Option<String> {
    let pod: Value = yaml::parse(text).ok()?;
    let has_flags = |container: &Value| ["command", "args"].iter().any(|key| container[key].to_string().contains("--"));
    let containers = pod["spec"]["containers"].as_array()?.iter().enumerate();
    let [(index, _)] = containers.filter(|(_, one)| has_flags(one)).collect::<Vec<_>>()[..] else { return None };
    let name = volume_name(&mount.path, pod["spec"]["volumes"].as_array()?)?;
    let inside = json!({ "mountPath": mount.path, "name": name, "readOnly": !mount.is_writable });
    let text = prepend(text, &format!("/spec/containers/{index}/volumeMounts"), &inside)?;
    prepend(&text, "/spec/volumes", &json!({ "hostPath": { "path": mount.path, "type": mount.kind() }, "name": name }))
}

/// Adds a first item to the list at `pointer`. It tries each place of the key, and parses the result.
fn prepend(text: &str, pointer: &str, item: &Value) -> Option<String> {
    let mut expected: Value = yaml::parse(text).ok()?;
    expected.pointer_mut(pointer)?.as_array_mut()?.insert(0, item.clone());
    let block = serde_yaml::to_string(&[item]).ok()?;
    let edited = |at: usize| {
        let (line, rest) = text[at..].split_once('\n').unwrap_or((&text[at..], ""));
        let next = rest.lines().find(|line| !line.trim().is_empty() && !line.trim_start().starts_with('#'));
        let indent = next.map_or("", |line| &line[..line.len() - line.trim_start().len()]);
        let (at, new) = match line.find('[') {
            Some(bracket) if line.trim_end().ends_with('[') => (at + bracket + 1, format!("\n{indent}{item},")),
            Some(bracket) => (at + bracket + 1, format!("{item}, ")),
            None => (at + line.len(), block.lines().flat_map(|line| ["\n", indent, line]).collect()),
        };
        format!("{}{new}{}", &text[..at], &text[at..])
    };
    let mut candidates = text.match_indices(pointer.rsplit('/').next()?).map(|(at, _)| edited(at));
    candidates.find(|new| yaml::parse::<Value>(new).is_ok_and(|pod| pod == expected))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn yaml_keeps_its_comments_and_gets_an_unused_name() {
        let text = "# volumes: two\nspec:\n  containers:\n  - command: [a, --b]\n    volumeMounts:\n    - {name: p-yaml, mountPath: /x}\n  \
                    volumes:\n    # ours\n    - name: p-yaml\n";
        assert_eq!(
            with_mount(text, &Mount::file("/etc/P.yaml")).unwrap(),
            "# volumes: two\nspec:\n  containers:\n  - command: [a, --b]\n    volumeMounts:\n    - mountPath: /etc/P.yaml\n      \
             name: p-yaml-2\n      readOnly: true\n    - {name: p-yaml, mountPath: /x}\n  volumes:\n    - hostPath:\n        \
             path: /etc/P.yaml\n        type: File\n      name: p-yaml-2\n    # ours\n    - name: p-yaml\n"
        );
    }

    #[test]
    fn json_stays_json() {
        let pod = json!({ "spec": {
            "containers": [{ "volumeMounts": [{ "name": "a" }] }, { "args": ["--b"], "volumeMounts": [{ "name": "a" }] }],
            "volumes": [{ "name": "a" }],
        } });
        let new = with_mount(&format!("{pod:#}"), &Mount::file("/etc/p")).unwrap();
        let new: Value = serde_json::from_str(&new).unwrap();
        assert_eq!(new["spec"]["containers"][1]["volumeMounts"][0]["mountPath"], "/etc/p");
        assert_eq!(new["spec"]["containers"][0], pod["spec"]["containers"][0]);
        assert_eq!(new["spec"]["volumes"][0]["hostPath"]["path"], "/etc/p");
    }
}
