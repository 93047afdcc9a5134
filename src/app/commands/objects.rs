//! `banister backup --diff` and `banister recover -o yaml`. They change nothing in the cluster.

use std::{io::IsTerminal as _, path::Path};

use serde_json::{Value, json};

use super::no_tui::{Console, asker};
use crate::{
    app::{
        exit::Code,
        output::{Stream, print_lines},
        session::{Hosts, Session},
    },
    engine::Outcome,
    inspect::{
        Checked, Finding,
        json::cleaned,
        recover::{Change, Comparison, Difference},
    },
    lang::age,
    procedures::{Recover, Task},
    remote::{clean, script::shell::q},
    ui::plain,
};

/// Prints the findings to standard error.
fn report(checked: &Checked, console: &Console) {
    for line in checked.observed.findings.iter().flat_map(|finding| plain::finding("[finding]", finding)) {
        console.mention(line);
    }
}

fn refuse(checked: &Checked, console: &Console) -> u8 {
    report(checked, console);
    let why = checked.observed.blocking().first().map(Finding::headline).unwrap_or_default();
    console.end(Outcome::Refused.because(why))
}

pub async fn print_manifests(hosts: &Hosts, recover: &Recover, console: &Console) -> Code {
    let session = Session::new(hosts, asker(), None);
    let mut checked = session.look().await;
    let work = recover.decide(&mut checked, &session.workplace(&Task::whole(recover.clone()))).await;
    let work = work.ok_or_else(|| refuse(&checked, console))?;
    if work.salvage.has_secrets() && std::io::stdout().is_terminal() {
        return Err(console.bad_input(trs!("the objects include Secrets, so redirect the output to a file or a pipe")));
    }
    report(&checked, console);
    let manifests = work.salvage.manifests(&work.api).await.map_err(|error| {
        console.mention(format!("banister: {error}"));
        Outcome::Failed.code()
    })?;
    // YAML escapes control characters.
    Stream::Output.print(manifests.concat().as_bytes());
    if !work.salvage.rebinds.is_empty() || work.salvage.missing().any(|item| !item.owners.is_empty()) {
        console.mention(tr!(
            "banister: these manifests have no owner references, and their claims do not bind to released volumes; run without -o yaml to connect both"
        ));
    }
    Ok(Outcome::Done.code())
}

pub async fn print_diff(hosts: &Hosts, backup: Option<&Path>, identity: Option<&Path>, console: &Console) -> Code {
    let session = Session::new(hosts, asker(), None);
    let mut checked = session.look().await;
    let workplace = session.workplace(&Task::whole(Recover::default()));
    let compared = Recover::compare(&mut checked, &workplace, backup, identity).await;
    let mut comparison = compared.ok_or_else(|| refuse(&checked, console))?;
    comparison.differences.retain(|one| !one.predates_backup);
    if console.printing.is_json() {
        print_lines([cleaned(as_json(hosts, &comparison)).to_string()]);
    } else {
        print_lines(as_text(hosts, &comparison));
    }
    let Err(blocked) = comparison.backup else { return Ok(Outcome::Done.code()) };
    checked.block(vec![*blocked.0]);
    Err(refuse(&checked, console))
}

fn as_json(hosts: &Hosts, Comparison { backup, differences }: &Comparison) -> Value {
    let backup =
        backup.as_ref().ok().map(|(path, taken)| json!({ "path": path, "taken": taken.map(|time| time.to_string()) }));
    let object = |Difference { change, id, is_recent, .. }: &Difference| {
        let namespace = Some(&id.namespace).filter(|name| !name.is_empty());
        json!({ "change": change, "namespace": namespace, "resource": id.resource, "name": id.name, "in_history": is_recent })
    };
    json!({ "version": 1, "cluster": hosts.cluster().name, "backup": backup, "objects": differences.iter().map(object).collect::<Value>() })
}

fn as_text(hosts: &Hosts, Comparison { backup, differences }: &Comparison) -> Vec<String> {
    let width = differences.iter().map(|one| one.id.namespace.len().min(63)).max().unwrap_or(0).max(1);
    let line = |Difference { change, id, .. }: &Difference| {
        let namespace = if id.namespace.is_empty() { "-" } else { &id.namespace };
        format!("{:<8} {:<width$}  {id}", change.word(), clean::line(namespace))
    };
    let mut lines: Vec<_> = differences.iter().map(line).collect();
    let count = |change| differences.iter().filter(|one| one.change == change).count();
    if let Ok((path, taken)) = backup {
        let path = path.display();
        let source = match taken {
            Some(taken) => tr!(
                "{path} ({age} old)",
                path,
                age = age(jiff::Timestamp::now().as_second().abs_diff(taken.as_second()))
            ),
            None => path.to_string(),
        };
        lines.push(tr!(
            "Since {source}: {deleted} deleted, {changed} changed, {added} added.",
            source,
            deleted = count(Change::Deleted),
            changed = count(Change::Changed),
            added = count(Change::Added)
        ));
    }
    let deleted = differences.iter().filter(|one| one.change == Change::Deleted);
    if let Some(Difference { id, .. }) = deleted.min_by_key(|one| !one.id.is_namespace()) {
        let arguments = match &id.namespace {
            _ if id.is_namespace() => format!("--namespace {}", q(&id.name)),
            namespace if namespace.is_empty() => q(&id.to_string()),
            namespace => format!("{} -n {}", q(&id.to_string()), q(namespace)),
        };
        let command = clean::line(&format!("banister recover {} {arguments}", hosts.cluster().argument()));
        lines.push(tr!("To get deleted objects back, run a command such as `{command}`.", command));
    }
    lines
}
