//! The commands that give a new host the firewall rules of an existing one. They are only shown.

use std::collections::BTreeSet;

use super::firewall::Walls;
use crate::remote::script::{
    filter::{Entry, Tool},
    shell::q,
};

/// With more commands than this, the rules are copied as a whole.
const MOST_COMMANDS: usize = 40;

/// The arguments of a rule, quoted for a shell, with the new host as the destination in place of the existing one.
fn arguments(entry: &Entry, model: &Walls<'_>, own: &Walls<'_>) -> String {
    let mut words = shell_words::split(&entry.text).unwrap_or_default();
    for at in 1..words.len() {
        let is_model = words[at].trim_end_matches("/32").trim_end_matches("/128").parse() == Ok(model.node.address);
        if is_model && matches!(words[at - 1].as_str(), "-d" | "to") {
            words[at] = own.node.address.to_string();
        }
    }
    words.iter().map(|word| q(word)).collect::<Vec<_>>().join(" ")
}

/// The policy is the first to go and the last to come, so that the operator's session survives.
fn for_iptables(tool: Tool, model: &Walls<'_>, own: &Walls<'_>) -> Vec<String> {
    let command = |entry: &Entry, arguments: String| format!("{} -t {} {arguments}", tool.name(), q(&entry.table));
    let mut commands = Vec::new();
    for entry in own.filter.of(tool).collect::<Vec<_>>().into_iter().rev() {
        let text = arguments(entry, own, own);
        let reverse =
            if entry.chain.is_empty() { text.replace(" DROP", " ACCEPT") } else { text.replacen("-A", "-D", 1) };
        commands.push(command(entry, reverse));
    }
    let mut created = BTreeSet::new();
    for entry in model.filter.of(tool).filter(|entry| !matches!(entry.chain.as_str(), "" | "INPUT" | "PREROUTING")) {
        if created.insert((&entry.table, &entry.chain)) {
            commands.push(command(entry, format!("-N {}", q(&entry.chain))));
        }
    }
    let (policies, rules): (Vec<_>, Vec<_>) = model.filter.of(tool).partition(|entry| entry.chain.is_empty());
    commands.extend(rules.into_iter().chain(policies).map(|entry| command(entry, arguments(entry, model, own))));
    commands
}

fn for_ufw(model: &Walls<'_>, own: &Walls<'_>) -> Vec<String> {
    let own_rules = own.filter.of(Tool::Ufw).filter(|entry| !entry.chain.is_empty());
    let mut commands: Vec<_> = own_rules.map(|entry| format!("ufw delete {}", arguments(entry, own, own))).collect();
    let (in_files, rules): (Vec<_>, Vec<_>) = model.filter.of(Tool::Ufw).partition(|entry| !entry.table.is_empty());
    commands.extend(rules.into_iter().map(|entry| format!("ufw {}", arguments(entry, model, own))));
    let differs = |entry: &&Entry| !own.filter.entries.contains(entry);
    for file in in_files.into_iter().filter(differs).map(|entry| q(&entry.table)).collect::<BTreeSet<_>>() {
        commands.push(format!("ssh {} cat {file} >{file}; ufw reload", model.node.address));
    }
    commands
}

/// One line for a root shell on the new host.
pub(super) fn copy_commands(tool: Tool, model: &Walls<'_>, own: &Walls<'_>) -> String {
    let (source, new) = (model.node.address, own.node.address);
    let tables = |walls: &Walls<'_>| -> BTreeSet<String> {
        let quoted = |entry: &Entry| entry.table.split(' ').map(q).collect::<Vec<_>>().join(" ");
        walls.filter.of(tool).map(quoted).collect()
    };
    let commands = match tool {
        Tool::Iptables | Tool::Ip6tables => for_iptables(tool, model, own),
        Tool::Ufw => for_ufw(model, own),
        Tool::Nft => {
            let copy = |table| {
                format!("ssh {source} nft list table {table} | sed 's/daddr {source} /daddr {new} /' | nft -f -")
            };
            let deletions = tables(own).into_iter().map(|table| format!("nft delete table {table}"));
            deletions.chain(tables(model).into_iter().map(copy)).collect()
        }
        Tool::Firewalld => {
            vec![format!(
                "rsync -a --delete {source}:/etc/firewalld/ /etc/firewalld/; systemctl try-reload-or-restart firewalld"
            )]
        }
    };
    match tool {
        _ if commands.len() <= MOST_COMMANDS => commands.join("; "),
        Tool::Ufw => format!("rsync -a {source}:/etc/ufw/ /etc/ufw/; ufw reload"),
        _ => format!(
            "ssh {source} {name}-save | grep -v -e KUBE- -e cali- -e cali: | {name}-restore",
            name = tool.name()
        ),
    }
}
