//! Reaches a port through a command on the host, if its sshd forbids forwarding. The command runs without sudo.

use std::{sync::Arc, time::Duration};

use tokio::time::timeout;

use super::{
    connect,
    endpoint::{Endpoint, Shared},
    launch::Launch,
    root_shell::{BEGIN, RootShell, until_begin},
    tunnel::Tunnel,
};
use crate::remote::{RemoteError, Target, script::script};

/// Deadline for the login shell and the connection. Each program gives up after 4 s by itself, so that it does not keep one of
/// sshd's sessions.
const CONNECTED: Duration = Duration::from_secs(10);
/// Exit status of the script if the host has none of the programs.
const NO_PROGRAM: u32 = 127;

/// The programs that can relay a connection, in order of preference.
const PROGRAMS: [&str; 4] = ["bash", "python3", "socat", "nc"];

fn script(to: Target, programs: &[&str]) -> String {
    script!("relay.sh")
        .word("address", to.address)
        .word("port", to.port)
        .word("mark", BEGIN)
        .word("code_if_missing", NO_PROGRAM)
        .args(programs)
        .render()
}

impl Endpoint {
    /// The inner error says why the host did not connect.
    pub async fn open_relay(
        &self,
        shared: &Shared,
        to: Target,
        limit: usize,
    ) -> Result<Result<Tunnel, String>, RemoteError> {
        let what = tr!("connecting to {to}", to);
        let shell = RootShell { encoded: self.root_shell(shared).await?.encoded, ..RootShell::default() };
        let line = shell.unmarked(&script(to, &PROGRAMS), Launch::Plain).map_err(|why| self.unexpected(&what, why))?;
        let mut full = 0;
        let (session, seat, mut channel) = loop {
            let session = self.session(shared).await?;
            let Some(seat) = session.relay_seat() else {
                session.give_up();
                continue;
            };
            let place = session.place().await;
            match session.start(&line).await {
                Ok(channel) => break (session, (seat.taken(), place), channel),
                Err(e) if session.is_worth_replacing(&e, &mut full) => {}
                Err(e) => return Err(self.not_opened(&what, &e)),
            }
        };
        let why = match timeout(CONNECTED, until_begin(&mut channel.read)).await {
            Ok(Ok(first)) => return Ok(Ok(Tunnel::new(channel, first, limit, Arc::new((session, seat))))),
            Ok(Err(ended)) if ended.status == Some(NO_PROGRAM) => tr!(
                "sshd forbids forwarding, and the host has no bash, python3, socat or nc; install one, or check AllowTcpForwarding, DisableForwarding and PermitOpen"
            ),
            Ok(Err(ended)) if ended.status.is_none() && !session.alive() => {
                tr!("the SSH connection was lost; try again")
            }
            Ok(Err(ended)) => return Ok(Err(connect::failure_words(reason(&ended.stderr)))),
            Err(_) => tr!("SSH did not respond within {seconds} s", seconds = CONNECTED.as_secs()),
        };
        Err(self.unexpected(&what, why))
    }
}

/// `Connection refused` of `bash: line 2: /dev/tcp/10.0.0.1/9: Connection refused`.
fn reason(stderr: &str) -> &str {
    stderr.lines().next_back().and_then(|line| line.rsplit(": ").next()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use std::{
        io::{Read as _, Write as _},
        net::TcpListener,
        process::{Command, Stdio},
    };

    use super::*;
    use crate::remote::script::samples;

    fn shell(script: &str) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", script]).stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    #[test]
    fn each_program_of_this_machine_passes_all_bytes_and_notices_a_closed_port() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let open = Target { address: [127, 0, 0, 1].into(), port: listener.local_addr().unwrap().port() };
        std::thread::spawn(move || {
            for stream in listener.incoming().flatten() {
                let _ = std::io::copy(&mut &stream, &mut &stream);
            }
        });
        samples::check("relay", &script(open, &PROGRAMS));
        let bytes: Vec<u8> = (0..=255).collect();
        let is_here = |name: &&&str| shell(&format!("command -v {name}")).status().unwrap().success();
        for program in PROGRAMS.iter().filter(is_here) {
            let closed = shell(&script(Target { port: 1, ..open }, &[*program])).output().unwrap();
            assert_eq!((closed.status.code(), &*closed.stdout), (Some(1), &[][..]), "{program}");

            let mut child = shell(&script(open, &[*program])).spawn().unwrap();
            child.stdin.as_mut().unwrap().write_all(&bytes).unwrap();
            let wanted = [BEGIN.as_bytes(), b"\n", &bytes].concat();
            let mut got = vec![0; wanted.len()];
            child.stdout.as_mut().unwrap().read_exact(&mut got).unwrap();
            assert_eq!(got, wanted, "{program}");
            child.kill().unwrap();
            child.wait().unwrap();
        }
        assert_eq!(shell(&script(open, &[])).status().unwrap().code(), Some(127));
    }
}
