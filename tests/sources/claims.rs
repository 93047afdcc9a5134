//! The manual says "real hosts" only where a lab test has passed in the release tier of the last release.

use regex::Regex;

use super::docs::{code, read};

const REAL_HOSTS: &str = "real hosts";

/// A lab test that shows some actions on the cluster in one row of the table.
struct Proof {
    /// Words that only this row has.
    row: &'static str,
    actions: &'static str,
    test: &'static str,
}

/// A cell with several proofs needs all of them.
const PROOFS: &[Proof] = &[
    Proof { row: "kubeadm 1.37", actions: "check renew add replace remove", test: "versions::kubeadm_1_37" },
    Proof { row: "kubeadm 1.37", actions: "restore", test: "identity::stories::a_single_master_of_1_37" },
    Proof {
        row: "kubeadm 1.36, etcd 3.6",
        actions: "check renew add replace remove restore",
        test: "kubeadm::is_checked_and_renewed_then_masters_are_added_removed_and_replaced",
    },
    Proof { row: "kubeadm 1.29", actions: "check renew add replace remove", test: "versions::kubeadm_1_29" },
    Proof { row: "kubeadm 1.29", actions: "check renew add replace remove", test: "versions::kubeadm_1_33" },
    Proof { row: "kubeadm 1.29", actions: "check renew add replace remove", test: "versions::kubeadm_1_34" },
    Proof { row: "kubeadm 1.24", actions: "check renew add replace remove", test: "versions::kubeadm_1_24" },
    Proof { row: "kubeadm 1.24", actions: "restore", test: "restore::stories::kubeadm_with_etcd_3_5" },
    Proof { row: "kubeadm 1.20", actions: "renew add replace remove", test: "versions::kubeadm_1_20" },
    Proof { row: "kubeadm 1.20", actions: "check restore", test: "restore::stories::kubeadm_with_etcd_3_4" },
    Proof {
        row: "external etcd",
        actions: "check renew add replace remove",
        test: "installers::stories::external_etcd_of_kubeadm",
    },
    Proof {
        row: "Kubernetes 1.20, etcd 3.4",
        actions: "check add",
        test: "kubernetes::three_masters_become_five_on_the_screens",
    },
    Proof { row: "Kubernetes 1.20, etcd 3.4", actions: "renew", test: "renew::hand_built_while_valid" },
    Proof {
        row: "Kubernetes 1.20, etcd 3.4",
        actions: "replace remove",
        test: "masters::one_run_replaces_a_dead_master_at_its_address_and_a_living_one",
    },
    Proof { row: "Kubernetes 1.20, etcd 3.4", actions: "restore", test: "restore::stories::hand_built_with_etcd_3_4" },
    Proof {
        row: "as units",
        actions: "renew add",
        test: "units::an_added_master_is_undone_and_certificates_are_renewed",
    },
    Proof {
        row: "as units",
        actions: "replace remove",
        test: "units::masters_change_with_containerd_units_and_dns_names",
    },
    Proof { row: "external etcd", actions: "restore", test: "installers::stories::external_etcd_is_restored" },
    Proof { row: "as units", actions: "check restore", test: "restore::stories::hand_built_with_etcd_3_6" },
    Proof { row: "etcd 3.2", actions: "check add", test: "kubernetes::three_masters_become_five_with_etcd_3_2" },
    Proof { row: "hand-built, etcd 3.5", actions: "check restore", test: "restore::stories::hand_built_with_etcd_3_5" },
    Proof {
        row: "kubespray",
        actions: "check replace",
        test: "installers::stories::the_first_master_of_kubespray_is_replaced",
    },
    Proof { row: "kubespray", actions: "renew add remove restore", test: "installers::stories::all_of_kubespray" },
    Proof {
        row: "kubeasz",
        actions: "check renew add replace remove restore",
        test: "installers::stories::all_of_kubeasz",
    },
];

/// The cells of the first table after a heading, including its head.
fn table<'p>(page: &'p str, heading: &str) -> Vec<Vec<&'p str>> {
    let lines = page.split_once(heading).unwrap().1.lines().skip_while(|line| !line.starts_with('|'));
    let rows = lines.take_while(|line| line.starts_with('|'));
    rows.map(|row| row.trim_matches('|').split('|').map(str::trim).collect()).collect()
}

/// The cells that claim more than a record shows.
fn unproven(table: &[Vec<&str>], record: &str) -> Vec<String> {
    let mut found = Vec::new();
    for row in table {
        for (action, _) in table[0].iter().zip(row).filter(|(_, cell)| cell.contains(REAL_HOSTS)) {
            let has_passed =
                |proof: &&Proof| record.lines().any(|line| line.split_whitespace().take(2).eq([proof.test, "passed"]));
            let proofs: Vec<_> =
                PROOFS.iter().filter(|proof| row[0].contains(proof.row) && proof.actions.contains(action)).collect();
            if proofs.is_empty() || !proofs.iter().all(has_passed) {
                found.push(format!("{}: {action}", row[0]));
            }
        }
    }
    found
}

#[test]
fn every_claim_of_real_hosts_has_a_recorded_pass() {
    let page = read("docs/compatibility.md");
    let table = table(&page, "## Tested clusters");
    for proof in PROOFS {
        assert_eq!(table.iter().filter(|row| row[0].contains(proof.row)).count(), 1, "rows with {:?}", proof.row);
    }
    let cells = unproven(&table, &read("tests/lab/record.txt"));
    assert!(cells.is_empty(), "run their tests with tests/lab/run --release, or weaken these cells: {cells:#?}");
}

#[test]
fn a_cell_claims_no_more_than_its_run_shows() {
    let table = [vec!["cluster", "add"], vec!["kubeasz", REAL_HOSTS], vec!["k3s", REAL_HOSTS]];
    let after = |run: &str| unproven(&table, &format!("installers::stories::all_of_kubeasz  {run}"));
    assert_eq!(after("passed  36ba000f  2026-12-27  600 s"), ["k3s: add"]);
    for run in ["FAILED  36ba000f  2026-12-27  600 s", ""] {
        assert_eq!(after(run), ["kubeasz: add", "k3s: add"]);
    }
}

/// A test with any other reason would run in no tier.
#[test]
fn each_ignored_test_names_its_tier() {
    let reasons = Regex::new(r#"#\[ignore(?: = "([^"]*)")?\]"#).unwrap();
    let code = code("tests");
    let attributes = code.lines().filter(|line| !line.trim_start().starts_with("//"));
    for found in attributes.filter_map(|line| reasons.captures(line)) {
        let reason = found.get(1).map_or("", |reason| reason.as_str());
        assert!(["gate", "release tier", "on request"].iter().any(|tier| reason.starts_with(tier)), "{}", &found[0]);
    }
}
