//! The commands of the shell itself.

use std::time::Duration;

use super::{Tool, catalog};
use crate::practice::{
    ops::Done,
    shell::{
        args::Args,
        context::{Cx, Ran, fail, lines, usage},
        expand::assignment,
        interpreter,
        login::HOME,
    },
};

pub const TOOLS: &[Tool] = &[
    Tool::new("help|man", "[-a] [COMMAND]", "-a", catalog::help),
    Tool::new("history", "[LINES]", "", history),
    Tool::new("cd", "[DIRECTORY]", "", cd),
    Tool::new("pwd", "", "", |cx, _| Ok(lines([cx.terminal.login.dir.display()]))),
    Tool::new("echo", "[-n] [-e] TEXT...", "-n -e ...", |_, args| Ok(echo(args))),
    Tool::new("printf", "FORMAT [TEXT...]", "...", printf),
    Tool::new("export", "NAME=VALUE...", "", export),
    Tool::new("unset", "NAME...", "", unset),
    Tool::new("env", "", "", env),
    Tool::new("sleep", "SECONDS", "", sleep),
    Tool::new("sudo", "COMMAND", "-i -E ...", |cx, args| Ok(run(cx, args, ""))),
    Tool::new("xargs", "COMMAND", "...", xargs),
    Tool::new("exit|logout", "", "", exit),
];

fn history(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let all = &cx.terminal.history;
    let wanted = args.operands.first().map_or(Ok(all.len()), |count| count.parse()).map_err(|_| usage())?;
    let numbered = all.iter().zip(1..).map(|(line, number)| format!("{number:5}  {line}"));
    Ok(lines(numbered.skip(all.len().saturating_sub(wanted))))
}

fn cd(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let dir = args.operands_or(0, HOME)[0];
    let path = cx.path(dir);
    if !cx.host().files.is_dir(&path) {
        let why =
            if cx.host().files.followed(&path).is_some() { "Not a directory" } else { "No such file or directory" };
        return Err(fail(format!("bash: cd: {dir}: {why}")));
    }
    cx.terminal.login.dir = path;
    Ok(Done::default())
}

fn unescape(text: &str) -> String {
    text.replace(r"\n", "\n").replace(r"\t", "\t")
}

fn echo(args: &Args<'_>) -> Done {
    let text = args.operands.join(" ") + if args.has("-n") { "" } else { "\n" };
    Done::out(if args.has("-e") { unescape(&text) } else { text })
}

fn printf(_: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let (format, values) = args.operands.split_first().ok_or_else(usage)?;
    let format = unescape(format);
    let fill = |values: &[&str]| {
        values.iter().fold(format.clone(), |text, value| text.replacen("%s", value, 1)).replace("%s", "")
    };
    Ok(Done::out(match format.matches("%s").count() {
        count if count > 0 && !values.is_empty() => values.chunks(count).map(fill).collect(),
        _ => fill(&[]),
    }))
}

fn export(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    for (name, value) in args.some()?.iter().filter_map(|word| assignment(word)) {
        cx.terminal.login.variables.insert(name.to_owned(), value.to_owned());
    }
    Ok(Done::default())
}

fn unset(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    for name in args.some()? {
        cx.terminal.login.variables.remove(*name);
    }
    Ok(Done::default())
}

fn env(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if !args.operands.is_empty() {
        return Err(usage());
    }
    Ok(lines(cx.terminal.login.variables.iter().map(|(name, value)| format!("{name}={value}"))))
}

/// The simulated time passes at once. Nothing in the cluster waits for longer than five minutes.
fn sleep(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    let seconds: u64 = args.some()?[0].trim_end_matches('s').parse().map_err(|_| usage())?;
    cx.world.pass(Duration::from_secs(seconds.min(300)));
    Ok(Done::default())
}

/// Runs the operands as a command, followed by the words of `more`.
fn run(cx: &mut Cx<'_>, args: &Args<'_>, more: &str) -> Done {
    let words: Vec<_> = args.operands.iter().copied().chain(more.split_whitespace()).map(str::to_owned).collect();
    interpreter::command(cx, &words)
}

fn xargs(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    args.some()?;
    let input = cx.text("xargs", "-")?;
    Ok(run(cx, args, &input))
}

fn exit(cx: &mut Cx<'_>, _: &Args<'_>) -> Ran {
    let left = cx.name();
    let outer = cx.terminal.outer.pop();
    cx.terminal.login =
        outer.ok_or_else(|| fail(tr!("This is your first login. To leave the drill, press Esc and then q.")))?;
    Ok(lines(["logout".to_owned(), format!("Connection to {left} closed.")]))
}
