//! The list of commands, from which the interpreter, `help` and the completion all work.

use super::{
    builtins, containers, curl, etcdctl, files, filters, jq, kubeadm, kubectl, listing, machine, network, openssl,
    patterns, systemd,
};
use crate::{
    lang,
    practice::shell::{
        args::Args,
        context::{Cx, Ran, lines, unsupported},
    },
};

type Run = fn(&mut Cx<'_>, &Args<'_>) -> Ran;

pub struct Tool {
    /// Its names, separated by `|`.
    names: &'static str,
    /// Its supported arguments, one form per line.
    forms: &'static str,
    /// See [`Args::parse`].
    pub flags: &'static str,
    pub run: Run,
}

impl Tool {
    pub const fn new(names: &'static str, forms: &'static str, flags: &'static str, run: Run) -> Self {
        Self { names, forms, flags, run }
    }

    pub fn forms(&self) -> impl Iterator<Item = String> {
        self.forms.split('\n').map(|form| format!("{} {}", self.names, form.trim()))
    }

    /// Only the hosts that have their binaries offer the tools of a runtime or an installer.
    fn is_on(&self, cx: &Cx<'_>) -> bool {
        !matches!(self.names, "docker" | "crictl" | "kubeadm") || cx.host().program(self.names).is_some()
    }
}

const GROUPS: [(&str, &[&[Tool]]); 5] = [
    (mark!("Control plane"), &[kubectl::TOOLS, etcdctl::TOOLS, kubeadm::TOOLS, containers::TOOLS, openssl::TOOLS]),
    (mark!("Hosts and services"), &[network::TOOLS, curl::TOOLS, systemd::TOOLS, machine::TOOLS]),
    (mark!("Files"), &[listing::TOOLS, files::TOOLS]),
    (mark!("Text filters"), &[patterns::TOOLS, filters::TOOLS, jq::TOOLS]),
    (mark!("Shell"), &[builtins::TOOLS]),
];

/// Few faults need these tools, so seeing one in the help would give the fault away.
const RARE: [&str; 4] = ["tc", "chronyc", "timedatectl", "ipmitool"];

fn all(cx: &Cx<'_>) -> impl Iterator<Item = &'static Tool> {
    GROUPS.iter().flat_map(|(_, tools)| tools.iter().copied().flatten()).filter(|tool| tool.is_on(cx))
}

pub fn find(cx: &Cx<'_>, name: &str) -> Option<&'static Tool> {
    all(cx).find(|tool| tool.names.split('|').any(|own| own == name))
}

pub fn names(cx: &Cx<'_>) -> impl Iterator<Item = &'static str> {
    all(cx).flat_map(|tool| tool.names.split('|'))
}

pub fn help(cx: &mut Cx<'_>, args: &Args<'_>) -> Ran {
    if let Some(name) = args.operands.first() {
        return Ok(lines(find(cx, name).ok_or_else(|| unsupported(name))?.forms()));
    }
    let groups = GROUPS.iter().map(|(title, tools)| {
        let tools = tools.iter().copied().flatten().filter(|tool| tool.is_on(cx));
        let tools = tools.filter(|tool| args.has("-a") || !RARE.contains(&tool.names));
        let names: Vec<_> = tools.filter_map(|tool| tool.names.split('|').next()).collect();
        textwrap::fill(
            &format!("{}: {}", lang::words(title), names.join(" ")),
            textwrap::Options::new(76).subsequent_indent("  "),
        )
    });
    Ok(lines(groups.chain([
        tr!("You can also type clear, task and hint, and use | > ; && * $(...)."),
        tr!("`help COMMAND` shows the supported forms of a command, and `help -a` also lists rare commands."),
    ])))
}
