//! Language of all texts for the operator: English, as written in the code, or Simplified Chinese.
//!
//! How to write a text:
//!
//! 1. `tr!("{host}: cannot be reached at {address}", host, address = node.address)` returns a `String`. The English text
//!    is the key of the translation. The compiler checks the placeholders. Each has a name, is passed as `name = value`
//!    or as a variable with this name, and has no format of its own: write `why = format_args!("{e:?}")` instead. Write
//!    `{{` for a brace.
//! 2. Plurals: `tr!("one learner" | "{n} learners" % count, host)`. `{n}` is the count.
//! 3. `trs!("done")` returns a `&'static str`. The text has no placeholders. In a constant, write `mark!("done")`, and
//!    translate it with [`words`] where it is shown.
//! 4. Add the Chinese text to a file in `assets/lang/zh` as `"English text": "中文"`, with the same placeholders. The key
//!    of a plural is its second text. `cargo test --test main sources` lists missing, different and unused texts.
//! 5. In thiserror: `#[error("{}", tr!("{host}: no answer; look at it", host))]`. Fields are available by name,
//!    and those of a tuple as `_0`.
//! 6. Do not translate keys of run logs, JSON and files, commands, or output of a host. Never compare translated text.
//!    These stay English: etcd, apiserver, SAN, learner, names of RPCs, paths, flags.
//! 7. Do not build sentences from fragments, because the word order differs. A Chinese character takes two columns.

use std::{
    borrow::Cow,
    collections::HashMap,
    sync::{
        LazyLock,
        atomic::{AtomicU8, Ordering},
    },
};

mod both;
mod choice;
mod wrap;

pub use both::Words;
pub use choice::from_locale;
pub use wrap::wrap_options;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, clap::ValueEnum)]
pub enum Lang {
    /// Language of the source code.
    #[default]
    #[value(name = "en", help = "English")]
    English,
    #[value(name = "zh", help = "Simplified Chinese")]
    Chinese,
}

impl Lang {
    /// Reads the value of `--lang` or of the cluster file.
    pub fn from_code(code: &str) -> Option<Self> {
        <Self as clap::ValueEnum>::from_str(code, false).ok()
    }
}

static CURRENT: AtomicU8 = AtomicU8::new(0);

/// Sets the language of the whole process. Call it before the first screen: existing texts do not change.
pub fn choose(lang: Lang) {
    match lang {
        Lang::English => tr::unset_translator!(),
        Lang::Chinese => tr::set_translator!(Chinese),
    }
    CURRENT.store(lang as u8, Ordering::Relaxed);
}

/// Current language. English by default.
pub fn current() -> Lang {
    if CURRENT.load(Ordering::Relaxed) == Lang::Chinese as u8 { Lang::Chinese } else { Lang::English }
}

/// Chinese texts, one file per module.
pub const CHINESE: [(&str, &str); 15] = [
    ("actions", include_str!("../../assets/lang/zh/actions.yaml")),
    ("app", include_str!("../../assets/lang/zh/app.yaml")),
    ("cast", include_str!("../../assets/lang/zh/cast.yaml")),
    ("cli", include_str!("../../assets/lang/zh/cli.yaml")),
    ("cluster", include_str!("../../assets/lang/zh/cluster.yaml")),
    ("engine", include_str!("../../assets/lang/zh/engine.yaml")),
    ("formats", include_str!("../../assets/lang/zh/formats.yaml")),
    ("guard", include_str!("../../assets/lang/zh/guard.yaml")),
    ("inspect", include_str!("../../assets/lang/zh/inspect.yaml")),
    ("pki", include_str!("../../assets/lang/zh/pki.yaml")),
    ("practice", include_str!("../../assets/lang/zh/practice.yaml")),
    ("remote", include_str!("../../assets/lang/zh/remote.yaml")),
    ("steps", include_str!("../../assets/lang/zh/steps.yaml")),
    ("ui", include_str!("../../assets/lang/zh/ui.yaml")),
    ("watch", include_str!("../../assets/lang/zh/watch.yaml")),
];

/// Chinese texts by English text. An invalid file counts as empty, because a missing translation must not stop a run. A
/// test checks that all files are valid.
static CATALOG: LazyLock<HashMap<String, String>> = LazyLock::new(|| {
    CHINESE.iter().flat_map(|(_, text)| serde_yaml::from_str::<HashMap<_, _>>(text).unwrap_or_default()).collect()
});

/// Translates a text that is unknown at compile time, such as clap's help. `None` if the English text applies.
pub fn lookup(text: &str) -> Option<&'static str> {
    match current() {
        Lang::English => None,
        Lang::Chinese => chinese(text),
    }
}

fn chinese(text: &str) -> Option<&'static str> {
    CATALOG.get(text).map(String::as_str)
}

/// Translates a marked text. Returns it unchanged if there is no translation.
pub fn words(text: &'static str) -> &'static str {
    lookup(text).unwrap_or(text)
}

/// Whether a character moves the cursor, changes the text direction or is invisible. Texts from hosts, certificates and
/// files must not have any when they are shown.
pub fn is_hidden(c: char) -> bool {
    c.is_control()
        || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}' | '\u{feff}'
            | '\u{fff9}'..='\u{fffb}' | '\u{e0000}'..='\u{e007f}')
}

/// The Chinese translator for [`tr!`](crate::tr).
struct Chinese;

impl tr::Translator for Chinese {
    fn translate<'a>(&'a self, text: &'a str, _context: Option<&'a str>) -> Cow<'a, str> {
        Cow::Borrowed(chinese(text).unwrap_or(text))
    }

    /// Chinese has no plural forms, so the plural text is the key for both.
    fn ntranslate<'a>(&'a self, n: u64, one: &'a str, many: &'a str, _context: Option<&'a str>) -> Cow<'a, str> {
        Cow::Borrowed(chinese(many).unwrap_or(if n == 1 { one } else { many }))
    }
}

/// Translates a text and fills in its placeholders; see [`crate::lang`].
#[macro_export]
macro_rules! tr {
    (@value $name:ident) => { &$name };
    (@value $name:ident $value:expr) => { &$value };
    ($text:literal $(,)?) => {{
        // Makes the compiler check the placeholders.
        let _ = ::std::format_args!($text);
        // The comma is for `{{`: without it, the text would not be read as a format.
        ::tr::tr!($text,)
    }};
    ($text:literal, $($name:ident $(= $value:expr)?),+ $(,)?) => {
        // The values are evaluated here, not in the closure of the inner macro.
        match ($($crate::tr!(@value $name $($value)?),)+) {
            ($($name,)+) => {
                let _ = ::std::format_args!($text, $($name = $name),+);
                ::tr::tr!($text, $($name = $name),+)
            }
        }
    };
    ($one:literal | $many:literal % $n:expr $(, $name:ident $(= $value:expr)?)* $(,)?) => {
        match ($n, $($crate::tr!(@value $name $($value)?),)*) {
            (n, $($name,)*) => {
                let _ = ::std::format_args!($many, n = n $(, $name = $name)*);
                ::tr::tr!($one | $many % n, $($name = $name,)* n = n)
            }
        }
    };
}

/// Translates a text without placeholders to a `&'static str`; see [`crate::lang`].
#[macro_export]
macro_rules! trs {
    ($text:literal) => {
        $crate::lang::words($text)
    };
}

/// Marks the text of a constant for translation. [`crate::lang::words`] translates it where it is shown.
#[macro_export]
macro_rules! mark {
    ($text:literal) => {
        $text
    };
}

/// Joins items as `a, b and c`.
pub fn listed<T: ToString>(all: impl IntoIterator<Item = T>) -> String {
    let all: Vec<_> = all.into_iter().map(|t| t.to_string()).collect();
    match all.split_last() {
        Some((last, rest)) if !rest.is_empty() => tr!("{rest} and {last}", rest = rest.join(", "), last),
        _ => all.concat(),
    }
}

#[cfg(test)]
mod tests {
    use std::fmt::Display;

    use super::*;

    #[test]
    fn english_is_what_stands_in_the_code() {
        let host = "master04";
        assert_eq!(tr!("{host}: a {{brace}} and {what}", host = host, what = 1 + 1), "master04: a {brace} and 2");
        assert_eq!(tr!("no {{placeholder}}"), "no {placeholder}");
        let learners = |n: usize| tr!("one learner on {host}" | "{n} learners on {host}" % n, host = host);
        assert_eq!([learners(1), learners(2)], ["one learner on master04", "2 learners on master04"]);
        assert_eq!([trs!("done"), words(mark!("done"))], ["done", "done"]);
    }

    #[test]
    fn errors_have_their_fields_in_scope() {
        #[derive(Debug, thiserror::Error)]
        enum Wrong {
            #[error("{}", tr!("{host}: {n} things are wrong", host = host, n = things.len()))]
            Named { host: String, things: Vec<u8> },
            #[error("{}", tr!("{what} is wrong", what = _0))]
            Tuple(String),
        }
        let told = [&Wrong::Named { host: "a".into(), things: vec![1] } as &dyn Display, &Wrong::Tuple("b".into())];
        assert_eq!(told.map(ToString::to_string), ["a: 1 things are wrong", "b is wrong"]);
    }
}
