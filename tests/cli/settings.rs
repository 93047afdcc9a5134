//! The command lines of `banister config` and `banister encryption`, on their practice scenarios.

use super::shell::{Home, assert_has, exits};

#[test]
fn config_get_names_the_hosts_that_differ() {
    let out =
        exits(&Home::new(), "config get practice:manual-edits apiserver.max-requests-inflight kubelet.maxPods", 0).out;
    assert_has(&out, &["apiserver.max-requests-inflight=1200  # master03", "kubelet.maxPods=110\n"]);
}

#[test]
fn a_misspelled_setting_exits_with_a_suggestion() {
    let out =
        exits(&Home::new(), "config set practice:manual-edits apiserver.event-tll=2h --no-tui --auto-approve all", 4)
            .out;
    assert_has(&out, &["Did you mean apiserver.event-ttl?"]);
}

#[test]
fn encryption_status_counts_the_secrets_of_each_key() {
    assert_has(&exits(&Home::new(), "encryption status practice:old-key", 0).out, &["aescbc/key1"]);
}

#[test]
#[ignore = "gate"]
fn each_scenario_has_its_own_command() {
    for (scenario, words) in [
        ("manual-edits", "kubeadm's settings match"),
        ("plain-secrets", "every apiserver has read all secrets"),
        ("old-key", "every apiserver has read all secrets"),
    ] {
        assert_has(
            &exits(&Home::new(), &format!("practice {scenario} --fast --no-tui --auto-approve all"), 0).out,
            &[words],
        );
    }
}

#[test]
#[ignore = "gate"]
fn a_change_ends_with_what_was_verified() {
    for (line, words) in [
        ("config set practice:manual-edits --preset graceful-shutdown", "still serves requests"),
        ("config adopt practice:manual-edits --per-host", "--patches"),
    ] {
        let out = exits(&Home::new(), &format!("{line} --no-tui --auto-approve all"), 0).out;
        assert_has(out.split_once("[result]").unwrap().1, &[words]);
    }
}
