//! The findings of a recovery.

use crate::{
    inspect::{Code, Finding, Severity},
    remote::{clean, kube::KubeError},
};

/// The reason why nothing can be recovered.
#[derive(Debug)]
pub struct Blocked(pub Box<Finding>);

impl From<KubeError> for Blocked {
    fn from(error: KubeError) -> Self {
        blocked(
            &error.to_string(),
            trs!("Objects are compared and recovered through the API."),
            trs!("Run `banister check`, and fix its first finding."),
        )
    }
}

pub(super) fn finding(code: Code, severity: Severity, what: &str, why: &str, fix: &str) -> Finding {
    Finding { code, severity, ..Finding::block(None, clean::line(what), clean::line(why), clean::line(fix)) }
}

pub(super) fn blocked(what: &str, why: &str, fix: &str) -> Blocked {
    Blocked(Box::new(finding(Code::RecoverBlocked, Severity::Block, what, why, fix)))
}

/// Something that does not come back.
pub(super) fn loss(what: &str, why: &str, fix: &str) -> Finding {
    finding(Code::RecoverLoss, Severity::Warn, what, why, fix)
}

/// Something that comes back differently, or can get in the way.
pub(super) fn note(what: &str, why: &str, fix: &str) -> Finding {
    finding(Code::RecoverNote, Severity::Warn, what, why, fix)
}
