//! Runs the program in an empty home directory.

use std::net::TcpListener;

pub use crate::compatibility::home::{Home, write};
use crate::compatibility::unattended::{hang_up, run};

pub struct Printed {
    pub out: String,
    pub err: String,
}

#[track_caller]
pub fn exits(home: &Home, line: &str, code: i32) -> Printed {
    let output = run(home, line);
    let [out, err] = [output.stdout, output.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert_eq!(output.status.code(), Some(code), "{line}\n{out}{err}");
    Printed { out, err }
}

#[track_caller]
pub fn assert_has(text: &str, parts: &[&str]) {
    for part in parts {
        assert!(text.contains(part), "no `{part}` in:\n{text}");
    }
}

/// The port of a local socket that closes each connection.
pub fn dead_port() -> u16 {
    let socket = TcpListener::bind("127.0.0.1:0").unwrap();
    let port = socket.local_addr().unwrap().port();
    hang_up(socket);
    port
}

/// A home with three unreachable masters in `f.yaml`, in `hosts.ini` and in the saved cluster `prod`.
pub fn offline() -> Home {
    let home = Home::new();
    let ports = [1, 2, 3].map(|n| (n, dead_port()));
    let masters = ports.map(|(n, port)| {
        format!("- {{ name: m{n}, address: 10.0.0.{n}, ssh: {{ host: 127.0.0.1, port: {port} }} }}\n")
    });
    for file in ["f.yaml", ".config/banister/prod.yaml"] {
        write(&home.path(file), format!("cluster: prod\nssh: {{ user: root }}\nmasters:\n{}", masters.concat()));
    }
    let masters = ports.map(|(n, port)| format!("m{n} ip=10.0.0.{n} ansible_port={port}\n")).concat();
    let variables = format!("ansible_host=127.0.0.1\nansible_user=root\nansible_port={}", dead_port());
    write(&home.path("hosts.ini"), format!("[master]\n{masters}[gpu]\ng1 ip=10.0.0.9\n[all:vars]\n{variables}\n"));
    home
}
