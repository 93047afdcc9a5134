//! Decides whether the target of a command is a practice scenario or a real cluster.

use std::path::{Path, PathBuf};

use super::{Home, address, cli::Command, commands::no_tui::Console, mistakes, paths};
use crate::{
    practice::{Scenario, ScenarioError},
    remote::ssh::{Environment, is_host_name},
};

/// The scenario's name or file in `practice:NAME`. `practice:2222` is a host with a port.
pub(super) fn explicit_name(target: &Path) -> Option<&str> {
    target.to_str()?.strip_prefix("practice:").filter(|name| name.parse::<u16>().is_err())
}

/// The scenario that a command runs on, or `None` for a real cluster. Fails if the target is ambiguous.
pub(super) async fn scenario(command: &Command, target: &Path, console: &Console) -> Result<Option<Scenario>, String> {
    if command.inventory_groups().is_some() {
        return Ok(None);
    }
    let name = match (explicit_name(target), target.to_str()) {
        (Some(name), _) => name,
        (None, Some(name)) if selects_scenario(command, name, console).await? => name,
        _ => return Ok(None),
    };
    let scenario = Scenario::find(name).map_err(|error| {
        let is_unknown = matches!(error, ScenarioError::Unknown { .. });
        mistakes::scenario(name, Scenario::names()).filter(|_| is_unknown).unwrap_or_else(|| error.to_string())
    })?;
    console.mention(tr!("[practice] practice:{name} is a simulated cluster; no real host is read or changed", name));
    Ok(Some(scenario))
}

/// Whether a name without the prefix selects a scenario. It does so only if it can mean nothing else.
async fn selects_scenario(command: &Command, name: &str, console: &Console) -> Result<bool, String> {
    let needs_prefix = command.compares_masters();
    let is_file = Path::new(name).exists() || address::saved(name.as_ref()).is_some();
    if needs_prefix || is_file || Scenario::built_in(name).is_none() {
        return Ok(false);
    }
    let ambiguous = |why: String| {
        tr!(
            "{name} is the name of a practice scenario, but could also mean a real cluster: {why}. For the real cluster, give the path of its cluster file or USER@HOST. For the simulator, write practice:{name}",
            name,
            why
        )
    };
    if is_host_name(&Environment::of_process(paths::known_hosts()), name).await.map_err(ambiguous)? {
        // A script that was written for the simulator must not start to change a real cluster.
        if changes_without_asking(command) {
            return Err(ambiguous(tr!(
                "it is also a host name, and --auto-approve would change that host without a prompt"
            )));
        }
        console.mention(tr!("banister: using the real host {name}; for the simulator, write practice:{name}", name));
        return Ok(false);
    }
    if let Some(path) = file_of_real_cluster(name) {
        return Err(ambiguous(tr!("found {path}", path = path.display())));
    }
    // A cron job can run as another user than the one who saved the cluster.
    if console.printing.is_quiet {
        return Err(ambiguous(tr!("--quiet would hide that the run is only simulated")));
    }
    Ok(true)
}

fn changes_without_asking(command: &Command) -> bool {
    !matches!(command, Command::Backup(_))
        && command.no_tui().is_some_and(|flags| flags.auto_approve.is_some() && !flags.dry_run)
}

/// A cluster file, run logs or backups with this name. The directories of scenarios begin with `practice-`.
fn file_of_real_cluster(name: &str) -> Option<PathBuf> {
    let Home { state, data } = Home::of_process();
    let paths = [format!("{name}.yaml").into(), format!("{name}.yml").into(), state.join(name), data.join(name)];
    paths.into_iter().find(|path| path.exists())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_host_named_practice_can_have_a_port() {
        assert_eq!(explicit_name("practice:2222".as_ref()), None);
        assert_eq!(explicit_name("practice:kubeadm".as_ref()), Some("kubeadm"));
    }
}
