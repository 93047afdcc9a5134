//! The commands and flags. Their doc comments are the help.

use std::path::PathBuf;

use clap::{
    ArgGroup, Args, Parser, Subcommand, ValueEnum,
    builder::{PossibleValue, PossibleValuesParser, RangedU64ValueParser, TypedValueParser},
};

use super::{
    backup::{BackupAges, BackupArgs},
    batches::BatchArgs,
    local_path::LocalPath,
    pace::PaceArgs,
};
use crate::{
    app::options::Extras,
    engine::{Phase, Risk},
    inspect::Severity,
    lang::{self, Lang},
    procedures::{Renew, Rollback, Task},
    ui::{
        Theme,
        theme::{Background, Colors, Signs},
    },
};

/// Checks, repairs, changes and upgrades the control plane of a Kubernetes cluster over SSH, and backs up and restores etcd.
#[derive(Debug, Parser)]
#[command(version, after_help = EXIT_CODES)]
pub struct Cli {
    /// Without a command: a start screen with your cluster files, unfinished runs and practice
    #[command(subcommand)]
    pub command: Option<Command>,
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub cluster: Option<PathBuf>,
    #[command(flatten)]
    pub pace: PaceArgs,
    #[command(flatten)]
    pub looks: Looks,
    /// Language [default: cluster file, then locale]
    #[arg(long, global = true, value_name = "LANG")]
    pub lang: Option<Lang>,
    #[arg(long, global = true, help = "Write a debug log (set the level with BANISTER_LOG)")]
    pub debug: bool,
}

#[derive(Debug, Clone, Copy, Args)]
pub struct Looks {
    #[arg(
        long,
        global = true,
        value_name = "N",
        help = "Colors [default: from BANISTER_COLOR, NO_COLOR and the terminal]"
    )]
    pub color: Option<Colors>,
    #[arg(long, global = true, help = "Background [default: from BANISTER_BACKGROUND and the terminal]")]
    pub background: Option<Background>,
}

impl Looks {
    /// These flags count before the environment.
    pub fn theme(self) -> Theme {
        let theme = Theme::detect(|name| std::env::var(name).ok());
        // Chinese was asked for or is the locale's: the terminal shows more than ASCII, whatever else the locale says.
        let more = theme.signs == Signs::Ascii && lang::current() == Lang::Chinese;
        Theme {
            colors: self.color.unwrap_or(theme.colors),
            background: self.background.unwrap_or(theme.background),
            signs: if more { Signs::All } else { theme.signs },
        }
    }
}

const EXIT_CODES: &str = "Exit codes: 0 done; 1 a step failed; 2 bad input or usage; 3 stopped early: you declined, or --auto-approve \
    did not cover a step; 4 blocked by a preflight or safety check.";

#[derive(Debug, Subcommand)]
pub enum Command {
    /// Practice on a simulated cluster, with the same screens and steps
    Practice(PracticeArgs),
    /// Check all hosts and etcd without changing anything
    Check(CheckArgs),
    /// Fix the problems that `check` finds, with the least possible loss
    Repair(super::RepairArgs),
    /// Show, compare and change the settings of the components
    #[command(subcommand)]
    Config(super::ConfigCommand),
    /// Encrypt Secrets at rest, and replace their key
    #[command(subcommand)]
    Encryption(super::EncryptionCommand),
    /// Drain, patch and reboot hosts, one master at a time
    Reboot(super::RebootArgs),
    /// Upgrade Kubernetes; without a version, show what stands in the way
    Upgrade(super::UpgradeArgs),
    /// Preview the commands, diffs and rollback of `apply` (dry run)
    Plan(PlanArgs),
    /// Add, replace and remove masters to match the cluster file
    Apply(ApplyArgs),
    /// Add masters to a cluster
    Add(super::AddArgs),
    /// Remove masters from a cluster
    Remove(super::RemoveArgs),
    /// Replace a dead or running master with a new one
    Replace(super::ReplaceArgs),
    /// Renew certificates on all hosts, even if they have already expired
    Renew(RenewArgs),
    /// Add or remove names in the apiserver certificates
    #[command(subcommand)]
    San(super::SanCommand),
    /// Extend the CAs, or rotate them and the service account key
    #[command(subcommand)]
    Ca(super::CaCommand),
    /// Free up space in etcd, and clear its NOSPACE alarm
    Defrag(super::DefragArgs),
    /// Restore etcd from a surviving member, a snapshot or a backup after quorum is lost
    Restore(super::RestoreArgs),
    /// Bring a deleted namespace or object back, without touching anything else
    Recover(super::RecoverArgs),
    /// Roll back the latest change in reverse order; removing a master is permanent
    Undo(UndoArgs),
    /// Take and verify a backup of etcd and of all masters' keys and configuration
    Backup(BackupArgs),
    /// Show who did what, when and where, and what can be rolled back
    Report(ReportArgs),
    /// Approve another operator's quorum changes (two-person approval)
    Approve(ApproverArgs),
    /// Play a recorded session in this terminal
    Replay(ReplayArgs),
}

#[derive(Debug, Args)]
pub struct CheckArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    #[arg(required_unless_present_any = ["inventory", "all"])]
    pub file: Option<PathBuf>,
    /// Check all saved clusters, and print one row for each
    #[arg(long, conflicts_with_all = ["file", "inventory", "wide", "textfile", "save"])]
    pub all: bool,
    /// Read hosts and SSH settings from an Ansible inventory file or directory
    #[arg(long, short, conflicts_with = "file")]
    pub inventory: Option<PathBuf>,
    #[command(flatten)]
    pub groups: super::GroupArgs,
    /// Output format
    #[arg(long, short, default_value = "text")]
    pub output: CheckFormat,
    /// Print the tables and the full details of every finding
    #[arg(long, short = 'v', alias = "verbose")]
    pub wide: bool,
    /// Print no text unless there is a warning or a blocker
    #[arg(long, short)]
    pub quiet: bool,
    /// Write the metrics of -o prometheus to this file, replacing its contents
    #[arg(long, value_name = "FILE", value_parser = LocalPath)]
    pub textfile: Option<PathBuf>,
    /// Exit with code 4 if a finding is at least this severe
    #[arg(long, value_name = "SEVERITY", default_value = "blocker")]
    pub fail_on: FailOn,
    /// Save the cluster discovered from an address or inventory to a new FILE, or under a NAME for `banister check NAME`
    #[arg(long, value_name = "FILE", value_parser = LocalPath)]
    pub save: Option<PathBuf>,
    #[command(flatten)]
    pub thresholds: super::thresholds::ThresholdArgs,
    #[command(flatten)]
    pub backup_ages: BackupAges,
}

impl CheckArgs {
    /// The argument that names the cluster. It is empty with `--all`.
    pub(in crate::app) fn source(&self) -> &std::path::Path {
        self.file.as_deref().or(self.inventory.as_deref()).unwrap_or("".as_ref())
    }
}

#[derive(Debug, Args)]
pub struct PlanArgs {
    /// Cluster file, saved cluster, or practice:SCENARIO
    pub file: PathBuf,
    /// Last phase to show
    #[arg(long, value_name = "PHASE", value_parser = phases(&Phase::SHARED))]
    pub stop_after: Option<Phase>,
    #[command(flatten)]
    pub batches: BatchArgs,
    /// Output format
    #[arg(long, short, default_value = "text")]
    pub output: Format,
    /// Plan as if this master, which is being removed, were confirmed to be powered off
    #[arg(long, value_name = "HOST", value_delimiter = ',')]
    pub powered_off: Vec<String>,
    /// Also print the scripts, the whole diffs, and progress for each login, host and etcd member
    #[arg(long, short)]
    pub verbose: bool,
}

/// The flags of which each turns the screens off.
pub(super) const NO_SCREEN: &str = "no_screen";

/// How to run without a screen.
#[derive(Debug, Clone, Copy, Default, Args)]
#[command(group(ArgGroup::new(NO_SCREEN).multiple(true)))]
#[expect(clippy::struct_excessive_bools, reason = "flags of a command line")]
pub struct NoTui {
    /// Print the plan without changing anything
    #[arg(long, group = NO_SCREEN)]
    pub dry_run: bool,
    /// Run non-interactively, with plain text output
    #[arg(long = "no-tui", group = NO_SCREEN)]
    pub plain: bool,
    /// Output format (implies --no-tui); markdown requires --dry-run
    #[arg(long, short, group = NO_SCREEN)]
    pub output: Option<Format>,
    /// Print no text if the exit code is 0 (implies --no-tui)
    #[arg(long, short, group = NO_SCREEN)]
    pub quiet: bool,
    /// Print each action and its output (with --no-tui)
    #[arg(long, short, requires = NO_SCREEN)]
    pub verbose: bool,
    /// Approve steps up to this risk level automatically (with --no-tui)
    #[arg(long, value_name = "RISK", requires = NO_SCREEN)]
    pub auto_approve: Option<Risk>,
}

/// Options of a run, on real or simulated hosts.
#[derive(Debug, Default, Args)]
pub struct RunArgs {
    /// Last phase to run
    #[arg(long, value_name = "PHASE", value_parser = phases(&Phase::SHARED))]
    pub stop_after: Option<Phase>,
    #[command(flatten)]
    pub batches: BatchArgs,
    #[command(flatten)]
    pub no_tui: NoTui,
    #[command(flatten)]
    pub pace: PaceArgs,
    /// What to do if a step fails (with --no-tui)
    #[arg(long, value_name = "ACTION", requires = NO_SCREEN, default_value = "undo")]
    pub on_failure: OnFailure,
    /// Record the screen to a new file (asciicast v2, without keystrokes)
    #[arg(long, value_name = "FILE", value_parser = LocalPath, conflicts_with = NO_SCREEN)]
    pub record: Option<PathBuf>,
    /// Require a second person to approve quorum changes with `banister approve`
    #[arg(long, conflicts_with = NO_SCREEN)]
    pub two_person_approval: bool,
}

impl RunArgs {
    pub(in crate::app) fn extras(&self, theme: Theme) -> Extras {
        let two_person_approval = self.two_person_approval;
        Extras { record: self.record.clone(), two_person_approval, ..self.pace.extras(theme) }
    }
}

#[derive(Debug, Default, Args)]
#[expect(clippy::struct_excessive_bools, reason = "flags of a command line")]
pub struct PracticeArgs {
    /// Scenario or drill (see --list), or a file
    #[arg(default_value = "etcd-3.4")]
    pub scenario: String,
    /// List the scenarios and drills
    #[arg(long)]
    pub list: bool,
    /// Start a drill without naming its fault; with --list, show a seed for each drill
    #[arg(long, conflicts_with_all = ["scenario", "undo", NO_SCREEN])]
    pub random: bool,
    /// Whether a drill offers multiple choice besides the shell [default: choices; with --random: shell]
    #[arg(long)]
    pub level: Option<crate::ui::Level>,
    /// Cluster on which a drill runs [default: from the drill]
    #[arg(long)]
    pub layout: Option<crate::training::variant::Layout>,
    /// Ask a question about each step before it runs, and explain the answer
    #[arg(long, conflicts_with = NO_SCREEN)]
    pub quiz: bool,
    #[command(flatten)]
    pub run: RunArgs,
    /// Practice undoing: the scenario's change is already made
    #[arg(long, conflicts_with = "stop_after")]
    pub undo: bool,
    /// Run the simulation faster than real time
    #[arg(long)]
    pub fast: bool,
    /// Number of workers [default: from the scenario]
    #[arg(long, value_name = "N", value_parser = RangedU64ValueParser::<usize>::new().range(..=10_000))]
    pub workers: Option<usize>,
    /// Seed for the simulation and for --random: the same seed gives the same drill
    #[arg(long, value_name = "N")]
    pub seed: Option<u64>,
}

impl PracticeArgs {
    /// For `undo SCENARIO`.
    pub(in crate::app) fn undo(scenario: String, args: &UndoArgs) -> Self {
        let run = RunArgs {
            no_tui: args.no_tui,
            pace: args.pace,
            batches: args.batches,
            on_failure: OnFailure::Stop,
            ..RunArgs::default()
        };
        Self { scenario, run, undo: true, ..Self::default() }
    }
}

#[derive(Debug, Args)]
pub struct UndoArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Roll back this earlier change, although the changes after it have no rollback; `undo` prints its name
    #[arg(long, value_name = "NAME")]
    pub change: Option<String>,
    #[command(flatten)]
    pub batches: BatchArgs,
    #[command(flatten)]
    pub no_tui: NoTui,
    #[command(flatten)]
    pub pace: PaceArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

impl UndoArgs {
    pub(in crate::app) fn task(&self) -> Task {
        Task::whole(self.change.clone().map_or(Rollback::Undo, Rollback::UndoEarlier))
    }
}

#[derive(Debug, Args)]
pub struct ReportArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Output format
    #[arg(long, short, default_value = "markdown")]
    pub output: Output,
    /// Use only the run logs on this machine, without fetching those on the masters
    #[arg(long)]
    pub local: bool,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Output {
    Markdown,
    Json,
}

/// Lowest severity of a finding with which a check fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum FailOn {
    Warning,
    Blocker,
}

impl From<FailOn> for Severity {
    fn from(fail_on: FailOn) -> Self {
        match fail_on {
            FailOn::Warning => Self::Warn,
            FailOn::Blocker => Self::Block,
        }
    }
}

/// Output of a check.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum CheckFormat {
    Text,
    Json,
    Prometheus,
}

/// Output of a plan or a run.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub enum Format {
    Text,
    Json,
    Markdown,
    /// Only `recover` has it.
    #[value(skip)]
    Yaml,
}

#[derive(Debug, Args)]
pub struct ApplyArgs {
    /// Cluster file, saved cluster, or practice:SCENARIO
    pub file: PathBuf,
    #[command(flatten)]
    pub run: RunArgs,
    /// Confirm that a master being removed is powered off (with --no-tui)
    #[arg(long, value_name = "HOST", value_delimiter = ',', requires = NO_SCREEN)]
    pub powered_off: Vec<String>,
    /// Evict this pod even if that loses data or interrupts its application (with --no-tui)
    #[arg(long, value_name = "NAMESPACE/POD", value_delimiter = ',', requires = NO_SCREEN)]
    pub evict: Vec<crate::cluster::PodPattern>,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

#[derive(Debug, Args)]
#[command(mut_arg("stop_after", |arg| arg.value_parser(phases_with(&Phase::SHARED, help_in_renewal))))]
pub struct RenewArgs {
    /// Cluster file, saved cluster, address of one of its masters, or practice:SCENARIO
    pub file: PathBuf,
    /// Renew certificates that expire within this number of days
    #[arg(long, value_name = "DAYS", default_value = "30d", value_parser = days)]
    pub within: u16,
    /// Renew all certificates except CAs, regardless of when they expire
    #[arg(long, conflicts_with = "within")]
    pub all: bool,
    #[command(flatten)]
    pub run: RunArgs,
    /// Take over an expired cluster lock without asking (with --no-tui)
    #[arg(long, requires = NO_SCREEN)]
    pub take_over_lock: bool,
}

impl RenewArgs {
    pub(in crate::app) fn task(&self) -> Task {
        let renew = if self.all { Renew::ALL } else { Renew { within: Some(self.within) } };
        Task { goal: renew.into(), stop_after: self.run.stop_after }
    }
}

#[derive(Debug, Args)]
pub struct ApproverArgs {
    /// Your name for the report [default: user@host]
    #[arg(long)]
    pub name: Option<String>,
}

#[derive(Debug, Args)]
pub struct ReplayArgs {
    /// Recording (asciicast v2)
    pub file: PathBuf,
    /// Playback speed, such as 2 or 0.5
    #[arg(long, value_name = "N", default_value_t = 1.0, value_parser = positive)]
    pub speed: f64,
    /// Limit pauses to this number of seconds
    #[arg(long, value_name = "SECONDS", value_parser = positive)]
    pub idle_time_limit: Option<f64>,
}

/// Accepts one of these phases, by name or by number.
pub(super) fn phases(all: &'static [Phase]) -> impl TypedValueParser<Value = Phase> {
    phases_with(all, |phase| Some(phase.help))
}

/// A renewal has only some of the phases. It accepts the others, as released versions do.
fn help_in_renewal(phase: Phase) -> Option<&'static str> {
    match phase {
        Phase::BACKUP => Some("1: back up the files and etcd"),
        Phase::CERTIFICATE => Some("4: replace the certificates without restarting anything"),
        Phase::START => Some("5: restart the components that use them, and verify"),
        _ => None,
    }
}

/// Like [`phases`], and hides those without `help`.
pub(super) fn phases_with(
    all: &'static [Phase],
    help: fn(Phase) -> Option<&'static str>,
) -> impl TypedValueParser<Value = Phase> {
    // clap takes only static texts.
    let number = |phase: &Phase| ["0", "1", "2", "3", "4", "5", "6", "7", "8", "9"][usize::from(phase.number)];
    let value = |phase: &Phase| {
        let value = PossibleValue::new(phase.name).alias(number(phase));
        match help(*phase) {
            Some(help) => value.help(help),
            None => value.hide(true),
        }
    };
    PossibleValuesParser::new(all.iter().map(value)).try_map(move |text| {
        all.iter().find(|phase| text == phase.name || text == number(phase)).copied().ok_or("no such phase")
    })
}

fn days(text: &str) -> Result<u16, String> {
    text.strip_suffix('d').unwrap_or(text).parse().map_err(|_| "write a number of days, such as 90d".into())
}

fn positive(text: &str) -> Result<f64, String> {
    let number: f64 = text.parse().map_err(|_| "write a number, such as 2 or 0.5".to_owned())?;
    if (0.01..=100_000.0).contains(&number) { Ok(number) } else { Err("write a number from 0.01 to 100000".into()) }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default, ValueEnum)]
pub enum OnFailure {
    /// Roll back the failed step, then stop
    #[default]
    Undo,
    /// Stop without rolling back
    Stop,
}
