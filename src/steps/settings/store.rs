//! Writes settings to the ConfigMaps from which kubeadm generates the files of a join or an upgrade.

use serde_json::{Value, json};

use super::fields::Field;
use crate::{
    formats::{
        EditError,
        kubeadm_extras::{with_extra_arg, with_extra_volume},
        manifest_mount::Mount,
    },
    inspect::{
        endpoint::{ApiMap, MapSeen},
        kubeadm::{Settings, section_of},
        settings::Key,
    },
    remote::Program,
    steps::{kubeadm::endpoint::maps::Maps, prelude::*},
};

pub const ABOUT: About = About::new("config.store", Risk::Reversible, EtcdNeed::NotNeeded);

#[derive(Clone, PartialEq, Eq)]
pub enum StoredEdit {
    /// No value removes the flag.
    Flag {
        program: Program,
        name: String,
        values: Vec<String>,
    },
    /// `None` removes the volume.
    Volume {
        program: Program,
        inside: String,
        volume: Option<Value>,
    },
    Kubelet(Field),
}

#[derive(Clone, Default)]
pub struct Stored(pub Vec<StoredEdit>);

impl StoredEdit {
    pub fn mount(program: Program, mount: &Mount) -> Self {
        let volume = json!({ "hostPath": mount.path, "mountPath": mount.path, "pathType": mount.kind(), "readOnly": !mount.is_writable });
        Self::Volume { program, inside: mount.path.clone(), volume: Some(volume) }
    }

    /// The flag or field that it sets or removes.
    pub(super) fn setting(&self) -> Option<(Key, Option<Value>)> {
        match self {
            Self::Flag { program, name, values } => {
                Some((Key::new(*program, name), values.last().map(|value| value.as_str().into())))
            }
            Self::Kubelet(Field { key, value }) => Some((key.clone(), value.clone())),
            Self::Volume { .. } => None,
        }
    }

    fn is_of_kubelet(&self) -> bool {
        matches!(self, Self::Kubelet(_))
    }

    fn apply(&self, text: &str) -> Result<String, EditError> {
        match self {
            Self::Flag { program, name, values } => with_extra_arg(
                text,
                section_of(program.name()),
                name,
                &values.iter().map(String::as_str).collect::<Vec<_>>(),
            ),
            Self::Volume { program, inside, .. }
                if Settings::parse(text).is_some_and(|all| all.mounts_by_default(*program, inside)) =>
            {
                Ok(text.to_owned())
            }
            Self::Volume { program, inside, volume } => {
                with_extra_volume(text, section_of(program.name()), inside, volume.clone())
            }
            Self::Kubelet(field) => field.apply(text),
        }
    }
}

impl Stored {
    /// The new text of one of the two ConfigMaps.
    pub(super) fn edit(&self, seen: &MapSeen) -> Result<String> {
        let mut own = self.0.iter().filter(|edit| edit.is_of_kubelet() == (seen.map != ApiMap::SETTINGS));
        let edited = own.try_fold(seen.text.clone(), |text, edit| edit.apply(&text));
        edited.or_else(|why| fail(format!("ConfigMap {} {why}", seen.map.name)))
    }
}

/// The ConfigMaps kubeadm-config and kubelet-config, as far as they exist.
pub(super) async fn read_maps(cx: &Ctx) -> Result<Vec<MapSeen>> {
    let api = cx.kube().await?.1;
    let Some(first) = ApiMap::SETTINGS.read(&api).await? else { return Ok(Vec::new()) };
    let kubelet = match Settings::parse(&first.text) {
        Some(settings) => ApiMap::of_kubelet(&api, &settings).await?,
        None => None,
    };
    Ok([first].into_iter().chain(kubelet).collect())
}

impl StepOn<Cluster> for Stored {
    const ABOUT: &'static About = &ABOUT;
    /// The ConfigMaps that differ, with their new texts.
    type State = Vec<(MapSeen, String)>;

    async fn read(&self, cx: &Ctx, _: &Cluster) -> Result<Self::State> {
        let maps = read_maps(cx).await?;
        if maps.len() < 1 + usize::from(self.0.iter().any(StoredEdit::is_of_kubelet)) {
            return fail(tr!("a ConfigMap of kubeadm is missing; run `banister repair` first"));
        }
        let mut all =
            maps.into_iter().map(|seen| self.edit(&seen).map(|text| (seen, text))).collect::<Result<Vec<_>>>()?;
        all.retain(|(seen, text)| seen.text != *text);
        Ok(all)
    }

    async fn blockers_at_start(&self, cx: &Ctx, cluster: &Cluster) -> Result<Vec<Finding>> {
        self.blockers_now(cx, cluster).await
    }

    fn probe(&self, _: &Ctx, _: &Cluster, changes: &Self::State) -> Probe {
        if changes.is_empty() {
            return Probe::Done(tr!("kubeadm's ConfigMaps have the settings, so a join and an upgrade keep them"));
        }
        Probe::Todo(tr!("not stored yet in {names}", names = listed(changes.iter().map(|(seen, _)| seen.map.name))))
    }

    async fn preview(&self, cx: &Ctx, _: &Cluster, changes: Self::State, plan: &mut Plan) -> Result<()> {
        let maps = Maps::open(cx, &ABOUT).await?;
        for (seen, text) in changes {
            maps.write(&seen, &text, plan);
            plan.undo(maps.restore(seen.map));
        }
        Ok(())
    }
}
