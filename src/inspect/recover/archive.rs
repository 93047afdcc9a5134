//! The versions of the objects in one snapshot. They are decoded on demand, because definitions of custom resources are large.

use std::collections::BTreeMap;

use super::{
    Blocked, Id, Request, Search,
    sources::{Keys, Source, Version},
};

/// The values of a key by their revisions. A deletion has none.
type Writes = BTreeMap<i64, Option<Vec<u8>>>;

pub(super) struct Archive {
    objects: BTreeMap<Id, Writes>,
    keys: Keys,
}

/// What a snapshot tells about one name.
#[derive(Default)]
pub(super) struct Life {
    /// The object at the end of the snapshot, unless it is being deleted.
    pub alive: Option<Version>,
    /// The last object of this name that was deleted, or is being deleted.
    pub deleted: Option<Deleted>,
    pub is_ending: bool,
}

pub(super) struct Deleted {
    /// The revision at which its deletion began.
    pub revision: i64,
    /// The last version before that, if the snapshot has it.
    pub object: Version,
    /// Otherwise, the deletion began before the last compaction.
    pub has_beginning: bool,
}

impl Life {
    pub fn last(self) -> Option<Version> {
        self.alive.or(self.deleted.map(|deleted| deleted.object))
    }
}

fn is_ending(version: &Version) -> bool {
    version.as_ref().is_ok_and(|object| object.json["metadata"]["deletionTimestamp"].is_string())
}

impl Archive {
    pub async fn read(search: &Search<'_>, source: &Source, request: &Request) -> Result<Self, Blocked> {
        let request = request.clone();
        let (objects, keys) = search
            .fold(source, move |all: &mut BTreeMap<Id, Writes>, _, id, write| {
                if request.concerns(&id) {
                    all.entry(id).or_default().insert(write.revision, (write.created != 0).then(|| write.value.into()));
                }
            })
            .await?;
        Ok(Self { objects, keys })
    }

    pub fn ids(&self) -> impl Iterator<Item = &Id> {
        self.objects.keys()
    }

    /// The version that an object had just before this revision.
    pub fn before(&self, id: &Id, revision: i64) -> Option<Version> {
        let (_, value) = self.objects.get(id)?.range(..revision).next_back()?;
        Some(self.keys.read(value.as_ref()?)).filter(|version| !is_ending(version))
    }

    pub fn life(&self, id: &Id) -> Life {
        let mut life = Life::default();
        let mut is_gone = false;
        // The revision of the write that follows the current one.
        let mut next = 0;
        for (&revision, value) in self.objects.get(id).into_iter().flatten().rev() {
            match value {
                None if life.deleted.is_some() => break,
                None => is_gone = true,
                Some(_) if life.alive.is_some() && !is_gone => {}
                Some(value) => {
                    let object = self.keys.read(value);
                    if is_ending(&object) {
                        life.is_ending |= !is_gone;
                        life.deleted = Some(Deleted { revision, object, has_beginning: false });
                    } else if is_gone || life.is_ending {
                        life.deleted = Some(Deleted { revision: next, object, has_beginning: true });
                        break;
                    } else {
                        life.alive = Some(object);
                    }
                }
            }
            next = revision;
        }
        life
    }
}
