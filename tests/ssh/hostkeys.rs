//! Unknown, changed, revoked and hashed host keys.

use banister::remote::{NoOperator, RemoteError, ssh::SshRemote};
use russh::keys::HashAlg;

use crate::ssh::{
    host::{Host, new_key},
    setup::{Person, TestCluster},
};

fn error(
    results: Vec<(banister::cluster::HostName, Result<banister::remote::ssh::Connected, RemoteError>)>,
) -> RemoteError {
    results.into_iter().next().unwrap().1.unwrap_err()
}

#[tokio::test]
async fn an_unknown_key_is_refused_where_nobody_can_be_asked() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    let remote = SshRemote::new(&desk.cluster, std::sync::Arc::new(NoOperator), None, desk.env.clone());
    let e = error(remote.connect_all().await);
    assert!(matches!(e, RemoteError::UnknownHostKey { .. }), "{e}");
    assert!(e.to_string().contains("SHA256:"), "{e}");
    assert!(!desk.env.accepted_keys.exists(), "nothing may be recorded without a yes");
    assert_eq!(host.seen.logins(), 0);
}

#[tokio::test]
async fn an_accepted_key_goes_to_banisters_own_file_and_is_never_asked_about_again() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    // The author of the cluster file could log in here with the host's key.
    let named = desk.path(".ssh/authorized_keys");
    std::fs::write(&named, "ssh-ed25519 AAAA ann@laptop\n").unwrap();
    desk.cluster.ssh.known_hosts = Some(named.clone());
    desk.record("# mine");
    let (remote, person) = desk.remote(Person { accepts: true, ..Person::default() });
    remote.connect_all().await.remove(0).1.unwrap();
    assert_eq!(person.asked().len(), 1);
    assert!(person.asked()[0].contains(&host.key.fingerprint(HashAlg::Sha256).to_string()));
    assert_eq!(std::fs::read_to_string(&named).unwrap(), "ssh-ed25519 AAAA ann@laptop\n");
    assert_eq!(std::fs::read_to_string(desk.known_hosts()).unwrap(), "# mine\n");
    let recorded = std::fs::read_to_string(&desk.env.accepted_keys).unwrap();
    assert!(recorded.starts_with(&format!("[127.0.0.1]:{} ssh-ed25519 ", host.address().port())), "{recorded}");

    let (again, nobody) = desk.remote(Person::default());
    again.connect_all().await.remove(0).1.unwrap();
    assert_eq!(nobody.asked(), [""; 0]);
}

/// Replaces the ssh client: `ssh -G` prints these settings.
fn settings(desk: &mut TestCluster, printed: &str) {
    desk.env.ssh_client = Some(["sh", "-c", &format!("printf '{printed}'")].map(Into::into).into());
}

#[tokio::test]
async fn without_a_known_hosts_file_of_the_operator_the_machines_is_not_written_to() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    let machine = desk.path("ssh_known_hosts");
    std::fs::write(&machine, "").unwrap();
    settings(&mut desk, &format!("userknownhostsfile none\\nglobalknownhostsfile {}\\n", machine.display()));
    let (remote, person) = desk.remote(Person { accepts: true, ..Person::default() });
    remote.connect_all().await.remove(0).1.unwrap();
    assert_eq!(person.asked().len(), 1);
    assert_eq!(std::fs::read_to_string(&machine).unwrap(), "");
    assert!(desk.env.accepted_keys.exists());
}

#[tokio::test]
async fn the_operators_rule_for_unknown_keys_is_kept() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    settings(&mut desk, "stricthostkeychecking true\\n");
    let (remote, person) = desk.remote(Person { accepts: true, ..Person::default() });
    let e = error(remote.connect_all().await).to_string();
    assert!(e.contains("StrictHostKeyChecking"), "{e}");
    assert!(!desk.env.accepted_keys.exists() && host.seen.logins() == 0);
    settings(&mut desk, "stricthostkeychecking accept-new\\n");
    let (remote, _) = desk.remote(Person::default());
    remote.connect_all().await.remove(0).1.unwrap();
    assert!(desk.env.accepted_keys.exists());
    // From now on it is a known key, whatever holds for unknown ones.
    settings(&mut desk, "stricthostkeychecking true\\n");
    let (remote, _) = desk.remote(Person::default());
    remote.connect_all().await.remove(0).1.unwrap();
    let revoked = desk.path("revoked");
    std::fs::write(&revoked, host.key.to_openssh().unwrap()).unwrap();
    settings(&mut desk, &format!("revokedhostkeys {}\\n", revoked.display()));
    let (remote, _) = desk.remote(Person { accepts: true, ..Person::default() });
    let e = error(remote.connect_all().await);
    assert!(matches!(&e, RemoteError::ChangedHostKey { line: 1, .. }), "{e}");
    assert_eq!(person.asked(), [""; 0]);
}

#[tokio::test]
async fn a_changed_key_is_never_asked_about() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    desk.record("# other hosts come first");
    desk.record(&format!("[127.0.0.1]:{} {}", host.address().port(), new_key().public_key().to_openssh().unwrap()));
    let (remote, person) = desk.remote(Person { accepts: true, ..Person::default() });
    let e = error(remote.connect_all().await);
    assert!(matches!(&e, RemoteError::ChangedHostKey { line: 2, .. }), "{e}");
    assert_eq!(person.asked(), [""; 0]);
    assert_eq!(host.seen.logins(), 0);
}

#[tokio::test]
async fn a_revoked_key_is_refused_though_it_is_recorded_too() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    desk.know(&host);
    desk.record(&format!("@revoked * {}", host.key.to_openssh().unwrap()));
    let (remote, _) = desk.remote(Person { accepts: true, ..Person::default() });
    let e = error(remote.connect_all().await);
    assert!(matches!(&e, RemoteError::ChangedHostKey { line: 2, .. }), "{e}");
}

#[tokio::test]
async fn a_hashed_record_made_by_ssh_keygen_is_found() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    desk.know(&host);
    let hashed = std::process::Command::new("ssh-keygen").arg("-H").arg("-f").arg(desk.known_hosts()).output();
    let Ok(hashed) = hashed else { return eprintln!("skipped: no ssh-keygen here") };
    assert!(hashed.status.success());
    assert!(std::fs::read_to_string(desk.known_hosts()).unwrap().starts_with("|1|"));
    let (remote, _) = desk.remote(Person::default());
    remote.connect_all().await.remove(0).1.unwrap();
}

#[tokio::test]
async fn a_host_without_a_certificate_of_the_recorded_ca_is_unknown() {
    let mut desk = TestCluster::new();
    let host = Host::start(desk.character()).await;
    desk.add("m1", &host);
    desk.record(&format!("@cert-authority * {}", new_key().public_key().to_openssh().unwrap()));
    let (remote, person) = desk.remote(Person { accepts: true, ..Person::default() });
    remote.connect_all().await.remove(0).1.unwrap();
    assert_eq!(person.asked().len(), 1);
}

/// Fails the test when two questions are open at once.
struct OneAtATime(tokio::sync::Mutex<usize>);
#[async_trait::async_trait]
impl banister::remote::Asker for OneAtATime {
    async fn accept_host_keys(&self, _: &[banister::remote::UnknownKey]) -> bool {
        let mut count = self.0.try_lock().expect("two questions at once");
        *count += 1;
        tokio::task::yield_now().await;
        true
    }
    async fn secret(&self, _: &str) -> Option<secrecy::SecretString> {
        None
    }
}

#[tokio::test]
async fn several_unknown_hosts_come_in_one_question() {
    let mut desk = TestCluster::new();
    let mut hosts = Vec::new();
    for n in 0..3 {
        let host = Host::start(desk.character()).await;
        desk.add(&format!("m{n}"), &host);
        hosts.push(host);
    }
    let asker = std::sync::Arc::new(OneAtATime(tokio::sync::Mutex::new(0)));
    let remote = SshRemote::new(&desk.cluster, asker.clone(), None, desk.env.clone());
    assert!(remote.connect_all().await.iter().all(|(_, r)| r.is_ok()));
    assert_eq!(*asker.0.lock().await, 1);
}
