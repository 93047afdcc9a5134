//! `systemctl` and `journalctl`.

use std::path::Path;

use super::{Tool, files, machine};
use crate::{
    practice::{
        host::Host,
        kube::process,
        ops::{Done, complain},
        shell::{
            args::Args,
            context::{Cx, Ran, fail, lines, unsupported, usage},
            format::{age, columns, row, time},
        },
        units,
    },
    remote::op::UnitVerb,
};

pub const TOOLS: &[Tool] = &[
    Tool::new(
        "systemctl",
        "status|cat|show|is-active|is-enabled UNIT
         start|stop|restart|reset-failed|edit UNIT
         enable|disable UNIT [--now]
         list-units [--failed]
         daemon-reload",
        "--now --failed --no-pager -l|--full -n|--lines= -t|--type= -a|--all",
        systemctl,
    ),
    Tool::new(
        "journalctl",
        "[-u UNIT] [-n LINES] [-r] [--since '5 min ago']\n--vacuum-size SIZE",
        "-u|--unit= -n|--lines= -r|--reverse -S|--since= -f|--follow -e -x -b -l --no-pager --vacuum-size|--vacuum-time=",
        journalctl,
    ),
];

fn systemctl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    match &args.operands[..] {
        [] | ["list-units"] => Ok(list(cx.host(), args)),
        ["reboot"] => Ok(machine::reboot(cx)),
        ["daemon-reload"] => {
            units::daemon_reload(cx.host_mut()?);
            Ok(Done::default())
        }
        [_] => Err(usage()),
        [verb, names @ ..] => {
            Done::of_all(names.iter().map(|unit| on_unit(cx, verb, unit.trim_end_matches(".service"), args)))
        }
    }
}

fn property(host: &Host, unit: &str, name: &str) -> String {
    units::setting(&units::show(host, unit), name).unwrap_or_default().to_owned()
}

fn description(host: &Host, unit: &str) -> Option<String> {
    units::setting(&units::file(host, unit)?.1, "Description").map(str::to_owned)
}

fn on_unit(cx: &mut Cx<'_>, verb: &str, unit: &str, args: &Args<'_>) -> Ran {
    let host = cx.host();
    let is = |name, good, failure| {
        let state = property(host, unit, name);
        Ok(Done { status: if state == good { 0 } else { failure }, ..lines([state]) })
    };
    let sources = units::sources(host, unit);
    let verbs: &[_] = match verb {
        "status" => return status(host, unit, args),
        "show" => return Ok(Done::out(units::show(host, unit))),
        "is-active" => return is("ActiveState", "active", 3),
        "cat" | "edit" | "is-enabled" if sources.is_empty() => {
            return Err(fail(format!("No files found for {unit}.service.")));
        }
        "is-enabled" => return is("UnitFileState", "enabled", 1),
        "cat" => {
            let text = |path: &String| format!("# {path}\n{}", host.files.text(path).unwrap_or_default());
            return Ok(Done::out(sources.iter().map(text).collect::<Vec<_>>().join("\n")));
        }
        "edit" => {
            let dir = format!("/etc/systemd/system/{unit}.service.d");
            cx.files()?.make_dirs(Path::new(&dir), 0o755).map_err(complain(format!("Failed to create {dir}")))?;
            return files::open(cx, &format!("{dir}/override.conf"));
        }
        "start" => &[UnitVerb::Start],
        "stop" => &[UnitVerb::Stop],
        "restart" if sources.is_empty() => &[UnitVerb::Restart],
        // The other hosts notice the time between the two.
        "restart" => &[UnitVerb::Stop, UnitVerb::Start],
        "reset-failed" => &[UnitVerb::ResetFailed],
        "enable" if args.has("--now") => &[UnitVerb::Enable, UnitVerb::Start],
        "enable" => &[UnitVerb::Enable],
        "disable" if args.has("--now") => &[UnitVerb::Disable, UnitVerb::Stop],
        "disable" => &[UnitVerb::Disable],
        _ => return Err(unsupported(verb)),
    };
    change(cx, unit, verbs)
}

fn change(cx: &mut Cx<'_>, unit: &str, verbs: &[UnitVerb]) -> Ran {
    let name = cx.name();
    let had_kubelet = cx.world.kube.kubelets.contains_key(&name);
    let mut messages = Vec::new();
    for verb in verbs {
        // A new kubelet knows no earlier failures of its pods.
        if *verb == UnitVerb::Start && !cx.world.kube.kubelets.contains_key(&name) {
            process::kill(cx.world, &name, |pod| !pod.exists());
        }
        match units::systemctl(cx.world, &name, *verb, unit) {
            (0, message) => messages.push(message),
            (status, message) => return Err(Done::failed(status, message)),
        }
        cx.world.settle();
    }
    // systemd also restarts a kubelet that requires this unit.
    if had_kubelet && verbs.ends_with(&[UnitVerb::Start]) {
        units::systemctl(cx.world, &name, UnitVerb::Start, "kubelet");
    }
    messages.dedup();
    Ok(Done { stderr: messages.concat(), ..Done::default() })
}

fn status(host: &Host, name: &str, args: &Args<'_>) -> Ran {
    let sources = units::sources(host, name);
    let (file, drop_ins) =
        sources.split_first().ok_or_else(|| Done::failed(4, format!("Unit {name}.service could not be found.\n")))?;
    let unit = host.units.get(name).cloned().unwrap_or_default();
    let (sign, state) = match unit.state {
        units::State::Active => ('●', "active (running)"),
        units::State::Restarting(_) => ('●', "activating (auto-restart) (Result: exit-code)"),
        units::State::Inactive => ('○', "inactive (dead)"),
        units::State::Failed => ('×', "failed (Result: exit-code)"),
    };
    let title = description(host, name).map_or_else(String::new, |text| format!(" - {text}"));
    let mut all = vec![
        format!("{sign} {name}.service{title}"),
        format!("     Loaded: loaded ({file}; {}; preset: enabled)", property(host, name, "UnitFileState")),
    ];
    let drop_ins = drop_ins.iter().filter_map(|path| path.rsplit_once('/'));
    all.extend(drop_ins.map(|(dir, file)| format!("    Drop-In: {dir}\n             └─{file}")));
    let last_line = host.journals.get(name).and_then(|journal| journal.lines.back()).map(|(at, _)| at / 1000);
    let changed = if unit.is_active() { Some(host.clock.started_at(unit.start).as_second()) } else { last_line };
    let since = changed.map(|at| {
        let ago = age(host.epoch_ms() / 1000 - at).replace('m', "min").replace('d', " days");
        format!(" since {}; {ago} ago", time(at, "%a %Y-%m-%d %H:%M:%S UTC"))
    });
    all.push(format!("     Active: {state}{}", since.unwrap_or_default()));
    if unit.is_active() {
        all.push(format!("   Main PID: {} ({})", unit.pid, unit.program().rsplit('/').next().unwrap_or(name)));
        all.push(format!("     CGroup: /system.slice/{name}.service"));
        all.push(format!("             └─{} {} {}", unit.pid, unit.program(), unit.args));
    }
    let log = journal(host, &[name], 0, args.number("-n")?.unwrap_or(10));
    all.extend((!log.is_empty()).then(String::new));
    Ok(Done { status: if unit.is_active() { 0 } else { 3 }, ..lines(all.into_iter().chain(log)) })
}

fn list(host: &Host, args: &Args<'_>) -> Done {
    let mut rows = Vec::new();
    for unit in units::installed(host) {
        let state = property(host, &unit, "ActiveState");
        if if args.has("--failed") { state == "failed" } else { state != "inactive" || args.has("-a") } {
            let name = format!("{unit}.service");
            let title = description(host, &unit).unwrap_or_else(|| name.clone());
            rows.push(row![name, "loaded", state, property(host, &unit, "SubState"), title]);
        }
    }
    let table = columns("UNIT, LOAD, ACTIVE, SUB, DESCRIPTION", &rows).into_iter().map(|line| format!("  {line}"));
    lines(table.chain([format!("{} loaded units listed.", rows.len())]))
}

/// The last lines of these units, or of all units. `since` is in seconds since the epoch.
fn journal(host: &Host, wanted: &[&str], since: i64, count: usize) -> Vec<String> {
    let mut all = Vec::new();
    for (unit, journal) in &host.journals {
        if !unit.starts_with("container:") && (wanted.is_empty() || wanted.contains(&unit.as_str())) {
            let recent = journal.lines.iter().filter(|(at, _)| at / 1000 >= since);
            all.extend(recent.map(|(at, line)| (*at, host.journal_line(unit, *at, line, "%b %d %H:%M:%S"))));
        }
    }
    all.sort_by_key(|(at, _)| *at);
    all.split_off(all.len().saturating_sub(count)).into_iter().map(|(_, line)| line).collect()
}

fn journalctl(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if !args.operands.is_empty() {
        return Err(usage());
    }
    if args.has("--vacuum-size") {
        // The simulated journals are in memory.
        return Ok(lines(["Vacuuming done, freed 0B of archived journals from /var/log/journal."]));
    }
    let since = match args.value("-S") {
        None | Some("today" | "yesterday") => 0,
        Some(ago) => {
            cx.now().saturating_add(ago.parse::<jiff::SignedDuration>().map_err(|_| unsupported(ago))?.as_secs())
        }
    };
    let wanted: Vec<_> = args.values("-u").map(|unit| unit.trim_end_matches(".service")).collect();
    let count = args.number("-n")?.unwrap_or(if args.has("-f") { 10 } else { usize::MAX });
    let mut all = journal(cx.host(), &wanted, since, count);
    if args.has("-r") {
        all.reverse();
    }
    let done = if all.is_empty() { lines(["-- No entries --"]) } else { lines(all) };
    Ok(without_following(done, args))
}

pub fn without_following(done: Done, args: &Args<'_>) -> Done {
    if !args.has("-f") {
        return done;
    }
    Done { stderr: tr!("The practice shell does not follow logs. The Logs page does.") + "\n", ..done }
}
