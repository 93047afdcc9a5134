//! An application with a disruption budget, a pod with data, and a cordon that the operator has set.

use std::{
    sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

use crate::{applications::Loss, hosts::text, identity::story::Story};

const OBJECTS: &str = r#"image=$( (crictl images 2>/dev/null || docker images) | awk '/pause/ { print $1 ":" $2; exit }')
policy=$(k api-versions | grep -x policy/v1 || echo policy/v1beta1)
pod="terminationGracePeriodSeconds: 1, tolerations: [{ operator: Exists, effect: NoSchedule, key: node-role.kubernetes.io/control-plane }],
    containers: [{ name: app, image: '$image' }]"
k get serviceaccount default
k apply -f - <<YAML
apiVersion: apps/v1
kind: Deployment
metadata: { name: front }
spec:
  replicas: 3
  selector: { matchLabels: { app: front } }
  template: { metadata: { labels: { app: front } }, spec: { $pod } }
---
apiVersion: $policy
kind: PodDisruptionBudget
metadata: { name: front }
spec: { minAvailable: 2, selector: { matchLabels: { app: front } } }
---
apiVersion: v1
kind: Pod
metadata: { name: data }
spec: { $pod, volumes: [{ name: data, emptyDir: {} }] }
YAML
k rollout status --timeout 8s deployment/front
k wait --for condition=Ready --timeout 8s pod/data
k get pod data -o 'jsonpath={.metadata.uid}' >/root/data-uid"#;

const CORDONED: &str = "k get nodes -o 'jsonpath={.items[?(@.spec.unschedulable==true)].metadata.name}'";

pub fn install(story: &Story) {
    // The lab's other applications are all on one node, so their budgets would allow no drain.
    story.lab.allow(Loss::LaterPods);
    story.kubectl("k -n lab-apps delete poddisruptionbudgets --all");
    story.kubectl(OBJECTS);
    if story.lab.masters.len() == 1 {
        // Its three replicas would have to stop together.
        story.kubectl("k delete poddisruptionbudget front");
    }
}

pub fn set_budget(story: &Story, available: usize) {
    story.kubectl(&format!(r#"k patch pdb front --type merge -p '{{"spec":{{"minAvailable":{available}}}}}'"#));
    story.kubectl(&format!("k get pdb front -o 'jsonpath={{.status.desiredHealthy}}' | grep -x {available}"));
}

/// Runs `work`. Meanwhile, the budget must hold. Afterward, the pod with data must be the same one, and the cordons as before.
pub fn survives(story: &Story, work: impl FnOnce()) {
    let third = "$(k get nodes -o name | grep master03)";
    let has_third = story.lab.masters.len() > 2 && story.kubectl(CORDONED).is_empty();
    if has_third {
        story.kubectl(&format!("k cordon {third}"));
    }
    let cordoned = story.kubectl(CORDONED);
    let (is_over, fewest) = (AtomicBool::new(false), AtomicUsize::new(3));
    let sample = || {
        let ask = "kubectl --kubeconfig /etc/kubernetes/admin.conf --request-timeout 3s get deployment front -o jsonpath=0{.status.readyReplicas}";
        while !is_over.load(Relaxed) {
            // There is no answer while this master is down.
            if let Ok(ready) = text(&story.lab.try_on("master01", ask).stdout).parse() {
                fewest.fetch_min(ready, Relaxed);
            }
            std::thread::sleep(Duration::from_secs(3));
        }
    };
    std::thread::scope(|scope| {
        scope.spawn(sample);
        let result = std::panic::catch_unwind(std::panic::AssertUnwindSafe(work));
        is_over.store(true, Relaxed);
        result.unwrap_or_else(|panic| std::panic::resume_unwind(panic));
    });
    assert!(story.lab.masters.len() == 1 || fewest.into_inner() >= 2, "the budget was violated");
    assert_eq!(story.kubectl(CORDONED), cordoned);
    if has_third {
        story.kubectl(&format!("k uncordon {third}"));
    }
    story.kubectl("k get pod data -o 'jsonpath={.metadata.uid}' | cmp - /root/data-uid");
    assert!(!story.kubectl("k get nodes -o yaml").contains("banister/maintenance"));
}
