//! Wherever `ssh HOST sudo true` works, banister works, and nowhere else. Each setup has its own sshd on one host.

use std::{
    fmt::Write as _,
    path::{Path, PathBuf},
    process::Stdio,
    sync::{Arc, Mutex},
    time::Duration,
};

use async_trait::async_trait;
use banister::{
    cluster::{HostName, file},
    remote::{
        Asker, Io, Look, Op, Remote, RemoteError, Target, UnknownKey, run_ok,
        ssh::{Environment, SshRemote},
    },
};
use futures::{StreamExt as _, future::try_join_all, stream};
use secrecy::SecretString;
use tokio::{
    io::AsyncReadExt as _,
    process::{Child, Command},
    time::{sleep, timeout},
};

use super::setups::{HARDENED, PLAIN, SETUPS, Setup};
use crate::{
    banister::{BINARY, Desk},
    hosts::{Host, Lab, say, text},
};

const SECRET: &str = "open-sesame";
/// Longer than the deadline of the first script.
const SLOW: Duration = Duration::from_secs(21);
/// Setups at the same time; the slow ones mostly wait.
const AT_ONCE: usize = 6;

#[test]
fn banister_gets_in_where_ssh_does() {
    let lab = Lab::fresh(&["--masters", "2", "--bare", "0", "--workers", "0"]);
    let machine = Machine::new(&lab.masters);
    lab.on(&lab.masters[0].name, &machine.host_script(&ports()));
    lab.on(&lab.masters[1].name, &machine.host_script(&ports()[SETUPS.len()..]));
    tokio::runtime::Runtime::new().expect("a runtime").block_on(async {
        machine.compare_all().await;
        a_hardened_cluster_is_checked_and_saved_like_a_plain_one(&machine).await;
    });
}

/// All setups, each with the port of its sshd.
fn ports() -> Vec<(Setup, u16)> {
    SETUPS.iter().copied().chain([PLAIN, HARDENED]).zip(2300..).collect()
}

/// The operator's machine.
struct Machine {
    dir: tempfile::TempDir,
}

impl Machine {
    fn new(hosts: &[Host]) -> Self {
        let machine = Self { dir: tempfile::tempdir().unwrap() };
        let addresses: Vec<_> = hosts.iter().map(|host| host.address.to_string()).collect();
        let mut keys = std::process::Command::new("sh");
        keys.args(["-c", include_str!("keys.sh")]).env("SECRET", SECRET).env("ADDRESSES", addresses.join(","));
        assert!(keys.current_dir(&machine.dir).status().unwrap().success());
        let mut config = String::from("Host gate; Port 2300; IdentityFile none; ControlPath $D/%n.socket;");
        for (setup, port) in ports() {
            // Without a key, ssh would try those of this machine.
            let key = if setup.config.contains("IdentityFile") { "" } else { "IdentityFile none" };
            write!(config, "Host {}; Port {port}; {}; {key};", setup.name, setup.config).unwrap();
        }
        write!(config, "Host *.*.*.*; IdentityFile none; Host !*.*.*.* *; HostName {};", addresses[0]).unwrap();
        config += "Host *; User ops; UserKnownHostsFile $D/known; IdentityAgent none";
        std::fs::write(machine.path("config"), machine.lines(&config)).unwrap();
        machine
    }

    fn path(&self, name: &str) -> PathBuf {
        self.dir.path().join(name)
    }

    fn lines(&self, text: &str) -> String {
        text.replace("$D", self.dir.path().to_str().unwrap()).replace(';', "\n") + "\n"
    }

    fn host_script(&self, setups: &[(Setup, u16)]) -> String {
        let read = |name: &str| (name.to_owned(), std::fs::read_to_string(self.path(name)).unwrap());
        let mut files = ["host", "host-cert.pub", "ca.pub", "authorized"].map(read).to_vec();
        let usual = "HostKey $D/host; AuthorizedKeysFile $D/authorized; StrictModes no; UsePAM yes; PidFile none; \
            PasswordAuthentication no; KbdInteractiveAuthentication no; MaxStartups 100";
        for (setup, port) in setups {
            files.push((format!("{port}.sshd"), self.lines(&format!("Port {port}; {}; {usual}", setup.sshd))));
        }
        let mut script = self.lines("mkdir -p $D && cd $D || exit");
        for (name, content) in files {
            writeln!(script, "cat >{name} <<'END'\n{content}END").unwrap();
        }
        format!("{script}SECRET={SECRET}\n{}", include_str!("host.sh"))
    }

    /// A program that finds `ssh` with this machine's config.
    fn command(&self, program: impl AsRef<Path>) -> Command {
        let mut command = Command::new(program.as_ref());
        let path = format!("{}:{}", self.path("bin").display(), std::env::var("PATH").unwrap());
        command.env("PATH", path).env("SSH_ASKPASS", self.path("bin/answer")).env("SSH_ASKPASS_REQUIRE", "force");
        command.current_dir(&self.dir).stdin(Stdio::null()).stdout(Stdio::null()).kill_on_drop(true);
        command
    }

    /// Starts a program, and waits for its socket.
    async fn listening(&self, command: &mut Command, socket: &str) -> Child {
        let mut child = command.spawn().unwrap();
        while !self.path(socket).exists() {
            assert!(child.try_wait().unwrap().is_none(), "{command:?}");
            sleep(Duration::from_millis(20)).await;
        }
        child
    }

    async fn compare_all(&self) {
        let _agent =
            self.listening(self.command("ssh-agent").args(["-D", "-a"]).arg(self.path("agent")), "agent").await;
        let mut add = self.command("ssh-add");
        let added = add.args(["-q", "signed"]).env("SSH_AUTH_SOCK", self.path("agent")).status();
        assert!(added.await.unwrap().success());
        let compared = stream::iter(ports().into_iter().take(SETUPS.len())).map(|(setup, port)| async move {
            let result = timeout(SLOW * 4, self.compare(setup, port)).await.unwrap_or(Err("it hangs".into()));
            say(format!("{}: {result:?}", setup.name));
            result.err().map(|why| format!("{}: {why}", setup.name))
        });
        let wrong: Vec<_> = compared.buffer_unordered(AT_ONCE).filter_map(std::future::ready).collect().await;
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }

    async fn compare(&self, setup: Setup, port: u16) -> Result<(), String> {
        let mut master = None;
        if let Some(host) = setup.master {
            let mut ssh = self.command("ssh");
            master = Some(self.listening(ssh.args(["-MN", "-i", "key", host]), &format!("{host}.socket")).await);
        }
        let person = Arc::new(Person { is_slow: setup.is_slow, asked: Mutex::default() });
        let ours = self.use_banister(setup, port, person.clone()).await;
        // After banister, and with a file of its own: ssh records an accepted key.
        let mut ssh = self.command("ssh");
        if setup.questions > 0 && setup.config.contains("UserKnownHostsFile") {
            ssh.args(["-o", "UserKnownHostsFile=/dev/null"]);
        }
        let theirs = ssh.args([setup.name, &format!("echo {SECRET} | sudo -S true")]).output().await.unwrap();
        drop(master);
        let asked = person.asked.lock().unwrap();
        match (theirs.status.success(), ours, setup.refusal) {
            (true, Ok(()), None) if asked.len() == setup.questions => Ok(()),
            (false, Err(e), Some(words)) if e.to_string().contains(words) => Ok(()),
            (_, ours, _) => {
                Err(format!("banister: {ours:?} after {asked:?}; ssh: {} {}", theirs.status, text(&theirs.stderr)))
            }
        }
    }

    /// On two hosts: a script as root, a transfer, and streams to a port. Only a script is the first use for `check ADDRESS`.
    async fn use_banister(&self, setup: Setup, port: u16, person: Arc<Person>) -> Result<(), RemoteError> {
        let mut cluster = file::parse(
            "cluster: c\nssh: { sudo: true }\nmasters: [{ name: m1, address: 10.0.0.1 }, { name: m2, address: 10.0.0.2 }]",
            Path::new("c.yaml"),
            None,
        )
        .unwrap();
        for node in &mut cluster.masters.keep {
            node.ssh.host = Some(setup.name.into());
        }
        let env = Environment {
            ssh_client: Some(vec![self.path("bin/ssh").into()]),
            askpass: Some(BINARY.into()),
            entered: Arc::default(),
            ..Environment::of_process(self.path(&format!("accepted/{port}")))
        };
        let remote = SshRemote::new(&cluster, person, None, env);
        let read = Op::from(Look::ReadFile { path: self.path("secret") });
        let hosts = ["m1", "m2"].map(HostName::new);
        try_join_all(hosts.iter().map(|host| run_ok(&remote, host, &read))).await?;

        let host = &hosts[0];
        let sshd = Target { address: [127, 0, 0, 1].into(), port };
        let mut streams = try_join_all((0..setup.streams).map(|_| remote.dial(host, sshd))).await?;
        for stream in &mut streams {
            let mut first = [0; 8];
            stream.read_exact(&mut first).await.unwrap();
            assert_eq!(text(&first), "SSH-2.0-", "{}", setup.name);
        }
        let output = run_ok(&remote, host, &read).await?;
        assert_eq!((&*output.text(), &*output.stderr), ("for root\n", ""), "{}", setup.name);
        let closed = remote.dial(host, Target { port: 1, ..sshd }).await.err().expect(setup.name).to_string();
        assert!(closed.contains("connection refused"), "{}: {closed}", setup.name);

        let (into, mut from) = tokio::io::duplex(1024);
        remote.run(host, &read, Io { stdout: Some(Box::pin(into)), ..Io::default() }).await?;
        let mut copied = String::new();
        from.read_to_string(&mut copied).await.unwrap();
        assert_eq!(copied, "for root\n", "{}", setup.name);
        Ok(())
    }
}

struct Person {
    is_slow: bool,
    asked: Mutex<Vec<String>>,
}

impl Person {
    async fn think(&self, question: &str) {
        self.asked.lock().unwrap().push(question.into());
        if self.is_slow {
            sleep(SLOW).await;
        }
    }
}

#[async_trait]
impl Asker for Person {
    async fn accept_host_keys(&self, _: &[UnknownKey]) -> bool {
        self.think("host keys").await;
        true
    }

    async fn secret(&self, prompt: &str) -> Option<SecretString> {
        self.think(prompt).await;
        Some(SECRET.into())
    }
}

/// The SSH config has a rule for one master only. The other one is found by its address, and needs the same way.
async fn a_hardened_cluster_is_checked_and_saved_like_a_plain_one(machine: &Machine) {
    let desk = Desk::new();
    let check = async |arguments: &[&str]| {
        let mut command = machine.command(BINARY);
        command.arg("check").args(arguments).args(["-o", "json"]).envs(desk.environment()).stdout(Stdio::piped());
        let output = command.output().await.unwrap();
        let json: serde_json::Value = serde_json::from_slice(&output.stdout)
            .unwrap_or_else(|_| panic!("{arguments:?}: {}", text(&output.stderr)));
        let findings = json["findings"].as_array().unwrap().iter();
        let mut codes: Vec<_> = findings.map(|finding| format!("{} {}", finding["host"], finding["code"])).collect();
        codes.sort();
        (output.status.code(), codes)
    };
    let plain = check(&["plain", "--save", "plain.yaml"]).await;
    say(format!("plain: {plain:?}"));
    assert!(!plain.1.iter().any(|code| code.contains("no-answer")), "{plain:?}");
    assert_eq!(check(&["hardened", "--save", "hardened.yaml"]).await, plain);
    assert_eq!(check(&["hardened.yaml"]).await, check(&["plain.yaml"]).await);
}
