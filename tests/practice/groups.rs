//! Questions for several steps, as an operator at a screen gets them.

use std::sync::{Arc, Mutex};

use async_trait::async_trait;
use banister::{
    engine::{
        Confirmed, Operator,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
        questions::{Style, foresee},
        run_log::Record,
    },
    remote::script::lock::{self, Lock},
};

use crate::support::harness::TestCluster;

/// Answers each question with `Y`, with `y` or not at all.
struct Person<F>(F, Mutex<Vec<ConfirmRequest>>);

#[async_trait]
impl<F: Fn(&ConfirmRequest) -> Option<bool> + Send + Sync> Operator for Person<F> {
    fn style(&self) -> Style {
        Style::Groups
    }

    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        self.1.lock().unwrap().push(request.clone());
        Some(
            Confirmed::by_operator(&request, request.type_this.as_deref().unwrap_or_default())?
                .with_further(self.0(&request)?),
        )
    }

    async fn failed(&self, failure: Failure) -> Choice {
        panic!("{failure:?}")
    }

    async fn take_over(&self, _: Lock) -> bool {
        false
    }
}

async fn run(
    desk: &TestCluster,
    answer: impl Fn(&ConfirmRequest) -> Option<bool> + Send + Sync + 'static,
) -> (Outcome, Vec<ConfirmRequest>) {
    let (prepared, steps) = desk.steps().await;
    let person = Arc::new(Person(answer, Mutex::default()));
    let mut engine = desk.engine(&prepared, Choice::Stop, tokio::sync::mpsc::unbounded_channel().0);
    engine.operator = person.clone();
    (engine.run(&steps).await.outcome, person.1.lock().unwrap().clone())
}

/// How the plans changed after their approval.
fn changes(asked: &[ConfirmRequest]) -> String {
    let diff = |pair: &[ConfirmRequest]| {
        let shown = pair[0].with.iter().chain(&pair[0].further).find(|later| later.step == pair[1].step);
        let [old, new] =
            [shown.map_or(&pair[0].plan, |later| &later.plan), &pair[1].plan].map(|plan| format!("{plan:#?}"));
        format!("{}\n{}", pair[1].step, similar::TextDiff::from_lines(&old, &new).unified_diff().context_radius(0))
    };
    asked.windows(2).filter(|pair| pair[1].changed).map(diff).collect()
}

async fn asks_as_planned(scenario: &str) {
    let desk = TestCluster::new(scenario);
    let mut planned = foresee(&desk.steps().await.1, Style::Groups, &|_| ()).await;
    planned.retain(|step| step.question.is_some());
    planned.dedup_by_key(|step| step.question);
    let (outcome, asked) = run(&desk, |_| Some(false)).await;
    let names: Vec<_> = asked.iter().map(|request| request.step.to_string()).collect();
    assert_eq!(names, planned.iter().map(|step| step.info.id.to_string()).collect::<Vec<_>>(), "{}", changes(&asked));
    assert!(outcome == Outcome::Done && asked.len() <= 16, "{names:?}");
    let plans = asked.iter().flat_map(|request| request.with.iter().map(|later| &later.plan).chain([&request.plan]));
    for undo in plans.map(|plan| &plan.undo).filter(|undo| !undo.actions.is_empty()) {
        assert!(!["never", "cannot", "not possible"].iter().any(|word| undo.until.contains(word)), "{}", undo.until);
    }
}

#[tokio::test(start_paused = true)]
async fn three_masters_become_five_with_the_questions_of_the_plan() {
    asks_as_planned("etcd-3.4").await;
}

#[tokio::test(start_paused = true)]
async fn kubeadm_adds_and_replaces_with_the_questions_of_the_plan() {
    asks_as_planned("kubeadm").await;
    asks_as_planned("dead-master").await;
}

#[tokio::test(start_paused = true)]
async fn capital_y_ends_before_a_restart_and_a_file_changed_by_hand_asks_again() {
    let desk = TestCluster::new("etcd-3.3");
    let practice = desk.practice.clone();
    let file = format!("master01:{}", desk.cluster().usual_layout().kube.openssl_conf().display());
    let (_, asked) = run(&desk, move |request| {
        if request.step.kind == "etcd.conf" {
            practice.write_text(&file, &format!("# by hand\n{}", practice.read_text(&file).unwrap())).unwrap();
        }
        (request.step.kind != "kube.pki").then_some(true)
    })
    .await;
    let names = asked.iter().map(|request| format!("{}{}", request.step, if request.changed { "!" } else { "" }));
    let expected = "backup.files etcd.certs@master02 etcd.join@master04 etcd.new-master-certs@master05 etcd.join@master05 etcd.conf \
        apiserver.openssl! apiserver.rollout@master01 kube.pki@master04";
    assert_eq!(names.collect::<Vec<_>>().join(" "), expected, "{}", changes(&asked));
    let is_marked = |record: &Record| matches!(record, Record::Intent { confirmed_by, .. } if confirmed_by == "operator with Y at step 16");
    assert_eq!(desk.run_log().iter().filter(|line| is_marked(&line.record)).count(), 8);
}

#[tokio::test(start_paused = true)]
async fn not_even_the_lock_is_written_before_the_first_approval() {
    let desk = Arc::new(TestCluster::new("etcd-3.4"));
    let before = desk.state();
    let same = desk.clone();
    let (_, asked) = run(&desk, move |request| {
        let is_first = request.step.kind == "backup.files";
        assert_eq!(same.state() == before, is_first);
        assert_eq!(same.host("master01", |host| host.files.text(lock::PATH).is_none()), is_first);
        is_first.then_some(false)
    })
    .await;
    assert_eq!(asked.len(), 2);
}
