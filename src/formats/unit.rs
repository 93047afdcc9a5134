//! Reads systemd units and their environment files, as systemd does (systemd.exec(5), systemd.service(5)).

use std::{collections::BTreeMap, iter::Peekable, path::PathBuf, str::Chars};

pub type Variables = BTreeMap<String, String>;

/// Maximum size of a command in bytes, with the values of its variables. The rest is left out.
const LONGEST_COMMAND: usize = 256 << 10;

const SHELLS: [&str; 3] = ["sh", "bash", "dash"];

/// The text of a unit with the specifiers replaced that come from its name, such as `etcd` or `etcd@main`.
pub fn with_specifiers(unit: &str, name: &str) -> String {
    let (prefix, instance) = name.split_once('@').unwrap_or((name, ""));
    let replace = |part: &str| {
        let part = part.replace("%n", &format!("{name}.service")).replace("%N", name);
        part.replace("%p", prefix).replace("%i", instance)
    };
    unit.split("%%").map(replace).collect::<Vec<_>>().join("%")
}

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

/// Directory in which the command starts.
pub fn working_directory(unit: &str) -> PathBuf {
    let dir = value(unit, "WorkingDirectory").unwrap_or_default();
    PathBuf::from("/").join(dir.trim_start_matches('-'))
}

/// Variables in an environment file.
pub fn variables(file: &str) -> Variables {
    let mut variables = Variables::new();
    let mut rest = file.chars().peekable();
    while rest.peek().is_some() {
        let name: String = std::iter::from_fn(|| rest.next_if(|c| !matches!(c, '=' | '\n'))).collect();
        if name.trim_start().starts_with(['#', ';']) {
            rest.find(|c| *c == '\n');
        } else if rest.next() == Some('=') {
            variables.insert(name.trim().to_owned(), read_value(&mut rest));
        }
    }
    variables
}

/// Reads up to the end of a line that is neither in quotes nor continued. Only quotes at the start count as quotes.
fn read_value(rest: &mut Peekable<Chars<'_>>) -> String {
    let mut value = String::new();
    loop {
        while rest.next_if(|c| matches!(c, ' ' | '\t')).is_some() {}
        match rest.next_if(|c| matches!(c, '"' | '\'')) {
            Some('"') => value.push_str(&read_until(rest, '"')),
            Some(quote) => value.extend(rest.take_while(|c| *c != quote)),
            None => return value + read_until(rest, '\n').trim_end(),
        }
    }
}

/// A backslash takes the meaning from the next character, or joins two lines.
fn read_until(rest: &mut Peekable<Chars<'_>>, end: char) -> String {
    let mut text = String::new();
    while let Some(next) = rest.next().filter(|c| *c != end) {
        match next {
            '\\' => text.extend(rest.next().filter(|c| *c != '\n')),
            other => text.push(other),
        }
    }
    text
}

/// Program and arguments of `ExecStart=`. If that is `sh -c TEXT`, those of the command in the text.
pub fn command(unit: &str, variables: &Variables) -> Vec<String> {
    let line = value(unit, "ExecStart").unwrap_or_default();
    // These signs before the path have a meaning for systemd.
    let mut command = words(line.trim_start_matches(['-', '@', ':', '+', '!']));
    if let [program, option, text] = command.as_slice()
        && SHELLS.contains(&program.rsplit('/').next().unwrap_or_default())
        && option.ends_with('c')
    {
        let is_before_program = |word: &String| word == "exec" || word.contains('=');
        command = words(text).into_iter().skip_while(is_before_program).collect();
    }
    let mut size = 0;
    let fits = |word: &String| {
        size += word.len() + 1;
        size <= LONGEST_COMMAND
    };
    command.iter().flat_map(|word| expand(word, variables)).take_while(fits).collect()
}

/// `$NAME` is any number of arguments, and `${NAME}` stays inside one. An unknown `${NAME}` stays as it is.
fn expand(word: &str, variables: &Variables) -> Vec<String> {
    if let Some(name) = word.strip_prefix('$').filter(|name| !name.starts_with('{')) {
        return variables.get(name).map(|value| words(value)).unwrap_or_default();
    }
    let mut parts = word.split("${");
    let mut expanded = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.split_once('}').and_then(|(name, after)| Some((variables.get(name)?, after))) {
            Some((value, after)) if expanded.len() <= LONGEST_COMMAND => expanded.extend([value.as_str(), after]),
            _ => expanded.extend(["${", part]),
        }
    }
    vec![expanded]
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

    #[test]
    fn specifiers_come_from_the_name() {
        let unit = "EnvironmentFile=-/etc/default/%p\nEnvironmentFile=/etc/%N/%i.env\nEnvironment=A=100%%p\n";
        let unit = with_specifiers(unit, "etcd@main");
        assert_eq!(environment_files(&unit), [PathBuf::from("/etc/default/etcd"), "/etc/etcd@main/main.env".into()]);
        assert_eq!(environment(&unit)["A"], "100%p");
    }

    #[test]
    fn an_environment_file_is_read_as_systemd_reads_it() {
        for (file, expected) in [
            ("A = 1 \nB=\"2\"\r\nC='3 \\'\n", r"A=1|B=2|C=3 \"),
            ("; A=1\n # B=\"2\nno value\nC=\"\"", "C="),
            // There are no comments behind a value.
            ("A=\"1\" # x\nB=2", "A=1# x|B=2"),
            ("A=--x=\"1\" \\\n  --y\nB=\"a\\\"b\"", "A=--x=\"1\"   --y|B=a\"b"),
        ] {
            let found: Vec<_> = variables(file).into_iter().map(|(name, value)| format!("{name}={value}")).collect();
            assert_eq!(found.join("|"), expected, "{file}");
        }
    }

    #[test]
    fn the_command_of_a_shell_is_the_one_in_its_text() {
        let unit = r#"ExecStart=/bin/bash -c "GOMAXPROCS=$(nproc) /usr/bin/etcd --name=\"${ETCD_NAME}\" $MORE""#;
        let all = variables("ETCD_NAME=m1\nMORE=--a --b\n");
        assert_eq!(command(unit, &all), ["/usr/bin/etcd", "--name=m1", "--a", "--b"]);
    }

    #[test]
    fn variables_cannot_make_a_command_of_any_size() {
        let all = Variables::from([("A".into(), "x".repeat(10_000))]);
        for word in ["${A}", " $A"] {
            let command = command(&format!("ExecStart=/etcd {}", word.repeat(10_000)), &all);
            assert!(command.concat().len() <= LONGEST_COMMAND);
        }
    }
}
