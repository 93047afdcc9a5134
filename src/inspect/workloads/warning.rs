//! The finding about workloads that have not restarted since the CAs changed.

use super::{Age, Marks, pod::RunningPods};
use crate::{
    inspect::{Code, Finding, Severity, transition::Record},
    lang::some_of,
    pki::day,
    remote::kube::{KubeError, KubeLook, Object},
};

/// The workloads that have not restarted since the last change of the CAs.
pub async fn without_new_cas(api: &KubeLook, record: &Record) -> Result<Vec<Object>, KubeError> {
    let marks = Marks::read(api).await?;
    if record.pods.keys.is_none() || !marks.have_keys_of(&record.pods) {
        return Ok(Vec::new());
    }
    let old = RunningPods::all(api).await?.into_iter().filter(|one| marks.age_of(one) == Age::BeforeKeys);
    Ok(old.map(|one| one.owner).collect())
}

/// It reads nothing on a cluster whose CAs banister has never changed.
pub async fn old_ca_warning(api: &KubeLook, record: &Record) -> Option<Finding> {
    let keys = record.pods.keys.as_ref()?;
    let what = match without_new_cas(api, record).await {
        Ok(old) if old.is_empty() => return None,
        Ok(old) => tr!("these workloads have not restarted since the CAs changed: {names}", names = some_of(&old)),
        Err(why) => tr!("cannot tell which workloads have restarted since the CAs changed: {why}", why),
    };
    let why = match keys.deadline {
        Some(expiry) if expiry <= jiff::Timestamp::now().as_second() => {
            tr!("The old CA has expired, so a program that has read it only at startup cannot reach the API.")
        }
        Some(expiry) => tr!(
            "A program that reads the CA only at startup cannot reach the API after {day}, when the old CA expires.",
            day = day(expiry)
        ),
        None => tr!("A program that reads the CA only at startup cannot reach the API after the round `drop`."),
    };
    let fix = trs!(
        "Restart each one with `kubectl rollout restart`, or replace its pods. That deletes the data in an emptyDir."
    );
    Some(Finding { code: Code::WorkloadOldCa, severity: Severity::Warn, ..Finding::block(None, what, why, fix) })
}
