//! systemd: units that start, stop and fail, and their journals.

use std::time::Duration;

use banister::{
    cluster::HostName,
    remote::{
        Do, Io, Look, Put,
        op::UnitVerb::{self, Disable, Enable, ResetFailed, Restart, Start, Stop},
    },
};
use tokio::io::{AsyncBufReadExt as _, BufReader};

use super::{
    files::write,
    norm::Norm,
    twin::{Side, Twin, until},
};

const HOST: &str = "master02";
const UNIT: &str = "conformance";
const STATE: &[Norm] = &[Norm::Unit, Norm::Order];

fn unit_file(service: &str) -> Put {
    let text =
        format!("[Unit]\nDescription=A unit to try\n\n[Service]\n{service}\n\n[Install]\nWantedBy=multi-user.target\n");
    write("/etc/systemd/system/conformance.service".into(), &text, 0o644, "root", None)
}

fn ask(verb: UnitVerb, unit: &str) -> Do {
    Do::Systemctl { verb, unit: unit.into() }
}

fn stop_for_good(unit: &str) -> Do {
    Do::StopUnit { unit: unit.into() }
}

fn state(unit: &str) -> Look {
    Look::UnitState { unit: unit.into() }
}

fn log(unit: &str, lines: u32) -> Look {
    Look::UnitLog { unit: unit.into(), lines }
}

pub async fn all(twin: &mut Twin) {
    for unit in ["etcd", "kubelet", "docker", "no-such"] {
        twin.op_but(unit, HOST, state(unit), STATE).await;
    }
    twin.op_but("an etcd that is not there yet", "master04", state("etcd"), STATE).await;
    for verb in [Start, Stop, Restart, Enable, Disable, ResetFailed] {
        twin.op(&format!("{} of no unit", verb.word()), HOST, ask(verb, "no-such")).await;
    }
    twin.op("no unit stopped for good", HOST, stop_for_good("no-such")).await;
    twin.op("a journal without a line", HOST, log("no-such", 5)).await;
    lives(twin).await;
    fails(twin).await;
    twin.op(
        "the unit's file goes",
        HOST,
        Do::RemoveFiles { paths: vec!["/etc/systemd/system/conformance.service".into()] },
    )
    .await;
    twin.op("daemon-reload", HOST, Do::DaemonReload).await;
    twin.op_but("no unit any more", HOST, state(UNIT), STATE).await;
    twin.op("no unit any more", HOST, ask(Start, UNIT)).await;
}

async fn lives(twin: &mut Twin) {
    twin.op("a unit", HOST, unit_file("ExecStart=/usr/bin/tail -f /dev/null")).await;
    twin.op("daemon-reload", HOST, Do::DaemonReload).await;
    twin.op_but("made", HOST, state(UNIT), STATE).await;
    for verb in [Start, Start, Enable, Enable, Restart, Disable, Disable, ResetFailed, Stop, Stop, Restart] {
        twin.op(verb.word(), HOST, ask(verb, UNIT)).await;
        twin.op_but(&format!("after {}", verb.word()), HOST, state(UNIT), STATE).await;
    }
    let program = banister::remote::Program::Scheduler;
    let ended = Do::RestartProcess { program, unit: Some(UNIT.into()), pid: 4_194_305, start: 1, grace: 1 };
    twin.op("a process that has ended", HOST, ended).await;
    let link = "/etc/systemd/system/multi-user.target.wants/conformance.service";
    twin.op("enabled again", HOST, ask(Enable, UNIT)).await;
    twin.op("its link goes by hand", HOST, Do::RemoveFiles { paths: vec![link.into()] }).await;
    twin.op_but("systemd did not hear of it", HOST, state(UNIT), STATE).await;
    twin.op("now it does", HOST, Do::DaemonReload).await;
    twin.rests("its journal", HOST, log(UNIT, 20), &[Norm::Journal], |t| t.matches("Started").count() == 3).await;
    twin.op_but("the last two lines", HOST, log(UNIT, 2), &[Norm::Journal]).await;
    followed(twin).await;
    twin.op("a changed file", HOST, unit_file("ExecStart=/usr/bin/tail -f /etc/hostname")).await;
    twin.op("restart without daemon-reload", HOST, ask(Restart, UNIT)).await;
    twin.op("daemon-reload", HOST, Do::DaemonReload).await;
    twin.op("restart", HOST, ask(Restart, UNIT)).await;
    twin.op("enabled once more", HOST, ask(Enable, UNIT)).await;
    twin.op("stopped for good", HOST, stop_for_good(UNIT)).await;
    twin.op_but("neither runs nor starts at boot", HOST, state(UNIT), STATE).await;
}

/// First lines of a followed journal, and the lines that arrive later.
async fn followed(twin: &mut Twin) {
    twin.tried(Look::FollowLog { unit: UNIT.into(), lines: 1 });
    twin.both("master02: a journal that is followed", |side| async move {
        let told = tokio::time::timeout(Duration::from_secs(20), follow(&side)).await;
        told.map_or_else(|_| "no end".into(), |t| Norm::Journal.of(&t))
    })
    .await;
}

async fn follow(side: &Side) -> String {
    let (into, out_of) = tokio::io::duplex(64 << 10);
    let looking = side.reader();
    let op = Look::FollowLog { unit: UNIT.into(), lines: 1 };
    let host = HostName::new(HOST);
    let io = Io { stdout: Some(Box::pin(into)), ..Io::default() };
    let mut lines = BufReader::new(out_of).lines();
    let reading = async {
        let mut told = lines.next_line().await.ok().flatten().unwrap_or_default() + "\n";
        side.run(HOST, ask(Stop, UNIT), None, &[]).await;
        while !told.contains("Stopped") {
            let Ok(Some(line)) = lines.next_line().await else { break };
            told += &(line + "\n");
        }
        told
    };
    tokio::select! {
        told = reading => told,
        done = looking.run(&host, &op, io) => format!("it ended: {done:?}"),
    }
}

/// systemd's own last lines: what the process says that was to run the program comes into the unit's journal only where
/// journald is quick enough to see whose it is.
async fn journal(side: &Side) -> String {
    let op = log(UNIT, 9);
    let ask = || side.run(HOST, op.clone(), None, &[Norm::Journal]);
    let told = until(|t| t.trim_end_matches("\n--\n").ends_with("Failed with result 'exit-code'."), ask).await;
    let own: Vec<_> = told.lines().filter(|l| l.contains("systemd[")).map(str::to_owned).collect();
    own[own.len().saturating_sub(3)..].join("\n")
}

async fn fails(twin: &mut Twin) {
    let ways = [
        ("no such program", "ExecStart=/usr/local/bin/no-such --flag"),
        ("no such user", "User=nobody-here\nExecStart=/usr/bin/tail -f /dev/null"),
        ("no such directory", "WorkingDirectory=/no/such/dir\nExecStart=/usr/bin/tail -f /dev/null"),
    ];
    for (way, service) in ways {
        twin.op(way, HOST, unit_file(service)).await;
        twin.op("daemon-reload", HOST, Do::DaemonReload).await;
        twin.op(&format!("{way}: started"), HOST, ask(Start, UNIT)).await;
        twin.rests(&format!("{way}: state"), HOST, state(UNIT), STATE, |t| t.contains("ActiveState=failed")).await;
        twin.both(&format!("{HOST}: {way}: journal"), |side| async move { journal(&side).await }).await;
        twin.op(&format!("{way}: stopped"), HOST, ask(Stop, UNIT)).await;
        twin.op_but(&format!("{way}: still failed"), HOST, state(UNIT), STATE).await;
        twin.op(&format!("{way}: forgotten"), HOST, ask(ResetFailed, UNIT)).await;
        twin.op_but(&format!("{way}: state after it"), HOST, state(UNIT), STATE).await;
    }
    twin.op("started once more", HOST, ask(Start, UNIT)).await;
    twin.rests("failed once more", HOST, state(UNIT), STATE, |t| t.contains("ActiveState=failed")).await;
    twin.op("a failed unit stopped for good", HOST, stop_for_good(UNIT)).await;
    twin.op_but("its failure is forgotten", HOST, state(UNIT), STATE).await;
}
