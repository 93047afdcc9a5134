//! A command that banister recommends must accept the cluster in its current state.

use banister::{
    app::Session,
    inspect::{Checked, Finding},
    procedures::{Defrag, Goal, Renew, Repair, Restore, Task},
};

/// The command with which a fix begins. A command later in the text depends on what comes before it.
fn recommended(finding: &Finding) -> Option<Goal> {
    let rest =
        ["Run `banister ", "Continue it with `banister "].iter().find_map(|start| finding.fix.strip_prefix(start))?;
    match rest.split([' ', '`']).next()? {
        "repair" => Some(Repair::default().into()),
        "renew" => Some(Renew::default().into()),
        "restore" => Some(Restore::default().into()),
        "defrag" => Some(Defrag::default().into()),
        _ => None,
    }
}

/// Tries the advice of every finding of `check`, and of the `refusals` of a command. Returns the first that is blocked.
pub async fn dead_end(session: &Session, checked: &Checked, refusals: &[Finding]) -> Option<String> {
    let shown = Box::pin(session.with_blockers_of_repair(checked.clone())).await;
    let own =
        refusals.iter().filter(|refusal| checked.observed.findings.iter().all(|known| known.what != refusal.what));
    let mut tried = Vec::new();
    for finding in shown.observed.findings.iter().chain(own) {
        let Some(goal) = recommended(finding).filter(|goal| !tried.contains(goal)) else { continue };
        let start = Box::pin(session.start(&Task::whole(goal.clone()), checked.clone())).await;
        if let Some(blocker) = start.checked.observed.blocking().first() {
            return Some(format!("{}: {} But: {}", finding.headline(), finding.fix, blocker.headline()));
        }
        tried.push(goal);
    }
    None
}
