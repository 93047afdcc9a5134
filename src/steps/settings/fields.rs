//! The settings in the configuration file of kubelet or kube-proxy.

use serde_json::Value;

use super::{Draft, refuse};
use crate::{
    change::settings::{Setting, Wish},
    formats::{
        EditError, yaml,
        yaml_edit::{field, with_field},
    },
    inspect::{
        Component,
        settings::{Key, agrees},
    },
    steps::{context::cannot_edit, prelude::*},
};

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Field {
    pub key: Key,
    /// `None` removes it.
    pub value: Option<Value>,
}

impl Field {
    /// The current value tells its type. `current` is the configuration that the component reports, or else its file.
    pub(super) fn of(setting: &Setting, current: &Value) -> Result<Self> {
        let key = setting.key.clone();
        let text = match &setting.wish {
            Wish::Unset => return Ok(Self { key, value: None }),
            Wish::Value(text) => text,
            Wish::Upload(_) => {
                return refuse(
                    None,
                    tr!("{key} cannot take a file from this machine", key),
                    trs!("banister uploads files only for flags."),
                    trs!("Copy the file to each node, and give its path."),
                );
            }
        };
        let parsed = yaml::parse::<Value>(text)
            .ok()
            .filter(|value| !value.is_null() && (!value.is_object() || text.starts_with('{')));
        let value = match (field(current, &key.path()), parsed) {
            (Value::Array(_), _) if !text.starts_with('[') => text.split(',').collect(),
            (Value::String(_), _) | (_, None) => text.as_str().into(),
            _ if key.is_in_map() => text.as_str().into(),
            (_, Some(parsed)) => parsed,
        };
        Ok(Self { key, value: Some(value) })
    }

    pub fn apply(&self, text: &str) -> Result<String, EditError> {
        with_field(text, &self.key.path(), self.value.as_ref())
    }

    /// Whether a running component reports it. That cannot be seen of a removed field.
    pub(super) fn is_in(&self, reported: &Value) -> bool {
        self.value.as_ref().is_some_and(|value| agrees(value, field(reported, &self.key.path())))
    }

    /// The thresholds that kubelet has by default. A file that sets one threshold turns all others off.
    pub(super) fn default_thresholds(fields: &[Self], file: &Value, reported: &Value) -> Vec<Self> {
        const MAP: &str = "evictionHard";
        let is_in_map = |one: &&Self| one.key.name.starts_with(&format!("{MAP}.")) && one.value.is_some();
        let Some(first) = fields.iter().find(is_in_map).filter(|_| file[MAP].is_null()) else { return Vec::new() };
        let all = reported[MAP].as_object().into_iter().flatten();
        let all = all.map(|(name, value)| Self {
            key: Key::new(first.key.program, &format!("{MAP}.{name}")),
            value: Some(value.clone()),
        });
        all.filter(|default| fields.iter().all(|own| own.key != default.key)).collect()
    }

    /// Whether a flag with this name overrides it.
    fn has_flag(&self, flag: &str) -> bool {
        let plain = |name: &str| name.to_lowercase().replace(['-', '.'], "");
        let path = self.key.path();
        // A feature gate in a flag overrides only itself.
        path[0] != "featureGates" && [&self.key.name, &path[0]].iter().any(|name| plain(name) == plain(flag))
    }
}

pub(super) fn apply_all(fields: &[Field], text: &str) -> Result<String, EditError> {
    fields.iter().try_fold(text.to_owned(), |text, field| field.apply(&text))
}

impl Draft<'_> {
    /// Edits the file at `path`. `is_loaded` means that the running process reports the new values.
    pub(super) async fn set_fields(
        &mut self,
        component: &Component,
        path: &Path,
        fields: &[Field],
        is_loaded: bool,
    ) -> Result<()> {
        let host = self.host();
        for field in fields {
            let key = &field.key;
            if let Some(flag) = component
                .flags
                .keys()
                .find(|flag| field.has_flag(flag))
                .filter(|_| key.program == crate::remote::Program::Kubelet)
            {
                return refuse(
                    Some(host),
                    tr!("kubelet runs with --{flag}, which overrides {key}", flag, key),
                    trs!("The change would have no effect on this node."),
                    tr!(
                        "Move the value from the flag to {path}, and restart kubelet. `systemctl cat kubelet` shows the files with its flags.",
                        path = path.display()
                    ),
                );
            }
            let file =
                field.value.as_ref().and_then(Value::as_str).filter(|value| {
                    value.starts_with('/') && ["File", "Conf"].iter().any(|end| key.name.ends_with(end))
                });
            if let Some(file) = file
                && self.cx.on(host).stat(file.as_ref()).await?.kind == FileKind::Absent
            {
                return refuse(
                    Some(host),
                    tr!("{path} does not exist", path = file),
                    tr!("{key} names it.", key),
                    trs!("Copy the file to each node, and give its path."),
                );
            }
        }
        let document = self.read_text(path).await?;
        let text = apply_all(fields, document.text()).map_err(cannot_edit(host, path))?;
        let change = self.put(document, text.into(), None);
        change.may_be_unread |= !is_loaded;
        Ok(())
    }
}
