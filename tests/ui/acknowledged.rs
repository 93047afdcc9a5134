//! Acknowledged warnings in the cluster view, and which findings an entry covers.

use std::{path::Path, sync::Arc};

use banister::{
    cluster::{Acknowledgement, Cluster, file},
    inspect::{Code, Finding, Observed, Severity, acknowledged},
    procedures::history::Summary,
    ui::Msg,
};
use jiff::civil::date;

use crate::{
    support::fixtures::{cluster, host, observed},
    ui::small::small,
};

fn acknowledging(name: &str) -> Cluster {
    let (host, reason, until) = (Some(host(name)), "Ann's: OPS-412".into(), date(2999, 12, 31));
    Cluster { acknowledgements: vec![Acknowledgement { code: Code::HostClock, host, reason, until }], ..cluster() }
}

fn warning(name: &str) -> Finding {
    let finding = Finding::block(Some(&host(name)), "late", "The impact.", "The fix.");
    Finding { code: Code::HostClock, severity: Severity::Warn, ..finding }
}

#[test]
fn the_cluster_view_shows_an_acknowledged_warning_as_a_note() {
    let observed = Observed { findings: vec![warning("master01")], ..observed(false) };
    let mut seat = small("cluster-blocked");
    seat.send(Msg::Checked(Arc::new(acknowledging("master01")), Arc::new(observed), Summary::default()));
    seat.has_row(&["No blockers, no warnings"]).has_row(&["acknowledged until 2999-12-31"]).has_row(&["OPS-412"]);
}

#[test]
fn an_acknowledgement_covers_its_host_through_its_last_day() {
    let cluster = acknowledging("master01");
    let warned_at = |time: &str| {
        let now = time.parse::<jiff::Timestamp>().unwrap().as_second();
        let all = acknowledged::apply(&cluster, &[warning("master01"), warning("master02")], now);
        all.into_iter().filter(|one| one.severity == Severity::Warn).filter_map(|one| one.host).collect::<Vec<_>>()
    };
    assert_eq!(warned_at("2999-12-31T23:59:59Z"), [host("master02")]);
    assert_eq!(warned_at("3000-01-01T00:00:00Z"), [host("master01"), host("master02")]);
}

#[test]
fn a_written_cluster_file_keeps_its_acknowledgements() {
    let cluster = acknowledging("master01");
    let read = file::parse(&file::write(&cluster), Path::new("c.yaml"), None).unwrap();
    assert_eq!(read.acknowledgements, cluster.acknowledgements);
}
