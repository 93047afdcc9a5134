//! The applications that run on every Kubernetes cluster of the lab. A [`Lab`] installs them, and judges them when it is dropped.

use crate::hosts::Lab;

pub const NAMESPACE: &str = "lab-apps";

/// The applications that have no pod to spare, so that banister may restart them only if the operator selects them.
pub const SPARED: [&str; 7] = ["database", "ledger", "queue", "import", "legacy", "tool", "agent"];

/// A loss that a story causes on purpose.
#[derive(Clone, Copy)]
pub enum Loss {
    /// etcd can start empty, and kubelet then removes all pods until a restore brings them back with the same UIDs.
    EmptyApi,
    /// A restore replaces the pods that were created after its backup, regardless of their budget.
    LaterPods,
    /// The Node is deleted, and Kubernetes deletes its pods.
    Node,
    /// The host of the applications is destroyed, together with the local volume.
    Host,
    /// The operator restarts an application that has only one running pod.
    PodOf(&'static str),
}

impl Lab {
    /// Waits until all applications run. Their data, their protected pods and their budgets must have survived.
    pub fn assert_applications_intact(&self) {
        if self.has_applications {
            self.wait_for_checks(&["apps", "check"]);
        }
    }

    /// Judges the applications up to this moment, and accepts this loss from now on.
    pub fn allow(&self, loss: Loss) {
        if !self.has_applications {
            return;
        }
        self.assert_applications_intact();
        let words = match loss {
            Loss::EmptyApi => vec!["empty-dir", "budget"],
            Loss::LaterPods => vec!["budget"],
            Loss::Node => vec!["node"],
            Loss::Host => vec!["host"],
            Loss::PodOf(name) => vec![name],
        };
        for word in words {
            self.lab(["apps", "allow", word]);
        }
    }
}

impl Drop for Lab {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.assert_applications_intact();
        }
    }
}
