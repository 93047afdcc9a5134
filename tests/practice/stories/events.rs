//! What a story consists of, and how it reads.

use std::{fmt, num::NonZeroUsize};

use banister::{
    change::settings::Preset,
    cluster::HostName,
    engine::{Phase, confirm::Choice, questions::Style},
    inspect::restore::Overwrite,
    steps::encryption::Wanted,
};

use super::shape::Shape;

#[derive(Debug, Clone, PartialEq)]
pub struct Story {
    pub shape: Shape,
    pub events: Vec<Event>,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Event {
    Command(Which, Command),
    Change(Which, Change),
    YearPasses,
}

/// One of two clusters with the same name and the same host names.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Which {
    First,
    Second,
}

/// A machine with its own run logs and backups.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum JumpHost {
    A,
    B,
}

/// A host that is a master or can become one, by its number.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Master(pub usize);

impl Master {
    pub fn name(self) -> HostName {
        HostName::new(self.to_string())
    }
}

#[derive(Debug, Clone, PartialEq)]
pub struct Command {
    pub verb: Verb,
    pub from: JumpHost,
    pub end: End,
    pub on_failure: Choice,
    pub style: Style,
}

#[derive(Debug, Clone, PartialEq)]
pub enum Verb {
    /// The edits stay in the cluster file, which both jump hosts share.
    Apply(Vec<Edit>),
    Backup {
        keep: Option<NonZeroUsize>,
    },
    Renew(Option<u16>),
    Restore {
        overwrite: Overwrite,
        source: Source,
    },
    Defrag,
    Undo,
    Transition(Transition),
    Config(Config),
    Encryption(Wanted),
    Reboot,
    /// To the newest patch release.
    Upgrade,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Config {
    Set(&'static str),
    Unset(&'static str),
    Preset(Preset),
    Adopt,
}

#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Transition {
    AddSan,
    Extend,
    Rotate(banister::procedures::RoundChoice),
    /// The first round of a repair, after [`Change::Moves`].
    Repair,
}

/// The data that a restore asks for. If the jump host has no such backup, banister chooses.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Source {
    Unnamed,
    /// The oldest of the restorable backups.
    OldestBackup,
    LatestBackup,
    /// The file of [`Change::Snapshot`], which has no encryption keys.
    Snapshot(Master),
}

/// An edit of the cluster file.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Edit {
    /// The file lists the present members, and has no other setting.
    AsItIs,
    Add(Master),
    Remove(Master),
    /// The entry is deleted, whatever the host is.
    Unlist(Master),
    UnlistWorker,
    RestartEtcd,
    Endpoint,
}

/// How the operator ends a command early, if it gets so far. Questions and operations count from 0.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum End {
    Never,
    AtQuestion(usize),
    AtQuorumQuestion,
    AfterPhase(Phase),
    KilledBefore(usize),
    /// The operation takes effect, but banister does not hear of it.
    KilledDuring(usize),
}

/// A change that banister does not make.
#[derive(Debug, Clone, Copy, PartialEq)]
pub enum Change {
    /// On one master, or on all.
    CertsRenew(Option<Master>),
    /// The issuing directory of a hand-built master gets the certificate and key that its apiserver uses. No random story
    /// has this change; it is what a blocker recommends.
    UpdatesIssuingDirectory(Master),
    Reset(Master),
    Join(Master),
    EditApiserver(Master),
    EditEtcd(Master),
    Dies(Master),
    Returns(Master),
    /// The masters up to this one reboot with new addresses, which the cluster file gets, too.
    Moves(Master),
    EtcdFills,
    /// A cron job saves one on this master.
    Snapshot(Master),
    /// Its etcd stops, and its data is deleted.
    LosesData(Master),
    /// All running members lose their data, and start again without it.
    StartsEmpty,
    /// Nobody does anything until the rollback timers of killed runs have fired.
    TimersFire,
    /// Clients raise the revision by this number.
    Writes(usize),
    /// Secrets are encrypted with a new key, and the old key is dropped.
    KeyRotates {
        name: &'static str,
    },
}

impl Story {
    pub fn has_command(&self, word: &str) -> bool {
        self.events.iter().any(|event| matches!(event, Event::Command(_, command) if command.verb.word() == word))
    }
}

impl Event {
    /// A non-interactive command on the first jump host, which runs to its end.
    pub fn uninterrupted(which: Which, verb: Verb) -> Self {
        let command =
            Command { verb, from: JumpHost::A, end: End::Never, on_failure: Choice::Undo, style: Style::Flags };
        Self::Command(which, command)
    }

    pub fn cluster(&self) -> Option<Which> {
        match self {
            Self::Command(which, _) | Self::Change(which, _) => Some(*which),
            Self::YearPasses => None,
        }
    }
}

impl Verb {
    pub fn word(&self) -> &'static str {
        match self {
            Self::Apply(_) => "apply",
            Self::Backup { .. } => "backup",
            Self::Renew(_) => "renew",
            Self::Restore { .. } => "restore",
            Self::Defrag => "defrag",
            Self::Undo => "undo",
            Self::Transition(_) => "transition",
            Self::Config(_) => "config",
            Self::Encryption(_) => "encryption",
            Self::Reboot => "reboot",
            Self::Upgrade => "upgrade",
        }
    }
}

impl fmt::Display for Master {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "master{:02}", self.0)
    }
}

impl fmt::Display for Event {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.cluster() == Some(Which::Second) {
            write!(f, "second cluster: ")?;
        }
        match self {
            Self::Command(_, command) => command.fmt(f),
            Self::Change(_, change) => change.fmt(f),
            Self::YearPasses => write!(f, "a year passes"),
        }
    }
}

impl fmt::Display for Command {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "jump host {:?}: {}", self.from, self.verb.word())?;
        match &self.verb {
            Verb::Apply(edits) => edits.iter().try_for_each(|edit| write!(f, " [{edit}]"))?,
            Verb::Renew(Some(days)) => write!(f, " --within {days}")?,
            Verb::Restore { overwrite, source } => write!(f, ", source: {source:?}, overwrite: {overwrite:?}")?,
            Verb::Backup { keep: Some(keep) } => write!(f, " --keep {keep}")?,
            Verb::Renew(None) => write!(f, " --all")?,
            Verb::Transition(which) => write!(f, " {which:?}")?,
            Verb::Config(which) => write!(f, " {which:?}")?,
            Verb::Encryption(which) => write!(f, " {which:?}")?,
            Verb::Backup { keep: None } | Verb::Defrag | Verb::Undo | Verb::Reboot | Verb::Upgrade => {}
        }
        if self.style != Style::Flags {
            write!(f, ", at the screen")?;
        }
        if self.on_failure == Choice::Stop && self.verb != Verb::Undo {
            write!(f, ", without the undo of a failed step")?;
        }
        match self.end {
            End::Never => Ok(()),
            End::AtQuestion(at) => write!(f, ", stopped at question {at}"),
            End::AtQuorumQuestion => write!(f, ", stopped at the first quorum question"),
            End::AfterPhase(phase) => write!(f, ", stopped after phase {}", phase.number),
            End::KilledBefore(at) => write!(f, ", killed before operation {at}"),
            End::KilledDuring(at) => write!(f, ", killed during operation {at}"),
        }
    }
}

impl fmt::Display for Edit {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::AsItIs => write!(f, "list the members"),
            Self::Add(master) => write!(f, "add {master}"),
            Self::Remove(master) => write!(f, "remove {master}"),
            Self::Unlist(master) => write!(f, "delete the entry of {master}"),
            Self::UnlistWorker => write!(f, "delete the entry of the worker"),
            Self::RestartEtcd => write!(f, "restart_etcd"),
            Self::Endpoint => write!(f, "endpoint"),
        }
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::CertsRenew(Some(master)) => write!(f, "kubeadm certs renew on {master}"),
            Self::CertsRenew(None) => write!(f, "kubeadm certs renew on all masters"),
            Self::UpdatesIssuingDirectory(master) => write!(f, "the issuing directory on {master} is updated"),
            Self::Reset(master) => write!(f, "kubeadm reset on {master}"),
            Self::Join(master) => write!(f, "kubeadm join on {master}"),
            Self::EditApiserver(master) => write!(f, "the apiserver's manifest on {master} is edited"),
            Self::EditEtcd(master) => write!(f, "etcd's manifest on {master} is edited"),
            Self::EtcdFills => write!(f, "etcd uses up its quota"),
            Self::Snapshot(master) => write!(f, "cron saves a snapshot on {master}"),
            Self::LosesData(master) => write!(f, "{master} loses etcd's data"),
            Self::StartsEmpty => write!(f, "etcd loses all its data and starts empty"),
            Self::TimersFire => write!(f, "the rollback timers fire"),
            Self::Writes(count) => write!(f, "clients write {count} times"),
            Self::KeyRotates { name } => {
                write!(f, "the encryption key is rotated to {name}, and the old one is dropped")
            }
            Self::Dies(master) => write!(f, "{master} dies"),
            Self::Moves(last) => write!(f, "the masters up to {last} get new addresses"),
            Self::Returns(master) => write!(f, "{master} returns"),
        }
    }
}
