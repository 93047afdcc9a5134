//! Recognizes a target that is misspelled or of the wrong kind. Each message names the command that the user meant.

use std::{net::IpAddr, path::Path};

use super::{
    address,
    cli::{Command, Line, usage},
    paths,
    tui::welcome::yaml_files,
};
use crate::{
    cluster::{file, inventory::Inventory},
    lang::closest,
    practice::Scenario,
    remote::ssh::{Environment, is_host_name},
    ui::Place,
};

/// The error for a target that cannot work. Without a `command`, the target itself can be a misspelled one.
pub(super) async fn target(command: Option<&Command>, target: &Path) -> Option<String> {
    let text = target.to_str()?;
    if command.is_some_and(|command| command.inventory_groups().is_some()) {
        let line = Line::typed().replacing("-i", &[]).replacing("--inventory", &[]);
        let problem = tr!("{path} is a cluster file, not an inventory", path = text);
        return (target.is_file() && file::load(target).is_ok()).then(|| line.suggested(&problem));
    }
    match address::place(target.to_owned()) {
        Place::Address(_) => match misspelled(command, text).await {
            None if matches!(command, Some(Command::Apply(_) | Command::Plan(_))) => Some(needs_file(text)),
            suggestion => suggestion,
        },
        Place::File(path, _) if !path.exists() => similar_cluster(text),
        Place::File(path, _) if is_inventory(&path) => Some(inventory(command, text)),
        _ => None,
    }
}

/// The error for a name that resembles one of the `known` scenarios.
pub(super) fn scenario<'k>(name: &str, known: impl Iterator<Item = &'k str>) -> Option<String> {
    let meant = closest(name, known).filter(|meant| *meant != name)?;
    let line =
        Line::typed().replacing(name, &[meant]).replacing(&format!("practice:{name}"), &[&format!("practice:{meant}")]);
    Some(line.suggested(&tr!("unknown scenario {name}", name)))
}

/// `None` for every name that can be a real host.
async fn misspelled(command: Option<&Command>, name: &str) -> Option<String> {
    if name.contains(['@', ':']) || name.parse::<IpAddr>().is_ok() {
        return None;
    }
    let as_command = if command.is_none() { usage::unknown_command(name) } else { None };
    let suggestion = as_command.or_else(|| similar_cluster(name))?;
    let is_host = is_host_name(&Environment::of_process(paths::known_hosts()), name).await.unwrap_or(true);
    (!is_host).then_some(suggestion)
}

/// Suggests a saved cluster, a cluster file or a scenario.
fn similar_cluster(name: &str) -> Option<String> {
    let path = Path::new(name);
    let saved = yaml_files(&paths::config());
    let saved = saved.iter().filter_map(|file| file.file_stem()?.to_str());
    let nearby = yaml_files(&Path::new(".").join(path.parent()?));
    let stem = path.file_stem()?.to_str()?;
    let is_similar = |file: &Path| closest(stem, file.file_stem().and_then(|stem| stem.to_str())).is_some();
    let meant = match (closest(name, saved), nearby.iter().find(|file| is_similar(file) && file::load(file).is_ok())) {
        (Some(saved), _) if saved != name => saved.to_owned(),
        (_, Some(file)) => path.with_file_name(file.file_name()?).display().to_string(),
        _ => format!("practice:{}", Scenario::names().find(|scenario| *scenario == name)?),
    };
    let problem = tr!("no file, saved cluster or host is named {name}", name);
    Some(Line::typed().replacing(name, &[&meant]).suggested(&problem))
}

fn needs_file(address: &str) -> String {
    let problem = tr!(
        "this command needs a cluster file, and {address} is not one. If it is a master's address, \
         specify the change on the command line, or save a cluster file to edit:",
        address
    );
    let address = shell_words::quote(address);
    let commands = [
        format!("add {address} NAME=ADDRESS"),
        format!("remove {address} HOST"),
        format!("replace {address} OLD NAME=ADDRESS"),
        format!("check {address} --save cluster.yaml"),
    ];
    problem + &commands.map(|command| format!("\n    banister {command}")).concat()
}

/// The inventory is tried first because it refuses pipes, which can be read only once.
fn is_inventory(path: &Path) -> bool {
    Inventory::load(path).is_ok_and(|inventory| inventory.has_grouped_hosts()) && file::load(path).is_err()
}

fn inventory(command: Option<&Command>, path: &str) -> String {
    if command.is_some_and(|command| matches!(command, Command::Check(_)) || command.change_args().is_some()) {
        let problem = tr!("{path} is an Ansible inventory, not a cluster file", path);
        return Line::typed().replacing(path, &["-i", path]).suggested(&problem);
    }
    usage::inventory_not_accepted(path)
}
