//! The commands in the Markdown runbook work as they are printed.

use std::time::Duration;

use crate::{
    banister::Desk,
    hosts::{Lab, say, text, wait_for},
};

/// Commands that are typed into one shell.
struct Session {
    host: String,
    script: String,
}

/// The commands of the step with this title.
fn printed(runbook: &str, title: &str) -> Vec<Session> {
    let has_title = |section: &&str| section.lines().next().is_some_and(|heading| heading.ends_with(title));
    let section = runbook.split("\n### ").find(has_title).unwrap_or_else(|| panic!("no {title} in:\n{runbook}"));
    let fenced = section.lines().skip_while(|line| !line.ends_with("```console")).skip(1);
    let lines: Vec<_> =
        fenced.take_while(|line| !line.starts_with("```")).map(|line| line.split_once("$ ").expect(line)).collect();
    assert!(!lines.is_empty() && lines.iter().all(|(_, command)| !command.starts_with('#')), "{section}");
    let session = |same: &[(&str, &str)]| {
        let commands: Vec<_> = same.iter().map(|(_, command)| *command).collect();
        Session { host: same[0].0.into(), script: format!("set -eo pipefail\n{}", commands.join("\n")) }
    };
    lines.chunk_by(|a, b| a.0 == b.0).map(session).collect()
}

/// Runs the steps before the join. No flag stops a run there, so etcd fails to start, and the join is rolled back.
fn prepare_master04(lab: &Lab, desk: &Desk) {
    let dir = "/etc/systemd/system/etcd.service.d";
    let broken = r"[Service]\nExecStart=\nExecStart=/bin/false\nRestartSec=1\n";
    lab.on("master04", &format!("mkdir -p {dir} && printf '{broken}' >{dir}/broken.conf"));
    desk.add(&lab.cluster_file(), "all").with_code(1).saying("etcd.join@master04").saying("was rolled back");
    lab.on("master04", &format!("rm -r {dir} && systemctl daemon-reload && test ! -e /etc/etcd/etcd.conf"));
    assert_eq!(lab.members().0.len(), 3);
}

/// Lets root on master04 run `ssh master01`, as an operator can with agent forwarding.
fn allow_ssh(lab: &Lab) {
    let key =
        lab.on("master04", "ssh-keygen -q -t ed25519 -N '' -f /root/.ssh/id_ed25519 && cat /root/.ssh/id_ed25519.pub");
    lab.on("master01", &format!("echo '{}' >>/root/.ssh/authorized_keys", key.trim()));
    let config = format!("Host master01\nHostName {}\nStrictHostKeyChecking accept-new", lab.masters[0].address);
    lab.on("master04", &format!("umask 077; echo '{config}' >/root/.ssh/config"));
}

#[test]
#[ignore = "on request"]
fn the_printed_commands_join_a_member() {
    let lab = Lab::up("3.4.23");
    let desk = Desk::new();
    let runbook = desk.run(&["plan", "--stop-after", "etcd", "-o", "markdown"], &lab.cluster_file()).with_code(0).said;
    let steps = ["Join master04 to etcd", "Promote master04 to voter"].map(|title| printed(&runbook, title));
    prepare_master04(&lab, &desk);
    allow_ssh(&lab);

    for (sessions, learners) in steps.iter().zip([1, 0]) {
        for Session { host, script } in sessions {
            say(format!("{host}: {script}"));
            // etcd refuses a change right after another one, and a promotion until the learner is in sync.
            wait_for("the printed commands", Duration::from_secs(30), || {
                let out = lab.try_on(host, script);
                out.status.success().then_some(()).ok_or_else(|| text(&out.stderr))
            });
        }
        wait_for("master04 in the member list", Duration::from_mins(1), || {
            let seen = lab.members();
            let has_joined = seen.0 == ["master01", "master02", "master03", "master04"] && seen.1 == learners;
            has_joined.then_some(()).ok_or_else(|| format!("{seen:?}"))
        });
    }
    lab.etcdctl_on(&lab.new_masters[0], &["endpoint", "health"]);
    assert_eq!(lab.on("master04", "systemctl is-enabled etcd"), "enabled\n");
}
