//! The language of this process, and the Chinese texts.

use std::{
    collections::HashMap,
    sync::{
        LazyLock,
        atomic::{AtomicU8, Ordering},
    },
};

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
    CURRENT.store(lang as u8, Ordering::Relaxed);
}

/// Current language. English by default.
pub fn current() -> Lang {
    if CURRENT.load(Ordering::Relaxed) == Lang::Chinese as u8 { Lang::Chinese } else { Lang::English }
}

/// Chinese texts, one file per module.
pub const CHINESE: [(&str, &str); 17] = [
    ("actions", include_str!("../../assets/lang/zh/actions.yaml")),
    ("app", include_str!("../../assets/lang/zh/app.yaml")),
    ("backups", include_str!("../../assets/lang/zh/backups.yaml")),
    ("cast", include_str!("../../assets/lang/zh/cast.yaml")),
    ("cli", include_str!("../../assets/lang/zh/cli.yaml")),
    ("cluster", include_str!("../../assets/lang/zh/cluster.yaml")),
    ("engine", include_str!("../../assets/lang/zh/engine.yaml")),
    ("formats", include_str!("../../assets/lang/zh/formats.yaml")),
    ("guard", include_str!("../../assets/lang/zh/guard.yaml")),
    ("inspect", include_str!("../../assets/lang/zh/inspect.yaml")),
    ("inventory", include_str!("../../assets/lang/zh/inventory.yaml")),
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
        Lang::Chinese => CATALOG.get(text).map(String::as_str),
    }
}

/// Translates a marked text. Returns it unchanged if there is no translation.
pub fn words(text: &'static str) -> &'static str {
    lookup(text).unwrap_or(text)
}

/// Translates a text with a number. Chinese has no plural forms, so the plural text is the key for both.
pub fn plural(is_one: bool, one: &'static str, many: &'static str) -> &'static str {
    lookup(many).unwrap_or(if is_one { one } else { many })
}
