//! A command that banister recommends must accept the cluster in its current state.

use banister::{
    app::Session,
    inspect::{Checked, Finding},
    procedures::{BackUp, Defrag, Extend, Goal, Masters, Renew, Repair, Restore, Rotate, Task, Undo},
};

/// The command in the first clause of a fix. A command later in the text depends on what comes before it.
fn recommended(finding: &Finding) -> Option<Goal> {
    let (before, rest) = finding.fix.split_once("`banister ")?;
    let before = before.to_lowercase();
    let is_order = before.ends_with("run ") || before.ends_with("with ");
    if !is_order || before.contains(['.', ',', ';', ':', '`']) || before.contains(" and ") {
        return None;
    }
    let words: Vec<_> = rest.split('`').next()?.split(' ').collect();
    let all = words.contains(&"--all");
    Some(match words[..] {
        ["repair", ..] => Repair::default().into(),
        ["renew", ..] if all => Renew::ALL.into(),
        ["renew", ..] => Renew::default().into(),
        ["restore", ..] => Restore::default().into(),
        ["defrag", ..] => Defrag { all, ..Defrag::default() }.into(),
        ["backup", ..] => BackUp::default().into(),
        ["apply", ..] => Masters.into(),
        ["undo", ..] => Undo.into(),
        ["ca", "extend", ..] => Extend::default().into(),
        ["ca", "rotate", ..] => Rotate::default().into(),
        _ => return None,
    })
}

/// Tries the advice of every finding of `check`, and of the `refusals` of a command. Returns the first that is blocked.
pub async fn dead_end(session: &Session, checked: &Checked, refusals: &[Finding]) -> Option<String> {
    let shown = Box::pin(session.with_blockers_of_repair(checked.clone())).await;
    let own =
        refusals.iter().filter(|refusal| checked.observed.findings.iter().all(|known| known.what != refusal.what));
    let mut tried = Vec::new();
    for finding in shown.observed.findings.iter().chain(own) {
        let Some(goal) = recommended(finding).filter(|goal| !tried.contains(goal)) else { continue };
        let task = Task::whole(session.instead(&goal, checked).unwrap_or_else(|| goal.clone()));
        let start = Box::pin(session.start(&task, checked.clone())).await;
        if let Some(blocker) = start.checked.observed.blocking().first() {
            return Some(format!("{}: {} But: {}", finding.headline(), finding.fix, blocker.headline()));
        }
        tried.push(goal);
    }
    None
}
