//! A connection that the system's ssh holds, for a login that russh cannot make: an open `ControlMaster`, Kerberos, a
//! security key, a rare algorithm. Each command and each tunnel is a process of ssh that uses this connection.

use std::{
    ffi::OsString,
    fs::Permissions,
    io,
    os::unix::{fs::PermissionsExt as _, net::UnixStream},
    path::{Path, PathBuf},
    time::Duration,
};

use tokio::process::Command;

use super::{
    channel::Channel,
    endpoint::{Endpoint, Shared},
    program::{self, Dialog},
    root_shell::{BEGIN, until_begin},
    settings::{FIRST_ANSWER, Resolved, UnknownKeys},
};

/// Deadline for the login without questions: the user may have to touch a security key.
const LOGIN: Duration = Duration::from_mins(1);

pub(super) struct System {
    /// Program and first arguments.
    client: Vec<OsString>,
    socket: PathBuf,
    /// The process of ssh that banister has started, and the directory of its socket. `None` for the user's own.
    _master: Option<(Channel, tempfile::TempDir)>,
}

/// Socket of the user's own connection to this host, if it is open.
pub(super) fn open_master(to: &Resolved) -> Option<&Path> {
    to.control_path.as_deref().filter(|socket| UnixStream::connect(socket).is_ok())
}

/// Whether the user has a Kerberos ticket.
pub(super) async fn has_ticket() -> bool {
    let listed = Command::new("klist").arg("-s").kill_on_drop(true).output().await;
    listed.is_ok_and(|listed| listed.status.success())
}

/// A value that ssh does not expand.
fn literal(text: impl std::fmt::Display) -> String {
    text.to_string().replace('%', "%%")
}

fn command(client: &[OsString]) -> io::Result<Command> {
    let (program, arguments) = client.split_first().ok_or(io::ErrorKind::NotFound)?;
    let mut command = Command::new(program);
    command.args(arguments);
    Ok(command)
}

/// Options that make ssh connect as banister would, and do nothing else. Accepted host keys go to the first file.
fn options(to: &Resolved, known_hosts: &[&PathBuf]) -> Vec<String> {
    let files: Vec<_> = known_hosts.iter().map(|file| format!("\"{}\"", literal(file.display()))).collect();
    let strict = match to.unknown_keys {
        UnknownKeys::Refuse => "yes",
        UnknownKeys::Accept => "accept-new",
        UnknownKeys::Ask => "ask",
    };
    let mut all = vec![
        format!("HostName={}", literal(&to.host)),
        format!("UserKnownHostsFile={}", files.join(" ")),
        format!("StrictHostKeyChecking={strict}"),
        "ServerAliveInterval=1".into(),
        format!("ServerAliveCountMax={}", to.keepalives.max(FIRST_ANSWER)),
        format!("ConnectTimeout={}", to.handshake.as_secs()),
        match &to.proxy {
            _ if !to.jumps.is_empty() => format!("ProxyJump={}", to.jumps.join(",")),
            Some(proxy) => format!("ProxyCommand={}", literal(proxy)),
            None => "ProxyCommand=none".into(),
        },
    ];
    let off = ["ControlPersist", "UpdateHostKeys", "ForwardAgent", "ForwardX11", "PermitLocalCommand"];
    all.extend(off.map(|option| format!("{option}=no")));
    all.extend(["ControlMaster=yes".into(), "ClearAllForwardings=yes".into()]);
    all.extend(to.identity.iter().map(|file| format!("IdentityFile=\"{}\"", literal(file.display()))));
    all.extend(to.overrides.iter().map(ToString::to_string));
    all
}

impl System {
    /// Uses the user's open connection, or logs in. `named` is the known-hosts file of the cluster file, if it may confirm
    /// this host. The error is the message of ssh.
    pub async fn open(
        (shared, endpoint, to): (&Shared, &Endpoint, &Resolved),
        named: Option<&PathBuf>,
    ) -> Result<Self, String> {
        let client = shared.env.ssh_client.clone().unwrap_or_default();
        if let Some(socket) = open_master(to) {
            return Ok(Self { client, socket: socket.to_owned(), _master: None });
        }
        let failed = |e: io::Error| e.to_string();
        let private = Permissions::from_mode(0o700);
        let dir = tempfile::Builder::new().prefix("banister").permissions(private).tempdir().map_err(failed)?;
        let socket = dir.path().join("master");
        let accepted = &shared.env.accepted_keys;
        super::hostkey::make_dir_of(accepted).map_err(failed)?;
        let others = to.known_hosts.iter().filter(|file| *file != accepted);
        let known_hosts: Vec<_> = [accepted].into_iter().chain(others).chain(named).collect();
        let mut ssh = command(&client).map_err(failed)?;
        for option in options(to, &known_hosts) {
            ssh.arg("-o").arg(option);
        }
        ssh.args([
            "-T",
            "-S",
            &literal(socket.display()),
            "-l",
            &to.user,
            "-p",
            &to.port.to_string(),
            "--",
            &to.asked_as,
        ]);
        // Ends with its input, so also if banister is killed.
        ssh.arg(format!("echo {BEGIN}; exec cat"));
        let (dialog, child) = Dialog::start(&shared.env, &mut ssh).map_err(failed)?;
        let mut master = Channel::of_program(child);
        match dialog.during((shared, endpoint, to), LOGIN, until_begin(&mut master.read)).await {
            Ok(Ok(_)) => Ok(Self { client, socket, _master: Some((master, dir)) }),
            Ok(Err(_)) => Err(dialog.said().await),
            Err(_) => Err(tr!("no response within {deadline} s", deadline = LOGIN.as_secs())),
        }
    }

    pub fn alive(&self) -> bool {
        UnixStream::connect(&self.socket).is_ok()
    }

    pub fn start(&self, line: &str) -> io::Result<Channel> {
        let child = program::spawn(self.ssh()?.args(["--", "host", line]))?;
        Ok(Channel::of_program(child))
    }

    /// ssh does not tell whether the other side has accepted the connection.
    pub fn tunnel(&self, host: &str, port: u16) -> io::Result<Channel> {
        let child = program::spawn(self.ssh()?.args(["-W", &format!("[{host}]:{port}"), "--", "host"]))?;
        Ok(Channel::of_program(child))
    }

    /// Only the socket counts, not the name of the host. Without the socket, ssh fails instead of logging in.
    fn ssh(&self) -> io::Result<Command> {
        let mut ssh = command(&self.client)?;
        ssh.args(["-F", "/dev/null", "-T", "-o", "ProxyCommand=false", "-S", &literal(self.socket.display())]);
        Ok(ssh)
    }
}
