//! Scripts that look up users and groups, and their parser. Each line of output is `user:ID:NAME:PATH` or
//! `group:ID:NAME:PATH`.

use std::path::PathBuf;

use super::{as_words, script, shell::q, tree::find_arguments};
use crate::remote::clean;

/// The maximum number of lines in an answer.
const MOST_LINES: usize = 500;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AccountKind {
    User,
    Group,
}

/// A user or a group.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Account {
    pub kind: AccountKind,
    /// The ID in digits, if the account has no name.
    pub name: String,
}

impl Account {
    /// The ID of an account that has no name.
    pub fn bare_id(&self) -> Option<u32> {
        self.name.parse().ok()
    }

    /// Whether `useradd` and `groupadd` accept the name. Accounts of a directory service can have other names.
    pub fn can_be_created(&self) -> bool {
        self.name.len() <= 32
            && self.name.starts_with(|c: char| c.is_ascii_alphabetic() || c == '_')
            && self.name.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
    }

    pub fn describe(&self) -> String {
        match self.kind {
            AccountKind::User => tr!("the user {user}", user = self.name),
            AccountKind::Group => tr!("the group {group}", group = self.name),
        }
    }
}

/// An account with the ID that it has on one host.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostAccount {
    pub account: Account,
    pub id: u32,
    /// One of the files that it owns. This is empty in the answer to a lookup.
    pub owns: PathBuf,
}

pub fn look_up(keys: &[String]) -> String {
    script!("accounts.sh").args(keys).render()
}

pub fn owners(paths: &[PathBuf], trees: &[PathBuf], except: &[PathBuf]) -> String {
    let trees = trees.iter().map(|tree| find_arguments(tree, except));
    script!("owners.sh").args(as_words(paths)).each("each_tree", trees).render()
}

pub fn add_group(name: &str) -> String {
    format!("getent group -- {name} >/dev/null || groupadd --system -- {name}", name = q(name))
}

pub fn remove_group(name: &str) -> String {
    format!("if cut -d : -f 1 /etc/group | grep -qxF -- {name}; then groupdel -- {name}; fi", name = q(name))
}

/// Returns `None` if the answer is invalid or too long.
pub fn parse(stdout: &str) -> Option<Vec<HostAccount>> {
    if stdout.lines().count() > MOST_LINES {
        return None;
    }
    stdout.lines().map(parse_line).collect()
}

fn parse_line(line: &str) -> Option<HostAccount> {
    let line = clean::line(line);
    let fields: Vec<_> = line.splitn(4, ':').collect();
    let [kind, id, name, path] = fields.try_into().ok()?;
    let kind = match kind {
        "user" => AccountKind::User,
        "group" => AccountKind::Group,
        _ => return None,
    };
    Some(HostAccount { account: Account { kind, name: name.to_owned() }, id: id.parse().ok()?, owns: path.into() })
}
