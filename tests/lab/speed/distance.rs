//! `check` through relays that delay each byte. Not every kernel has netem.

use std::{path::PathBuf, time::Duration};

use serde_yaml::{Mapping, Value};
use tokio::net::{TcpListener, TcpStream};

use super::delay::relay;
use crate::{
    banister::Desk,
    hosts::{Lab, say, text},
};

/// Returns the port of a new relay to the sshd at this address.
async fn relay_to(address: String, round_trip: Duration) -> u16 {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let port = listener.local_addr().unwrap().port();
    tokio::spawn(async move {
        while let Ok((near, _)) = listener.accept().await {
            let far = TcpStream::connect((address.as_str(), 22)).await.unwrap();
            near.set_nodelay(true).and(far.set_nodelay(true)).unwrap();
            tokio::spawn(async move {
                // TCP's own handshake.
                tokio::time::sleep(round_trip).await;
                relay(near, far, round_trip).await;
            });
        }
    });
    port
}

/// The lab's cluster file, with a relay before each host.
async fn distant_file(lab: &Lab, round_trip: Duration) -> PathBuf {
    let known = text(&lab.read("known_hosts"));
    let for_any_port: String =
        known.lines().filter_map(|line| Some(format!("* {}\n", line.split_once(' ')?.1))).collect();
    std::fs::write(lab.state().join("relayed_hosts"), for_any_port).unwrap();
    let own = std::fs::read_to_string(lab.cluster_file_of(lab.masters.len(), "")).unwrap();
    let mut file: Value = serde_yaml::from_str(&own.replace("/known_hosts", "/relayed_hosts")).unwrap();
    for list in ["masters", "workers"] {
        for host in file[list].as_sequence_mut().unwrap() {
            let port = relay_to(host["address"].as_str().unwrap().into(), round_trip).await;
            host["ssh"] =
                Mapping::from_iter([("host".into(), "127.0.0.1".into()), ("port".into(), port.into())]).into();
        }
    }
    let path = lab.state().join("distant.yaml");
    std::fs::write(&path, serde_yaml::to_string(&file).unwrap()).unwrap();
    path
}

pub fn check_with_a_round_trip_of_100_ms() {
    let lab = Lab::kubernetes(3, 2, 2);
    let desk = Desk::new();
    let relays = tokio::runtime::Runtime::new().unwrap();
    let mut times = [Vec::new(), Vec::new()];
    for _ in 0..5 {
        for (times, round_trip) in times.iter_mut().zip([0, 100]) {
            let file = relays.block_on(distant_file(&lab, Duration::from_millis(round_trip)));
            times.push(desk.run(&["check"], &file).with_code(0).took);
            times.sort();
        }
    }
    say(format!("check, median of five: {:.1?} without a delay, {:.1?} with 100 ms", times[0][2], times[1][2]));
}
