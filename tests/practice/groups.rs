//! Questions for several steps, as an operator at a screen gets them.

use std::{
    path::PathBuf,
    sync::{
        Arc, Mutex,
        atomic::{AtomicBool, Ordering},
    },
};

use async_trait::async_trait;
use banister::{
    engine::{
        Confirmed, Event, Operator, Pace, Phase, PlanView, Risk, StepId,
        confirm::{Choice, ConfirmRequest, Failure},
        event::Outcome,
        questions::{Foreseen, Style, foresee, sketch},
        run_log::Record,
        texts,
    },
    pki::{CertInfo, PrivateKey, Reissue, San, reissue, with_added},
    practice::Scenario,
    procedures::{Prepared, Undo},
    remote::script::lock::{self, Lock},
};

use super::remove;
use crate::support::sample::sample;
use crate::support::{
    harness::{RENEWAL_DATE, SPEED, TestCluster},
    questions::assert_all_fit,
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum Answer {
    Yes,
    Stop,
    /// Changes the pace at the prompt.
    Switch(Pace),
}

impl From<bool> for Answer {
    fn from(approves: bool) -> Self {
        if approves { Self::Yes } else { Self::Stop }
    }
}

struct Person<F> {
    answer: F,
    pace: Mutex<Pace>,
    pause: AtomicBool,
    asked: Mutex<Vec<ConfirmRequest>>,
}

impl<F: Fn(&ConfirmRequest) -> Answer> Person<F> {
    fn new(pace: Pace, answer: F) -> Arc<Self> {
        Arc::new(Self { answer, pace: pace.into(), pause: false.into(), asked: Mutex::default() })
    }
}

#[async_trait]
impl<F: Fn(&ConfirmRequest) -> Answer + Send + Sync> Operator for Person<F> {
    fn style(&self) -> Style {
        Style::Prompts(*self.pace.lock().unwrap())
    }

    fn take_pause(&self) -> bool {
        self.pause.swap(false, Ordering::SeqCst)
    }

    async fn confirm(&self, request: ConfirmRequest) -> Option<Confirmed> {
        self.asked.lock().unwrap().push(request.clone());
        match (self.answer)(&request) {
            Answer::Yes => Confirmed::by_operator(&request, request.type_this.as_deref().unwrap_or_default()),
            Answer::Stop => None,
            Answer::Switch(pace) => {
                *self.pace.lock().unwrap() = pace;
                self.pause.store(true, Ordering::SeqCst);
                None
            }
        }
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
    prepared: &Prepared,
    pace: Pace,
    answer: impl Fn(&ConfirmRequest) -> Answer + Send + Sync + 'static,
) -> (Outcome, Vec<ConfirmRequest>) {
    let person = Person::new(pace, answer);
    let mut engine = desk.engine(prepared, Choice::Stop, tokio::sync::mpsc::unbounded_channel().0);
    engine.operator = person.clone();
    (engine.run(&prepared.steps).await.outcome, person.asked.lock().unwrap().clone())
}

/// How the plans changed after their approval.
fn changes(asked: &[ConfirmRequest]) -> String {
    let diff = |pair: &[ConfirmRequest]| {
        let shown = pair[0].with.iter().find(|later| later.step == pair[1].step);
        let [old, new] =
            [shown.map_or(&pair[0].plan, |later| &later.plan), &pair[1].plan].map(|plan| format!("{plan:#?}"));
        format!("{}\n{}", pair[1].step, similar::TextDiff::from_lines(&old, &new).unified_diff().context_radius(0))
    };
    asked.windows(2).filter(|pair| pair[1].changed).map(diff).collect()
}

/// The step at which each question is asked.
fn first_steps(mut steps: Vec<Foreseen>, pace: Pace) -> Vec<String> {
    steps.retain(|step| step.question.is_some());
    steps.dedup_by_key(|step| step.question.map(|number| number.at(pace)));
    steps.iter().map(|step| step.info.id.to_string()).collect()
}

fn assert_true_labels(step: &StepId, plan: &PlanView) {
    let denies_undo = ["never", "cannot", "not possible"].iter().any(|word| plan.undo.until.contains(word));
    let is_typed = plan.risk == Risk::Quorum || (plan.risk == Risk::Disruptive && plan.word.is_some());
    assert!(!denies_undo || (plan.undo.actions.is_empty() && is_typed), "{step}");
    if let Some(unavailable) = &plan.unavailable {
        let is_undo = unavailable.starts_with("services that this step changed");
        assert!(!unavailable.starts_with("nothing"), "{step}");
        assert!(is_undo || texts::text(step.kind).interrupts.is_some(), "{step}");
    }
}

/// The questions of a whole run with `y`, and its phases.
struct Asked {
    questions: Vec<ConfirmRequest>,
    /// Of the questions, at 80×24.
    pages: Vec<String>,
    phases: Vec<&'static str>,
}

async fn asks_as_planned(desk: &TestCluster, prepared: &Prepared, pace: Pace) -> Asked {
    let planned = first_steps(foresee(&prepared.steps, &|_| ()).await, pace);
    let dependent = prepared.steps.iter().filter(|step| step.follows());
    let dependent: Vec<_> = dependent.map(|step| step.id().to_string()).collect();
    let (outcome, questions) = run(desk, prepared, pace, |_| Answer::Yes).await;
    let names: Vec<_> = questions.iter().map(|request| request.step.to_string()).collect();
    // A step that depends on earlier results can turn out to have no work. Its prompt is then dropped, or begins a step later.
    assert!(names.len() <= planned.len(), "{names:?} instead of {planned:?}\n{}", changes(&questions));
    for name in planned.iter().filter(|name| !names.contains(name)) {
        assert!(dependent.contains(name), "no prompt at {name}: {names:?}");
    }
    assert_eq!(outcome, Outcome::Done);
    assert!(first_steps(sketch(&prepared.steps), pace).len() >= names.len());
    assert!(questions[0].with.iter().all(|later| later.plan.risk <= questions[0].risk));
    let phase = |id: &StepId| prepared.steps.iter().find(|step| step.id() == *id).unwrap().phase.title;
    for request in &questions {
        assert_true_labels(&request.step, &request.plan);
        assert_eq!(request.type_this.is_some(), request.risk == Risk::Quorum || request.plan.word.is_some());
        for later in &request.with {
            assert_true_labels(&later.step, &later.plan);
            let is_calm = later.plan.unavailable.is_none() || later.step.kind == request.step.kind;
            let fits_phase = pace == Pace::Phase && is_calm && phase(&later.step) == phase(&request.step);
            assert!(pace == Pace::Quick || fits_phase, "{} is approved with {}", later.step, request.step);
            assert!(request.risk.max(later.plan.risk) < Risk::Quorum);
        }
    }
    let mut phases: Vec<_> = prepared.steps.iter().map(|step| step.phase.title).collect();
    phases.dedup();
    Asked { pages: assert_all_fit(prepared, &questions), questions, phases }
}

async fn apply(pace: Pace, scenario: &Scenario) -> Asked {
    let desk = TestCluster::of(scenario, SPEED);
    asks_as_planned(&desk, &desk.steps().await.0, pace).await
}

fn expired(name: &str) -> TestCluster {
    TestCluster::of(&Scenario { certificates_last: Some(365), ..healthy(name) }, SPEED)
}

fn small(name: &str) -> Scenario {
    Scenario { keys: 4, ..Scenario::find(name).unwrap() }
}

/// master03 is alive, and stays.
fn healthy(name: &str) -> Scenario {
    let mut scenario = Scenario { faults: Vec::new(), ..small(name) };
    scenario.cluster["masters"][2]["remove"] = false.into();
    scenario
}

fn with_fifth_master(mut scenario: Scenario) -> Scenario {
    let master = serde_yaml::from_str("{ name: master05, address: 10.10.33.41 }").unwrap();
    scenario.cluster["masters"].as_sequence_mut().unwrap().push(master);
    scenario.new.push("master05".into());
    scenario
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn three_hand_built_masters_become_five_with_five_questions() {
    assert_eq!(apply(Pace::Quick, &small("etcd-3.4")).await.questions.len(), 5);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn three_masters_of_kubeadm_become_five_with_five_questions() {
    for name in sample(["kubeadm", "production"]) {
        assert_eq!(apply(Pace::Quick, &with_fifth_master(healthy(name))).await.questions.len(), 5, "{name}");
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_dead_master_of_kubeadm_is_replaced_with_five_questions() {
    for name in ["dead-master", "production"] {
        let Asked { questions, pages, phases } = apply(Pace::Quick, &small(name)).await;
        assert_eq!(questions.len(), 5, "{name}");
        assert_eq!(phases[..4], ["Back up", "Prepare", "Remove", "Add"]);
        let removal = &questions[1].plan;
        assert!(pages[0].contains("master01-02"), "{}", pages[0]);
        assert!(
            pages[1].contains("╭ Is master03 powered off? ") && pages[1].contains("! approve this only"),
            "{}",
            pages[1]
        );
        assert!(pages[1].contains("! This cannot be rolled back"), "{}", pages[1]);
        assert!(!PlanView { condition: None, ..(**removal).clone() }.covers(removal));
    }
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_dead_hand_built_master_is_replaced_with_five_questions() {
    let Asked { questions, phases, .. } = apply(Pace::Quick, &remove::scenario(true)).await;
    assert_eq!(questions.len(), 5);
    assert_eq!(phases, ["Back up", "Prepare", "Remove", "Add", "Clean up", "Verify"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn kubespray_asks_as_planned() {
    apply(Pace::Phase, &Scenario::find("kubespray").unwrap()).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn kubeasz_asks_as_planned() {
    apply(Pace::Phase, &Scenario::find("kubeasz").unwrap()).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn kubekey_asks_as_planned() {
    apply(Pace::Step, &Scenario::find("kubekey").unwrap()).await;
}

#[tokio::test(start_paused = true)]
async fn external_etcd_asks_as_planned() {
    apply(Pace::Phase, &Scenario::find("external-etcd").unwrap()).await;
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_living_master_is_replaced_with_the_questions_of_the_plan() {
    let asked = apply(Pace::Phase, &Scenario { faults: Vec::new(), ..small("production") }).await;
    assert_eq!(asked.phases, ["Back up", "Prepare", "Add", "Remove", "Verify"]);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn an_expired_cluster_is_renewed_with_three_questions() {
    for name in ["all-expired", "production"] {
        let desk = expired(name);
        let Asked { questions, pages, phases } =
            asks_as_planned(&desk, &desk.renewal(Some(30), RENEWAL_DATE).await, Pace::Quick).await;
        assert_eq!(questions.len(), 3, "{name}");
        assert_eq!(phases, ["Back up", "Renew", "Restart", "Snapshot", "Verify"]);
        assert!(!questions[0].plan.actions[0].title.contains("etcd.service"));
        assert_eq!(questions[0].with[0].plan.undo.actions, []);
        assert!(!pages[0].contains("reversible"), "{}", pages[0]);
    }
}

#[tokio::test(start_paused = true)]
async fn calico_adds_no_question_to_the_renewal_of_an_expired_cluster() {
    let desk = expired("etcd-3.4");
    let mut prepared = desk.renewal(Some(30), RENEWAL_DATE).await;
    // It would report the front proxy's certificate: no host of this scenario has the key of that CA.
    prepared.steps.retain(|step| step.about().kind != "certs.verify");
    let questions = asks_as_planned(&desk, &prepared, Pace::Quick).await.questions;
    assert_eq!(questions.len(), 3);
    assert!(questions[0].plan.actions[0].title.contains("etcd.service"));
    assert!(questions[2].with.iter().any(|later| later.step.kind == "calico.pods"));
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn a_file_changed_by_hand_asks_again_and_an_undo_has_the_same_paces() {
    let desk = TestCluster::new("etcd-3.3");
    let practice = desk.practice.clone();
    let file = format!("master01:{}", desk.cluster().usual_layout().kube.openssl_conf().display());
    let (_, asked) = run(&desk, &desk.steps().await.0, Pace::Quick, move |request| {
        if request.step.kind == "etcd.conf" {
            practice.write_text(&file, &format!("# by hand\n{}", practice.read_text(&file).unwrap())).unwrap();
        }
        (!request.changed).into()
    })
    .await;
    let names = asked.iter().map(|request| format!("{}{}", request.step, if request.changed { "!" } else { "" }));
    let expected = "backup.files etcd.join@master04 etcd.new-master-certs@master05 etcd.join@master05 etcd.conf apiserver.openssl!";
    assert_eq!(names.collect::<Vec<_>>().join(" "), expected, "{}", changes(&asked));
    let is_marked = |record: &Record| matches!(record, Record::Intent { confirmed_by, .. } if confirmed_by == "operator with y at step 16");
    assert_eq!(desk.run_log().iter().filter(|line| is_marked(&line.record)).count(), 8);

    let undo = desk.prepare(Undo, desk.look().await).await;
    let (_, asked) = run(&desk, &undo, Pace::Quick, |request| (request.risk < Risk::Quorum).into()).await;
    assert_eq!(asked.iter().map(|request| request.step.kind).collect::<Vec<_>>(), ["kube.kubelet", "etcd.join"]);
    assert!(asked[0].with.len() > 1 && asked[0].plan.unavailable.is_none());
}

#[tokio::test(start_paused = true)]
async fn the_approved_copy_of_a_certificate_holds_for_no_other_source() {
    let desk = TestCluster::of(&small("etcd-3.4"), SPEED);
    let mut prepared = desk.steps().await.0;
    let at = prepared.steps.iter().position(|step| step.about().kind == "apiserver.rollout").unwrap();
    let rollout = prepared.steps.split_off(at).remove(0);
    let kube = &prepared.cx.layout(prepared.cx.source()).kube;
    let source = format!("master01:{}", kube.issued_cert().display());
    let target = format!("master01:{}", kube.pki.join("apiserver.pem").display());
    let old = desk.practice.read_text(&target).unwrap();
    let shown = rollout.preview().await.unwrap().view;
    assert_eq!(run(&desk, &prepared, Pace::Quick, |_| Answer::Yes).await.0, Outcome::Done);
    assert!(shown.covers(&rollout.preview().await.unwrap().view));

    let read = |path: PathBuf| desk.practice.read_text(&format!("master01:{}", path.display())).unwrap();
    let signed = read(kube.issued_cert());
    let cert = CertInfo::from_pem(signed.as_bytes()).unwrap();
    let ca = read(kube.issuing_ca());
    let ca_key = PrivateKey::from_pem(read(kube.issuing_ca_key()).as_bytes()).unwrap();
    let same = || Reissue {
        cert: signed.as_bytes(),
        ca: ca.as_bytes(),
        ca_key: &ca_key,
        sans: &cert.sans,
        new_key: None,
        common_name: None,
        changes_ca: false,
        lifetime_days: None,
        now: jiff::Timestamp::now().as_second(),
    };
    let more_sans = with_added(&cert.sans, &[San::Dns("other.example".into())]);
    let other_key = PrivateKey::generate_like(&cert).unwrap();
    let mut unsigned = cert.clone();
    *unsigned.der.last_mut().unwrap() ^= 1;
    for (what, swapped) in [
        ("SANs", reissue(&Reissue { sans: &more_sans, ..same() }).unwrap().pem),
        ("key", reissue(&Reissue { new_key: Some(other_key.public_key_der()), ..same() }).unwrap().pem),
        ("signature", unsigned.to_pem()),
    ] {
        desk.practice.write_text(&source, &swapped).unwrap();
        assert!(!shown.covers(&rollout.preview().await.unwrap().view), "{what}");
    }

    desk.practice.write_text(&source, &old).unwrap();
    let ran = desk.run_through(&prepared, &[rollout], Choice::Stop, Phase::WORKERS).await;
    assert!(ran.why.contains("was not copied"), "{}", ran.why);
    assert_eq!(desk.practice.read_text(&target).unwrap(), old);
}

#[tokio::test(start_paused = true)]
async fn not_even_the_lock_is_written_before_the_first_approval() {
    let desk = Arc::new(TestCluster::new("etcd-3.4"));
    let before = desk.state();
    let same = desk.clone();
    let (_, asked) = run(&desk, &desk.steps().await.0, Pace::Quick, move |request| {
        let is_first = request.step.kind == "backup.files";
        assert_eq!(same.state() == before, is_first);
        assert_eq!(same.host("master01", |host| host.files.text(lock::PATH).is_none()), is_first);
        is_first.into()
    })
    .await;
    assert_eq!(asked.len(), 2);
}

#[tokio::test(start_paused = true)]
#[ignore = "gate"]
async fn the_phase_pace_confirms_a_rolling_restart_once_and_so_does_its_undo() {
    let desk = TestCluster::of(&small("etcd-3.4"), SPEED);
    let change = asks_as_planned(&desk, &desk.steps().await.0, Pace::Phase).await;
    let undo = asks_as_planned(&desk, &desk.prepare(Undo, desk.look().await).await, Pace::Phase).await;
    assert!(change.pages[1].contains("firewalld"), "{}", change.pages[1]);
    for asked in [change, undo] {
        let kinds: Vec<_> = asked.questions.iter().map(|request| request.step.kind).collect();
        assert_eq!(kinds.iter().filter(|kind| **kind == "apiserver.rollout").count(), 1, "{kinds:?}");
        assert!((8..=15).contains(&kinds.len()), "{kinds:?}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_new_pace_asks_the_same_step_again_and_a_pause_withdraws_the_later_approvals() {
    let desk = TestCluster::of(&small("etcd-3.4"), SPEED);
    let prepared = desk.steps().await.0;
    let person = Person::new(Pace::Step, |request| match request.pace {
        Pace::Step => Answer::Switch(Pace::Quick),
        _ => (request.step.kind == "backup.files").into(),
    });
    let (events, mut arriving) = tokio::sync::mpsc::unbounded_channel();
    let mut engine = desk.engine(&prepared, Choice::Stop, events);
    engine.operator = person.clone();
    let pause_in_the_first_step = async {
        while !matches!(arriving.recv().await.unwrap(), Event::ActionStarted(..) | Event::Finished(..)) {}
        person.pause.store(true, Ordering::SeqCst);
    };
    let (ending, ()) = tokio::join!(Box::pin(engine.run(&prepared.steps)), pause_in_the_first_step);
    assert_eq!(ending.outcome, Outcome::Stopped);
    let asked: Vec<_> = person.asked.lock().unwrap().iter().map(|one| (one.step.kind, one.with.is_empty())).collect();
    assert_eq!(asked, [("backup.files", true), ("backup.files", false), ("backup.snapshot", false)]);
    assert_eq!(desk.run_log().iter().filter(|line| matches!(line.record, Record::Intent { .. })).count(), 1);
}
