//! What the wizard offers for a rotation: the rounds that can run now, and the choice of workloads.

use super::{Rotate, RoundChoice, procedure::blocks};
use crate::{
    inspect::transition::{Purpose, Record, Round, Work},
    procedures::offer::{Form, Next, Situation, Verdict, Way},
    steps::ca::rotation::Options,
};

/// What the operator decides for the workloads that banister leaves alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum WorkloadChoice {
    Restart,
    AcceptOldCa,
}

pub(super) fn verdict(now: &Situation) -> Verdict {
    let record = now.observed.transitions();
    let next = Next::AskWay(Rotate::ways(&record));
    match (now.observed.findings.iter().find(|finding| blocks(finding, &record)), record.open_rotation()) {
        (Some(finding), _) => Verdict::Blocked(Box::new(finding.clone())),
        (None, Some(_)) => Verdict::Recommended { note: tr!("a rotation is in progress"), next },
        (None, None) => {
            now.blocked_by_dead().unwrap_or(Verdict::Possible { note: tr!("new keys, for example after a leak"), next })
        }
    }
}

impl Rotate {
    /// Adds a choice for the workloads that the operator has typed. The restarts are asked for first.
    pub(in crate::procedures) fn choose(&self, choice: WorkloadChoice, text: &str) -> Result<Next, String> {
        let names = text.split(',').map(str::trim).filter(|name| !name.is_empty());
        let mut rotate = self.clone();
        match choice {
            WorkloadChoice::Restart => {
                rotate.options.restart = names.map(str::parse).collect::<Result<_, _>>()?;
                Ok(rotate.ask(WorkloadChoice::AcceptOldCa))
            }
            WorkloadChoice::AcceptOldCa => {
                rotate.options.accept_old_ca = names.map(str::parse).collect::<Result<_, _>>()?;
                Ok(Next::plan(rotate))
            }
        }
    }

    fn ask(self, choice: WorkloadChoice) -> Next {
        Next::Ask { form: Form::Workloads { rotate: Box::new(self), choice }, proposal: String::new() }
    }

    fn ways(record: &Record) -> Vec<Way> {
        let way = |title, note: &str, rotate: Self| Way { title, note: note.into(), next: Next::plan(rotate) };
        let back = way(trs!("Go back one round"), "", Self::one(RoundChoice::Back));
        let Some(rotation) = record.open_rotation() else {
            let only = |purpose| Self {
                options: Options { only: [purpose].into(), ..Options::default() },
                ..Self::one(RoundChoice::Trust)
            };
            let first = trs!("round 1 of 3");
            return vec![
                way(trs!("All keys, round by round"), first, Self::one(RoundChoice::Trust)),
                way(trs!("All keys, without a pause"), trs!("old kubeconfigs stop working"), Self::default()),
                way(trs!("Only the Kubernetes CA"), first, only(Purpose::Kubernetes)),
                way(trs!("Only the front proxy CA"), first, only(Purpose::FrontProxy)),
                way(trs!("Only the etcd CA"), first, only(Purpose::Etcd)),
                way(trs!("Only the service account key"), first, only(Purpose::ServiceAccount)),
            ];
        };
        let is_unfinished = record.pending.contains_key(&Work::Rotation);
        let forward = match Self::default().next_round(rotation, is_unfinished) {
            _ if is_unfinished && rotation.is_backward => return vec![back],
            Some(Round::Trust) => {
                way(trs!("Round 1: trust"), trs!("trusts the new keys, too"), Self::one(RoundChoice::Trust))
            }
            Some(Round::Switch) => {
                way(trs!("Round 2: switch"), trs!("signs with the new keys"), Self::one(RoundChoice::Switch))
            }
            _ if rotation.purposes().contains(&Purpose::Kubernetes) => {
                way(trs!("Round 3: drop"), trs!("old kubeconfigs stop working"), Self::one(RoundChoice::Drop))
            }
            _ => way(trs!("Round 3: drop"), trs!("ends the trust in the old keys"), Self::one(RoundChoice::Drop)),
        };
        if is_unfinished {
            return vec![forward, back];
        }
        let round = if rotation.round == Round::Trust { RoundChoice::Switch } else { RoundChoice::Drop };
        let with_choices = Way {
            title: trs!("Choose workloads, then continue"),
            note: trs!("to restart, or to leave as they are").into(),
            next: Self::one(round).ask(WorkloadChoice::Restart),
        };
        vec![forward, back, with_choices]
    }
}
