//! `banister san add` and `banister san remove`.

use std::collections::BTreeSet;

use super::story::Story;
use crate::hosts::{Host, Lab};

const NAME: &str = "extra.example.com";

/// It is outside the lab's network, because `lab check` allows only the masters' addresses from there.
const ADDRESS: &str = "192.0.2.10";

/// The SANs that a port of this master presents on a new connection.
pub fn served(lab: &Lab, master: &Host, port: u16) -> BTreeSet<String> {
    let script = format!(
        "openssl s_client {}:{port} </dev/null 2>/dev/null | openssl x509 -noout -ext subjectAltName",
        master.address
    );
    let output = lab.on(&master.name, &script);
    let entries = output.lines().skip(1).flat_map(|line| line.split(','));
    entries.filter_map(|entry| entry.split_once(':')).map(|(_, name)| name.trim().to_owned()).collect()
}

fn of_apiservers(lab: &Lab) -> Vec<BTreeSet<String>> {
    lab.masters.iter().map(|master| served(lab, master, 6443)).collect()
}

pub fn assert_added_on(lab: &Lab, master: &Host) {
    let names = served(lab, master, 6443);
    assert!(names.contains(NAME) && names.contains(ADDRESS), "{} lacks an added SAN: {names:?}", master.name);
}

/// Checks whether kubeadm would give the name to the next master, if the cluster uses kubeadm.
fn assert_configured(story: &Story, is_expected: bool) {
    let settings = story.kubectl("k -n kube-system get configmap kubeadm-config --ignore-not-found -o yaml");
    assert!(settings.is_empty() || settings.contains(NAME) == is_expected, "certSANs are wrong: {settings}");
}

pub fn are_added_without_a_restart(story: &Story) {
    let processes = story.on_masters("pidof kube-apiserver etcd");
    let mut expected = of_apiservers(&story.lab);
    for names in &mut expected {
        names.extend([NAME, ADDRESS].map(str::to_owned));
    }
    story.run(&["san", "add", NAME, ADDRESS]).with_code(0).saying(NAME);
    assert_eq!(of_apiservers(&story.lab), expected);
    assert_eq!(story.on_masters("pidof kube-apiserver etcd"), processes, "something has restarted");
    assert_configured(story, true);
}

pub fn are_removed_and_that_is_undone(story: &Story) {
    let before = of_apiservers(&story.lab);
    story.run(&["san", "remove", &story.lab.masters[0].address.to_string()]).with_code(4);

    let mut expected = before.clone();
    for names in &mut expected {
        assert!(names.remove(NAME), "run the part `san` first");
    }
    story.run(&["san", "remove", NAME]).with_code(0);
    assert_eq!(of_apiservers(&story.lab), expected);
    assert_configured(story, false);

    story.run(&["undo"]).with_code(0);
    assert_eq!(of_apiservers(&story.lab), before);
    assert_configured(story, true);
}
