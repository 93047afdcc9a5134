//! Builds a script from files in `assets/scripts` and the values that they need.
//!
//! Values are never substituted into the text of a file. They are quoted, and come before it as variables, arguments or lists.
//! All files of one script share their variables.

use std::{borrow::Cow, fmt::Display, path::Path};

use super::shell::q;

/// Creates a [`Script`] from files in `assets/scripts`, which run in this order.
macro_rules! script {
    ($($file:literal),+ $(,)?) => {
        $crate::remote::script::Script::of(&[$(include_str!(concat!(env!("CARGO_MANIFEST_DIR"), "/assets/scripts/", $file))),+])
    };
}
pub(in crate::remote) use script;

/// A shell script that is not rendered yet.
#[derive(Default)]
#[must_use]
pub(in crate::remote) struct Script {
    /// The shell commands that define the values.
    inputs: Vec<String>,
    texts: Vec<&'static str>,
}

impl Script {
    pub fn of(texts: &[&'static str]) -> Self {
        Self { inputs: Vec::new(), texts: texts.to_vec() }
    }

    /// Appends the files of another script. The values of both come before all files.
    pub fn then(mut self, next: Self) -> Self {
        self.inputs.extend(next.inputs);
        self.texts.extend(next.texts);
        self
    }

    /// Sets a variable.
    pub fn word(self, name: &'static str, value: impl Display) -> Self {
        self.input(format!("{name}={}", q(&value.to_string())))
    }

    /// Sets a variable to a path.
    pub fn path(self, name: &'static str, path: &Path) -> Self {
        self.word(name, path.display())
    }

    /// Sets a variable that is empty for `None`.
    pub fn optional(self, name: &'static str, value: Option<impl Display>) -> Self {
        self.word(name, value.map(|value| value.to_string()).unwrap_or_default())
    }

    /// Sets a variable to words with spaces between them. This is only for constants, numbers and IP addresses, because the
    /// shell splits the variable again.
    pub fn words(self, name: &'static str, words: impl IntoIterator<Item: Display>) -> Self {
        self.word(name, words.into_iter().map(|word| word.to_string()).collect::<Vec<_>>().join(" "))
    }

    /// Sets the arguments, `"$@"`.
    pub fn args(self, words: impl IntoIterator<Item: Display>) -> Self {
        self.input(command("set --", words))
    }

    /// Passes an additional list, for which the shell has no type: `NAME COMMAND` runs the command with these words appended.
    pub fn list(self, name: &'static str, words: impl IntoIterator<Item: Display>) -> Self {
        self.each(name, [words])
    }

    /// Like [`Self::list`], but `NAME COMMAND` runs the command once for each row of words.
    pub fn each(self, name: &'static str, rows: impl IntoIterator<Item: IntoIterator<Item: Display>>) -> Self {
        let calls: Vec<_> = rows.into_iter().map(|row| command(r#""$@""#, row)).collect();
        let body = if calls.is_empty() { ":".into() } else { calls.join("; ") };
        self.input(format!("{name}() {{ {body}; }}"))
    }

    fn input(mut self, definition: String) -> Self {
        self.inputs.push(definition);
        self
    }

    /// Returns the text to run and to show, without a final line break. sudo logs each script, so the files lose their empty
    /// lines and the lines that start with `#`, even inside quotes.
    pub fn render(&self) -> String {
        let is_code = |line: &&str| !line.is_empty() && !line.trim_start().starts_with('#');
        let code = self.texts.iter().flat_map(|text| text.lines()).filter(is_code);
        self.inputs.iter().map(String::as_str).chain(code).collect::<Vec<_>>().join("\n")
    }
}

/// Appends quoted words to the start of a command.
fn command(start: &str, words: impl IntoIterator<Item: Display>) -> String {
    words.into_iter().fold(start.to_owned(), |line, word| line + " " + &q(&word.to_string()))
}

/// Converts paths to words for a [`Script`].
pub(super) fn as_words(paths: &[impl AsRef<Path>]) -> impl Iterator<Item = Cow<'_, str>> {
    paths.iter().map(|path| path.as_ref().to_string_lossy())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::remote::script::testing::Place;

    #[test]
    fn every_kind_of_value_arrives_unchanged() {
        let text =
            r#"show() { printf '<%s>' "$@"; }; show "$one" "$@"; with_list show; each_row show; each_of_none show"#;
        for value in ["", "it's \"$(echo a)\" `echo b` \\", "a\n\n# b\n", "*", "~", "-n"] {
            let script = Script::of(&[text])
                .word("one", value)
                .args([value])
                .list("with_list", [value, value])
                .each("each_row", [[value], [value]])
                .each("each_of_none", [[value]; 0]);
            let out = Place::new().shell(&script.render()).output().unwrap();
            assert_eq!(String::from_utf8(out.stdout).unwrap(), format!("<{value}>").repeat(6));
        }
    }

    #[test]
    fn values_come_first_and_comments_are_removed() {
        let second = Script::of(&["  # A comment.\n  echo $#\n"]).word("count", 2);
        assert_eq!(Script::of(&["# A comment.\n\nset -e\n"]).then(second).render(), "count=2\nset -e\n  echo $#");
    }
}
