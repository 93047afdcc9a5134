//! From the first screen to a plan, and the training.

use std::sync::Arc;

use banister::{
    cluster::{EtcdRuns, HostName, Node, Role, file::Edit},
    engine::{Event, Pace},
    inspect::{
        Code, Finding, Severity,
        installer::{Advice, InventoryEdit, Verb},
    },
    practice::shell::{Document, Exchange},
    procedures::{Masters, history::Summary, offer::Intent},
    ui::{DrillMsg, DrillWish, Effect, Msg, Outline, Place},
};

use crate::{
    support::fixtures::{cluster, degraded, host, observed, outline},
    ui::screens::at,
};

#[test]
fn the_first_screen_continues_a_run_connects_and_has_the_total_score() {
    assert_eq!(at("start").types("\r").did(), [Effect::Open(Place::File("prod.yaml".into(), Some(Masters.into())))]);
    assert_eq!(
        at("start").types("3").send(Msg::Paste("10.0.0.1\n".into())).types("\r").did(),
        [Effect::Open(Place::Address("10.0.0.1".into()))]
    );
    assert_eq!(
        at("start").shows("2 of 3 solved").shows("185 points").types("7/stran\r\r").did(),
        [Effect::Open(Place::Drill("stranger".into()))]
    );
}

#[test]
fn a_dead_master_is_replaced_first_and_the_other_actions_say_so() {
    let mut cluster = cluster().as_it_is();
    let mut observed = observed(true);
    let mut layout = cluster.usual_layout().clone();
    layout.etcd.runs = EtcdRuns::StaticPod;
    cluster.layouts.set_usual(layout);
    observed.etcd = Ok(degraded());
    let mut seat = at("cluster");
    seat.send(Msg::Checked(Arc::new(cluster), Arc::new(observed), Summary::default()));
    assert_eq!(seat.types("2").shows("Add masters: blocked: start or replace master03 first").did(), []);
    seat.shows("recommended: master03").types("\rmaster06\r").shows("a short name and an IP address");
    let edit = Edit::adding("master06 10.0.0.6", Some(host("master03"))).unwrap();
    assert_eq!(seat.types(" 10.0.0.6\r").did(), [Effect::Plan(Intent { goal: Masters.into(), edit })]);
}

#[test]
fn the_cluster_view_has_the_findings_of_the_json_in_their_order() {
    let size = (119, 80);
    let page = crate::support::look::text(&crate::support::look::draw(&at("cluster-blocked").model, size));
    let json = banister::inspect::json::as_json(&cluster(), &observed(true), &[]);
    let places: Vec<_> =
        json["findings"].as_array().unwrap().iter().map(|f| page.find(f["what"].as_str().unwrap()).unwrap()).collect();
    assert!(places.len() == 3 && places.is_sorted(), "{page}");
    assert_eq!(page.matches("check failed").count(), 1, "{page}");
}

#[test]
fn only_a_plan_without_blockers_starts() {
    assert_eq!(at("plan").shows("11 steps, 7 prompts").types("\r").did(), [Effect::Start(Pace::Phase)]);
    assert_eq!(at("plan-blocked").types("\r").did(), []);
}

#[test]
fn the_help_runs_the_line_that_was_typed() {
    assert_eq!(at("cluster").types("?check ag\r").did(), [Effect::Check]);
}

#[test]
fn a_quiz_shows_the_commands_and_then_the_question() {
    let mut seat = at("quiz");
    assert_eq!(seat.shows("On a real host, type:").types("y").did(), []);
    seat.types("\r").shows("CHANGES QUORUM");
}

#[test]
fn a_drill_hides_the_findings_and_counts_wrong_answers_and_hints() {
    let mut seat = at("drill");
    seat.shows("85 of 100 points").types("\t\t").shows("findings are hidden");
    seat.types("\x1b5").shows("hint 1").send(Msg::Drill(DrillMsg::Cured));
    assert!(seat.shows("What happened").did().contains(&Effect::Score(75)));
    assert_eq!(at("drill").types("7").shows("no points").did(), []);
}

#[test]
fn an_emergency_is_one_key_away() {
    assert_eq!(at("start").types("5").did(), [Effect::Open(Place::Practice("all-expired".into()))]);
}

#[test]
fn enter_on_an_estimate_starts_only_a_complete_plan_without_news() {
    let mut warned = outline(false);
    warned.findings.push(Finding { code: Code::CertExpiresSoon, ..warned.findings[0].clone() });
    for (complete, effects) in
        [(outline(false), vec![Effect::Start(Pace::Phase)]), (outline(true), vec![]), (warned, vec![])]
    {
        let mut seat = at("plan-estimate");
        assert_eq!(seat.shows("Estimate: 11 steps").types("\r").shows("when the plan is complete").did(), []);
        assert_eq!(seat.send(Msg::Outline(Box::new(complete))).did(), effects);
    }
}

#[test]
fn a_dead_master_that_the_file_removes_has_its_row() {
    let mut cluster = cluster();
    let dead = cluster.masters.keep.remove(2);
    cluster.masters.remove.push(Node { role: Role::Removed, ..dead });
    let mut observed = observed(true);
    let member = &mut observed.etcd.as_mut().unwrap().members[2];
    member.host = None;
    member.status = Err("no route to host".into());
    let checked = Msg::Checked(Arc::new(cluster), Arc::new(observed), Summary::default());
    at("cluster").send(checked).shows("✗ master03  10.10.33.39  no response").shows("✓ node01");
}

#[test]
fn a_fix_names_the_line_of_the_menu_and_the_expiry_is_one_figure() {
    let mut observed = observed(false);
    observed.findings[0].remedy = Some(banister::inspect::Remedy::Renew);
    let certificate = observed.hosts[0].seen.as_mut().unwrap().certificates[0].cert.as_mut().unwrap();
    certificate.is_ca = true;
    certificate.not_after -= 1000 * 86_400;
    let mut seat = at("cluster");
    seat.send(Msg::Checked(Arc::new(cluster()), Arc::new(observed), Summary::default()));
    let page = seat.shows("Choose 4 “Renew certificates” below.").types("jjj").shows("▶ 4 Renew certificates").page();
    assert_eq!(page.matches("3649 days").count(), 4, "{page}");
}

#[tokio::test(start_paused = true)]
async fn a_full_etcd_gets_a_line_of_the_menu_with_the_cursor_and_fits_the_smallest_screen() {
    use crate::support::{harness::TestCluster, look};
    // Its file adds masters, which is recommended, too.
    let desk = TestCluster::new("kubeadm");
    desk.practice.with(|world| world.etcd.clusters.values_mut().for_each(|etcd| etcd.space.history = 1800 << 20));
    let checked = desk.look().await;
    let mut seat = at("cluster");
    seat.send(Msg::Checked(checked.cluster, checked.observed, Summary::default()));
    let page = look::text(&look::draw(&seat.model, (80, 24)));
    for part in ["87 % of its quota", "Choose 7 “Free up space in etcd”", "master03", "6 Apply", "▶ 7 Free up"] {
        assert!(page.contains(part), "{part}\n{page}");
    }
    assert_eq!(seat.types("\r").did(), [Effect::Plan(Intent::of(banister::procedures::Defrag::default()))]);
}

#[test]
fn the_advice_after_a_replacement_fits_the_smallest_screen() {
    let edit = |action, group: &str, host: &str, text: &str, line| InventoryEdit {
        action,
        group: group.into(),
        host: host.into(),
        text: text.into(),
        file: Some("/srv/inventory/prod/inventory.ini".into()),
        lines: Some([line, line]),
    };
    let edits = vec![
        edit(Verb::Delete, "all", "master1", "", 2),
        edit(Verb::Delete, "kube_control_plane", "master1", "", 7),
        edit(Verb::Append, "kube_control_plane", "master4", "master4 ansible_host=10.20.32.14 ip=10.20.32.14", 9),
        edit(Verb::Delete, "etcd", "master1", "", 12),
        edit(Verb::Set, "etcd", "master2", "etcd_member_name=etcd2", 13),
        edit(Verb::Set, "etcd", "master3", "etcd_member_name=etcd3", 14),
        edit(Verb::Append, "etcd", "master4", "master4 etcd_member_name=etcd4", 14),
    ];
    let notes = vec!["The first note.".into(), "The last note.".into()];
    let advice = Advice { installer: "kubespray".into(), why: "The reason.".into(), edits, notes };
    let mut seat = at("result");
    seat.send(Msg::Engine(Event::Inventory(advice.clone().into())));
    for line in advice.lines() {
        seat.shows(&line);
    }
}

#[test]
fn the_editor_saves_on_wq_and_a_begun_drill_needs_q_twice() {
    let document =
        |text: &str| Document { host: HostName::new("master01"), path: "/root/notes".into(), text: text.into() };
    let opened = DrillMsg::Typed { exchange: Exchange::default(), prompt: String::new(), document: Some(document("")) };
    let mut seat = at("drill-shell");
    let effects = seat.send(Msg::Drill(opened)).types("a: b\x1b:wq\r").did();
    assert!(effects.contains(&Effect::Drill(DrillWish::Save(document("a: b")))), "{effects:?}");
    assert!(!seat.types("\x1bq").shows("Press q again").did().contains(&Effect::Quit));
    assert!(seat.types("q").did().contains(&Effect::Quit));
}

#[test]
fn the_finding_that_prevents_an_early_start_is_on_the_screen() {
    let mut seat = at("plan");
    seat.send(Msg::Outline(Box::new(Outline { is_complete: false, ..outline(false) }))).types("\r");
    let mut complete = outline(false);
    complete.findings.push(Finding { severity: Severity::Warn, ..Finding::block(None, "a late warning", "", "") });
    assert_eq!(seat.send(Msg::Outline(Box::new(complete))).shows("Not started").shows("a late warning").did(), []);
}
