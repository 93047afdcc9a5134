//! The name of one setting, such as `apiserver.event-ttl` or `kubelet.maxPods`.

use std::{fmt, str::FromStr};

use crate::remote::{Program, clean};

pub const COMPONENTS: [Program; 6] = [
    Program::Apiserver,
    Program::ControllerManager,
    Program::Scheduler,
    Program::Etcd,
    Program::Kubelet,
    Program::Proxy,
];

/// The fields of kubelet whose keys contain dots, and whose values are strings.
const MAPS: [&str; 7] = [
    "evictionHard",
    "evictionSoft",
    "evictionSoftGracePeriod",
    "evictionMinimumReclaim",
    "kubeReserved",
    "systemReserved",
    "qosReserved",
];

const LONGEST: usize = 200;

#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Key {
    pub program: Program,
    /// A flag without its dashes, or the dotted path of a field. It is empty for all settings of the component.
    pub name: String,
}

/// The name of a component in a key.
pub fn short_name(program: Program) -> &'static str {
    if program == Program::Proxy { program.name() } else { program.name().trim_start_matches("kube-") }
}

impl Key {
    pub fn new(program: Program, name: &str) -> Self {
        Self { program, name: name.to_owned() }
    }

    /// The keys that lead to it in a configuration file.
    pub fn path(&self) -> Vec<String> {
        let most = if self.is_in_map() { 2 } else { usize::MAX };
        self.name.splitn(most, '.').map(str::to_owned).collect()
    }

    pub fn is_in_map(&self) -> bool {
        self.name.split_once('.').is_some_and(|(field, _)| MAPS.contains(&field))
    }

    /// Whether it is this setting, or a part of it.
    pub fn covers(&self, name: &str) -> bool {
        self.name.is_empty()
            || name.strip_prefix(&self.name).is_some_and(|rest| rest.is_empty() || rest.starts_with('.'))
    }
}

impl FromStr for Key {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let (component, name) = text.split_once('.').unwrap_or((text, ""));
        let shown: String = clean::line(text).chars().take(60).collect();
        let is_named = |program: &Program| [short_name(*program), program.name()].contains(&component);
        let program = COMPONENTS.into_iter().find(is_named).ok_or_else(|| {
            tr!(
                "`{key}` does not begin with a component; use one of {names}, as in apiserver.event-ttl",
                key = shown,
                names = COMPONENTS.map(short_name).join(", ")
            )
        })?;
        let name = name.trim_start_matches('-');
        let is_word =
            |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "-_/".contains(c));
        if name.len() > LONGEST || !(name.is_empty() || name.split('.').all(is_word)) {
            return Err(tr!("`{key}` is not the name of a flag or a field", key = shown));
        }
        Ok(Self::new(program, name))
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.name.is_empty() { "" } else { "." };
        write!(f, "{}{dot}{}", short_name(self.program), self.name)
    }
}
