//! Finds the checksums of content that an action makes at run time. They reach the run log before the content is written,
//! so that an undo after a crash can tell that content from an edit by someone else.

use std::collections::BTreeSet;

use serde_json::{Value, json};

use super::{Intended, Site, Thing, state::data_sum};
use crate::{
    cluster::HostName,
    remote::{Op, op::Effect, script::tree::staging},
};

impl Intended {
    /// The object at `path` after a merge patch.
    pub fn patched(path: &str, object: &Value, patch: &Value) -> Self {
        let mut data = object["data"].as_object().cloned().unwrap_or_default();
        data.extend(patch["data"].as_object().cloned().unwrap_or_default());
        data.retain(|_, value| !value.is_null());
        Self { thing: Thing::Object { path: path.to_owned() }, sum: Some(data_sum(&json!({ "data": data }))) }
    }
}

impl Site {
    /// The files that an operation writes, as far as their content is known before it runs.
    pub(super) async fn written_by(&self, host: &HostName, op: &Op) -> Vec<Intended> {
        let mut all = Vec::new();
        for effect in op.effects().into_iter().filter(|effect| effect.path().is_some_and(|path| !self.is_scratch(path)))
        {
            match effect {
                Effect::Writes { path, sha256: sum @ Some(_), .. } => {
                    all.push(Intended { thing: Thing::file(host, &path), sum });
                }
                Effect::ReplacesTree(root) => {
                    let staged = staging(&root);
                    // Without these checksums, an undo asks.
                    let files = self.read_files(host, BTreeSet::from([staged.clone()])).await.unwrap_or_default();
                    all.extend(files.into_iter().filter(|(_, state)| !state.is_dir).filter_map(|(thing, state)| {
                        let Thing::File { path, .. } = thing else { return None };
                        let thing = Thing::file(host, &root.join(path.strip_prefix(&staged).ok()?));
                        Some(Intended { thing, sum: Some(state.sum?) })
                    }));
                }
                _ => {}
            }
        }
        all
    }
}
