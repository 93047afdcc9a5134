//! Many hosts that do not answer.

use std::io::ErrorKind;

use banister::remote::RemoteError;
use tokio::net::TcpListener;

use super::setup::{Person, TestCluster};

const HOSTS: usize = 200;

#[tokio::test]
async fn silent_hosts_are_all_tried_before_the_first_one_is_given_up() {
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut desk = TestCluster::new();
    for number in 0..HOSTS {
        desk.add_at(&format!("node{number}"), listener.local_addr().unwrap().port());
    }
    let (remote, _) = desk.remote(Person::default());
    let hosts = async {
        let mut open = Vec::new();
        while open.len() < HOSTS {
            open.push(listener.accept().await.unwrap().0.into_std().unwrap());
        }
        std::io::read_to_string(&open[0])
    };
    let (logins, first) = tokio::join!(remote.connect_all(), hosts);
    assert_eq!(first.map_err(|error| error.kind()), Err(ErrorKind::WouldBlock), "the first connection is still open");
    assert!(logins.iter().all(|(_, login)| matches!(login, Err(RemoteError::Unreachable { .. }))));
}
