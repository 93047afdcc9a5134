//! Programs on this machine that lead to a host: a `ProxyCommand`, or ssh. They cannot use the terminal, which may show
//! banister's screen. So ssh starts banister as `SSH_ASKPASS` for each question, and that passes it on through a socket.

use std::{
    collections::HashMap,
    fs::Permissions,
    io::{self, Read as _, Write as _},
    os::unix::fs::PermissionsExt as _,
    pin::pin,
    process::{ExitCode, Stdio},
    sync::{Arc, Mutex},
    time::Duration,
};

use secrecy::{ExposeSecret as _, SecretString};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{UnixListener, UnixStream},
    process::{Child, Command},
    task::JoinHandle,
    time::{error::Elapsed, timeout},
};

use super::{
    Environment,
    endpoint::{Endpoint, Shared},
    prompts::is_password,
    settings::Resolved,
};
use crate::remote::{clean, locked};

/// Variable with the path of the socket.
const SOCKET: &str = "BANISTER_ASKPASS";
/// Bytes of a question, and of standard error, that are kept.
const KEPT: u16 = 4096;
/// Time that a program has for its message after its output has ended, and for sending a question.
const MOMENT: Duration = Duration::from_secs(1);

/// Starts a program with pipes. It has its own process group, because Ctrl-C must not end the connections: banister
/// finishes the current action first.
pub(super) fn spawn(command: &mut Command) -> io::Result<Child> {
    let piped = command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    piped.process_group(0).kill_on_drop(true).spawn()
}

/// Questions and messages of a program during a login.
pub(super) struct Dialog {
    /// In a directory that only this user can enter.
    socket: Option<(UnixListener, tempfile::TempDir)>,
    stderr: Arc<Mutex<Vec<u8>>>,
    reading: JoinHandle<()>,
}

impl Dialog {
    /// Starts a program. The child has no standard error any more.
    pub fn start(env: &Environment, command: &mut Command) -> io::Result<(Self, Child)> {
        let mut socket = None;
        if let Some(program) = &env.askpass {
            let dir =
                tempfile::Builder::new().prefix("banister").permissions(Permissions::from_mode(0o700)).tempdir()?;
            let path = dir.path().join("questions");
            command.env(SOCKET, &path).env("SSH_ASKPASS", program).env("SSH_ASKPASS_REQUIRE", "force");
            socket = Some((UnixListener::bind(path)?, dir));
        }
        let mut child = spawn(command)?;
        let stderr = Arc::<Mutex<Vec<u8>>>::default();
        let (pipe, tail) = (child.stderr.take(), stderr.clone());
        // Reads until the program ends: it must never wait for a full pipe.
        let reading = tokio::spawn(async move {
            let Some(mut pipe) = pipe else { return };
            let mut part = [0; 1024];
            while let Ok(length @ 1..) = pipe.read(&mut part).await {
                let mut tail = locked(&tail);
                tail.extend_from_slice(&part[..length]);
                let old = tail.len().saturating_sub(KEPT.into());
                tail.drain(..old);
            }
        });
        Ok((Self { socket, stderr, reading }, child))
    }

    /// Waits for `work`, and answers the program's questions. The deadline starts again after each one.
    pub async fn during<T>(
        &self,
        (shared, endpoint, to): (&Shared, &Endpoint, &Resolved),
        deadline: Duration,
        work: impl Future<Output = T>,
    ) -> Result<T, Elapsed> {
        let Some((socket, _)) = &self.socket else { return timeout(deadline, work).await };
        let mut work = pin!(work);
        let mut given: HashMap<String, SecretString> = HashMap::new();
        loop {
            let mut stream = tokio::select! {
                done = timeout(deadline, &mut work) => return done,
                Ok((stream, _)) = socket.accept() => stream,
            };
            let Some(prompt) = read_question(&mut stream).await else { continue };
            let is_lasting = is_password(&prompt) || prompt.contains("passphrase") || prompt.contains("fingerprint");
            let answer = if is_lasting {
                let is_own = is_password(&prompt) && prompt.contains(&format!("{}@{}", to.user, to.recorded().0));
                let (scope, shown) = if is_own {
                    endpoint.password_question(shared, to, "password:")
                } else {
                    (prompt.clone(), prompt.clone())
                };
                // ssh repeats a question after a wrong answer.
                let known = shared.questions.shared(&shared.env.entered, &scope, given.get(&prompt), &shown).await;
                known.map(|(answer, _)| answer)
            } else {
                shared.questions.secret(&prompt).await
            };
            if let Some(answer) = answer {
                let _ = stream.write_all(answer.expose_secret().as_bytes()).await;
                let _ = stream.write_all(b"\n").await;
                given.insert(prompt, answer);
            }
        }
    }

    /// Last lines of the program's standard error, cleaned.
    pub async fn said(self) -> String {
        let _ = timeout(MOMENT, self.reading).await;
        let text = clean::text(&String::from_utf8_lossy(&locked(&self.stderr)));
        clean::tail(&text, 3)
    }
}

async fn read_question(stream: &mut UnixStream) -> Option<String> {
    let mut text = Vec::new();
    timeout(MOMENT, stream.take(KEPT.into()).read_to_end(&mut text)).await.ok()?.ok()?;
    Some(String::from_utf8_lossy(&text).split_whitespace().collect::<Vec<_>>().join(" "))
}

/// If ssh has started this process for a question, prints the answer of the banister that has started ssh. `None` in all
/// other cases.
pub fn askpass() -> Option<ExitCode> {
    let socket = std::env::var_os(SOCKET)?;
    // A notice, such as "Confirm user presence", needs no answer.
    if std::env::var_os("SSH_ASKPASS_PROMPT").is_some_and(|kind| kind == "none") {
        return Some(ExitCode::SUCCESS);
    }
    let ask = || -> io::Result<bool> {
        let mut stream = std::os::unix::net::UnixStream::connect(&socket)?;
        stream.write_all(std::env::args_os().nth(1).unwrap_or_default().as_encoded_bytes())?;
        stream.shutdown(std::net::Shutdown::Write)?;
        let mut answer = Vec::new();
        stream.read_to_end(&mut answer)?;
        io::stdout().write_all(&answer)?;
        Ok(!answer.is_empty())
    };
    Some(if ask().unwrap_or(false) { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}
