//! Arranges and translates the help of the command line. clap creates it in English, from the doc comments of [`super::args`].

use clap::{
    Arg, Command,
    builder::{PossibleValue, StyledStr},
};

use super::examples;
use crate::lang::{self, Lang};

/// Language given with `--lang`. Read before clap runs, because clap's help must already be translated.
pub(super) fn asked(args: impl IntoIterator<Item = String>) -> Option<Lang> {
    let args: Vec<String> = args.into_iter().take_while(|a| a != "--").collect();
    let next = args.windows(2).find(|two| two[0] == "--lang").map(|two| two[1].as_str());
    Lang::from_code(next.or_else(|| args.iter().find_map(|a| a.strip_prefix("--lang=")))?)
}

/// Adds the examples, groups the flags, and translates all help texts. clap's own error messages stay English.
pub(super) fn with_help(command: Command) -> Command {
    let mut command = arranged(command, None);
    if lang::current() == Lang::English {
        return command;
    }
    // This adds clap's own flags and the help command.
    command.build();
    translated(command)
}

/// `group` is the parent command, such as `ca`.
fn arranged(command: Command, group: Option<&str>) -> Command {
    let name = command.get_name().to_owned();
    let examples = examples::of(&name, group);
    let group = (name != "banister").then_some(name.as_str());
    let file = if command.get_name() == "replay" { "FILE" } else { "CLUSTER" };
    command
        .help_template(trs!("{about-with-newline}\n{before-help}Usage: {usage}\n\n{all-args}{after-help}"))
        .before_help(examples)
        .mut_args(|arg| if arg.get_id() == "file" { arg.value_name(file) } else { arg })
        .mut_args(|arg| {
            let help = description(&arg);
            let heading = heading(&arg);
            arg.help(help).help_heading(heading).hide_possible_values(true).hide_default_value(true)
        })
        .mut_subcommands(|command| arranged(command, group))
}

/// `None` for the arguments and the main flags of a command, which come first.
fn heading(arg: &Arg) -> Option<&'static str> {
    Some(match arg.get_long()? {
        _ if arg.is_global_set() => trs!("Global options"),
        "step" | "pace" | "record" | "two-person-approval" | "quiz" => trs!("Terminal UI"),
        "no-tui" | "auto-approve" | "on-failure" | "take-over-lock" | "lock-timeout" | "powered-off" | "evict" => {
            trs!("Non-interactive runs")
        }
        "output" | "quiet" | "verbose" | "wide" | "textfile" => trs!("Output options"),
        "inventory" | "masters-group" | "etcd-group" | "workers-group" => trs!("Inventory"),
        "cert-days" | "ca-days" | "db-percent" | "clock-seconds" | "learner-minutes" | "hash-mib" | "backup-warn"
        | "backup-block" => trs!("Thresholds"),
        _ => return None,
    })
}

/// The help of an argument, with its values and its default. clap's own layout for these is twice as long, and English.
fn description(arg: &Arg) -> String {
    let mut help = arg.get_help().map(said).unwrap_or_default();
    if !arg.get_action().takes_values() {
        return help;
    }
    if let Some(value) = arg.get_default_values().first() {
        help.push_str(&tr!(" [default: {value}]", value = value.to_string_lossy()));
    }
    let mut choices = arg.get_possible_values();
    choices.retain(|choice| !choice.is_hide_set());
    if !arg.is_global_set() && choices.iter().all(|choice| choice.get_help().is_some()) {
        for choice in &choices {
            help.extend(["\n- ", choice.get_name(), ": ", &choice.get_help().map(said).unwrap_or_default()]);
        }
    } else {
        let names: Vec<_> = choices.iter().map(PossibleValue::get_name).collect();
        help.push_str(&tr!(" [values: {names}]", names = names.join(", ")));
    }
    help
}

fn translated(mut command: Command) -> Command {
    if let Some(about) = command.get_about().map(said) {
        command = command.about(about);
    }
    if let Some(after) = command.get_after_help().map(said) {
        command = command.after_help(after);
    }
    let translate = |arg: Arg| {
        let usual = if arg.is_positional() { trs!("Arguments") } else { trs!("Options") };
        let heading = heading(&arg).unwrap_or(usual);
        let help =
            if arg.get_id() == "help" { tr!("Print help") } else { arg.get_help().map(said).unwrap_or_default() };
        arg.help(help).help_heading(heading)
    };
    command.subcommand_help_heading(trs!("Commands")).mut_args(translate).mut_subcommands(translated)
}

fn said(text: &StyledStr) -> String {
    let text = text.to_string();
    lang::lookup(&text).map_or(text, str::to_owned)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use clap::CommandFactory as _;

    use super::*;

    fn texts(command: &Command, into: &mut BTreeSet<String>) {
        let own = [command.get_about(), command.get_after_help()];
        into.extend(own.into_iter().flatten().map(ToString::to_string));
        for arg in command.get_arguments() {
            into.extend(arg.get_help().map(ToString::to_string));
            let takes = arg.get_action().takes_values();
            let choices = if takes { arg.get_possible_values() } else { Vec::new() };
            into.extend(choices.iter().filter_map(|c| c.get_help()).map(ToString::to_string));
        }
        command.get_subcommands().for_each(|c| texts(c, into));
    }

    #[test]
    fn every_text_of_the_help_has_its_chinese_and_none_is_left_over() {
        let mut command = crate::app::cli::Cli::command().disable_help_flag(true);
        command.build();
        let mut english = BTreeSet::new();
        texts(&command, &mut english);
        let file = lang::CHINESE.iter().find(|(name, _)| *name == "cli").map(|(_, text)| *text).unwrap();
        let chinese: std::collections::BTreeMap<String, String> = serde_yaml::from_str(file).unwrap();
        let missing: Vec<_> = english.iter().filter(|t| !chinese.contains_key(*t)).collect();
        let over: Vec<_> = chinese.keys().filter(|t| !english.contains(*t)).collect();
        assert!(missing.is_empty(), "add to assets/lang/zh/cli.yaml: {missing:#?}");
        assert!(over.is_empty(), "in assets/lang/zh/cli.yaml and in no help any more: {over:#?}");
    }

    #[test]
    fn the_language_is_found_before_clap_reads() {
        let told = |args: &[&str]| asked(args.iter().map(|a| (*a).to_owned()));
        assert_eq!(told(&["banister", "--lang", "zh", "--help"]), Some(Lang::Chinese));
        assert_eq!(told(&["banister", "apply", "--lang=en", "x"]), Some(Lang::English));
        assert_eq!(told(&["banister", "apply", "--lang"]), None);
        assert_eq!(told(&["banister", "--", "--lang", "zh"]), None);
        assert_eq!(told(&["banister", "--lang", "fr"]), None);
    }
}
