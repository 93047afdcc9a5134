//! Clusters with thousands of workers. Goals: less than 200 MB, a time that grows with the batches, and one timeout for all
//! workers that do not answer.

use std::{
    io::{BufRead as _, BufReader},
    net::TcpStream,
    path::Path,
    process::{Command, Stdio},
    time::{Duration, Instant},
};

use banister::{
    engine::{Event, Outcome, confirm::Choice, event::StepState},
    practice::{Options, Scenario, build},
};
use tokio::sync::mpsc;

use crate::support::{binary::BINARY, harness::TestCluster};

const SIZES: [usize; 3] = [100, 1000, 5000];
const IN_BATCHES: [&str; 3] = ["calico.endpoints", "calico.pods", "workers.nginx"];

/// Runs the program, and prints its time and its peak of memory.
fn run(name: &str, home: &Path, args: &[&str], code: i32) {
    let began = Instant::now();
    let mut child = Command::new(BINARY)
        .args(args)
        .envs([("XDG_STATE_HOME", home), ("XDG_DATA_HOME", home)])
        .stdout(Stdio::piped())
        .spawn()
        .unwrap();
    let mut peak = [0, 0];
    let mut at_start = None;
    for _ in BufReader::new(child.stdout.take().unwrap()).lines() {
        let status = std::fs::read_to_string(format!("/proc/{}/status", child.id())).unwrap_or_default();
        for (most, field) in peak.iter_mut().zip(["VmHWM:", "RssFile:"]) {
            let size =
                status.lines().find_map(|line| line.strip_prefix(field)?.split_whitespace().next()?.parse().ok());
            *most = size.unwrap_or(0_u64).max(*most);
        }
        at_start.get_or_insert(peak[0] - peak[1]);
    }
    assert_eq!(child.wait().unwrap().code(), Some(code));
    let [all, program, at_start] = [peak[0], peak[1], at_start.unwrap()].map(|size| size * 1024 / 1_000_000);
    println!(
        "{name}: {:.1?}, {all} MB, of which {program} MB are the program's file, and {at_start} MB in use at the first line",
        began.elapsed()
    );
}

/// Three masters become five, and an upgrade is planned. Time and memory include those of the simulated hosts.
pub fn workers() {
    for size in SIZES {
        let args = ["practice", "--no-tui", "--fast", "--auto-approve", "all", "--workers", &size.to_string()];
        run(&format!("{size} workers"), tempfile::tempdir().unwrap().path(), &args, 0);
    }
    let args = ["practice", "upgrade", "--dry-run", "--fast", "--workers", "5000"];
    run("the plan of an upgrade with 5000 workers", tempfile::tempdir().unwrap().path(), &args, 0);
}

/// The same on a clock that only waits advance, as if each host had its own processor. A command takes 20 ms.
pub fn batches() {
    for size in SIZES {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().start_paused(true).build().unwrap();
        runtime.block_on(async {
            let options = Options { workers: Some(size), ..Options::default() };
            let practice = build(&Scenario::find("etcd-3.4").unwrap(), options).unwrap();
            practice.with(|world| world.hosts.values_mut().for_each(|host| host.line.slow = Duration::from_millis(20)));
            let desk = TestCluster::at(practice);
            let (prepared, steps) = desk.steps().await;
            let (events, arriving) = mpsc::unbounded_channel();
            let run = async { desk.engine(&prepared, Choice::Stop, events).run(&steps).await };
            let (ending, ()) = tokio::join!(Box::pin(run), print_steps(size, arriving));
            assert_eq!(ending.outcome, Outcome::Done, "{}", ending.why);
        });
    }
}

/// The events themselves have real times.
async fn print_steps(workers: usize, mut events: mpsc::UnboundedReceiver<Event>) {
    let mut began = tokio::time::Instant::now();
    while let Some(event) = events.recv().await {
        match event {
            Event::State(_, StepState::Probing) => began = tokio::time::Instant::now(),
            Event::State(step, StepState::Done(_)) if IN_BATCHES.contains(&step.to_string().as_str()) => {
                println!("{workers} workers, {step}: {:.1?} of simulated time", began.elapsed());
            }
            _ => {}
        }
    }
}

/// `check` with workers behind a port that drops all packets, because its queue is full. The master refuses at once.
pub fn silent() {
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let _entered = runtime.enter();
    let [full, closed] = [(); 2].map(|()| {
        let socket = tokio::net::TcpSocket::new_v4().unwrap();
        socket.bind(([0, 0, 0, 0], 0).into()).unwrap();
        socket
    });
    let full = full.listen(0).unwrap();
    let _queued = TcpStream::connect(full.local_addr().unwrap()).unwrap();
    let host = |number: usize, port: u16| {
        let end = format!("11.{}.{}", number / 250, number % 250 + 1);
        format!("  - {{ name: host{number}, address: 10.{end}, ssh: {{ host: 127.{end}, port: {port} }} }}\n")
    };
    for size in [1, 3000] {
        let master = host(0, closed.local_addr().unwrap().port());
        let workers: String = (1..=size).map(|number| host(number, full.local_addr().unwrap().port())).collect();
        let home = tempfile::tempdir().unwrap();
        let file = home.path().join("cluster.yaml");
        std::fs::write(&file, format!("cluster: silent\nmasters:\n{master}workers:\n{workers}")).unwrap();
        run(&format!("{size} silent workers"), home.path(), &["check", file.to_str().unwrap()], 4);
    }
}
