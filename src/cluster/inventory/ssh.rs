//! Turns Ansible's connection variables into the SSH settings that a cluster file can have. So no command of an inventory
//! reaches ssh.

use std::{
    collections::BTreeSet,
    path::{Path, PathBuf},
};

use super::{Inventory, Remark, Variable, ini::open_quote};
use crate::cluster::{
    SshSettings,
    file::check::{self, Checked},
};

/// All other hosts are reached through the host with this name.
const BASTION: &str = "bastion";
const PASSWORDS: [&str; 6] = [
    "ansible_password",
    "ansible_ssh_pass",
    "ansible_ssh_password",
    "ansible_become_pass",
    "ansible_become_password",
    "ansible_sudo_pass",
];
/// Flags of ssh that take a value.
const WITH_VALUE: &str = "BbcDEeFIiJLlmOoPpQRSWw";

/// A command line of ssh.
#[derive(Default)]
struct Arguments {
    options: Vec<Setting>,
    /// The host, and a command for it.
    rest: Vec<String>,
}

struct Setting {
    /// As in `ssh_config`, in lower case; or else the flag.
    keyword: String,
    value: String,
}

impl Arguments {
    fn read(text: &str) -> Option<Self> {
        let mut found = Self::default();
        let mut words = shell_words::split(text).ok()?.into_iter();
        while let Some(word) = words.next() {
            if !word.starts_with('-') {
                found.rest.push(word);
            } else if let Some(at) = word.find(|c| WITH_VALUE.contains(c)) {
                let (flag, joined) = word[at..].split_at(1);
                let value = if joined.is_empty() { words.next().unwrap_or_default() } else { joined.to_owned() };
                found.options.push(Setting::of(flag, &value));
            }
        }
        Some(found)
    }

    /// As in ssh, the first one counts.
    fn get(&self, keyword: &str) -> Option<&str> {
        self.options.iter().find(|option| option.keyword == keyword).map(|option| option.value.as_str())
    }

    /// The bastions of a `ProxyCommand` that does what `ProxyJump` does.
    fn as_jump(&self) -> Option<String> {
        let words: Vec<_> = self.rest.iter().map(String::as_str).collect();
        let (program, target) = match (&words[..], self.get("-W")) {
            ([program, target], Some("%h:%p" | "[%h]:%p")) | ([program, target, "nc" | "ncat", "%h", "%p"], None) => {
                (Path::new(program), *target)
            }
            _ => return None,
        };
        if !program.ends_with("ssh") || ["proxycommand", "hostname", "-F"].iter().any(|key| self.get(key).is_some()) {
            return None;
        }
        let (user, host) =
            target.rsplit_once('@').map_or((self.get("user"), target), |(user, host)| (Some(user), host));
        let before = self.get("proxyjump").map(|jumps| format!("{jumps},")).unwrap_or_default();
        Some(before + &jump(user, host, self.get("port")))
    }
}

impl Setting {
    fn of(flag: &str, value: &str) -> Self {
        let (keyword, value) = match flag {
            "o" => value.split_once(['=', ' ']).unwrap_or((value, "")),
            "J" => ("proxyjump", value),
            "i" => ("identityfile", value),
            "l" => ("user", value),
            "p" => ("port", value),
            _ => return Self { keyword: format!("-{flag}"), value: value.to_owned() },
        };
        Self { keyword: keyword.to_lowercase(), value: value.trim_start_matches(['=', ' ']).to_owned() }
    }
}

fn jump(user: Option<&str>, host: &str, port: Option<impl std::fmt::Display>) -> String {
    let user = user.map(|user| format!("{user}@")).unwrap_or_default();
    let port = port.map(|port| format!(":{port}")).unwrap_or_default();
    if host.contains(':') { format!("{user}[{host}]{port}") } else { format!("{user}{host}{port}") }
}

/// Reads the settings of one host after the other, and collects the messages.
pub(super) struct Logins<'a> {
    inventory: &'a Inventory,
    home: Option<&'a Path>,
    problems: BTreeSet<Remark>,
    notes: BTreeSet<Remark>,
    first_password: Option<&'a Variable>,
}

impl<'a> Logins<'a> {
    pub fn new(inventory: &'a Inventory, home: Option<&'a Path>) -> Self {
        Self { inventory, home, problems: BTreeSet::new(), notes: BTreeSet::new(), first_password: None }
    }

    /// The notes, or the problems if there are any.
    pub fn finish(mut self) -> Result<BTreeSet<Remark>, BTreeSet<Remark>> {
        self.notes.extend(self.first_password.map(|variable| {
            let fix = trs!("enter it when banister asks, or use a key");
            variable.place.remark(trs!("banister does not read passwords from an inventory"), fix)
        }));
        if self.problems.is_empty() { Ok(self.notes) } else { Err(self.problems) }
    }

    pub fn of(&mut self, host: &str) -> SshSettings {
        let inventory = self.inventory;
        let mut ssh = self.read_variables(host);
        for name in ["ansible_ssh_args", "ansible_ssh_common_args", "ansible_ssh_extra_args"] {
            if let Some(variable) = inventory.variable(host, name) {
                self.add_arguments(variable, &mut ssh);
            }
        }
        if let Some(entry) = inventory.entries(BASTION).first().filter(|_| host != BASTION && ssh.jump.is_none()) {
            let bastion = self.read_variables(BASTION);
            if bastion.identity.is_some() && bastion.identity != ssh.identity {
                self.notes.insert(other_key(&entry.place));
            }
            ssh.jump = bastion.host.map(|host| jump(bastion.user.as_deref(), &host, bastion.port));
        }
        self.first_password = self.first_password.or_else(|| self.find(host, &PASSWORDS));
        self.note_other_methods(host);
        ssh
    }

    /// In Ansible, the old names win.
    fn read_variables(&mut self, host: &str) -> SshSettings {
        let home = self.home;
        let named = self.read(host, &["ansible_ssh_host", "ansible_host"], check::ssh_host);
        if named.is_none() && check::ssh_host(host).is_err() {
            let place = self.inventory.entries(host).first().map(|entry| &entry.place);
            let what = trs!("SSH cannot use this name");
            self.problems.extend(place.map(|place| place.remark(what, trs!("add `ansible_host`"))));
        }
        let keys = ["ansible_ssh_private_key_file", "ansible_private_key_file"];
        SshSettings {
            host: named.or_else(|| Some(host.to_owned())),
            user: self.read(host, &["ansible_ssh_user", "ansible_user"], check::login),
            port: self.read(host, &["ansible_ssh_port", "ansible_port"], check::port),
            identity: self.read(host, &keys, |text| local_path(text, home)),
            ..SshSettings::default()
        }
    }

    fn note_other_methods(&mut self, host: &str) {
        let usual: [(_, &[_]); 2] =
            [("ansible_connection", &["ssh", "smart", "paramiko"]), ("ansible_become_method", &["sudo"])];
        for (name, values) in usual {
            let Some(variable) = self.inventory.variable(host, name) else { continue };
            if !variable.text().is_ok_and(|text| values.iter().any(|value| text.ends_with(value))) {
                let fix = trs!("allow a login over SSH, as root or with sudo");
                self.notes.insert(variable.place.remark(tr!("banister does not use `{name}`", name), fix));
            }
        }
    }

    fn add_arguments(&mut self, variable: &Variable, ssh: &mut SshSettings) {
        let arguments =
            variable.text().and_then(|text| Arguments::read(text).ok_or_else(|| open_quote(&variable.place)));
        let Some(arguments) = self.keep(arguments) else { return };
        let home = self.home;
        for Setting { keyword, value } in &arguments.options {
            match keyword.as_str() {
                "user" if ssh.user.is_none() => ssh.user = self.checked(variable, value, check::login),
                "port" if ssh.port.is_none() => ssh.port = self.checked(variable, value, check::port),
                "identityfile" if ssh.identity.is_none() => {
                    ssh.identity = self.checked(variable, value, |text| local_path(text, home));
                }
                "userknownhostsfile" if ssh.known_hosts.is_none() && value != "/dev/null" => {
                    ssh.known_hosts = self.checked(variable, value, |text| local_path(text, home));
                }
                "proxyjump" if ssh.jump.is_none() => ssh.jump = self.checked(variable, value, check::jump),
                "proxycommand" if ssh.jump.is_none() => ssh.jump = self.read_proxy(variable, value, ssh),
                "-F" | "hostname" | "certificatefile" | "identityagent" | "hostkeyalias" => {
                    let what = tr!("banister does not use `{name}`", name = keyword);
                    self.notes.insert(variable.place.remark(what, trs!("put these settings into ~/.ssh/config")));
                }
                _ => {}
            }
        }
    }

    fn read_proxy(&mut self, variable: &Variable, command: &str, ssh: &SshSettings) -> Option<String> {
        if command == "none" {
            return Some(command.to_owned());
        }
        let arguments = Arguments::read(command).unwrap_or_default();
        if arguments.get("identityfile").is_some_and(|key| local_path(key, self.home).ok() != ssh.identity) {
            self.notes.insert(other_key(&variable.place));
        }
        let jump = self.keep(arguments.as_jump().ok_or_else(|| {
            variable.place.remark(
                trs!(
                    "this ProxyCommand is not `ssh -W %h:%p BASTION`, and banister does not run commands from an \
                     inventory"
                ),
                trs!("move it to ~/.ssh/config"),
            )
        }))?;
        self.checked(variable, &jump, check::jump)
    }

    fn find(&self, host: &str, names: &[&str]) -> Option<&'a Variable> {
        names.iter().find_map(|name| self.inventory.variable(host, name))
    }

    fn read<T>(&mut self, host: &str, names: &[&str], check: impl Fn(&str) -> Checked<T>) -> Option<T> {
        let variable = self.find(host, names)?;
        let text = self.keep(variable.text())?;
        self.checked(variable, text, check)
    }

    /// Checks the value of a variable, or a part of it, as in a cluster file.
    pub fn checked<T>(&mut self, variable: &Variable, text: &str, check: impl Fn(&str) -> Checked<T>) -> Option<T> {
        // The fix of a check can repeat the value.
        self.keep(check(text).map_err(|wrong| {
            let what = tr!("`{name}` has an invalid value, {why}", name = variable.name, why = wrong.why);
            variable.place.remark(what, trs!("correct it"))
        }))
    }

    fn keep<T>(&mut self, result: Result<T, Remark>) -> Option<T> {
        result.map_err(|problem| self.problems.insert(problem)).ok()
    }
}

fn other_key(place: &super::Place) -> Remark {
    place.remark(
        trs!("banister does not use a separate key for the bastion"),
        trs!("add that key to your SSH agent or to ~/.ssh/config"),
    )
}

/// As in Ansible, a relative path starts at the current directory.
fn local_path(text: &str, home: Option<&Path>) -> Checked<PathBuf> {
    match std::path::absolute(text) {
        Ok(path) if !text.starts_with('~') => check::local_path(&path.to_string_lossy(), home),
        _ => check::local_path(text, home),
    }
}
