//! Sets the flags of a component wherever its host keeps them.

use serde_json::Value;

use super::{Draft, units};
use crate::{
    formats::{
        EditError, manifest,
        manifest_mount::{Mount, with_mount},
        yaml,
        yaml_edit::with_field,
    },
    inspect::{Component, FlagSource, Runs, StaticPod},
    steps::{context::cannot_edit, prelude::*},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Flag {
    /// Without dashes.
    pub name: String,
    /// `None` removes it.
    pub value: Option<String>,
}

impl Flag {
    pub fn is_in(&self, component: &Component) -> bool {
        component.flag(&self.name) == self.value.as_deref()
    }

    fn in_manifest(&self, text: &str) -> Result<String, EditError> {
        let Self { name, value } = self;
        let Some(value) = value else { return manifest::without_flag(text, name) };
        let edited = manifest::set_flag(text, name, value)?;
        // In a shell command, the value could mean something else.
        let is_right = StaticPod::parse(&edited).is_ok_and(|pod| pod.flags.get(name) == Some(value));
        if is_right { Ok(edited) } else { Err(EditError::Elusive(format!("--{name}"))) }
    }

    /// etcd's configuration file has numbers and switches without quotes.
    fn in_etcd_file(&self, text: &str) -> Result<String, EditError> {
        let typed = |value: &String| {
            let is_plain = |parsed: &Value| {
                parsed.is_boolean() || (parsed.is_number() && self.name != "auto-compaction-retention")
            };
            yaml::parse(value).ok().filter(is_plain).unwrap_or_else(|| value.as_str().into())
        };
        with_field(text, &[&self.name], self.value.as_ref().map(typed).as_ref())
    }
}

impl Draft<'_> {
    /// Only a static pod gets the `mounts`.
    pub async fn set_flags(&mut self, component: &Component, flags: &[Flag], mounts: &[Mount]) -> Result<()> {
        let source = match (component.config_file(), &component.runs) {
            (Some(path), _) => FlagSource::ConfigFile(path),
            (None, Runs::StaticPod(path)) => FlagSource::Manifest(path.clone()),
            (None, _) => return units::set_flags(self, component, flags).await,
        };
        let document = self.read_text(source.path()).await?;
        let failed = cannot_edit(self.host(), source.path());
        let mut text = document.text().to_owned();
        for flag in flags {
            let edited =
                if let FlagSource::Manifest(_) = source { flag.in_manifest(&text) } else { flag.in_etcd_file(&text) };
            text = edited.map_err(&failed)?;
        }
        for mount in mounts.iter().filter(|_| matches!(source, FlagSource::Manifest(_))) {
            let is_mounted = |pod: StaticPod| pod.mounts.sources().any(|source| source == Path::new(&mount.path));
            if !StaticPod::parse(&text).is_ok_and(is_mounted) {
                text = with_mount(&text, mount).ok_or_else(|| failed(EditError::Elusive("`volumeMounts`".into())))?;
            }
        }
        let change = self.put(document, text.into(), Some(component));
        // The flags of etcd's process do not show what it has read from its file.
        change.may_be_unread |=
            matches!(source, FlagSource::ConfigFile(_)) || !flags.iter().all(|flag| flag.is_in(component));
        Ok(())
    }
}
