//! Reads systemd units and their environment files, as systemd does (systemd.exec(5), systemd.service(5)).

use std::{collections::BTreeMap, path::PathBuf};

pub type Variables = BTreeMap<String, String>;

/// Lines without comments. A line that ends with a backslash continues in the next one.
fn lines(text: &str) -> Vec<String> {
    let mut lines = Vec::new();
    let mut line = String::new();
    for part in text.lines().map(str::trim).filter(|part| !part.starts_with(['#', ';'])) {
        if let Some(start) = part.strip_suffix('\\') {
            line.push_str(start);
            line.push(' ');
        } else {
            line.push_str(part);
            lines.push(std::mem::take(&mut line));
        }
    }
    lines.push(line);
    lines
}

/// Values of a setting in the text of a unit, followed by that of its drop-ins. An empty value ends the earlier ones.
pub fn values(unit: &str, key: &str) -> Vec<String> {
    let mut values = Vec::new();
    for line in lines(unit) {
        match line.split_once('=').filter(|(name, _)| name.trim() == key).map(|(_, value)| value.trim()) {
            Some("") => values.clear(),
            Some(value) => values.push(value.to_owned()),
            None => {}
        }
    }
    values
}

/// Value of a setting that has only one: the last.
pub fn value(unit: &str, key: &str) -> Option<String> {
    values(unit, key).pop()
}

/// Paths in the `EnvironmentFile=` lines. A dash before the path means that the file may be missing.
pub fn environment_files(unit: &str) -> Vec<PathBuf> {
    let values = values(unit, "EnvironmentFile");
    let paths = values.iter().map(|value| value.trim_matches('"').trim_start_matches('-'));
    paths.filter(|path| path.starts_with('/')).map(PathBuf::from).collect()
}

/// Variables in the `Environment=` lines. Those of environment files override them.
pub fn environment(unit: &str) -> Variables {
    let words: Vec<_> = values(unit, "Environment").iter().flat_map(|value| words(value)).collect();
    words.iter().filter_map(|word| word.split_once('=')).map(|(name, value)| (name.into(), value.into())).collect()
}

/// Variables in an environment file. A value in quotes can have several lines.
pub fn variables(file: &str) -> Variables {
    let mut variables = Variables::new();
    let mut lines = lines(file).into_iter();
    while let Some(line) = lines.next() {
        let Some((name, value)) = line.split_once('=') else { continue };
        let mut value = value.trim().to_owned();
        if let Some(quote) = value.chars().next().filter(|first| matches!(first, '"' | '\'')) {
            value.remove(0);
            while !value.ends_with(quote)
                && let Some(next) = lines.next()
            {
                value = format!("{value} {next}");
            }
            value.truncate(value.trim_end_matches(quote).len());
        }
        variables.insert(name.trim().to_owned(), value);
    }
    variables
}

/// Program and arguments of `ExecStart=`. `$NAME` is any number of arguments, and `${NAME}` stays inside one.
pub fn command(unit: &str, variables: &Variables) -> Vec<String> {
    let line = value(unit, "ExecStart").unwrap_or_default();
    let expand = |word: String| match word.strip_prefix('$').filter(|name| !name.starts_with('{')) {
        Some(name) => variables.get(name).map(|value| words(value)).unwrap_or_default(),
        None => vec![variables.iter().fold(word, |word, (name, value)| word.replace(&format!("${{{name}}}"), value))],
    };
    // These signs before the path have a meaning for systemd.
    words(line.trim_start_matches(['-', '@', ':', '+', '!'])).into_iter().flat_map(expand).collect()
}

fn words(text: &str) -> Vec<String> {
    shell_words::split(text).unwrap_or_else(|_| text.split_whitespace().map(str::to_owned).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn environment_files_are_found_with_and_without_a_dash() {
        let unit = "[Service]\nEnvironmentFile=-/etc/kubernetes/kubelet\n EnvironmentFile=/etc/default/kubelet\n#EnvironmentFile=/no\nEnvironmentFile=%h/x\n";
        assert_eq!(environment_files(unit), [PathBuf::from("/etc/kubernetes/kubelet"), "/etc/default/kubelet".into()]);
    }

    #[test]
    fn a_drop_in_replaces_the_command_and_variables_become_arguments() {
        let unit = "ExecStart=/old\nEnvironment=\"A=--a=1 --b\" DIR=/d\nExecStart=\nExecStart=-/bin/k $A $NONE \\\n  --dir=${DIR}/x $B\n";
        let mut all = environment(unit);
        all.extend(variables("# B=no\nB=\"--c \\\n  --d\n  --e\"\nDIR=/other\n"));
        assert_eq!(command(unit, &all).join(" "), "/bin/k --a=1 --b --dir=/other/x --c --d --e");
    }
}
