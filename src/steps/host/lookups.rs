//! Adds the names that the copied settings use to `/etc/hosts` on a new host.

use crate::{
    formats::hosts_file::{PATH, addresses_of},
    inspect::prerequisites::HostsEntry,
    steps::prelude::*,
};

pub const ABOUT: About = About::new("host.lookups", Risk::Reversible, EtcdNeed::NotNeeded);

pub struct AddHostsEntries(pub Vec<HostsEntry>);

impl AddHostsEntries {
    fn added_to(&self, text: &str) -> String {
        let missing = self.0.iter().filter(|entry| addresses_of(text, &entry.name).is_empty());
        let lines: Vec<_> = missing.map(|entry| format!("{} {}\n", entry.address, entry.name)).collect();
        let separator = if lines.is_empty() || text.is_empty() || text.ends_with('\n') { "" } else { "\n" };
        format!("{text}{separator}{}", lines.concat())
    }
}

impl StepOn<Node> for AddHostsEntries {
    const ABOUT: &'static About = &ABOUT;
    type State = Option<Edit>;

    async fn read(&self, cx: &Ctx, node: &Node) -> Result<Option<Edit>> {
        let path = Path::new(PATH);
        if cx.on(&node.name).stat(path).await?.kind == FileKind::Absent {
            let like = cx.on(&cx.source().name).stat(path).await?;
            let text = self.added_to("");
            let edit = cx.write_like(&ABOUT, &node.name, like, Content::Text(text.clone()));
            return Ok(Some(edit.with_whole_diff(None, text)));
        }
        cx.edit(&ABOUT, &node.name, path, |text| Ok(self.added_to(text))).await
    }

    /// A later step adds the block of the cluster's hosts to the same file.
    fn ends_question(&self, cx: &Ctx, _: &Node) -> bool {
        cx.observed.host(&cx.source().name).is_some_and(|seen| seen.has_block_of_hosts)
    }

    fn probe(&self, _: &Ctx, _: &Node, edit: &Option<Edit>) -> Probe {
        let names = join(self.0.iter().map(|entry| &entry.name));
        match edit {
            Some(_) => Probe::Todo(tr!("/etc/hosts is missing {names}", names)),
            None => Probe::Done(tr!("/etc/hosts contains {names}", names)),
        }
    }

    async fn preview(&self, _: &Ctx, _: &Node, edit: Option<Edit>, plan: &mut Plan) -> Result<()> {
        if let Some(edit) = edit {
            plan.write(edit);
        }
        Ok(())
    }

    async fn verify(&self, cx: &Ctx, node: &Node, _: Option<Edit>, found: String) -> Result<Vec<String>> {
        for HostsEntry { name, .. } in &self.0 {
            if cx.on(&node.name).resolve(name).await?.is_empty() {
                return fail(tr!(
                    "{host}: {name} is in /etc/hosts, but does not resolve; check the `hosts` line in /etc/nsswitch.conf",
                    host = node.name,
                    name
                ));
            }
        }
        Ok(vec![found])
    }
}
