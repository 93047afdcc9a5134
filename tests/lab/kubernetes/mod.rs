//! The stories of a hand-built cluster, in which three masters become five. A blocker of a late step must stop the run before it
//! begins, a second run must have nothing to do, the report must contain no secret, and an undo must restore every setting.

mod outage;
mod report;
mod screens;
mod secrets;
mod sizes;
mod workers;

use std::collections::BTreeMap;

use crate::{
    banister::Desk,
    discover,
    hosts::{Lab, say},
    masters::APPLY,
    matrix::{KUBERNETES, ScaleOut},
    reader::Reader,
    results::{assert_desk_is_tidy, assert_nothing_left_by, differences},
    writer::Writer,
};

/// Only a step of the third phase compares the programs.
fn a_late_step_blocks_at_the_start(lab: &Lab) {
    let file = lab.cluster_file_of(4, "packages: preinstalled\n");
    let desk = Desk::new();
    for command in [&["check"][..], &["plan"], &APPLY] {
        desk.run(command, &file).with_code(4).saying("kubelet must be preinstalled");
    }
    assert_eq!(lab.on("master01", "ls -d /root/backup/banister-*; true"), "");
}

fn scales_out(lab: &Lab, desk: &Desk) {
    a_late_step_blocks_at_the_start(lab);
    screens::adds_two_masters(lab, desk);
    know_the_new_member(lab);
    report::names_all_and_no_secret(lab, desk);
    assert_desk_is_tidy(desk, &[]);
    assert_nothing_left_by(lab, desk, || desk.add_all(&lab.cluster_file(), "all"));
}

#[test]
#[ignore = "release tier"]
fn three_masters_become_five_on_the_screens() {
    scales_out(&Lab::kubernetes(3, 2, 2), &Desk::new());
}

/// Adds two masters without the terminal UI. etcd loses no write, and a second run has nothing to do.
fn becomes_five(lab: &Lab) {
    let desk = Desk::new();
    let writer = Writer::start(lab);
    desk.add_all(&lab.cluster_file(), "all").with_code(0);
    let acknowledged = writer.end();
    lab.check(5);
    acknowledged.assert_on_each(lab, &lab.all_masters());
    know_the_new_member(lab);
    assert_nothing_left_by(lab, &desk, || desk.add_all(&lab.cluster_file(), "all"));
}

/// It has one worker, because each host takes processor time from the five control planes.
#[test]
#[ignore = "release tier"]
fn three_masters_become_five() {
    becomes_five(&Lab::kubernetes(3, 2, 1));
}

/// The original runbook has this version of etcd.
#[test]
#[ignore = "release tier"]
fn three_masters_become_five_with_etcd_3_2() {
    becomes_five(&Lab::fresh(&["--kube", "--etcd", "3.2.20"]));
}

#[test]
#[ignore = "on request"]
fn five_masters_lose_two_for_a_while_and_become_three_again() {
    let lab = Lab::kubernetes(3, 2, 4);
    let desk = Desk::new();
    let pristine = settings(&lab);
    let proxies = workers::files(&lab);
    scales_out(&lab, &desk);
    workers::past_bad_ones(&lab, &proxies);
    workers::one_catches_up(&lab, &proxies);
    outage::two_of_five_down(&lab);
    is_undone(&lab, &desk, Writer::start(&lab), &pristine);
    discover::finds_settings_in_variables_and_files_named_after_the_host(&lab);
}

#[test]
#[ignore = "on request"]
fn after_an_undo_a_scale_out_with_faults_ends_like_the_first() {
    let lab = Lab::kubernetes(3, 2, 2);
    let desk = Desk::new();
    let pristine = settings(&lab);
    desk.add_all(&lab.cluster_file(), "all").with_code(0);
    lab.check(5);
    let complete = ScaleOut::Kubernetes.shape(&lab);
    is_undone(&lab, &desk, Writer::start(&lab), &pristine);

    // An undo keeps the backups; the comparison at the end is with a first scale-out.
    lab.all().iter().for_each(|h| drop(lab.on(&h.name, "rm -rf /root/backup")));
    let desk = Desk::new();
    let writer = Writer::start(&lab);
    ScaleOut::Kubernetes.strikes(&lab, &desk, KUBERNETES);
    ScaleOut::Kubernetes.finished(&lab, &desk, writer, &complete);
}

/// Calico's own settings list the last member, too.
fn know_the_new_member(lab: &Lab) {
    for host in lab.all_masters() {
        let newest = lab.new_masters[1].address;
        let files = "/etc/calico/calicoctl.cfg /etc/cni/net.d/10-calico.conflist";
        let found = lab.on(&host.name, &format!("grep --files-with-matches --fixed-strings {newest} {files} | wc -l"));
        assert_eq!(found, "2\n", "{}: calico's own settings do not know the last member", host.name);
    }
}

/// Undo, under a writer: three masters, as they were, nothing lost; then there is nothing to undo.
fn is_undone(lab: &Lab, desk: &Desk, writer: Writer, pristine: &BTreeMap<String, String>) {
    let file = lab.cluster_file();
    let undo = ["undo", "--no-tui", "--auto-approve", "all"];
    let reader = Reader::start(lab, "node01");
    desk.run(&undo, &file).with_code(0);
    reader.end();
    let acknowledged = writer.end();
    lab.check(3);
    let existing: Vec<_> = lab.masters.iter().collect();
    acknowledged.assert_on_each(lab, &existing);
    assert_eq!(differences(pristine, &settings(lab)), Vec::<String>::new(), "not as before");
    desk.run(&undo, &file).with_code(0).saying("nothing to do");
    desk.run(&["report"], &file).with_code(0).saying("`banister undo` has nothing to roll back");
    say("undone: three masters with their old settings");
}

/// Every setting that adding masters may change and an undo must restore, on every host: mode, owner and content of files,
/// the links of enabled units, users, names. Not the backups, and not what hosts keep for themselves: the last version of users and groups,
/// docker's own key, the mode that hostnamectl gives its file.
fn settings(lab: &Lab) -> BTreeMap<String, String> {
    let files = "find /etc /opt /root /usr/local /usr/bin/kube* /var/lib/calico /var/lib/cni /var/lib/kubelet/config.yaml \
        -path /root/backup -prune -o -path /etc/mtab -prune -o -path '/etc/*-' -prune -o -path /etc/docker/key.json -prune \
        -o -path /etc/hostname -prune -o ! -type d -printf '%p %m %u:%g %l\\n' \
        -type f -exec sha256sum {} + 2>/dev/null | sort";
    let rest = "systemctl is-active docker etcd firewalld kubelet; hostname; getent passwd";
    lab.all().iter().map(|h| (h.name.clone(), lab.on(&h.name, &format!("{files}; {rest}; true")))).collect()
}
