//! What a command can reach: the simulated cluster, the files of its host, and its standard input.

use std::{
    fmt::Display,
    net::IpAddr,
    path::{Component, Path, PathBuf},
};

use bytes::Bytes;

use super::{Document, login::Login, secrets::Secrets};
use crate::{
    cluster::HostName,
    practice::{
        etcd::disk,
        files::{Errno, Files},
        host::{Host, Power},
        ops::{Done, complain},
        world::World,
    },
    remote::op::Owner,
};

/// The exit status for a form of a command that is not simulated.
pub const UNSUPPORTED: u32 = 64;
pub const NOT_FOUND: u32 = 127;
/// The limit for a file or a command's output, in bytes. A few commands could otherwise exhaust the real memory.
pub const LARGEST: usize = 16 << 20;

pub type Ran<T = Done> = Result<T, Done>;

pub fn fail(message: impl Display) -> Done {
    Done::failed(1, format!("{message}\n"))
}

pub fn unsupported(what: impl Display) -> Done {
    Done::failed(UNSUPPORTED, tr!("The practice shell does not support `{what}`.", what) + "\n")
}

/// The interpreter adds the supported forms of the command.
pub fn usage() -> Done {
    Done::failed(UNSUPPORTED, tr!("The practice shell does not support this form of the command.") + "\n")
}

/// Success, with one line of output for each item.
pub fn lines(all: impl IntoIterator<Item = impl Display>) -> Done {
    Done::out(all.into_iter().map(|line| line.to_string() + "\n").collect::<String>())
}

/// The state that lasts from one command to the next.
#[derive(Debug)]
pub struct Terminal {
    pub login: Login,
    /// The logins that `exit` returns to.
    pub outer: Vec<Login>,
    pub secrets: Secrets,
    pub document: Option<Document>,
    pub status: u32,
    /// Counts the connections to the API, so that the masters behind an endpoint take turns.
    pub connections: usize,
    /// The lines that the trainee has typed.
    pub history: Vec<String>,
}

impl Terminal {
    pub fn new(login: Login) -> Self {
        Self {
            login,
            outer: Vec::new(),
            secrets: Secrets::default(),
            document: None,
            status: 0,
            connections: 0,
            history: Vec::new(),
        }
    }
}

pub struct Cx<'a> {
    pub world: &'a mut World,
    pub terminal: &'a mut Terminal,
    /// `None` if it is the terminal.
    pub input: Option<Bytes>,
    /// The number of commands that the current line has started.
    pub started: usize,
}

impl<'a> Cx<'a> {
    pub fn new(world: &'a mut World, terminal: &'a mut Terminal) -> Self {
        Self { world, terminal, input: None, started: 0 }
    }

    pub fn name(&self) -> HostName {
        self.terminal.login.host.clone()
    }

    pub fn host(&self) -> &Host {
        &self.world.hosts[&self.terminal.login.host]
    }

    pub fn host_mut(&mut self) -> Ran<&mut Host> {
        self.world.hosts.get_mut(&self.terminal.login.host).ok_or_else(|| fail("Connection closed."))
    }

    pub fn files(&mut self) -> Ran<&mut Files> {
        let now = self.host().clock.now();
        let files = &mut self.host_mut()?.files;
        files.now = now;
        Ok(files)
    }

    /// The host's time, in seconds since the epoch.
    pub fn now(&self) -> i64 {
        self.host().epoch_ms() / 1000
    }

    pub fn variable(&self, name: &str) -> Option<&str> {
        self.terminal.login.variables.get(name).map(String::as_str)
    }

    /// Does something in a new login.
    pub fn on<T>(&mut self, host: HostName, work: impl FnOnce(&mut Self) -> T) -> T {
        let own = std::mem::replace(&mut self.terminal.login, Login::new(self.world, host));
        let outer = std::mem::take(&mut self.terminal.outer);
        let result = work(self);
        self.terminal.login = own;
        self.terminal.outer = outer;
        result
    }

    /// The address of a name, which can also be an address itself.
    pub fn resolve(&self, name: &str) -> Option<IpAddr> {
        if name == "localhost" {
            return Some([127, 0, 0, 1].into());
        }
        let named = || self.world.hosts.values().find(|host| name.split('.').next() == Some(host.name.as_str()));
        name.parse().ok().or_else(|| Some(named()?.address))
    }

    /// The running host with an address.
    pub fn host_at(&self, address: IpAddr) -> Option<&Host> {
        if address.is_loopback() {
            return Some(self.host());
        }
        self.world.hosts.values().find(|host| host.address == address && host.power == Power::Up)
    }

    /// The absolute form of a path.
    pub fn path(&self, typed: &str) -> PathBuf {
        let mut path = self.terminal.login.dir.clone();
        for part in Path::new(typed).components() {
            match part {
                Component::ParentDir => drop(path.pop()),
                Component::CurDir => {}
                part => path.push(part),
            }
        }
        path
    }

    pub fn bytes(&mut self, file: &str) -> Result<Bytes, Errno> {
        if file == "/dev/null" {
            return Ok(Bytes::new());
        }
        let path = self.path(file);
        let stored = self.host().files.read(&path)?;
        let bytes = disk::read(self.world, self.host(), &path).unwrap_or(stored);
        self.terminal.secrets.collect(str::from_utf8(&bytes).unwrap_or_default());
        Ok(bytes)
    }

    /// Reads a file, or standard input for `-`. An error begins with the name of the `tool`.
    pub fn read(&mut self, tool: &str, file: &str) -> Ran<Bytes> {
        if file == "-" {
            return self.input.take().ok_or_else(usage);
        }
        self.bytes(file).map_err(complain(format!("{tool}: {file}")))
    }

    pub fn text(&mut self, tool: &str, file: &str) -> Ran<String> {
        Ok(String::from_utf8_lossy(&self.read(tool, file)?).into_owned())
    }

    /// Overwrites a file, which keeps its owner and mode.
    pub fn write(&mut self, tool: &str, file: &str, content: impl Into<Bytes>) -> Ran<()> {
        if file == "/dev/null" {
            return Ok(());
        }
        let content = content.into();
        if content.len() > LARGEST {
            return Err(fail(format!("{tool}: {file}: File too large")));
        }
        let path = self.path(file);
        let files = self.files()?;
        let path = files.real(&path).unwrap_or(path);
        let old = files.entry(&path).map(|entry| (entry.mode, entry.owner.clone()));
        let (mode, owner) = old.unwrap_or_else(|| (0o644, Owner::root()));
        let cannot = complain(format!("{tool}: {file}"));
        // Truncating frees the space first, so it also works on a full disk.
        if !files.is_dir(&path) {
            files.remove(&path).map_err(&cannot)?;
        }
        files.put(&path, content, mode, owner).map_err(cannot)
    }
}
