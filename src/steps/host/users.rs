//! Creates the users that own the files of a new host.

use std::collections::BTreeSet;

use crate::steps::prelude::*;

/// Users of the source master that a new host lacks.
pub(in crate::steps) struct Owners(Vec<String>);

impl Owners {
    pub async fn among(cx: &Ctx, node: &Node, users: BTreeSet<String>) -> Result<Self> {
        let mut missing = Vec::new();
        for user in users {
            let can_be_missing = !user.is_empty() && user != "root";
            if can_be_missing
                && !cx.on(&node.name).has_user(&user).await?
                && cx.on(&cx.source().name).has_user(&user).await?
            {
                missing.push(user);
            }
        }
        Ok(Self(missing))
    }

    pub fn names(&self) -> &[String] {
        &self.0
    }

    pub fn add(&self, plan: &mut Plan, host: &HostName) {
        for name in &self.0 {
            plan.run(host, Do::AddUser { name: name.clone(), home: Path::new("/home").join(name) });
        }
    }

    /// Adds the undo, which must come after that of their files.
    pub fn remove(&self, plan: &mut Plan, host: &HostName) {
        for name in &self.0 {
            plan.undo_run(host, Do::RemoveUser { name: name.clone() });
        }
    }
}
