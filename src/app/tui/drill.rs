//! Runs a trainee's commands on the practice cluster, and watches for the cluster to work again.

use std::{sync::Arc, time::Duration};

use tokio::{sync::mpsc::UnboundedSender, task::JoinSet};

use super::{Inner, transcript::Transcript};
use crate::{
    app::paths::Home,
    change::repair::{Agenda, Tried},
    inspect::{Severity, check},
    practice::{Practice, shell::Shell},
    remote::Reader,
    training::drill::Drill,
    ui::{DrillMsg, DrillWish, Msg},
};

/// The pause between two looks at the cluster. It doubles after each preflight check, up to the second value.
const PAUSES: (Duration, Duration) = (Duration::from_millis(700), Duration::from_secs(10));

/// A drill in progress and its practice cluster.
pub struct Trainee {
    drill: Arc<Drill>,
    practice: Practice,
    pub shell: Shell,
    pub transcript: Transcript,
    to: UnboundedSender<Inner>,
    judge: JoinSet<()>,
}

impl Trainee {
    pub fn new(drill: Arc<Drill>, practice: Practice, to: UnboundedSender<Inner>) -> Self {
        tokio::spawn(advise(practice.fork(), to.clone()));
        let shell = Shell::new(&practice);
        let transcript = Transcript::new(&drill);
        let mut trainee = Self { drill, practice, shell, transcript, to, judge: JoinSet::new() };
        trainee.judge_soon();
        trainee
    }

    pub fn grant(&mut self, wish: DrillWish) -> Option<DrillMsg> {
        let exchange = match wish {
            DrillWish::Complete(line) => return Some(DrillMsg::Completed(self.shell.complete(&line))),
            DrillWish::Hinted(hint) => {
                self.transcript.note(&tr!("Hint: {hint}", hint));
                return None;
            }
            DrillWish::Script(script) => {
                let exchanges = Shell::run_script(&self.practice, &script);
                self.transcript.note(trs!("A multiple-choice answer ran these commands:"));
                for exchange in &exchanges {
                    self.transcript.add(exchange);
                }
                self.judge_soon();
                return Some(DrillMsg::Scripted(exchanges));
            }
            DrillWish::Run(line) => self.shell.run(&line),
            DrillWish::Save(document) => self.shell.save(&document),
        };
        self.transcript.add(&exchange);
        self.judge_soon();
        Some(DrillMsg::Typed { exchange, prompt: self.shell.prompt(), document: self.shell.take_document() })
    }

    fn judge_soon(&mut self) {
        self.judge = JoinSet::new();
        self.judge.spawn(judge(self.drill.clone(), self.practice.clone(), self.to.clone()));
    }
}

/// Waits until the cluster works, which can also be the result of one of banister's own procedures.
async fn judge(drill: Arc<Drill>, practice: Practice, to: UnboundedSender<Inner>) {
    let hosts = Reader::new(Arc::new(practice.clone()));
    let (mut pause, longest) = PAUSES;
    loop {
        tokio::time::sleep(pause).await;
        if drill.seems_cleared(&practice) {
            if drill.cleared(&check(&practice.cluster, &hosts).await.observed, &practice) {
                let _ = to.send(Inner::Msg(Msg::Drill(DrillMsg::Cured)));
                return;
            }
            pause = longest.min(pause * 2);
        }
    }
}

/// Plans a repair on a copy of the broken cluster, for the debrief.
async fn advise(practice: Practice, to: UnboundedSender<Inner>) {
    let hosts = Reader::new(Arc::new(practice.clone()));
    let backups = Home::of_practice(&practice.cluster).backups(&practice.cluster);
    let mut checked = check(&practice.cluster, &hosts).await;
    Box::pin(checked.read_history(&backups, &hosts)).await;
    let plan = Box::pin(Agenda::read(&checked, &hosts, &backups, None, &Tried::new())).await.outline();
    let advice = match checked.observed.findings.first().filter(|first| first.severity > Severity::Info) {
        None => tr!("Nothing, because the check does not see this fault before a step runs into it."),
        Some(first) if plan.is_empty() => {
            tr!(
                "It leaves this decision to you. The check reports: {what}. {fix}",
                what = first.headline(),
                fix = first.fix
            )
        }
        Some(first) => tr!("The check reports: {what}. The repair would {plan}.", what = first.headline(), plan),
    };
    let _ = to.send(Inner::Msg(Msg::Drill(DrillMsg::Advice(advice))));
}
