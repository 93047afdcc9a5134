//! The commands, and how everything is connected: command line, channels and event loop.

use std::{
    fmt::Display,
    path::{Path, PathBuf},
    process::ExitCode,
    sync::Arc,
};

mod address;
mod cli;
mod commands;
mod debug;
mod history;
mod paths;
mod session;
mod tty;
mod tui;

use cli::{ApplyArgs, Cli, Command, Format, NoTui, OnFailure, PracticeArgs, RenewArgs, ReportArgs, UndoArgs};
use commands::{approve, no_tui, plan, practice, replay};
pub use paths::Home;
use session::Hosts;
pub use session::{Run, Session, Steps};
use tui::Visit;
use tui::{screen::Taken, welcome};

use crate::{
    cluster::{Cluster, file},
    engine::{Phase, Risk},
    lang,
    ui::{Goal, Place, Theme},
};

/// Exit code for invalid input or usage.
const BAD_INPUT: u8 = 2;

/// Exit code of a command. With `Err`, the error is already printed.
type Code = Result<u8, u8>;

/// Prints an error and returns the exit code for invalid input.
fn bad_input(error: impl Display) -> u8 {
    eprintln!("banister: {error}");
    BAD_INPUT
}

/// Runs the program and returns its exit code (see `docs/files.md`).
pub fn main() -> ExitCode {
    if let Err(e) = color_eyre::install() {
        eprintln!("banister: {e}");
    }
    let cli = cli::read();
    let log = match debug::start(cli.debug) {
        Ok(log) => log,
        Err(e) => return ExitCode::from(bad_input(e)),
    };
    let runtime = match tokio::runtime::Builder::new_multi_thread().enable_all().build() {
        Ok(runtime) => runtime,
        Err(e) => {
            eprintln!("{}", tr!("banister: cannot start: {e}", e));
            return ExitCode::FAILURE;
        }
    };
    let (Ok(code) | Err(code)) = runtime.block_on(dispatch(cli));
    // A host that does not respond must not delay the exit.
    runtime.shutdown_timeout(std::time::Duration::from_millis(500));
    if let Some(path) = log {
        eprintln!("{}", tr!("banister: debug log: {path}", path = path.display()));
    }
    ExitCode::from(code)
}

async fn dispatch(cli: Cli) -> Code {
    let theme = cli.looks.theme();
    let command = match (cli.command, cli.cluster) {
        (Some(command), None) => command,
        (Some(_), Some(_)) => return Err(bad_input(trs!("write the command first, then the cluster"))),
        (None, cluster) => {
            let has_lang = cli.lang.is_some();
            let visit = welcome::open(cluster.map_or(Place::Start, address::place), has_lang).map_err(bad_input)?;
            return show(visit, Extras { theme, has_lang, ..Extras::default() }).await;
        }
    };
    let file = match &command {
        Command::Practice(args) => return practice::run(args, theme).await,
        Command::Replay(args) => return replay::run(args).await,
        Command::Approve(args) => return approve::run(args),
        Command::Apply(ApplyArgs { file, .. })
        | Command::Undo(UndoArgs { file, .. })
        | Command::Renew(RenewArgs { file, .. })
        | Command::Report(ReportArgs { file, .. })
        | Command::Plan { file, .. }
        | Command::Check { file, .. } => file,
    };
    if let Some(scenario) = practice::named(file) {
        match &command {
            Command::Undo(args) => return practice::run(&PracticeArgs::undo(scenario.name, args), theme).await,
            Command::Renew(args) => return practice::renew(&scenario, args, theme).await,
            Command::Report(args) => return practice::report(&scenario, args),
            _ => {}
        }
    }
    // JSON is never translated.
    let json = matches!(command, Command::Check { output: Format::Json, .. });
    if json {
        lang::choose(lang::Lang::English);
    }
    let saved = address::saved(file);
    let found = match (&command, &saved) {
        (Command::Check { .. } | Command::Renew(_) | Command::Undo(_) | Command::Report(_), None) => {
            address::find(file).await?
        }
        _ => None,
    };
    let cluster = match found {
        Some(cluster) => {
            if let Command::Check { save: Some(path), .. } = &command {
                address::save(&cluster, path).map_err(bad_input)?;
            }
            cluster
        }
        None if matches!(command, Command::Check { save: Some(_), .. }) => {
            return Err(bad_input(trs!("--save needs the address of a master, not a cluster file")));
        }
        None => load(saved.as_deref().unwrap_or(file), json || cli.lang.is_some()).map_err(|errors| {
            eprintln!("{errors}");
            BAD_INPUT
        })?,
    };
    let hosts = Hosts::Real(cluster.clone());
    match command {
        Command::Apply(args) => {
            let extras = Extras { powered_off: args.powered_off, ..args.run.extras(theme) };
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(&hosts, Task::apply(args.run.stop_after), flags, extras).await
        }
        Command::Renew(args) => {
            let flags = args.run.no_tui.flags(args.run.on_failure, args.take_over_lock);
            run_steps(&hosts, args.task(), flags, args.run.extras(theme)).await
        }
        Command::Undo(args) => {
            let flags = args.no_tui.flags(OnFailure::Stop, args.take_over_lock);
            run_steps(&hosts, Task::UNDO, flags, Extras { theme, ..Extras::default() }).await
        }
        Command::Report(args) => history::print(&cluster, &args),
        Command::Plan { stop_after, .. } => Ok(plan::plan(&hosts, stop_after.unwrap_or(Phase::LAST)).await.code()),
        Command::Check { output: Format::Json, fail_on, .. } => {
            Ok(plan::preflight_json(&hosts, fail_on.into()).await.code())
        }
        Command::Check { fail_on, .. } => Ok(plan::preflight(&hosts, fail_on.into()).await.code()),
        // Handled above: these commands have no cluster file.
        Command::Practice(_) | Command::Replay(_) | Command::Approve(_) => Err(BAD_INPUT),
    }
}

/// Reads a cluster file. It sets the language, unless `--lang` was given.
fn load(path: &Path, has_lang: bool) -> Result<Arc<Cluster>, file::FileErrors> {
    let cluster = file::load(path)?;
    if let (false, Some(lang)) = (has_lang, cluster.lang) {
        lang::choose(lang);
    }
    Ok(Arc::new(cluster))
}

/// What a command is to do.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Task {
    pub goal: Goal,
    /// Last phase to run.
    pub through: Phase,
}

impl Task {
    const ALL: Self = Self { goal: Goal::Apply, through: Phase::LAST };
    const UNDO: Self = Self { goal: Goal::Undo, through: Phase::LAST };

    fn apply(stop_after: Option<Phase>) -> Self {
        Self { goal: Goal::Apply, through: stop_after.unwrap_or(Phase::LAST) }
    }
}

/// Answers of a run without a screen.
#[derive(Debug, Clone, Copy)]
struct Flags {
    /// Highest risk to approve.
    approve: Risk,
    on_failure: OnFailure,
    take_over: bool,
}

impl NoTui {
    fn flags(self, on_failure: OnFailure, take_over: bool) -> Option<Flags> {
        self.no_tui.then_some(Flags { approve: self.auto_approve.unwrap_or_default(), on_failure, take_over })
    }
}

/// Options of a session.
#[derive(Debug, Default)]
struct Extras {
    /// File for the recording.
    record: Option<PathBuf>,
    theme: Theme,
    /// Whether quorum changes need the approval of a second person.
    two_person_approval: bool,
    /// Whether `--lang` was given. Otherwise, a cluster file can set the language.
    has_lang: bool,
    /// Hosts that are off. On the screen, the approval of their removal confirms that.
    powered_off: Vec<String>,
}

/// Runs the steps: with plain output if there are flags, otherwise in the wizard.
async fn run_steps(hosts: &Hosts, task: Task, flags: Option<Flags>, extras: Extras) -> Code {
    if let Some(flags) = flags {
        return Ok(no_tui::run(hosts, task, flags, &extras.powered_off).await.code());
    }
    show(Visit::of(hosts.clone(), Some(task)), extras).await
}

async fn show(visit: Visit, extras: Extras) -> Code {
    let otherwise = if visit.task.is_some() || visit.hosts.as_ref().is_some_and(Hosts::practice) {
        trs!("banister needs a terminal; run it in one, or add --no-tui --auto-approve reversible|disruptive|all")
    } else {
        trs!("the start screen needs a terminal; run it in one, or see banister --help")
    };
    let taken = Taken::take(extras, visit.hosts.as_ref().map_or("", |hosts| &hosts.cluster().name), otherwise)?;
    Ok(Box::pin(tui::run(visit, taken)).await)
}
