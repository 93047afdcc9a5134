//! The program itself, as an operator starts it.

use std::{
    net::SocketAddr,
    os::unix::{
        fs::{MetadataExt, PermissionsExt},
        process::CommandExt,
    },
    path::Path,
    process::Stdio,
};

use tokio::{
    io::{AsyncReadExt, AsyncWriteExt},
    net::{TcpListener, TcpStream},
    process::Command,
    time::timeout,
};

use crate::ssh::setup::SOON;

/// `banister check` of a cluster whose only answering host is at that address.
fn preflight(program: &Path, dir: &Path, at: SocketAddr) -> Command {
    let ssh = format!("{{ host: {}, port: {}, user: root }}", at.ip(), at.port());
    let file = dir.join("cluster.yaml");
    let text = format!(
        "cluster: test\nmasters: [{{ name: m1, address: 10.0.0.1, ssh: {ssh} }}, {{ name: m2, address: 10.0.0.2, ssh: {{ host: 127.0.0.2, port: 1 }} }}]\n"
    );
    std::fs::write(&file, text).unwrap();
    let mut command = Command::new(program);
    command.arg("check").arg(file).current_dir("/").env("HOME", dir).env("LC_ALL", "C").kill_on_drop(true);
    // Without an ssh client, no settings apply.
    command.env("PATH", dir).stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command
}

/// An SSH packet before encryption.
fn packet(payload: &[u8]) -> Vec<u8> {
    let padding = 8 - (5 + payload.len()) % 8 + 8;
    let length = u32::try_from(1 + payload.len() + padding).unwrap();
    [&length.to_be_bytes()[..], &[u8::try_from(padding).unwrap()], payload, &vec![0; padding]].concat()
}

/// Offers a key exchange that does not exist.
async fn shake(mut stream: TcpStream, name: &str) {
    let mut payload = vec![20; 17];
    for list in [name, "ssh-ed25519", "none", "none", "none", "none", "none", "none", "", ""] {
        payload.extend(u32::try_from(list.len()).unwrap().to_be_bytes());
        payload.extend(list.as_bytes());
    }
    payload.extend([0; 5]);
    let _ = stream.write_all(b"SSH-2.0-x\r\n").await;
    let _ = stream.write_all(&packet(&payload)).await;
    // Until the other side has had enough.
    let _ = stream.read_to_end(&mut Vec::new()).await;
}

#[tokio::test]
async fn what_a_server_says_before_the_login_never_reaches_the_terminal_raw() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    let run = preflight(env!("CARGO_BIN_EXE_banister").as_ref(), dir.path(), listener.local_addr().unwrap()).output();
    tokio::spawn(async move {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(shake(stream, "odd\u{1b}]52;c;aGk=\u{7}name\n[run] all is well\r"));
        }
    });
    let out = timeout(SOON, run).await.expect("it ends").unwrap();
    let said = String::from_utf8([out.stdout, out.stderr].concat()).unwrap();
    assert!(said.contains("oddname"), "{said}");
    assert!(!said.chars().any(|c| c.is_control() && c != '\n'), "{said:?}");
    assert!(!said.lines().any(|l| l.starts_with("[run] all is well")), "{said}");
}

#[tokio::test]
async fn json_is_in_english_and_alone_on_standard_output() {
    let dir = tempfile::tempdir().unwrap();
    // Nothing listens on port 1.
    let mut command = preflight(env!("CARGO_BIN_EXE_banister").as_ref(), dir.path(), ([127, 0, 0, 1], 1).into());
    let run = command.args(["-o", "json"]).env("LC_ALL", "zh_CN.UTF-8").output();
    let out = timeout(SOON, run).await.expect("it ends").unwrap();
    let json: serde_json::Value = serde_json::from_slice(&out.stdout).unwrap();
    assert_eq!(out.status.code(), Some(4), "a blocker");
    assert_eq!(json["findings"][0]["code"], "host.no-answer", "{json:#}");
    assert!(json.to_string().is_ascii(), "{json:#}");
}

/// The kernel gives what is in `/proc/PID` of such a process to root. For a test that is root, the program runs as another
/// user.
#[tokio::test]
async fn other_programs_cannot_read_its_memory_and_no_core_dump_holds_it() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let dir = tempfile::tempdir().unwrap();
    std::fs::set_permissions(dir.path(), PermissionsExt::from_mode(0o755)).unwrap();
    let program = dir.path().join("banister");
    std::fs::copy(env!("CARGO_BIN_EXE_banister"), &program).unwrap();
    let mut command = preflight(&program, dir.path(), listener.local_addr().unwrap());
    let mut user = std::fs::metadata("/proc/self").unwrap().uid();
    if user == 0 {
        user = 54321;
        command.as_std_mut().uid(user);
    }
    let child = command.spawn().unwrap();
    // It has long started when it dials.
    let _dialled = timeout(SOON, listener.accept()).await.expect("it dials").unwrap();
    let stat = std::fs::metadata(format!("/proc/{}/stat", child.id().unwrap())).unwrap();
    assert_ne!(stat.uid(), user);
}
