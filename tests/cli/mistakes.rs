//! Typos, habits from other tools, and the help.

use clap::{CommandFactory as _, Parser as _};

use super::shell::{Home, assert_has, dead_port, exits, offline, write};
use banister::app::Cli;

#[test]
fn an_error_names_the_command_that_was_meant() {
    let home = offline();
    for (typed, meant) in [
        ("status", "check CLUSTER"),
        ("version", "--version"),
        ("chekc f.yaml", "check f.yaml"),
        ("--lang en rollback f.yaml --no-tui", "--lang en undo f.yaml --no-tui"),
        ("join prod m4=10.0.0.4", "add prod m4=10.0.0.4"),
        ("practice dead-mastr", "practice dead-master"),
        ("plan practice:dead-mastr", "plan practice:dead-master"),
        ("plan dead-master", "plan practice:dead-master"),
        ("plan prdo", "plan prod"),
        ("plan f.yml", "plan f.yaml"),
        ("f.yaml check", "check f.yaml"),
        ("--step apply prod", "apply --step prod"),
        ("apply root@m1", "add root@m1 NAME=ADDRESS"),
        ("check hosts.ini", "check -i hosts.ini"),
        ("check -i f.yaml", "check f.yaml"),
        ("renew hosts.ini", "check -i hosts.ini --save NAME"),
        ("renew -i hosts.ini", "renew NAME"),
        ("apply prod --auto-approve all", "apply prod --auto-approve all --no-tui"),
        ("apply -f f.yaml --dry-run=client", "apply f.yaml --dry-run"),
        ("apply prod -y", "apply prod --auto-approve reversible --no-tui"),
        ("renew prod -o markdown", "renew prod -o markdown --dry-run"),
        ("bakup prod --encrypt-to AGE-SECRET-KEY-1X", "backup prod --encrypt-to KEY"),
    ] {
        let printed = exits(&home, typed, 2);
        assert_has(&printed.err, &[&format!("\n    banister {meant}\n")]);
        assert_eq!(printed.out, "");
    }
}

#[test]
fn a_real_host_is_never_taken_for_a_typo() {
    let home = offline();
    let port = dead_port();
    home.install("ssh");
    for name in ["ssh/status", "ssh/prdo"] {
        write(&home.path(name), format!("hostname 127.0.0.1\nport {port}\n"));
    }
    assert_has(&exits(&home, "status", 2).err, &["needs a terminal"]);
    assert_has(&exits(&home, "check prdo", 2).err, &[&format!("127.0.0.1:{port}")]);
}

#[test]
fn a_pace_needs_the_terminal_ui() {
    let home = offline();
    for command in ["apply prod", "undo prod", "backup prod", "remove prod m3", "practice"] {
        assert_has(&exits(&home, &format!("{command} --pace quick --no-tui"), 2).err, &["terminal UI"]);
    }
}

#[test]
fn each_help_page_begins_with_valid_examples_and_groups_its_flags() {
    let home = Home::new();
    let program = Cli::command();
    for line in program.get_subcommands().map(|command| format!("{command} --help")).chain(["--help".into()]) {
        let help = exits(&home, &line, 0).out;
        let (top, flags) = help.split_once("Usage:").unwrap();
        assert_has(top, &["Examples:", "\n  banister "]);
        assert_has(flags.split_once("Global options:").unwrap().1, &["--color", "--lang"]);
        for example in top.lines().filter(|line| line.starts_with("  banister ")) {
            let words = shell_words::split(example).unwrap();
            Cli::try_parse_from(words.into_iter().take_while(|word| word != ">")).unwrap();
        }
    }
}

#[test]
fn the_flag_that_needs_a_non_interactive_run_is_named() {
    assert_has(&exits(&offline(), "apply prod --on-failure=stop", 2).err, &["--on-failure works only"]);
}
