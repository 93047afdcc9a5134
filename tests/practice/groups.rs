//! Questions for several steps, as an operator at a screen gets them.

use std::{
    path::PathBuf,
    sync::{Arc, Mutex},
};

use async_trait::async_trait;
use banister::{
    engine::{
        Confirmed, Operator, Phase, PlanView, Risk, StepId,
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
use crate::support::{
    harness::{RENEWAL_DATE, SPEED, TestCluster},
    questions::assert_all_fit,
};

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
    prepared: &Prepared,
    answer: impl Fn(&ConfirmRequest) -> Option<bool> + Send + Sync + 'static,
) -> (Outcome, Vec<ConfirmRequest>) {
    let person = Arc::new(Person(answer, Mutex::default()));
    let mut engine = desk.engine(prepared, Choice::Stop, tokio::sync::mpsc::unbounded_channel().0);
    engine.operator = person.clone();
    (engine.run(&prepared.steps).await.outcome, person.1.lock().unwrap().clone())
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

/// The step at which each question is asked.
fn first_steps(mut steps: Vec<Foreseen>) -> Vec<String> {
    steps.retain(|step| step.question.is_some());
    steps.dedup_by_key(|step| step.question);
    steps.iter().map(|step| step.info.id.to_string()).collect()
}

fn assert_true_labels(step: &StepId, plan: &PlanView) {
    let denies_undo = ["never", "cannot", "not possible"].iter().any(|word| plan.undo.until.contains(word));
    assert!(!denies_undo || (plan.undo.actions.is_empty() && plan.risk == Risk::Quorum), "{step}");
    if let Some(unavailable) = &plan.unavailable {
        assert!(!unavailable.starts_with("nothing") && texts::text(step.kind).interrupts.is_some(), "{step}");
    }
}

/// The questions of a whole run with `y`, and its phases.
struct Asked {
    questions: Vec<ConfirmRequest>,
    /// Of the questions, at 80×24.
    pages: Vec<String>,
    phases: Vec<&'static str>,
}

async fn asks_as_planned(desk: &TestCluster, prepared: &Prepared) -> Asked {
    let planned = first_steps(foresee(&prepared.steps, Style::Groups, &|_| ()).await);
    let (outcome, questions) = run(desk, prepared, |_| Some(false)).await;
    let names: Vec<_> = questions.iter().map(|request| request.step.to_string()).collect();
    assert_eq!(names, planned, "{}", changes(&questions));
    assert_eq!(outcome, Outcome::Done);
    assert!(first_steps(sketch(&prepared.steps, Style::Groups)).len() >= names.len());
    assert!(questions[0].with.iter().all(|later| later.plan.risk == Risk::Reversible));
    for request in &questions {
        assert_true_labels(&request.step, &request.plan);
        assert_eq!(request.type_this.is_some(), request.risk == Risk::Quorum);
        for later in &request.with {
            assert_true_labels(&later.step, &later.plan);
            assert!(request.risk.max(later.plan.risk) < Risk::Quorum);
        }
    }
    let mut phases: Vec<_> = prepared.steps.iter().map(|step| step.phase.title).collect();
    phases.dedup();
    Asked { pages: assert_all_fit(prepared, &questions), questions, phases }
}

async fn apply(scenario: &Scenario) -> Asked {
    let desk = TestCluster::of(scenario, SPEED);
    asks_as_planned(&desk, &desk.steps().await.0).await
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
async fn three_hand_built_masters_become_five_with_five_questions() {
    assert_eq!(apply(&small("etcd-3.4")).await.questions.len(), 5);
}

#[tokio::test(start_paused = true)]
async fn three_masters_of_kubeadm_become_five_with_five_questions() {
    for name in ["kubeadm", "production"] {
        assert_eq!(apply(&with_fifth_master(healthy(name))).await.questions.len(), 5, "{name}");
    }
}

#[tokio::test(start_paused = true)]
async fn a_dead_master_of_kubeadm_is_replaced_with_five_questions() {
    for name in ["dead-master", "production"] {
        let Asked { questions, pages, phases } = apply(&small(name)).await;
        assert_eq!(questions.len(), 5, "{name}");
        assert_eq!(phases[..4], ["Back up", "Prepare", "Remove", "Add"]);
        let removal = &questions[1].plan;
        assert!(pages[0].contains("master01-02"), "{}", pages[0]);
        assert!(
            pages[1].contains("╭ Is master03 powered off? ") && pages[1].contains("! approve this only"),
            "{}",
            pages[1]
        );
        assert!(!PlanView { condition: None, ..(**removal).clone() }.covers(removal));
    }
}

#[tokio::test(start_paused = true)]
async fn a_dead_hand_built_master_is_replaced_with_five_questions() {
    let Asked { questions, phases, .. } = apply(&remove::scenario(true)).await;
    assert_eq!(questions.len(), 5);
    assert_eq!(phases, ["Back up", "Prepare", "Remove", "Add", "Clean up", "Verify"]);
}

#[tokio::test(start_paused = true)]
async fn kubespray_asks_as_planned() {
    apply(&Scenario::find("kubespray").unwrap()).await;
}

#[tokio::test(start_paused = true)]
async fn kubeasz_asks_as_planned() {
    apply(&Scenario::find("kubeasz").unwrap()).await;
}

#[tokio::test(start_paused = true)]
async fn kubekey_asks_as_planned() {
    apply(&Scenario::find("kubekey").unwrap()).await;
}

#[tokio::test(start_paused = true)]
async fn external_etcd_asks_as_planned() {
    apply(&Scenario::find("external-etcd").unwrap()).await;
}

#[tokio::test(start_paused = true)]
async fn a_living_master_is_replaced_with_the_questions_of_the_plan() {
    let asked = apply(&Scenario { faults: Vec::new(), ..small("production") }).await;
    assert_eq!(asked.phases, ["Back up", "Prepare", "Add", "Remove", "Verify"]);
}

#[tokio::test(start_paused = true)]
async fn an_expired_cluster_is_renewed_with_three_questions() {
    for name in ["all-expired", "production"] {
        let desk = expired(name);
        let Asked { questions, pages, phases } =
            asks_as_planned(&desk, &desk.renewal(Some(30), RENEWAL_DATE).await).await;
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
    let questions = asks_as_planned(&desk, &prepared).await.questions;
    assert_eq!(questions.len(), 3);
    assert!(questions[0].plan.actions[0].title.contains("etcd.service"));
    assert!(questions[2].with.iter().any(|later| later.step.kind == "calico.pods"));
}

#[tokio::test(start_paused = true)]
async fn a_file_changed_by_hand_asks_again_and_capital_y_shortens_an_undo() {
    let desk = TestCluster::new("etcd-3.3");
    let practice = desk.practice.clone();
    let file = format!("master01:{}", desk.cluster().usual_layout().kube.openssl_conf().display());
    let (_, asked) = run(&desk, &desk.steps().await.0, move |request| {
        if request.step.kind == "etcd.conf" {
            practice.write_text(&file, &format!("# by hand\n{}", practice.read_text(&file).unwrap())).unwrap();
        }
        (!request.changed).then_some(false)
    })
    .await;
    let names = asked.iter().map(|request| format!("{}{}", request.step, if request.changed { "!" } else { "" }));
    let expected = "backup.files etcd.join@master04 etcd.new-master-certs@master05 etcd.join@master05 etcd.conf apiserver.openssl!";
    assert_eq!(names.collect::<Vec<_>>().join(" "), expected, "{}", changes(&asked));
    let is_marked = |record: &Record| matches!(record, Record::Intent { confirmed_by, .. } if confirmed_by == "operator with y at step 16");
    assert_eq!(desk.run_log().iter().filter(|line| is_marked(&line.record)).count(), 8);

    let undo = desk.prepare(Undo, desk.look().await).await;
    let (_, asked) = run(&desk, &undo, |request| (request.risk < Risk::Quorum).then_some(true)).await;
    assert_eq!(asked.iter().map(|request| request.step.kind).collect::<Vec<_>>(), ["kube.kubelet", "etcd.join"]);
    assert!(asked[0].with.is_empty() && asked[0].plan.unavailable.is_none());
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
    assert_eq!(run(&desk, &prepared, |_| Some(false)).await.0, Outcome::Done);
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
    let (_, asked) = run(&desk, &desk.steps().await.0, move |request| {
        let is_first = request.step.kind == "backup.files";
        assert_eq!(same.state() == before, is_first);
        assert_eq!(same.host("master01", |host| host.files.text(lock::PATH).is_none()), is_first);
        is_first.then_some(false)
    })
    .await;
    assert_eq!(asked.len(), 2);
}
