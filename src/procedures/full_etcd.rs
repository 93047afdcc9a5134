//! Blocks a run that would write to the API while etcd's NOSPACE alarm refuses all writes.

use crate::{
    engine::{PhasedStep, Probe},
    guard::Impact,
    inspect::{Code, Finding, Observed, Remedy, Severity},
    steps::defrag,
};

async fn writes_to_api(step: &PhasedStep) -> bool {
    let is_write = |impact: &Impact| {
        matches!(impact, Impact::ChangesNode { .. } | Impact::ChangesObject { .. } | Impact::RestoresObject { .. })
    };
    let has_work = match step.probe().await {
        Ok(Probe::Done(_)) => step.follows(),
        Ok(Probe::Todo(_)) => true,
        Ok(Probe::Blocked(_)) | Err(_) => false,
    };
    has_work
        && step
            .forecast()
            .await
            .is_ok_and(|plan| plan.actions.iter().flat_map(|action| action.impacts()).any(|one| is_write(&one)))
}

pub(super) async fn blocker(observed: &Observed, steps: &[PhasedStep]) -> Option<Finding> {
    let mut findings = observed.findings.iter().flat_map(Finding::with_causes);
    let alarm = findings.find(|finding| finding.code == Code::EtcdAlarm && finding.remedy == Some(Remedy::Defrag))?;
    let before_cure = steps.iter().take_while(|step| step.about().kind != defrag::alarm::ABOUT.kind);
    for step in before_cure.filter(|step| step.host_answers()) {
        if writes_to_api(step).await {
            let why = tr!(
                "Step {step} must write to the API, but etcd refuses all writes until it has space again.",
                step = step.id()
            );
            return Some(Finding { severity: Severity::Block, why, causes: Vec::new(), ..alarm.clone() });
        }
    }
    None
}
