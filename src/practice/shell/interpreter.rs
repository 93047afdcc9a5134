//! Runs a command line: lists, pipes, redirections and assignments.

use super::{
    args::Args,
    context::{Cx, LARGEST, NOT_FOUND, Ran, UNSUPPORTED, fail, lines},
    expand::{self, assignment},
    syntax::{self, Piece},
    tools,
};
use crate::{lang::closest, practice::ops::Done};

const REDIRECTIONS: [&str; 6] = [" 2>&1", " 2>", "&>", ">>", ">", "<"];
/// Names that stand for a program with one flag.
const ALIASES: [(&str, &str, &str); 3] = [("egrep", "grep", "-E"), ("fgrep", "grep", "-F"), ("ll", "ls", "-l")];
/// The limit for the commands of one line, which also ends a recursion.
const MOST_COMMANDS: usize = 100;

pub fn run(cx: &mut Cx<'_>, line: &str) -> Done {
    let pieces = match syntax::check(line).and_then(|()| syntax::split(line, &["&&", "||", ";"])) {
        Ok(pieces) => pieces,
        Err(failure) => return failure,
    };
    let mut all = Done::default();
    for Piece { operator, text } in pieces {
        let is_skipped = matches!((operator, all.status), ("&&", 1..) | ("||", 0));
        if !is_skipped && !text.trim().is_empty() {
            let done = pipeline(cx, text).unwrap_or_else(|failure| failure);
            cx.terminal.status = done.status;
            all.status = done.status;
            all.stdout.extend(done.stdout);
            all.stderr += &done.stderr;
        }
    }
    all
}

fn pipeline(cx: &mut Cx<'_>, text: &str) -> Ran {
    let mut last = Done::default();
    for Piece { operator, text } in syntax::split(text, &["|"])? {
        if !operator.is_empty() {
            cx.input = Some(last.stdout.into());
        }
        let done = redirected(cx, text).unwrap_or_else(|failure| failure);
        cx.input = None;
        last = Done { stderr: last.stderr + &done.stderr, ..done };
        last.stdout.truncate(LARGEST);
        if matches!(last.status, UNSUPPORTED | NOT_FOUND) {
            break;
        }
    }
    Ok(last)
}

fn redirected(cx: &mut Cx<'_>, text: &str) -> Ran {
    count_command(cx)?;
    let mut words = Vec::new();
    let mut output = None;
    let mut errors = None;
    let mut is_merged = false;
    let mut input = cx.input.take();
    for Piece { operator, text } in syntax::split(text, &REDIRECTIONS)? {
        let mut own = expand::words(cx, text)?.into_iter();
        is_merged |= operator.contains('&');
        if !matches!(operator, "" | " 2>&1") {
            let file = own.next().ok_or_else(|| fail("bash: syntax error near unexpected token `newline'"))?;
            match operator {
                "<" => input = Some(cx.read("bash", &file)?),
                " 2>" => errors = Some(file),
                ">>" => output = Some(file),
                _ => {
                    // As in a real shell, the file is empty before the command can read it.
                    cx.write("bash", &file, "")?;
                    output = Some(file);
                }
            }
        }
        words.extend(own);
    }
    cx.input = input;
    let mut done = command(cx, &words);
    if matches!(done.status, UNSUPPORTED | NOT_FOUND) {
        return Err(done);
    }
    if is_merged {
        done.stdout.extend(std::mem::take(&mut done.stderr).bytes());
    }
    if let Some(file) = errors {
        cx.write("bash", &file, std::mem::take(&mut done.stderr))?;
    }
    if let Some(file) = output {
        let old = cx.bytes(&file).unwrap_or_default();
        cx.write("bash", &file, [&old[..], &std::mem::take(&mut done.stdout)].concat())?;
    }
    Ok(done)
}

fn count_command(cx: &mut Cx<'_>) -> Ran<()> {
    cx.started += 1;
    if cx.started > MOST_COMMANDS { Err(fail("bash: fork: Resource temporarily unavailable")) } else { Ok(()) }
}

/// Runs expanded words. Assignments before a command last only for that command.
pub fn command(cx: &mut Cx<'_>, words: &[String]) -> Done {
    let assigned: Vec<_> = words.iter().map_while(|word| assignment(word)).collect();
    let before = cx.terminal.login.variables.clone();
    cx.terminal.login.variables.extend(assigned.iter().map(|(name, value)| ((*name).to_owned(), (*value).to_owned())));
    let Some((name, arguments)) = words[assigned.len()..].split_first() else { return Done::default() };
    let done = call(cx, name, arguments).unwrap_or_else(|failure| failure);
    if !assigned.is_empty() {
        cx.terminal.login.variables = before;
    }
    done
}

fn call(cx: &mut Cx<'_>, name: &str, arguments: &[String]) -> Ran {
    count_command(cx)?;
    let name = name.rsplit_once("bin/").map_or(name, |(_, program)| program);
    if let Some((_, program, flag)) = ALIASES.iter().find(|(alias, ..)| *alias == name) {
        return call(cx, program, &[&[(*flag).to_owned()], arguments].concat());
    }
    let tool = tools::find(cx, name).ok_or_else(|| not_found(cx, name))?;
    if arguments.last().is_some_and(|last| last == "--help") {
        return Ok(lines(tool.forms()));
    }
    let ran = Args::parse(tool.flags, arguments).and_then(|args| (tool.run)(cx, &args));
    cx.world.settle();
    ran.map_err(|mut failure| {
        if failure.status == UNSUPPORTED {
            failure.stderr += &(tr!("`help {name}` lists the forms that work.", name) + "\n");
        }
        failure
    })
}

fn not_found(cx: &Cx<'_>, name: &str) -> Done {
    let advice = match closest(name, tools::names(cx)).filter(|_| name.len() > 3) {
        _ if name == "banister" => tr!("The actions of banister are on the Cluster page. Press Tab to open it."),
        Some(similar) => tr!("Did you mean `{similar}`? Type `help` for the commands that work on this host.", similar),
        None => tr!("This is a simulated host. Type `help` for the commands that work on it."),
    };
    Done::failed(NOT_FOUND, format!("bash: {name}: command not found\n{advice}\n"))
}
