use std::path::Path;

use super::*;

fn env() -> Environment {
    Environment {
        home: "/home/ann".into(),
        user: "ann".into(),
        agent: Some("/run/agent".into()),
        ssh_client: None,
        askpass: None,
        global_known_hosts: vec!["/etc/ssh/ssh_known_hosts".into()],
        accepted_keys: "/state/known_hosts".into(),
        entered: Arc::default(),
    }
}

async fn resolved(env: &Environment) -> Resolved {
    let address = Some("10.10.33.37".parse().unwrap());
    resolve(env, "master01", address, &SshSettings::default()).await.unwrap()
}

fn settled(own: &SshSettings, printed: &str) -> Resolved {
    settle(&env(), own, &Client::parse(printed), "h").unwrap()
}

#[tokio::test]
async fn without_a_client_the_address_and_the_defaults_hold() {
    let r = resolved(&env()).await;
    assert_eq!((r.address().as_str(), r.user.as_str()), ("10.10.33.37:22", "ann"));
    assert_eq!(r.known_hosts[0], Path::new("/home/ann/.ssh/known_hosts"));
    assert!(r.identities.contains(&"/home/ann/.ssh/id_ed25519".into()), "{:?}", r.identities);
    assert_eq!(r.agent.as_deref(), Some(Path::new("/run/agent")));
}

#[test]
fn the_clusters_settings_win_over_the_users() {
    let printed = "user bob\nport 2200\nidentityfile ~/.ssh/%r_key\nidentitiesonly yes\nproxyjump gate,inner:2\nuserknownhostsfile ~/kh1 /kh2\nidentityagent none\nhostkeyalias m1\n";
    let r = settled(&SshSettings::default(), printed);
    assert_eq!((r.user.as_str(), r.port), ("bob", 2200));
    assert_eq!(r.identities, [PathBuf::from("/home/ann/.ssh/bob_key")]);
    assert_eq!(r.jumps, ["gate", "inner:2"]);
    let files = ["/home/ann/kh1", "/kh2", "/etc/ssh/ssh_known_hosts", "/state/known_hosts"].map(PathBuf::from);
    assert_eq!(r.known_hosts, files);
    assert!(r.identities_only && r.agent.is_none() && r.alias.as_deref() == Some("m1"));

    let own = SshSettings {
        user: Some("root".into()),
        port: Some(22),
        identity: Some("/k".into()),
        known_hosts: Some("/own".into()),
        jump: Some("none".into()),
        sudo: Some(true),
        ..SshSettings::default()
    };
    let r = settled(&own, printed);
    assert_eq!((r.user.as_str(), r.port, r.identity), ("root", 22, Some("/k".into())));
    assert_eq!((r.known_hosts, r.named_known_hosts), (files.into(), Some("/own".into())), "yours are always read");
    assert!(r.jumps.is_empty(), "`jump: none` switches the user's proxyjump off");
    assert!(!r.sudo, "root needs no sudo");
}

#[test]
fn the_users_rules_for_host_keys_are_kept() {
    let unknown = |printed: &str| settled(&SshSettings::default(), printed).unknown_keys;
    for (word, wanted) in [
        ("yes", UnknownKeys::Refuse),
        ("true", UnknownKeys::Refuse),
        ("accept-new", UnknownKeys::Accept),
        ("ask", UnknownKeys::Ask),
        ("no", UnknownKeys::Ask),
        ("false", UnknownKeys::Ask),
    ] {
        assert_eq!(unknown(&format!("stricthostkeychecking {word}\n")), wanted, "{word}");
    }
    assert_eq!(unknown(""), UnknownKeys::Ask);
    let revoked = |printed: &str| settled(&SshSettings::default(), printed).revoked_keys;
    assert_eq!(revoked("revokedhostkeys ~/.ssh/revoked\n"), Some("/home/ann/.ssh/revoked".into()));
    assert_eq!(revoked("revokedhostkeys none\n"), None);
}

#[test]
fn a_proxy_command_counts_unless_the_cluster_file_has_a_way() {
    let printed = "proxycommand nc -X 5 %h %p\n";
    assert_eq!(settled(&SshSettings::default(), printed).proxy.as_deref(), Some("nc -X 5 h 22"));
    for jump in ["none", "gate"] {
        assert_eq!(settled(&SshSettings { jump: Some(jump.into()), ..SshSettings::default() }, printed).proxy, None);
    }
}

#[test]
fn only_a_proxy_command_for_any_host_is_borrowed() {
    for (own, other, wanted) in [
        ("port 22", "proxycommand nc %h %p", Some("nc %h %p")),
        ("port 22", "proxycommand nc 10.0.0.1 22", None),
        ("proxyjump gate", "proxycommand nc %h %p", None),
        ("proxycommand own %h", "proxycommand nc %h %p", Some("own %h")),
    ] {
        let mut theirs = Client::parse(own);
        theirs.borrow_from(Client::parse(&format!("{other}\nhostkeyalias m1\ncontrolpath /m1")));
        assert_eq!(
            (theirs.one("proxycommand"), theirs.one("hostkeyalias"), theirs.one("controlpath")),
            (wanted, None, None)
        );
    }
}

#[test]
fn the_user_can_allow_a_longer_silence() {
    for (interval, count, wanted) in [(0, 3, 3), (1, 1, 3), (15, 4, 60), (15, 0, 3600)] {
        let printed = format!("serveraliveinterval {interval}\nserveralivecountmax {count}");
        assert_eq!(settled(&SshSettings::default(), &printed).keepalives, wanted, "{printed}");
    }
}

#[tokio::test]
async fn a_host_block_under_the_nodes_name_counts_when_it_leads_to_its_address() {
    let dir = tempfile::tempdir().unwrap();
    let script = dir.path().join("ssh");
    // Replaces `ssh -G`: the last argument is the host.
    let body = "for h; do :; done\ncase $h in master01) echo hostname ${MASTER01:-10.10.33.37}; echo user named ;; *) echo hostname $h; echo user other ;; esac\n";
    std::fs::write(&script, body).unwrap();
    let client = |extra: &str| Environment {
        ssh_client: Some(vec!["env".into(), extra.into(), "sh".into(), script.clone().into()]),
        ..env()
    };
    let same = resolved(&client("MASTER01=")).await;
    assert_eq!((same.user.as_str(), same.host.as_str()), ("named", "10.10.33.37"));
    let elsewhere = resolved(&client("MASTER01=192.0.2.9")).await;
    assert_eq!((elsewhere.user.as_str(), elsewhere.host.as_str()), ("other", "10.10.33.37"));
}

#[test]
fn bastions_are_parsed_as_openssh_writes_them() {
    let parse = |text: &str| parse_bastion(text, &SshSettings::default()).map(|(host, own)| (own.user, host, own.port));
    assert_eq!(parse("gate"), Some((None, "gate".into(), None)));
    assert_eq!(parse("ann@gate:2222"), Some((Some("ann".into()), "gate".into(), Some(2222))));
    assert_eq!(parse("[fd00::1]:22"), Some((None, "fd00::1".into(), Some(22))));
    assert_eq!(parse("fd00::1"), Some((None, "fd00::1".into(), None)));
    for bad in ["", "@gate", "gate:", "gate:ssh", "-oProxyCommand=x", "a b"] {
        assert!(parse(bad).is_none(), "{bad:?}");
    }
}
