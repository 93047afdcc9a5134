//! Gives objects that exist their old content. A dry run in the API tells the difference, as `kubectl diff` does.

use serde_json::Value;

use super::{
    Blocked, Id, Place, all_at_once, essence,
    item::{MARK, is_token},
    texts::blocked,
};
use crate::{
    formats::yaml,
    lang::some_of,
    remote::kube::{KubeError, KubeLook, StoredObject},
};

/// Nobody reviews more diffs than this.
const MOST: usize = 200;
const LAST_APPLIED: &str = "kubectl.kubernetes.io/last-applied-configuration";

#[derive(Clone)]
pub struct Replacement {
    pub id: Id,
    pub place: Place,
    old: StoredObject,
    /// The [`essence`] of the live object, and of the one that replaces it.
    pub before: Value,
    pub after: Value,
}

/// It can be a Secret.
impl std::fmt::Debug for Replacement {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Replacement({})", self.id)
    }
}

/// The old content with the identity, the owners and the finalizers of the live object.
fn over(old: &StoredObject, live: &Value) -> StoredObject {
    let mut object = old.clone();
    object.json = essence(&old.json);
    let (meta, now) = (&mut object.json["metadata"], &live["metadata"]);
    for field in ["uid", "resourceVersion", "ownerReferences", "finalizers"] {
        meta[field] = now[field].clone();
    }
    if let Some(mark) = now["annotations"].get(MARK) {
        meta["annotations"][MARK] = mark.clone();
    }
    object
}

impl Replacement {
    pub fn over(&self, live: &Value) -> StoredObject {
        over(&self.old, live)
    }

    /// The two sides of its diff. Of a Secret, they only tell which values differ.
    pub fn texts(&self) -> [String; 2] {
        let (mut before, mut after) = (self.before.clone(), self.after.clone());
        for pointer in ["/data", "/metadata/annotations"] {
            for (side, other, word) in [(&mut before, &self.after, "current"), (&mut after, &self.before, "recovered")]
            {
                let fields = side.pointer_mut(pointer).and_then(Value::as_object_mut).into_iter().flatten();
                for (key, value) in fields.filter(|(key, _)| self.old.is_secret() || *key == LAST_APPLIED) {
                    let is_same = other.pointer(pointer).and_then(|all| all.get(key)) == Some(value);
                    *value = if is_same { "(hidden)".into() } else { format!("({word} value)").into() };
                }
            }
        }
        // Under its usual name, the masking of diffs would also hide which keys differ.
        [before, after].map(|side| {
            let text = yaml::for_kubectl(&side);
            if self.old.is_secret() {
                text.replace("kind: Secret\n", "").replace("\ndata:\n", "\nkeys:\n")
            } else {
                text
            }
        })
    }

    async fn read(api: &KubeLook, id: &Id, old: &StoredObject) -> Result<Result<Option<Self>, String>, KubeError> {
        let place = id.place(old.api_version());
        let Some(live) = api.find(&place.path()).await? else { return Ok(Ok(None)) };
        let after = match api.dry_run_replace(&place.path(), &over(old, &live)).await {
            Err(KubeError::Refused { status: 400 | 403 | 409 | 422, message, .. }) => {
                return Ok(Err(format!("{id} ({message})")));
            }
            after => essence(&after?),
        };
        let before = essence(&live);
        Ok(Ok((before != after).then(|| Self { id: id.clone(), place, old: old.clone(), before, after })))
    }
}

/// `existing` has the old versions of the objects that exist.
pub(super) async fn plan(api: &KubeLook, existing: Vec<(&Id, &StoredObject)>) -> Result<Vec<Replacement>, Blocked> {
    let can_change = |(id, old): &(&Id, &StoredObject)| {
        !["persistentvolumeclaims", "persistentvolumes", "pods", "jobs"].contains(&&*id.resource) && !is_token(old)
    };
    let reads = existing.into_iter().filter(can_change).map(|(id, old)| Replacement::read(api, id, old)).collect();
    let results = all_at_once(reads).await?;
    let refused: Vec<_> = results.iter().filter_map(|result| result.as_ref().err()).collect();
    if !refused.is_empty() {
        return Err(blocked(
            &tr!("the API refuses to replace: {objects}", objects = some_of(&refused)),
            trs!("These objects would stay as they are."),
            trs!(
                "Leave them out with --except. If an immutable field differs, delete the object, and recover it with --snapshot."
            ),
        ));
    }
    let all: Vec<_> = results.into_iter().flatten().flatten().collect();
    if all.len() > MOST {
        return Err(blocked(
            &tr!("{count} objects differ, but one run replaces at most {most}", count = all.len(), most = MOST),
            trs!("Each replacement has a diff to review."),
            trs!("Name the objects as KIND/NAME. `banister backup --diff` lists those that have changed."),
        ));
    }
    Ok(all)
}
