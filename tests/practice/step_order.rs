//! Snapshots of the steps of every procedure, with their hosts and phases, in the order in which they run.

use std::{fmt::Write as _, sync::Arc};

use banister::{
    cluster::Role,
    engine::{Outcome, Phase, PhasedStep},
    practice::{Fault, Scenario},
    procedures::{BackUp, Defrag, Goal, Masters, Renew, Task, Undo},
};

use super::restore::outage::{MASTERS, Outage, newest, until};
use crate::support::look::settings;

const LAYOUTS: [&str; 6] = ["etcd-3.4", "kubeadm", "production", "kubespray", "kubekey", "kubeasz"];

/// The steps of several cases, with one paragraph for each phase.
#[derive(Default)]
struct Listing(String);

impl Listing {
    async fn add(&mut self, case: &str, outage: &mut Outage, goal: impl Into<Goal>) {
        let session = outage.session();
        let checked = Box::pin(session.check()).await;
        let goal = goal.into();
        let goal = session.instead(&goal, &checked).unwrap_or(goal);
        let is_undo = goal.is_undo();
        let start = Box::pin(session.start(&Task::whole(goal), checked)).await;
        writeln!(self.0, "# {case}").unwrap();
        match start.prepared {
            Some(prepared) => {
                let steps = prepared.unwrap().steps;
                assert!(is_undo || steps.is_sorted_by_key(|step| step.phase.number), "{case}: the phases run backward");
                self.add_steps(&steps);
            }
            None => writeln!(self.0, "blocked by {}", start.checked.observed.blocking()[0].code.word()).unwrap(),
        }
    }

    fn add_steps(&mut self, steps: &[PhasedStep]) {
        for steps in steps.chunk_by(|one, next| one.phase == next.phase) {
            let ids: Vec<_> = steps.iter().map(|step| step.id().to_string()).collect();
            let phase = steps[0].phase;
            writeln!(self.0, "{} {} ({})", phase.number, phase.name, phase.title).unwrap();
            ids.chunks(4).for_each(|line| writeln!(self.0, "    {}", line.join(" ")).unwrap());
        }
    }

    fn assert_snapshot(&self, name: &str) {
        settings().bind(|| insta::assert_snapshot!(name, self.0));
    }
}

/// Three healthy masters, and a cluster file that also lists this number of empty hosts.
fn healthy(layout: &str, empty: usize) -> Outage {
    let mut scenario = Scenario { keys: 3, ..Scenario::find(layout).unwrap().unchanged() };
    for number in 4..4 + empty {
        let name = format!("master0{number}");
        let entry = serde_yaml::from_str(&format!("{{ name: {name}, address: 10.10.33.{} }}", 36 + number)).unwrap();
        scenario.cluster["masters"].as_sequence_mut().unwrap().push(entry);
        scenario.new.push(name);
    }
    Outage::of(&scenario)
}

fn remove_third_master(outage: &mut Outage) {
    let masters = &mut Arc::make_mut(&mut outage.file).masters;
    let mut old = masters.keep.remove(2);
    old.role = Role::Removed;
    masters.remove.push(old);
}

#[tokio::test(start_paused = true)]
async fn in_each_scenario() {
    let mut listing = Listing::default();
    for name in Scenario::names() {
        let outage = &mut Outage::of(&Scenario { keys: 3, ..Scenario::find(name).unwrap() });
        listing.add(&format!("{name}: apply"), outage, Masters).await;
        listing.add(&format!("{name}: renew"), outage, Renew::ALL).await;
        listing.add(&format!("{name}: backup"), outage, BackUp::default()).await;
        listing.add(&format!("{name}: defrag"), outage, Defrag::default()).await;
    }
    listing.assert_snapshot("steps_of_scenarios");
}

#[tokio::test(start_paused = true)]
async fn when_a_master_leaves() {
    let mut listing = Listing::default();
    for layout in LAYOUTS {
        for (verb, new) in [("remove", 0), ("replace", 1)] {
            let outage = &mut healthy(layout, new);
            remove_third_master(outage);
            listing.add(&format!("{layout}: {verb} a healthy master"), outage, Masters).await;
            outage.strike(&MASTERS[2..], |host| Fault::MemberDown { host });
            listing.add(&format!("{layout}: {verb} a broken master"), outage, Masters).await;
            outage.strike(&MASTERS[2..], |host| Fault::HostDown { host });
            listing.add(&format!("{layout}: {verb} a dead master"), outage, Masters).await;
        }
    }
    listing.assert_snapshot("steps_of_removals");
}

#[tokio::test(start_paused = true)]
async fn in_restores_and_their_undos() {
    let mut listing = Listing::default();
    for layout in LAYOUTS {
        let outage = &mut healthy(layout, 1);
        outage.run(Task::whole(BackUp::default())).await.ends(Outcome::Done);
        outage.lose_all_data();
        listing.add(&format!("{layout}: all data is lost"), outage, newest()).await;
        outage.lose_two();
        listing.add(&format!("{layout}: two masters are lost"), outage, newest()).await;
        outage.run(until("etcd", newest())).await.ends(Outcome::Done);
        listing.add(&format!("{layout}: continue the restore"), outage, newest()).await;
        listing.add(&format!("{layout}: undo the restore"), outage, Undo).await;
        outage.strike(&MASTERS[..1], |host| Fault::HostDown { host });
        listing.add(&format!("{layout}: all masters are lost"), outage, newest()).await;
    }
    listing.assert_snapshot("steps_of_restores");
}

#[tokio::test(start_paused = true)]
async fn in_other_undos() {
    let mut listing = Listing::default();
    for layout in ["etcd-3.4", "kubeadm"] {
        let outage = &mut healthy(layout, 1);
        outage.has_referee = false;
        for (name, goal) in [("apply", Goal::from(Masters)), ("renew", Renew::ALL.into())] {
            outage.run(Task::whole(goal)).await.ends(Outcome::Done);
            listing.add(&format!("{layout}: undo after {name}"), outage, Undo).await;
        }
    }
    listing.assert_snapshot("steps_of_undos");
}

#[tokio::test(start_paused = true)]
async fn the_replacement_of_a_broken_master_has_started_after_the_phase_start() {
    let outage = &mut healthy("etcd-3.4", 1);
    outage.has_referee = false;
    remove_third_master(outage);
    outage.strike(&MASTERS[2..], |host| Fault::MemberDown { host });
    outage.run(Task { goal: Masters.into(), stop_after: Some(Phase::START) }).await.ends(Outcome::Done);
    let on_new = outage.processes().into_iter().filter(|(host, _)| host.as_str() == "master04");
    assert_eq!((outage.voters(), on_new.count()), (3, 4));
}
